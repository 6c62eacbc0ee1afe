/**
 * A part of the journal of a live node: all that it was told, when, and what it then sent, byte for byte. The node can be run again from
 * it with nothing else at hand: it begins with a boot, or with the state that the node was in. No content and no secret is in it: prompts
 * and answers are references here, and a signature is what KEYS answered.
 *
 * One JSON text a line: a header, an entry for each step, and, if the node was stopped in order, a seal. Each line
 * carries the SHA-256 of the chain before it and of itself, so that a changed, missing or moved line shows at its
 * place; the seal carries the node's signature, so that nobody else can write another chain to its end.
 */
import { hash } from 'node:crypto';
import { closeSync, openSync, writeSync } from 'node:fs';
import type { Now } from '../../core/kernel/time.ts';
import type { Boot } from '../../core/node/node.ts';
import type { RosterEntry } from '../base/identity.ts';
import type { NodeSnapshot } from './node-snapshot.ts';

export const JOURNAL_FORMAT = 1;

/** What a node is built from again. */
export interface JournalHeader {
  readonly format: typeof JOURNAL_FORMAT;
  /** Of Watershed: another version may answer otherwise, and rightly. */
  readonly version: string;
  readonly name: string;
  readonly self: string;
  readonly startedWallUs: number;
  readonly boot: Boot;
  readonly roster: readonly RosterEntry[];
  /** NodeConfig with ids in place of peers. */
  readonly node: unknown;
  /** What the node was like when this part began; absent: it was booted then. */
  readonly state?: NodeSnapshot;
}

export interface JournalStep {
  readonly cause: 'boot' | 'receive' | 'wake';
  readonly now: Readonly<Now>;
  /** The envelope received, as bytes; null for boot and wake. */
  readonly input: Uint8Array | null;
  readonly outputs: readonly Uint8Array[];
  /** What our own code said when it broke in this step, or null. */
  readonly broken: string | null;
}

/** A step as it is written: times in µs, bytes in base64. */
export interface JournalEntry {
  readonly entry: number;
  readonly cause: JournalStep['cause'];
  readonly monoUs: number;
  readonly wallUs: number;
  readonly input: string | null;
  readonly outputs: readonly string[];
  readonly broken: string | null;
}

export interface JournalSeal {
  readonly sealed: true;
  readonly entries: number;
  /** Over the chain before this line. */
  readonly signature: string;
}

const FLUSH_MS = 200;
const FLUSH_CHARACTERS = 1 << 16;

/** The chain after a line. */
export function chainOf(before: string, text: string): string {
  return hash('sha256', `${before}\n${text}`);
}

/** A line with its chain, which comes last so that the rest of the text can be told from it. */
export function chainLine(text: string, chain: string): string {
  return `${text.slice(0, -1)},"chain":"${chain}"}`;
}

export class JournalWriter {
  entries = 0;
  private readonly file: number;
  private readonly timer: NodeJS.Timeout;
  private chain = '';
  private buffer = '';
  /** Of the entries, without what the journal begins with. */
  entryBytes = 0;
  isOpen = true;
  private readonly onGivenUp: (error: Error) => void;

  /** @param onGivenUp is told why the journal ends early, as on a full disk: its node goes on without it */
  constructor(path: string, header: JournalHeader, onGivenUp: (error: Error) => void = () => undefined) {
    this.onGivenUp = onGivenUp;
    this.file = openSync(path, 'w', 0o600);
    this.timer = setInterval(() => this.flush(), FLUSH_MS);
    this.timer.unref();
    this.write(header);
    this.flush();
  }

  /** Notes a step. The system has it within 200 ms; after a loss of power what came in the last seconds may be missing. */
  append({ cause, now: { monoUs, wallUs }, input, outputs, broken }: JournalStep): void {
    if (!this.isOpen) return;
    const entry: JournalEntry = {
      entry: ++this.entries,
      cause,
      monoUs,
      wallUs,
      input: input === null ? null : toBase64(input),
      outputs: outputs.map(toBase64),
      broken,
    };
    const before = this.buffer.length;
    this.write(entry);
    this.entryBytes += this.buffer.length - before;
    if (this.buffer.length >= FLUSH_CHARACTERS) this.flush();
  }

  /** Ends the journal with a seal. */
  close(sign: (hash: string) => string): void {
    if (!this.isOpen) return;
    const seal: JournalSeal = { sealed: true, entries: this.entries, signature: sign(this.chain) };
    this.write(seal);
    this.leave();
  }

  /** Ends the journal as it is. */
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
    const bytes = Buffer.from(this.buffer);
    this.buffer = '';
    try {
      for (let written = 0; written < bytes.length;) written += writeSync(this.file, bytes, written);
    } catch (error) {
      this.end();
      this.onGivenUp(error as Error);
    }
  }

  private end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    clearInterval(this.timer);
    closeSync(this.file);
  }
}

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
