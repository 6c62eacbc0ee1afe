import { SECOND_US } from '../../../core/kernel/time.ts';
import type { NodeType } from '../../../core/schema/manifest.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import type { Episode } from '../base/bounds.ts';
import { randomStream } from '../base/random-streams.ts';
import { earliestRecoveryUs } from '../base/recovery-phase.ts';

type Window = Pick<ResolvedSwarm, 'fromUs'>;

/** Bounds of the time from a drain order to the next start. */
const SHORTEST_US = 6 * SECOND_US;
const LONGEST_US = 16 * SECOND_US;
const ROLES: readonly NodeType[] = ['gateway', 'bridge', 'compute', 'pod-host', 'index'];

/** In a quarter of the seeds, owners supply documents to some nodes. */
export function drawSupplies(scenario: ResolvedScenario, { fromUs }: Window, seed: number): ResolvedOrder[] {
  const draw = randomStream(seed, 'maintenance');
  const spanUs = earliestRecoveryUs(scenario) - 2 * SHORTEST_US - fromUs;
  if (spanUs <= 0 || draw(3) > 0) return [];
  return Array.from({ length: 1 + draw(5) }, () => ({
    kind: 'supplyDocuments',
    atUs: fromUs + draw(spanUs),
    nodes: [scenario.nodes[draw(scenario.nodes.length - 1)].name],
  }));
}

/**
 * In a third of the seeds, restarts up to three nodes of different roles cleanly, one after the other. Each is told to
 * drain, and stops when a live node would exit.
 */
export function drawCleanRestarts(scenario: ResolvedScenario, { fromUs }: Window, seed: number): Episode[] {
  const draw = randomStream(seed, 'cleanRestarts');
  // Only a restart ends a drain, and the recovery phase drops later faults, so the node must be back before it starts.
  const endUs = earliestRecoveryUs(scenario);
  if (draw(2) > 0 || endUs - fromUs < SHORTEST_US) return [];
  const groups = ROLES.map((role) => scenario.nodes.filter(({ types }) => types.includes(role))).filter(
    ({ length }) => length > 0,
  );
  const restarts: Episode[] = [];
  let atUs = fromUs + draw(Math.floor((endUs - fromUs - SHORTEST_US) / 2));
  while (restarts.length < 3 && groups.length > 0 && atUs + SHORTEST_US <= endUs) {
    const [group] = groups.splice(draw(groups.length - 1), 1);
    const nodes = [group[draw(group.length - 1)].name];
    const untilUs = Math.min(endUs, atUs + SHORTEST_US + draw(LONGEST_US - SHORTEST_US));
    restarts.push({
      orders: [{ kind: 'drain', atUs, nodes }],
      faults: [{ kind: 'crash', point: 'drained', atUs, untilUs, nodes }],
    });
    atUs = untilUs + SECOND_US + draw(4 * SECOND_US);
  }
  return restarts;
}
