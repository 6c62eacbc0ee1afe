import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import type { Episode } from '../base/bounds.ts';
import { randomStream } from '../base/random-streams.ts';

/** Times after the start of the episode. The first gateway leaves before anti-entropy has refilled the second. */
const EMPTY_US = SECOND_US;
const LEAVE_US = 6 * SECOND_US;
const RETURN_US = 16 * SECOND_US;

/**
 * In a sixth of the seeds, a gateway of a billing cluster leaves just after another one has started with an empty disk.
 * The leaving gateway then has the only copy of some usage records, as when operators replace a machine.
 */
export function drawGatewayReplacement(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): Episode {
  const draw = randomStream(seed, 'replacements');
  const { name, economy } = clusters[draw(clusters.length - 1)];
  const gateways = nodes.filter(
    ({ cluster, types, isAdmitted, joinsUs, leavesUs }) =>
      cluster === name &&
      types.includes('gateway') &&
      isAdmitted !== false &&
      (joinsUs ?? leavesUs) === undefined,
  );
  const atUs = untilUs - RETURN_US;
  if (economy === undefined || gateways.length < 2 || atUs < fromUs || draw(5) > 0) return {};
  const first = draw(gateways.length - 1);
  const [old, empty] = [first, (first + 1) % gateways.length].map((i) => [gateways[i].name]);
  return {
    faults: [{ kind: 'wipe', atUs, untilUs: atUs + EMPTY_US, nodes: empty }],
    orders: [
      { kind: 'leave', atUs: atUs + LEAVE_US, nodes: old },
      { kind: 'join', atUs: untilUs, nodes: old },
    ],
  };
}
