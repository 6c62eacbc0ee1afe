import { SECOND_US } from '../../../core/kernel/time.ts';
import { SANCTION_US } from '../../people/operators/measures.ts';
import type {
  ResolvedFault,
  ResolvedOrder,
  ResolvedScenario,
  ResolvedSwarm,
} from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** Longer than the simulated notice period, but within the clock skew that the fault model allows. */
const JUMP_US = 12 * SECOND_US;

/**
 * In half of the seeds, operators lock one owner, erase one pod and fail to erase another. During the notice period,
 * the pod hosts' clocks may jump, or some hosts may restart or miss the notice.
 */
export function drawSanctions(
  { pods: groups = [], nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { orders: ResolvedOrder[]; faults: ResolvedFault[] } {
  const draw = randomStream(seed, 'sanctions');
  const pods = groups.flatMap((group) => Array.from({ length: group.people * group.each }, () => group));
  if (pods.length === 0 || draw(1) > 0) return { orders: [], faults: [] };
  const first = draw(pods.length - 1);
  const earliestUs = Math.max(fromUs, pods[first].fromUs) + 2 * SECOND_US;
  const latestUs = untilUs - SANCTION_US;
  if (latestUs < earliestUs) return { orders: [], faults: [] };
  // Late in the run, most pods have been written.
  const atUs = latestUs - draw(Math.floor((latestUs - earliestUs) / 2));
  const kinds = (['erasePods', 'sparePods', 'lockOwners'] as const).slice(0, pods.length);
  const orders = kinds.map((kind, i) => ({ kind, atUs, pods: [`p${1 + ((first + i) % pods.length)}`] }));
  const hosts = nodes
    .filter(({ cluster, types }) => cluster === pods[first].cluster && types.includes('pod-host'))
    .map(({ name }) => name);
  if (hosts.length === 0) return { orders, faults: [] };
  const some = hosts.slice(draw(hosts.length - 1));
  const during = (fromS: number, untilS: number) => ({
    nodes: some,
    atUs: atUs + fromS * SECOND_US,
    untilUs: atUs + untilS * SECOND_US,
  });
  const faults: ResolvedFault[][] = [
    [],
    [{ kind: 'clock', ...during(2, 7), driftPpm: 0, offsetUs: JUMP_US, stepUs: 0 }],
    [{ kind: 'crash', ...during(-1, 5) }],
    [{ kind: 'crash', ...during(4, 5) }],
  ];
  return { orders, faults: faults[draw(3)] };
}
