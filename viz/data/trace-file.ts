import type { RequestStory } from '../../sim/record/frame.ts';
import { LatencyBuckets, type LatencyBucket, type LatencyQuery } from './latencies.ts';
import { parseLine, readLines } from './line-file.ts';
import { pathOf, type RunFiles } from './run-files.ts';
import { matchesQuery, rowOf, ViewError, type RequestQuery, type RequestRow } from './view.ts';
import { upgradeTrace } from './released-runs.ts';

const NAME = 'requests.jsonl';
const decoder = new TextDecoder();

/** Columns for filtering requests without reading their traces. Rows are in file order, which is by end time. */
interface TraceIndex {
  readonly ids: string[];
  readonly askedUs: number[];
  readonly endedUs: number[];
  readonly outcomes: string[];
  readonly clusters: string[];
  readonly models: string[];
  readonly offsets: number[];
  readonly bytes: number[];
}

/** An index over requests.jsonl that reads request traces on demand. */
export class TraceFile {
  private readonly files: RunFiles;
  private readonly index: TraceIndex;
  private readonly rowOfId: ReadonlyMap<string, number>;
  private readonly longestUs: number;

  private constructor(files: RunFiles, index: TraceIndex) {
    this.files = files;
    this.index = index;
    this.rowOfId = new Map(index.ids.map((id, row) => [id, row]));
    this.longestUs = index.endedUs.reduce((most, us, row) => Math.max(most, us - index.askedUs[row]), 0);
  }

  /** Opens and indexes the file, if any. Throws ViewError for a malformed line other than a truncated last line. */
  static async open(files: RunFiles): Promise<TraceFile> {
    return new TraceFile(files, await indexTraces(files));
  }

  /** Request ids, sorted by end time. */
  get names(): readonly string[] {
    return this.index.ids;
  }

  async requests(query: RequestQuery): Promise<readonly RequestRow[]> {
    const { askedUs, endedUs } = this.index;
    const wanted: number[] = [];
    // A request that was open at `untilUs` ended at most `longestUs` later.
    const lastUs = query.untilUs + (query.isOpen ? this.longestUs : 0);
    const firstUs = query.isOpen ? query.untilUs : query.fromUs;
    for (let row = countUpTo(endedUs, lastUs) - 1; row >= 0 && endedUs[row] >= firstUs; row--) {
      if (!query.isSlowestFirst && wanted.length >= query.limit) break;
      if (matchesQuery(this.headOf(row), query)) wanted.push(row);
    }
    const spanOf = (row: number): number => endedUs[row] - askedUs[row];
    if (query.isSlowestFirst) wanted.sort((left, right) => spanOf(right) - spanOf(left));
    const rows: RequestRow[] = [];
    for (const row of wanted.slice(0, query.limit)) rows.push(rowOf(await this.read(row)));
    return rows;
  }

  latencies(query: LatencyQuery): readonly LatencyBucket[] {
    const { ids, endedUs } = this.index;
    const parts = new LatencyBuckets(query);
    for (let row = countUpTo(endedUs, query.untilUs) - 1; row >= 0 && endedUs[row] >= query.fromUs; row--)
      parts.take(ids[row], this.headOf(row));
    return parts.all();
  }

  async story(id: string): Promise<RequestStory | null> {
    const row = this.rowOfId.get(id);
    return row === undefined ? null : await this.read(row);
  }

  async *stories(): AsyncGenerator<RequestStory> {
    for (let row = 0; row < this.index.ids.length; row++) yield await this.read(row);
  }

  private headOf(row: number): Pick<RequestRow, 'askedUs' | 'endedUs' | 'outcome' | 'cluster' | 'model'> {
    const { askedUs, endedUs, outcomes, clusters, models } = this.index;
    return {
      askedUs: askedUs[row],
      endedUs: endedUs[row],
      outcome: outcomes[row],
      cluster: clusters[row],
      model: models[row],
    };
  }

  private async read(row: number): Promise<RequestStory> {
    const bytes = await this.files.read(NAME, this.index.offsets[row], this.index.bytes[row]);
    return upgradeTrace(JSON.parse(decoder.decode(bytes)) as RequestStory);
  }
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

async function indexTraces(files: RunFiles): Promise<TraceIndex> {
  const index: TraceIndex = {
    ids: [],
    askedUs: [],
    endedUs: [],
    outcomes: [],
    clusters: [],
    models: [],
    offsets: [],
    bytes: [],
  };
  if (!files.has(NAME)) return index;
  const path = pathOf(files, NAME);
  for await (const line of readLines(files, NAME)) {
    const value = parseLine(path, line);
    if (value === null) continue;
    const { id, askedUs, endedUs, outcome, cluster, model } = value as unknown as RequestStory;
    if (typeof id !== 'string' || typeof endedUs !== 'number' || endedUs < (index.endedUs.at(-1) ?? 0))
      throw new ViewError(`${path}, line ${line.number}: not a request, or not sorted by end time`);
    index.ids.push(id);
    index.askedUs.push(askedUs);
    index.endedUs.push(endedUs);
    index.outcomes.push(outcome);
    index.clusters.push(cluster);
    index.models.push(model);
    index.offsets.push(line.offset);
    index.bytes.push(line.bytes);
  }
  return index;
}
