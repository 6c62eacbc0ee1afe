import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';

const MOST_DOWN_US = 5 * SECOND_US;
const MOST_ALONE_US = 25 * SECOND_US;
const LOSSES: readonly string[] = ['wipe', 'restore', 'bitRot', 'tornWrite', 'lostWrite'];
/** With fewer there is nobody whom it could miss while others reach it. */
const LEAST_NODES = 3;

/**
 * A node that has just started knows little, and leans on what others tell it. Under a third of the seeds one comes back, with its disk or
 * without, and does not reach most of its cluster for a while; what others say to it meanwhile is lost, or comes in one burst.
 * @param others what else comes: of two disks that are lost nobody can make good the first while its node is alone
 */
export function drawLoneStart(
  { nodes, swarm }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
  others: readonly ResolvedFault[],
): ResolvedFault[] {
  const draw = diceFor(seed, 'loneStarts');
  const latestUs = untilUs - MOST_DOWN_US - MOST_ALONE_US;
  if (swarm !== undefined || latestUs <= fromUs || draw(2) > 0) return [];
  const { name, cluster } = nodes[draw(nodes.length - 1)];
  const neighbours = nodes.filter((node) => node.cluster === cluster && node.name !== name);
  const far = neighbours.filter(() => draw(3) > 0).map((node) => node.name);
  if (neighbours.length + 1 < LEAST_NODES || far.length === 0) return [];
  const atUs = fromUs + draw(latestUs - fromUs);
  const backUs = atUs + 1 + draw(MOST_DOWN_US - 1);
  const aloneUntilUs = backUs + 1 + draw(MOST_ALONE_US - 1);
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
