/**
 * One journal file: every input of a live node, with its time and the exact outputs. A file starts from a boot or a
 * snapshot, so it can be replayed on its own. It holds no contents or secrets, only references and signatures.
 *
 * The format is JSON lines: a header, one entry per step and, after a clean stop, a seal. The lines form a SHA-256 hash
 * chain, which locates any changed, missing or moved line. The seal carries the node's signature, so the chain cannot
 * be forged.
 */
import { hash } from 'node:crypto';
import type { Now } from '../../core/kernel/time.ts';
import type { Boot } from '../../core/node/node.ts';
import type { RosterEntry } from '../base/identity.ts';
import { onDiskThread } from './disk-thread.ts';
import type { NodeSnapshot } from './node-snapshot.ts';

export const JOURNAL_FORMAT = 1;

/** Everything needed to rebuild the node for a replay. */
export interface JournalHeader {
  readonly format: typeof JOURNAL_FORMAT;
  /** The Watershed version. Another version may legitimately produce different outputs. */
  readonly version: string;
  readonly name: string;
  readonly self: string;
  readonly startedWallUs: number;
  readonly boot: Boot;
  readonly roster: readonly RosterEntry[];
  /** NodeConfig with ids in place of peers. */
  readonly node: unknown;
  /** The node's state at the start of this file. Absent if the file starts with a boot. */
  readonly state?: NodeSnapshot;
}

export interface JournalStep {
  readonly cause: 'boot' | 'receive' | 'wake';
  readonly now: Readonly<Now>;
  /** The envelope received, as bytes; null for boot and wake. */
  readonly input: Uint8Array | null;
  /** The results of the step's reads from the archive, in order. */
  readonly reads?: readonly Uint8Array[];
  readonly outputs: readonly Uint8Array[];
  /** The error message if the core threw in this step, or null. */
  readonly broken: string | null;
}

/** A step as stored, with bytes in base64. */
export interface JournalEntry {
  readonly entry: number;
  readonly cause: JournalStep['cause'];
  readonly monoUs: number;
  readonly wallUs: number;
  /** Absent until the wall clock has jumped forward. */
  readonly jumpedUs?: number;
  readonly input: string | null;
  /** Absent if the step read nothing. */
  readonly reads?: readonly string[];
  readonly outputs: readonly string[];
  readonly broken: string | null;
}

export interface JournalSeal {
  readonly sealed: true;
  readonly entries: number;
  /** Signs the hash chain up to the previous line. */
  readonly signature: string;
}

const FLUSH_MS = 200;
const FLUSH_CHARACTERS = 1 << 16;
/** The writer gives up rather than keep more than this in memory for a slow disk. */
const MAX_WAITING_BYTES = 16_000_000;

/** Extends the hash chain by one line. */
export function chainOf(before: string, text: string): string {
  return hash('sha256', `${before}\n${text}`);
}

/** Appends the chain hash as the last field, so that a reader can recover the hashed text. */
export function chainLine(text: string, chain: string): string {
  return `${text.slice(0, -1)},"chain":"${chain}"}`;
}

export class JournalWriter {
  entries = 0;
  private readonly path: string;
  private readonly timer: NodeJS.Timeout;
  private chain = '';
  private buffer = '';
  /** Size of the entries, excluding the header. */
  entryBytes = 0;
  private isOpen = true;
  private hasGivenUp = false;
  /** How much of the file has been passed to the disk thread, and how much of that is written. */
  private sentBytes = 0;
  private writtenBytes = 0;
  /** Resolves when the latest write has ended. */
  private flushed: Promise<void>;
  private readonly onGivenUp: (error: Error) => void;

  /** @param onGivenUp called if a write fails, e.g. on a full disk. The node keeps running without the journal. */
  constructor(path: string, header: JournalHeader, onGivenUp: (error: Error) => void = () => undefined) {
    this.onGivenUp = onGivenUp;
    this.path = path;
    this.flushed = onDiskThread('createFile', path, 0o600).catch((error: Error) => this.giveUp(error));
    this.timer = setInterval(() => this.flush(), FLUSH_MS);
    this.timer.unref();
    this.write(header);
    this.flush();
  }

  /** Buffers a step for at most 200 ms. The file is not synced, so a power failure can lose the last few seconds. */
  append({ cause, now, input, reads = [], outputs, broken }: JournalStep): void {
    if (!this.isOpen) return;
    const { monoUs, wallUs, jumpedUs = 0 } = now;
    const entry: JournalEntry = {
      entry: ++this.entries,
      cause,
      monoUs,
      wallUs,
      ...(jumpedUs > 0 && { jumpedUs }),
      input: input === null ? null : toBase64(input),
      ...(reads.length > 0 && { reads: reads.map(toBase64) }),
      outputs: outputs.map(toBase64),
      broken,
    };
    const before = this.buffer.length;
    this.write(entry);
    this.entryBytes += this.buffer.length - before;
    if (this.buffer.length >= FLUSH_CHARACTERS) this.flush();
  }

  /** Ends the journal with a signed seal. Resolves once the file is written. */
  close(sign: (hash: string) => string): Promise<void> {
    if (this.isOpen) this.write({ sealed: true, entries: this.entries, signature: sign(this.chain) });
    this.leave();
    return this.flushed;
  }

  /** Ends the journal without a seal. */
  leave(): void {
    if (!this.isOpen) return;
    this.flush();
    this.end();
  }

  private write(value: JournalHeader | JournalEntry | JournalSeal): void {
    const text = JSON.stringify(value);
    this.chain = chainOf(this.chain, text);
    this.buffer += `${chainLine(text, this.chain)}\n`;
  }

  private flush(): void {
    const { path, sentBytes: position } = this;
    if (this.buffer === '') return;
    if (position - this.writtenBytes > MAX_WAITING_BYTES)
      return this.giveUp(new Error('the disk is too slow'));
    const bytes = Buffer.from(this.buffer);
    this.buffer = '';
    this.sentBytes += bytes.length;
    this.flushed = onDiskThread('writeAt', path, position, bytes).then(
      () => void (this.writtenBytes += bytes.length),
      async (error: Error) => {
        this.giveUp(error);
        // A file without its header cannot be replayed.
        if (position === 0) await onDiskThread('removeFile', path).catch(() => undefined);
      },
    );
  }

  private giveUp(error: Error): void {
    if (this.hasGivenUp) return;
    this.hasGivenUp = true;
    this.end();
    this.onGivenUp(error);
  }

  private end(): void {
    this.isOpen = false;
    clearInterval(this.timer);
  }
}

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
