import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import { BLOCKS_PER_STRATUM } from '../../base/resampled-trace.ts';
import { TraceReader } from '../../base/trace-rows.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedWorkload } from '../resolved.ts';

/** Gives all workloads of one trace the same span, so that their clusters receive the same blocks. */
export function withResampling(
  workloads: ResolvedWorkload[],
  blockUs: number | undefined,
  place: SourcePath,
  problems: Problems,
): ResolvedWorkload[] {
  if (blockUs === undefined) return workloads;
  let fromUs = Infinity;
  let untilUs = 0;
  for (const workload of workloads)
    for (const { atUs } of new TraceReader(workload)) {
      fromUs = Math.min(fromUs, atUs);
      untilUs = Math.max(untilUs, atUs + 1);
    }
  const spanUs = Math.max(0, untilUs - fromUs);
  const mostUs = Math.floor(spanUs / (BLOCKS_PER_STRATUM - 0.5) / 1e6) * 1e6;
  if (blockUs > mostUs)
    problems.add(
      place,
      `the replayed rows span ${Math.round(spanUs / 1e6)}s, which is less than ${BLOCKS_PER_STRATUM} blocks`,
      `${mostUs > 0 ? `at most ${formatDuration(mostUs)}, or ` : ''}a longer replay`,
    );
  return workloads.map((workload) => ({ ...workload, resample: { blockUs, fromUs, untilUs } }));
}
