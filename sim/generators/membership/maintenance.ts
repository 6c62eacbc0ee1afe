import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { earliestRecoveryUs } from '../base/recovery-phase.ts';

/** Bounds of the time from a drain order to the shutdown, and of the downtime. */
const SHORTEST_US = 2 * SECOND_US;
const LONGEST_US = 6 * SECOND_US;

/** In a quarter of the seeds, drains and restarts a node. In another quarter, owners supply documents to some nodes. */
export function drawMaintenance(
  scenario: ResolvedScenario,
  { fromUs }: Pick<ResolvedSwarm, 'fromUs'>,
  seed: number,
): { readonly orders: readonly ResolvedOrder[]; readonly faults: readonly ResolvedFault[] } {
  const draw = randomStream(seed, 'maintenance');
  // Only a restart ends a drain, and the recovery phase drops later faults, so the node must be back before it starts.
  const spanUs = earliestRecoveryUs(scenario) - 2 * LONGEST_US - fromUs;
  const task = draw(3);
  if (spanUs <= 0 || task > 1) return { orders: [], faults: [] };
  const drawNode = (): string[] => [scenario.nodes[draw(scenario.nodes.length - 1)].name];
  const drawMoment = (): number => fromUs + draw(spanUs);
  if (task === 0) {
    const orders = Array.from({ length: 1 + draw(5) }, (): ResolvedOrder => ({
      kind: 'supplyDocuments',
      atUs: drawMoment(),
      nodes: drawNode(),
    }));
    return { orders, faults: [] };
  }
  const after = (us: number): number => us + SHORTEST_US + draw(LONGEST_US - SHORTEST_US);
  const nodes = drawNode();
  const atUs = drawMoment();
  const stopsUs = after(atUs);
  return {
    orders: [{ kind: 'drain', atUs, nodes }],
    faults: [{ kind: 'crash', atUs: stopsUs, untilUs: after(stopsUs), nodes }],
  };
}
