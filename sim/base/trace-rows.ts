/**
 * Packs and reads the rows of a replayed trace. A packed block is a base64 string of LEB128 integers, about ten bytes
 * per row. Strings keep the resolved scenario plain JSON, which run files, threads and Redis workers rely on.
 */
import type { ResolvedWorkload } from '../scenario/resolved.ts';

export interface TraceRow {
  readonly atUs: number;
  readonly contextTokens: number;
  readonly generatedTokens: number;
  /** An index into the workload's `asks`. */
  readonly ask: number;
  /** Users and sessions are numbered from 0 within their workload. */
  readonly user?: number | undefined;
  readonly session?: number | undefined;
  /** One 32-bit hash per `prefixBlockTokens` of the prompt. */
  readonly prefix?: readonly number[] | undefined;
}

/** Number of rows in each block of a `packedTrace` except the last. It is part of the stored format. */
export const BLOCK_ROWS = 256;

/** Flags for a row's optional fields. They share an integer with `ask`. */
const USER = 1;
const SESSION = 2;
const PREFIX = 4;
const ASK = 8;

export function isTraced({ trace, packedTrace }: ResolvedWorkload): boolean {
  return (trace ?? packedTrace) !== undefined;
}

/** Returns the time at which a workload stops sending. A trace can run out of rows before its `until`. */
export function sendsUntilUs({ trace, packedTrace, untilUs }: ResolvedWorkload): number {
  const lastBlock = packedTrace?.at(-1);
  const lastRowUs = lastBlock === undefined ? trace?.atUs.at(-1) : unpackRows(lastBlock).at(-1)?.atUs;
  return Math.min(untilUs, (lastRowUs ?? Infinity) + 1);
}

/** The rows must be sorted by time. */
export function packRows(rows: readonly TraceRow[]): string {
  let bytes = '';
  const write = (value: number): void => {
    for (; value >= 128; value = Math.floor(value / 128)) bytes += String.fromCharCode(128 + (value % 128));
    bytes += String.fromCharCode(value);
  };
  rows.forEach(({ atUs, contextTokens, generatedTokens, ask, user, session, prefix }, i) => {
    const flags = (user === undefined ? 0 : USER) + (session === undefined ? 0 : SESSION);
    write(ask * ASK + flags + (prefix === undefined ? 0 : PREFIX));
    write(i === 0 ? atUs : atUs - rows[i - 1].atUs);
    write(contextTokens);
    write(generatedTokens);
    if (user !== undefined) write(user);
    if (session !== undefined) write(session);
    if (prefix !== undefined) [prefix.length, ...prefix].forEach(write);
  });
  return btoa(bytes);
}

export function unpackRows(block: string): TraceRow[] {
  const bytes = atob(block);
  let position = 0;
  let atUs = 0;
  const read = (): number => {
    const byte = bytes.charCodeAt(position++);
    return byte >= 128 ? byte - 128 + 128 * read() : byte;
  };
  const rows: TraceRow[] = [];
  while (position < bytes.length) {
    const head = read();
    atUs += read();
    rows.push({
      atUs,
      contextTokens: read(),
      generatedTokens: read(),
      ask: Math.floor(head / ASK),
      user: head & USER ? read() : undefined,
      session: head & SESSION ? read() : undefined,
      prefix: head & PREFIX ? Array.from({ length: read() }, read) : undefined,
    });
  }
  return rows;
}

/** Reads a workload's trace in either form, and holds one unpacked block at a time. */
export class TraceReader {
  private readonly workload: ResolvedWorkload;
  private block = -1;
  private rows: readonly TraceRow[] = [];

  constructor(workload: ResolvedWorkload) {
    this.workload = workload;
  }

  /** Returns undefined after the last row, and for a workload without a trace. */
  at(n: number): TraceRow | undefined {
    const { trace, packedTrace } = this.workload;
    if (packedTrace !== undefined) {
      const block = Math.floor(n / BLOCK_ROWS);
      if (block !== this.block) [this.block, this.rows] = [block, unpackRows(packedTrace[block] ?? '')];
      return this.rows[n % BLOCK_ROWS];
    }
    if (trace === undefined || n >= trace.atUs.length) return undefined;
    return {
      atUs: trace.atUs[n],
      contextTokens: trace.contextTokens[n],
      generatedTokens: trace.generatedTokens[n],
      ask: trace.ask[n],
      user: trace.user?.[n] === -1 ? undefined : trace.user?.[n],
    };
  }

  *[Symbol.iterator](): Generator<TraceRow> {
    for (let n = 0, row = this.at(0); row !== undefined; row = this.at(++n)) yield row;
  }
}
