import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const HANDOVER_US = 12 * SECOND_US;

/** In a quarter of the seeds, a pod host leaves while another has been down for so long that placement skips it (R6.1-9). */
export function drawBlockedHandover(
  { pods, nodes, parameters }: ResolvedScenario,
  window: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { faults?: ResolvedFault[]; orders?: ResolvedOrder[] } {
  const draw = randomStream(seed, 'blockedHandovers');
  const hosts = nodes
    .filter(({ cluster, podStorage }) => cluster === pods?.[0]?.cluster && podStorage !== null)
    .filter((host) => host.isAdmitted !== false && (host.joinsUs ?? host.leavesUs) === undefined);
  const lengthUs = parameters.podRepairAfterUs + HANDOVER_US;
  const slackUs = window.untilUs - window.fromUs - lengthUs;
  if (hosts.length < 3 || slackUs < 0 || draw(3) > 0) return {};

  const takeHost = (): string => hosts.splice(draw(hosts.length - 1), 1)[0].name;
  const leaving = takeHost();
  const atUs = window.fromUs + draw(slackUs);
  const untilUs = atUs + lengthUs;
  return {
    faults: [{ kind: 'crash', atUs, untilUs, nodes: [takeHost()] }],
    orders: [
      { kind: 'leave', atUs: untilUs - HANDOVER_US, nodes: [leaving] },
      { kind: 'join', atUs: Math.min(window.untilUs, untilUs + HANDOVER_US), nodes: [leaving] },
    ],
  };
}
