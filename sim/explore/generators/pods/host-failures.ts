import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';

const MOST_LOST = 3;
/** An outage: for so long at most, and long enough for others to take its place. */
const SHORT_US = 5 * SECOND_US;
const LONG_US = 50 * SECOND_US;

/**
 * What people entrust to their cluster has to outlive its hosts: under half of the seeds some of these restart, are off for a while, or
 * lose their disks, while people are busy with their pods.
 */
export function drawLostHosts(
  { pods = [], nodes, swarm }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = diceFor(seed, 'lostHosts');
  const hosts = nodes.filter(
    ({ cluster, podStorage }) => podStorage !== null && pods.some((group) => group.cluster === cluster),
  );
  const earliestUs = Math.max(fromUs, Math.min(...pods.map((group) => group.fromUs)));
  const latestUs = Math.min(untilUs, Math.max(...pods.map((group) => group.untilUs))) - SECOND_US;
  // Who says what harm there is has planned for no other.
  if (swarm !== undefined || hosts.length === 0 || latestUs <= earliestUs || draw(1) === 0) return [];
  return Array.from({ length: 1 + draw(MOST_LOST - 1) }).flatMap((): ResolvedFault[] => {
    const atUs = earliestUs + draw(latestUs - earliestUs);
    const harmed = [hosts[draw(hosts.length - 1)].name];
    const what = draw(5);
    const lengthUs = SECOND_US + draw(what === 5 ? SHORT_US : LONG_US);
    const restartUs = atUs + Math.floor(lengthUs / 2);
    const lasting = { atUs, untilUs: Math.min(atUs + lengthUs, untilUs), nodes: harmed };
    if (what === 0) return [{ kind: 'restart', atUs, nodes: harmed }];
    // What is put back is older than what the host has said since its last start.
    if (what === 1 && restartUs < lasting.untilUs)
      return [
        { kind: 'restore', ...lasting },
        { kind: 'restart', atUs: restartUs, nodes: harmed },
      ];
    return [{ kind: what < 5 ? 'crash' : 'wipe', ...lasting }];
  });
}
