import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** The time that each side needs to declare the other dead, even with few nodes to confirm a suspicion. */
const SHORTEST_US = 20 * SECOND_US;
const LONGEST_US = 40 * SECOND_US;
/** Minimum nodes per side. A lone node contacts every node that it ever knew, so it would heal the partition too easily. */
const MIN_PART = 2;
/** Larger clusters are not partitioned, because the lists of node names would be long and test nothing new. */
const MAX_NODES = 40;

/** In a third of the seeds, partitions a cluster until each side declares the other dead, which random faults rarely do. */
export function drawLongPartition(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'divisions');
  const latestUs = untilUs - LONGEST_US;
  const eligible = clusters
    .map(({ name }) => nodes.filter(({ cluster }) => cluster === name))
    .filter(({ length }) => length >= 2 * MIN_PART && length <= MAX_NODES);
  if (eligible.length === 0 || latestUs <= fromUs || draw(2) > 0) return [];
  const own = eligible[draw(eligible.length - 1)]
    .map(({ name }) => ({ name, place: draw(1_000_000) }))
    .sort((left, right) => left.place - right.place)
    .map(({ name }) => name);
  const size = MIN_PART + draw(own.length - 2 * MIN_PART);
  const atUs = fromUs + draw(latestUs - fromUs);
  const untilWholeUs = atUs + SHORTEST_US + draw(LONGEST_US - SHORTEST_US);
  const sides = { from: own.slice(0, size), to: own.slice(size), bothWays: true };
  return [{ kind: 'cut', atUs, untilUs: untilWholeUs, ...sides }];
}
