import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/**
 * In half of the seeds that concentrate on membership, a cluster's index nodes restart every few seconds. A node warms up for only a second or two,
 * so a single restart rarely meets a request.
 */
export function drawRestartLoop(
  { nodes, workloads }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'restartLoops');
  if (workloads.length === 0 || untilUs <= fromUs || draw(1) > 0) return [];
  const { cluster } = workloads[draw(workloads.length - 1)];
  const names = nodes
    .filter((one) => one.cluster === cluster && one.types.includes('index'))
    .map(({ name }) => name);
  const flap = { onUs: [SECOND_US / 10, SECOND_US / 2], offUs: [2 * SECOND_US, 4 * SECOND_US] };
  return names.length === 0 ? [] : [{ kind: 'crash', atUs: fromUs, untilUs, nodes: names, flap }];
}
