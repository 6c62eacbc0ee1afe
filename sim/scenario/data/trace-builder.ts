/** Collects the rows of a replay in packed form, so that only a small part of them exists as objects at any time. */
import { groupBy } from '../../base/group-by.ts';
import { BLOCK_ROWS, packRows, unpackRows, type TraceRow } from '../../base/trace-rows.ts';
import { quantileOfSorted } from '../../../core/kernel/quantile.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import type { ResolvedTrace } from './resolved-data.ts';

/** These keep a resolved scenario below the longest string that JavaScript can hold. */
const MAX_ROWS = 10_000_000;
const MAX_MIB = 200;
const BUCKET_US = 60_000_000;
const PEOPLE = 100;

const byTime = (a: TraceRow, b: TraceRow): number => a.atUs - b.atUs;

/** Numbers keys from 0, in order of first appearance. */
export function numberOf<K>(numbers: Map<K, number>, key: K): number {
  if (!numbers.has(key)) numbers.set(key, numbers.size);
  return numbers.get(key)!;
}

/** A stable bucket sort by time. */
export class RowSorter {
  count = 0;
  private bytes = 0;
  private readonly buckets: string[][] = [];

  add(rows: TraceRow[]): void {
    const bucketOf = ({ atUs }: TraceRow): number => Math.floor(atUs / BUCKET_US);
    for (const group of groupBy(rows.sort(byTime), bucketOf)) {
      const block = packRows(group);
      (this.buckets[bucketOf(group[0])] ??= []).push(block);
      this.bytes += block.length;
    }
    this.count += rows.length;
    if (this.count > MAX_ROWS || this.bytes > MAX_MIB << 20)
      throw new DataError(
        0,
        `the replay exceeds the limit of ${MAX_ROWS} rows or ${MAX_MIB} MiB; shorten it with "until", or in aggregate mode with "period"`,
      );
  }

  *drain(): Generator<TraceRow> {
    for (const blocks of Object.values(this.buckets))
      yield* blocks.splice(0).flatMap(unpackRows).sort(byTime);
  }
}

/** Receives one cluster's rows in order of time, and renumbers their models, users and sessions. */
export class TraceBuilder {
  readonly models = new Map<string, number>();
  /** The number of rows for each of `models`. */
  readonly weights: number[] = [];
  private readonly users = new Map<number, number>();
  private readonly sessions = new Map<number, number>();
  private readonly blocks: string[] = [];
  private readonly open: TraceRow[] = [];
  private hasAnonymous = false;

  add({ atUs, contextTokens, generatedTokens, user, session, prefix }: TraceRow, model: string): void {
    const ask = numberOf(this.models, model);
    this.weights[ask] = (this.weights[ask] ?? 0) + 1;
    this.hasAnonymous ||= user === undefined;
    if (user !== undefined) user = numberOf(this.users, user);
    if (session !== undefined) session = numberOf(this.sessions, session);
    this.open.push({ atUs, contextTokens, generatedTokens, ask, user, session, prefix });
    if (this.open.length === BLOCK_ROWS) this.blocks.push(packRows(this.open.splice(0)));
  }

  get userCount(): number {
    return this.users.size;
  }

  *rows(): Generator<TraceRow> {
    for (const block of this.blocks) yield* unpackRows(block);
    yield* this.open;
  }

  /** Returns a workload's requests. The rate and the quantiles summarise them for code that only needs an estimate. */
  finish(lengthUs: number, people: number | undefined, isPacked: boolean) {
    const count = this.blocks.length * BLOCK_ROWS + this.open.length;
    if (this.open.length > 0) this.blocks.push(packRows(this.open));
    const prompts = new Uint32Array(count);
    const answers = new Uint32Array(count);
    this.blocks.forEach((block, b) =>
      unpackRows(block).forEach((row, i) => {
        prompts[b * BLOCK_ROWS + i] = row.contextTokens;
        answers[b * BLOCK_ROWS + i] = row.generatedTokens;
      }),
    );
    return {
      users: Math.max(this.users.size, people ?? (this.hasAnonymous ? PEOPLE : 0)) || PEOPLE,
      meanGapUs: Math.max(1, Math.round(lengthUs / Math.max(count, 0.001))),
      gapQuantiles: [1_000_000, 1_000_000],
      contextTokens: quantilesOf(prompts.sort()),
      generatedTokens: quantilesOf(answers.sort()),
      ...(isPacked ? { packedTrace: this.blocks } : { trace: this.listColumns() }),
    };
  }

  private listColumns(): ResolvedTrace {
    const column = (key: keyof ResolvedTrace): number[] =>
      this.blocks.flatMap((block) => unpackRows(block).map((row) => row[key] ?? -1));
    return {
      atUs: column('atUs'),
      contextTokens: column('contextTokens'),
      generatedTokens: column('generatedTokens'),
      ask: column('ask'),
      ...(this.users.size === 0 ? {} : { user: column('user') }),
    };
  }
}

function quantilesOf(sorted: Uint32Array): number[] {
  return Array.from({ length: 101 }, (_, i) => quantileOfSorted(sorted, i / 100) ?? 0);
}
