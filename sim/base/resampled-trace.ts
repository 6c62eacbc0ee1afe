/**
 * Resamples a trace with a stratified circular block bootstrap. Each block is copied from a random place in its own
 * stratum, so bursts and the daily pattern both survive, and each row is replayed once on average.
 */
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { ResolvedWorkload } from '../scenario/resolved.ts';
import { TraceReader, type TraceRow } from './trace-rows.ts';

/** The least number of blocks in a stratum. With fewer, the samples vary noticeably less than new traces would. */
export const BLOCKS_PER_STRATUM = 10;

/**
 * The rows that a run replays, in order of time. Traces with the same span and seed get the same blocks. The position is
 * plain data, because checkpoints cannot copy a generator.
 */
export class TraceReplay {
  private readonly reader: TraceReader;
  private readonly resample: ResolvedWorkload['resample'];
  private readonly root: number;
  private position = 0;
  private stratum = 0;
  private block = 0;
  /** The rows of the current block. */
  private rows: readonly TraceRow[] = [];

  constructor(workload: ResolvedWorkload, seed: number) {
    this.reader = new TraceReader(workload);
    this.resample = workload.resample;
    this.root = keyOfName(`resample ${seed}`);
  }

  /** Returns undefined after the last row, and for a workload without a trace. */
  read(): TraceRow | undefined {
    if (this.resample === undefined) return this.reader.at(this.position++);
    while (this.position === this.rows.length) if (!this.sampleBlock()) return undefined;
    return this.rows[this.position++];
  }

  *[Symbol.iterator](): Generator<TraceRow> {
    for (let row = this.read(); row !== undefined; row = this.read()) yield row;
  }

  /** Returns false after the last block. */
  private sampleBlock(): boolean {
    const { reader, root, stratum, block } = this;
    const { blockUs, fromUs, untilUs } = this.resample!;
    const strata = Math.max(1, Math.floor((untilUs - fromUs) / blockUs / BLOCKS_PER_STRATUM));
    if (stratum === strata) return false;
    const [startUs, endUs] = [stratum, stratum + 1].map(
      (i) => fromUs + Math.round((untilUs - fromUs) * (i / strata)),
    );
    const atUs = startUs + block * blockUs;
    const lengthUs = Math.min(blockUs, endUs - atUs);
    const sourceUs = startUs + Math.floor((drawKeyed(root, stratum, block) / 2 ** 32) * (endUs - startUs));
    const headUs = Math.min(lengthUs, endUs - sourceUs);
    this.rows = [
      ...copyRows(reader, sourceUs, headUs, atUs),
      ...(headUs < lengthUs ? copyRows(reader, startUs, lengthUs - headUs, atUs + headUs) : []),
    ];
    this.position = 0;
    [this.stratum, this.block] = atUs + blockUs < endUs ? [stratum, block + 1] : [stratum + 1, 0];
    return true;
  }
}

function* copyRows(
  reader: TraceReader,
  sourceUs: number,
  lengthUs: number,
  targetUs: number,
): Generator<TraceRow> {
  const isBefore = (n: number, us: number): boolean => (reader.at(n)?.atUs ?? Infinity) < us;
  // Binary search for the first row of the block.
  let n = 0;
  for (let step = 2 ** 24; step >= 1; step /= 2) if (isBefore(n + step - 1, sourceUs)) n += step;
  for (; isBefore(n, sourceUs + lengthUs); n++) {
    const row = reader.at(n)!;
    yield { ...row, atUs: row.atUs - sourceUs + targetUs };
  }
}
