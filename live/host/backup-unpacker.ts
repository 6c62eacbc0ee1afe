/** Turns an archive's messages into files, and works out which files its gaps have cost. */
import { KEY_FILE } from '../base/identity.ts';
import { RECORDS_FILE, USAGE_FILE } from '../devices/stored-format.ts';
import { DOCUMENTS_FILE } from '../folder/documents.ts';
import { SETTINGS_FILE } from '../folder/settings.ts';
import { BackupError, DATA, NAME, PIECE_BYTES, SUMMARY } from './backup-format.ts';
import type { BackupSummary, Receiver } from './backup-format.ts';
import { IntactBlobs, isBlob } from './backup-inventory.ts';
import type { Gap } from './backup-messages.ts';

export const INVALID_CONTENTS = 'the backup decrypts, but its contents are invalid; use another one';
/** The files that are expected if an archive has no list of its own. */
const USUAL_FILES = [KEY_FILE, SETTINGS_FILE, DOCUMENTS_FILE, RECORDS_FILE];

/** Receives one file after another. */
export interface FileSink {
  begin(): Promise<void>;
  add(piece: Buffer): Promise<void>;
  /** Gives the file its name, replacing an earlier copy. Null discards the file. */
  end(name: string | null): Promise<void>;
}

export interface LostFile {
  readonly name: string;
  /** True if a part of the file was recovered. */
  readonly isPartial: boolean;
}

interface OpenFile {
  readonly name: string;
  /** Collected only for the record log. */
  readonly pieces: Buffer[];
  sizeBytes: number;
  isPartial: boolean;
}

export class Unpacker implements Receiver {
  readonly blobs = new IntactBlobs();
  /** The files that were read in full. */
  readonly whole = new Set<string>();
  summary: BackupSummary | null = null;
  log: Buffer | null = null;
  /** The number of bytes recovered from each file that a gap has hit. */
  private readonly recovered = new Map<string, number>();
  private readonly sink: FileSink | null;
  private readonly onSummary: (summary: BackupSummary) => void | Promise<void>;
  private file: OpenFile | null = null;
  private hasGap = false;

  constructor(sink: FileSink | null, onSummary: (summary: BackupSummary) => void | Promise<void>) {
    this.sink = sink;
    this.onSummary = onSummary;
  }

  async onMessage(message: Buffer): Promise<void> {
    const body = message.subarray(1);
    if (message[0] === SUMMARY) {
      await this.endFile();
      this.summary = JSON.parse(body.toString()) as BackupSummary;
      await this.onSummary(this.summary);
    } else if (message[0] === NAME) await this.beginFile(body.toString());
    else if (message[0] === DATA && this.file !== null) await this.add(this.file, body);
    // Data after a gap is dropped if its name is unknown. Guessing could turn a member's file into the node's records.
    else if (!this.hasGap) throw new BackupError(INVALID_CONTENTS);
  }

  async onGap({ fullMessages, unverified }: Gap): Promise<void> {
    this.hasGap = true;
    const { file } = this;
    if (file === null) return;
    // A blob is judged by its hash. Otherwise a short piece ends a file, but format 1 splits the database at any size.
    const hasEnded = file.sizeBytes % PIECE_BYTES !== 0 && file.name !== USAGE_FILE;
    if (isBlob(file.name) || hasEnded) return this.endFile();
    file.isPartial = true;
    // One piece often holds the whole log. Each line has its own checksum, so the undamaged ones are still usable.
    if (file.name === RECORDS_FILE)
      for (const message of unverified) await this.add(file, message.subarray(1));
    else for (let i = 0; i < (fullMessages ?? 0); i++) await this.add(file, Buffer.alloc(PIECE_BYTES));
    // A name is never a full message, so the same file continues after such a gap.
    if (fullMessages === null) await this.endFile();
  }

  /** Call it once more after the last message. Of several copies, the last whole one wins, or else the longest. */
  async endFile(): Promise<void> {
    if (this.file === null) return;
    const { name, pieces, sizeBytes, isPartial } = this.file;
    this.file = null;
    this.blobs.end();
    const usableBytes = name === RECORDS_FILE || name === USAGE_FILE ? sizeBytes : 0;
    const earlierBytes = this.recovered.get(name) ?? 0;
    const isKept = !isPartial || (!this.whole.has(name) && usableBytes > earlierBytes);
    if (isPartial) this.recovered.set(name, Math.max(usableBytes, earlierBytes));
    else this.whole.add(name);
    if (isKept && name === RECORDS_FILE) this.log = Buffer.concat(pieces);
    await this.sink?.end(isKept ? name : null);
  }

  /** Returns the files that gaps have cost, other than blobs. */
  listLost(): LostFile[] {
    if (!this.hasGap) return [];
    return [...new Set([...(this.summary?.files ?? USUAL_FILES), ...this.recovered.keys()])]
      .filter((name) => !this.whole.has(name))
      .map((name) => ({ name, isPartial: (this.recovered.get(name) ?? 0) > 0 }));
  }

  private async beginFile(name: string): Promise<void> {
    await this.endFile();
    if (!isInside(name) || (isBlob(name) && this.whole.has(name))) throw new BackupError(INVALID_CONTENTS);
    this.file = { name, pieces: [], sizeBytes: 0, isPartial: false };
    this.blobs.begin(name);
    await this.sink?.begin();
  }

  private async add(file: OpenFile, piece: Buffer): Promise<void> {
    if (file.name === RECORDS_FILE) file.pieces.push(piece);
    file.sizeBytes += piece.length;
    this.blobs.add(piece);
    await this.sink?.add(piece);
  }
}

function isInside(name: string): boolean {
  const forbidden = process.platform === 'win32' ? /^\.{0,2}$|[\\:\0]/ : /^\.{0,2}$|\0/;
  return !name.split('/').some((part) => forbidden.test(part));
}
