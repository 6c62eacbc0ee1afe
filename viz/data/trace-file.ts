import type { RequestTrace } from '../../sim/record/frame.ts';
import { LatencyBuckets, type LatencyBucket, type LatencyQuery } from './latencies.ts';
import { parseLine, readLines } from './line-file.ts';
import { pathOf, type RunFiles } from './run-files.ts';
import {
  matchesQuery,
  rowOf,
  ViewError,
  type RequestHead,
  type RequestQuery,
  type RequestRow,
} from './view.ts';
import { upgradeTrace } from '../../migrations/results/runs.ts';

const NAME = 'requests.jsonl';
const decoder = new TextDecoder();
const CHUNK_BYTES = 1 << 16;

/** A request's head, and the position of its line. */
interface Entry extends RequestHead {
  readonly offset: number;
  readonly bytes: number;
}

/** An index over requests.jsonl that reads request traces on demand. */
export class TraceFile {
  /** In file order, which is by end time. */
  readonly heads: readonly Entry[];
  private readonly files: RunFiles;
  private readonly endedUs: readonly number[];
  private readonly longestUs: number;

  private constructor(files: RunFiles, heads: readonly Entry[]) {
    this.files = files;
    this.heads = heads;
    this.endedUs = heads.map(({ endedUs }) => endedUs);
    this.longestUs = heads.reduce((most, head) => Math.max(most, spanOf(head)), 0);
  }

  /** Opens and indexes the file, if any. Throws ViewError for a malformed line other than a truncated last line. */
  static async open(files: RunFiles): Promise<TraceFile> {
    return new TraceFile(files, await indexTraces(files));
  }

  async requests(query: RequestQuery): Promise<readonly RequestRow[]> {
    const { heads, endedUs } = this;
    let wanted: Entry[] = [];
    const slowest = (): Entry[] =>
      wanted.sort((left, right) => spanOf(right) - spanOf(left)).slice(0, query.limit);
    let leastUs = -Infinity;
    // A request that was open at `untilUs` ended at most `longestUs` later.
    const lastUs = query.untilUs + (query.isOpen ? this.longestUs : 0);
    const firstUs = query.isOpen ? query.untilUs : query.fromUs;
    for (let row = countUpTo(endedUs, lastUs) - 1; row >= 0 && endedUs[row] >= firstUs; row--) {
      if (!query.isSlowestFirst && wanted.length >= query.limit) break;
      if (spanOf(heads[row]) <= leastUs || !matchesQuery(heads[row], query)) continue;
      // Trimming the candidates avoids sorting all requests.
      if (wanted.push(heads[row]) < 2 * query.limit) continue;
      wanted = slowest();
      leastUs = spanOf(wanted.at(-1)!);
    }
    const rows: RequestRow[] = [];
    for (const head of query.isSlowestFirst ? slowest() : wanted) rows.push(rowOf(await this.read(head)));
    return rows;
  }

  latencies(query: LatencyQuery): readonly LatencyBucket[] {
    const { heads, endedUs } = this;
    const parts = new LatencyBuckets(query);
    for (let row = countUpTo(endedUs, query.untilUs) - 1; row >= 0 && endedUs[row] >= query.fromUs; row--)
      parts.take(heads[row].id, heads[row]);
    return parts.all();
  }

  async trace(id: string): Promise<RequestTrace | null> {
    const head = this.heads.findLast((one) => one.id === id);
    return head === undefined ? null : await this.read(head);
  }

  async *traces(isWanted: (head: RequestHead) => boolean): AsyncGenerator<RequestTrace> {
    let chunk: Uint8Array = new Uint8Array();
    let start = 0;
    for (const { offset, bytes } of this.heads.filter(isWanted)) {
      if (offset + bytes > start + chunk.length) {
        start = offset;
        chunk = await this.files.read(NAME, offset, Math.max(bytes, CHUNK_BYTES));
      }
      yield parseTrace(chunk.subarray(offset - start, offset - start + bytes));
    }
  }

  private async read({ offset, bytes }: Entry): Promise<RequestTrace> {
    return parseTrace(await this.files.read(NAME, offset, bytes));
  }
}

function parseTrace(bytes: Uint8Array): RequestTrace {
  return upgradeTrace(JSON.parse(decoder.decode(bytes)) as RequestTrace);
}

function spanOf({ askedUs, endedUs }: RequestHead): number {
  return endedUs - askedUs;
}

/** Counts the values in a sorted array that are at most `limit`. */
export function countUpTo(values: readonly number[], limit: number): number {
  let low = 0;
  let high = values.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[middle] <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

async function indexTraces(files: RunFiles): Promise<Entry[]> {
  const index: Entry[] = [];
  if (!files.has(NAME)) return index;
  const path = pathOf(files, NAME);
  for await (const line of readLines(files, NAME)) {
    const value = parseLine(path, line);
    if (value === null) continue;
    const trace = value as unknown as RequestTrace;
    const { id, askedUs, endedUs, outcome, cluster, model, servedBy } = trace;
    if (typeof id !== 'string' || typeof endedUs !== 'number' || endedUs < (index.at(-1)?.endedUs ?? 0))
      throw new ViewError(`${path}, line ${line.number}: not a request, or not sorted by end time`);
    const { firstTokenUs = null, waitedUs = null, perTokenUs = null } = trace;
    const { offset, bytes } = line;
    index.push({
      id,
      askedUs,
      endedUs,
      outcome,
      cluster,
      model,
      servedBy,
      firstTokenUs,
      waitedUs,
      perTokenUs,
      offset,
      bytes,
    });
  }
  return index;
}
