import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

const ABSENCE_US = 8 * SECOND_US;
const STATEFUL_TYPES = ['gateway', 'bridge', 'pod-host'];

/** In half of the seeds, two nodes of one role leave together. They leave late, so that they have state to hand over. */
export function drawJointDeparture(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: { readonly fromUs: number; readonly untilUs: number },
  seed: number,
): ResolvedOrder[] {
  const draw = randomStream(seed, 'jointDepartures');
  const staying = nodes.filter(
    (one) => one.isAdmitted !== false && (one.joinsUs ?? one.leavesUs) === undefined,
  );
  const groups = clusters
    .flatMap(({ name }) =>
      STATEFUL_TYPES.map((type) => staying.filter((one) => one.cluster === name && one.types.includes(type))),
    )
    .filter(({ length }) => length > 1);
  if (groups.length === 0 || untilUs - ABSENCE_US < fromUs || draw(1) > 0) return [];
  const group = groups[draw(groups.length - 1)];
  const pair = group.splice(draw(group.length - 2), 2).map(({ name }) => name);
  return [
    { kind: 'leave', atUs: untilUs - ABSENCE_US, nodes: pair },
    { kind: 'join', atUs: untilUs, nodes: pair },
  ];
}
