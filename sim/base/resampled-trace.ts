/**
 * Resamples a trace with a stratified circular block bootstrap. Each block is copied from a random place in its own
 * stratum, so bursts and the daily pattern both survive, and each row is replayed once on average.
 */
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { ResolvedWorkload } from '../scenario/resolved.ts';
import { TraceReader, type TraceRow } from './trace-rows.ts';

/** The least number of blocks in a stratum. With fewer, the samples vary noticeably less than new traces would. */
export const BLOCKS_PER_STRATUM = 10;

/** Yields the rows that a run replays, in order of time. Traces with the same span and seed get the same blocks. */
export function* replayRows(workload: ResolvedWorkload, seed: number): Generator<TraceRow, undefined> {
  const reader = new TraceReader(workload);
  if (workload.resample === undefined) {
    yield* reader;
    return;
  }
  const { blockUs, fromUs, untilUs } = workload.resample;
  const root = keyOfName(`resample ${seed}`);
  const strata = Math.max(1, Math.floor((untilUs - fromUs) / blockUs / BLOCKS_PER_STRATUM));
  const startOf = (stratum: number): number => fromUs + Math.round((untilUs - fromUs) * (stratum / strata));
  for (let stratum = 0; stratum < strata; stratum++) {
    const [startUs, endUs] = [startOf(stratum), startOf(stratum + 1)];
    for (let block = 0, atUs = startUs; atUs < endUs; block++, atUs += blockUs) {
      const lengthUs = Math.min(blockUs, endUs - atUs);
      const sourceUs = startUs + Math.floor((drawKeyed(root, stratum, block) / 2 ** 32) * (endUs - startUs));
      const headUs = Math.min(lengthUs, endUs - sourceUs);
      yield* copyRows(reader, sourceUs, headUs, atUs);
      if (headUs < lengthUs) yield* copyRows(reader, startUs, lengthUs - headUs, atUs + headUs);
    }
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
