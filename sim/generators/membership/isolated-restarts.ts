import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const MAX_DOWN_US = 5 * SECOND_US;
const MAX_ALONE_US = 25 * SECOND_US;
const LOSSES: readonly string[] = ['wipe', 'restore', 'bitRot', 'tornWrite', 'lostWrite'];
/** In a smaller cluster, a node cannot have both a reachable and an unreachable neighbour. */
const MIN_NODES = 3;

/**
 * In a third of the seeds, a node restarts, with or without its disk, and cannot reach most of its cluster for a while.
 * Messages to it are lost, or delivered in one burst afterwards.
 * @param others the run's other faults; if one loses data, this node keeps its disk, because two losses may be
 * unrecoverable
 */
export function drawIsolatedRestart(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
  others: readonly ResolvedFault[],
): ResolvedFault[] {
  const draw = randomStream(seed, 'loneStarts');
  const latestUs = untilUs - MAX_DOWN_US - MAX_ALONE_US;
  if (latestUs <= fromUs || draw(2) > 0) return [];
  const { name, cluster } = nodes[draw(nodes.length - 1)];
  const neighbours = nodes.filter((node) => node.cluster === cluster && node.name !== name);
  const far = neighbours.filter(() => draw(3) > 0).map((node) => node.name);
  if (neighbours.length + 1 < MIN_NODES || far.length === 0) return [];
  const atUs = fromUs + draw(latestUs - fromUs);
  const backUs = atUs + 1 + draw(MAX_DOWN_US - 1);
  const aloneUntilUs = backUs + 1 + draw(MAX_ALONE_US - 1);
  const isLost = draw(1) === 0 && !others.some(({ kind }) => LOSSES.includes(kind));
  return [
    { kind: isLost ? 'wipe' : 'crash', atUs, untilUs: backUs, nodes: [name] },
    {
      kind: draw(1) === 0 ? 'cut' : 'hold',
      atUs,
      untilUs: aloneUntilUs,
      from: [name],
      to: far,
      bothWays: true,
    },
  ];
}
