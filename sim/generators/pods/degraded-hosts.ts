import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** By this time, the nodes have started. They need a working disk for that. */
const STARTED_US = 10 * SECOND_US;

/** Fills the disks of some pod hosts, or stalls one, for the rest of the window. At least one host keeps working. */
export function drawDegradedHosts(
  { pods = [], nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'degradedHosts');
  const hosts = nodes
    .filter(({ cluster, podStorage }) => podStorage !== null && cluster === pods[0]?.cluster)
    .map(({ name }) => name);
  const atUs = Math.max(fromUs, STARTED_US) + draw(STARTED_US);
  if (hosts.length < 2 || untilUs <= atUs) return [];
  const drawHost = (): string => hosts.splice(draw(hosts.length - 1), 1)[0];
  if (draw(2) === 0) return [{ kind: 'stalledDisk', atUs, untilUs, nodes: [drawHost()], byUs: null }];
  const full = Array.from({ length: 1 + draw(hosts.length - 2) }, drawHost);
  return [{ kind: 'fullDisk', atUs, untilUs, nodes: full }];
}
