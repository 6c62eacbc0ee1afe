import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** Twice the time that a lightly loaded node needs to leave or join. */
const SETTLED_US = 4 * SECOND_US;
const LONGEST_US = 12 * SECOND_US;

/**
 * In a third of the seeds, restarts a node while it is out of the cluster, to test that it remembers having left. The
 * node is a newcomer or has left once before, so its disk holds an earlier order to join.
 */
export function drawAbsence(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): { readonly orders: readonly ResolvedOrder[]; readonly faults: readonly ResolvedFault[] } {
  const draw = randomStream(seed, 'absences');
  const timesOf = ({ joinsUs }: ResolvedNode): number => (joinsUs === undefined ? 2 : 1);
  /** Returns the earliest and the latest time at which the node's first absence can start. */
  const spanOf = (node: ResolvedNode): readonly [number, number] => [
    Math.max(fromUs, node.joinsUs ?? 0) + SETTLED_US,
    Math.min(untilUs, node.leavesUs ?? untilUs) - (2 * timesOf(node) - 1) * LONGEST_US,
  ];
  const eligible = nodes.filter((node) => node.isAdmitted !== false && spanOf(node)[0] < spanOf(node)[1]);
  if (eligible.length === 0 || draw(2) > 0) return { orders: [], faults: [] };
  const newcomers = eligible.filter(({ joinsUs }) => joinsUs !== undefined);
  const among = newcomers.length > 0 && draw(1) === 0 ? newcomers : eligible;
  const node = among[draw(among.length - 1)];
  const [earliestUs, latestUs] = spanOf(node);
  let atUs = earliestUs + draw(latestUs - earliestUs);
  const pass = (): number => (atUs += SETTLED_US + draw(LONGEST_US - SETTLED_US));
  const one = { nodes: [node.name] };
  const orders = Array.from({ length: timesOf(node) }).flatMap((_, i): ResolvedOrder[] => [
    { kind: 'leave', atUs: i === 0 ? atUs : pass(), ...one },
    { kind: 'join', atUs: pass(), ...one },
  ]);
  const [left, back] = orders.slice(-2);
  const goneUs = left.atUs + SETTLED_US / 2;
  return { orders, faults: [{ kind: 'restart', atUs: goneUs + draw(back.atUs - goneUs), ...one }] };
}
