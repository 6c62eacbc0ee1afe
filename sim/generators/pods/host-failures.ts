import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const MAX_LOST = 3;
/** Maximum durations of a disk wipe (short) and of other outages (long enough for other hosts to take over). */
const SHORT_US = 5 * SECOND_US;
const LONG_US = 50 * SECOND_US;

/** In half of the seeds, some pod hosts restart, crash or lose their disks while owners use their pods. */
export function drawHostFailures(
  { pods = [], nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'lostHosts');
  const hosts = nodes.filter(
    ({ cluster, podStorage }) => podStorage !== null && pods.some((group) => group.cluster === cluster),
  );
  const earliestUs = Math.max(fromUs, Math.min(...pods.map((group) => group.fromUs)));
  const latestUs = Math.min(untilUs, Math.max(...pods.map((group) => group.untilUs))) - SECOND_US;
  if (hosts.length === 0 || latestUs <= earliestUs || draw(1) === 0) return [];
  return Array.from({ length: 1 + draw(MAX_LOST - 1) }).flatMap((): ResolvedFault[] => {
    const atUs = earliestUs + draw(latestUs - earliestUs);
    const affected = [hosts[draw(hosts.length - 1)].name];
    const what = draw(5);
    const lengthUs = SECOND_US + draw(what === 5 ? SHORT_US : LONG_US);
    const restartUs = atUs + Math.floor(lengthUs / 2);
    const lasting = { atUs, untilUs: Math.min(atUs + lengthUs, untilUs), nodes: affected };
    if (what === 0) return [{ kind: 'restart', atUs, nodes: affected }];
    // The restored backup is older than the messages that the host has sent since its last restart.
    if (what === 1 && restartUs < lasting.untilUs)
      return [
        { kind: 'restore', ...lasting },
        { kind: 'restart', atUs: restartUs, nodes: affected },
      ];
    return [{ kind: what < 5 ? 'crash' : 'wipe', ...lasting }];
  });
}
