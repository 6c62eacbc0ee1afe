import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';

/** So long it takes until either part has given the other up, however few there are to confirm it. */
const SHORTEST_US = 20 * SECOND_US;
const LONGEST_US = 40 * SECOND_US;
/** Who is alone asks whomever it ever knew: two together do not. */
const LEAST_PART = 2;
/** A cut between more would be a long list of names, and shows no more. */
const MOST_NODES = 40;

/**
 * Cuts within a cluster are rare where harm may come anywhere, and mostly over before anybody is given up. Under a third of the seeds one is
 * in two parts for longer than that, and has to become whole again.
 */
export function drawDivision(
  { clusters, nodes, swarm }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = diceFor(seed, 'divisions');
  const latestUs = untilUs - LONGEST_US;
  const able = clusters
    .map(({ name }) => nodes.filter(({ cluster }) => cluster === name))
    .filter(({ length }) => length >= 2 * LEAST_PART && length <= MOST_NODES);
  if (swarm !== undefined || able.length === 0 || latestUs <= fromUs || draw(2) > 0) return [];
  const own = able[draw(able.length - 1)]
    .map(({ name }) => ({ name, place: draw(1_000_000) }))
    .sort((left, right) => left.place - right.place)
    .map(({ name }) => name);
  const size = LEAST_PART + draw(own.length - 2 * LEAST_PART);
  const atUs = fromUs + draw(latestUs - fromUs);
  const untilWholeUs = atUs + SHORTEST_US + draw(LONGEST_US - SHORTEST_US);
  const sides = { from: own.slice(0, size), to: own.slice(size), bothWays: true };
  return [{ kind: 'cut', atUs, untilUs: untilWholeUs, ...sides }];
}
