import { GONE } from '../../core/membership/affiliation.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { isInMinority } from '../invariants/pods/replication/record-order.ts';
import type { Machine } from '../world/machine.ts';
import { openOperations, type Operation } from './open-operations.ts';
import { unheardTestimony } from './unmet-trust.ts';
import { isLive, FIND_UNMET, type FindUnmet } from './unmet.ts';
import { unsettledMonths, unsignedMonths, unspreadMoney } from './unmet-money.ts';
import { missingExports } from './unmet-exports.ts';
import {
  excessCopies,
  missingLeases,
  pendingPolicies,
  uncertifiedDeletions,
  misplacedCopies,
} from './unmet-pods.ts';
import { untoldWithdrawals } from './unmet-withdrawals.ts';
import type { World } from '../world/world.ts';
import { unheardAgents } from './unmet-agents.ts';

/** An unmet condition that must clear in time once the faults have ended. */
export type Condition = Operation;

interface Duty {
  readonly find: FindUnmet;
  /** The time limit, derived from the protocol's parameters. */
  readonly withinUs: (parameters: Parameters) => number;
}

/** Slack for slow nodes, round trips and the checker's polling interval. */
const SPARE_US = 10_000_000;

/** Time for membership to converge. Pod and model repair can start only afterwards. */
function regroupUs({ syncUs }: Parameters): number {
  return syncUs + SPARE_US;
}

/** The goals that the core nodes must reach during recovery, apart from answering requests. */
export const DUTIES: readonly Duty[] = [
  { find: FIND_UNMET['nodes-ready'], withinUs: () => 2 * SPARE_US },
  { find: FIND_UNMET['requests-ended'], withinUs: () => SPARE_US },
  { find: FIND_UNMET['live-nodes-listed'], withinUs: regroupUs },
  // Anti-entropy does not clear suspicions. A node that missed a refutation learns of it only when it warns the
  // suspect.
  { find: FIND_UNMET['membership-agrees'], withinUs: (of) => Math.max(regroupUs(of), 4 * SPARE_US) },
  { find: FIND_UNMET['directories-converge'], withinUs: (of) => regroupUs(of) + 2 * of.exchangeUs },
  { find: unheardTestimony, withinUs: (of) => regroupUs(of) + 2 * of.exchangeUs },
  { find: FIND_UNMET['sessions-up'], withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + SPARE_US },
  { find: missingExports, withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + 2 * SPARE_US },
  { find: FIND_UNMET['decisions-made'], withinUs: (of) => regroupUs(of) + 6 * SPARE_US },
  // Ledgers repair missed gossip in fixed rounds of ten seconds, regardless of the parameters.
  { find: unspreadMoney, withinUs: (of) => Math.max(regroupUs(of) + 2 * SPARE_US, 6 * SPARE_US) },
  // An entry recorded too late for one statement appears in the next month's.
  { find: unsettledMonths, withinUs: (of) => of.billingMonthUs + regroupUs(of) + 4 * SPARE_US },
  { find: unsignedMonths, withinUs: () => 2 * SPARE_US },
  { find: FIND_UNMET['clusters-discovered'], withinUs: (of) => 2 * of.clusterRoundUs + SPARE_US },
  {
    find: (world, machines) =>
      FIND_UNMET['pods-replicated'](
        world,
        machines.filter((one) => one.node.pods === null || !isInMinority(world, one)),
      ),
    withinUs: (of) => regroupUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs,
  },
  // A holder that accepted nothing is retried only after `podRepairAfterUs`. Another host substitutes until then.
  { find: excessCopies, withinUs: (of) => regroupUs(of) + of.podRepairAfterUs + 4 * of.podRepairUs },
  { find: misplacedCopies, withinUs: (of) => regroupUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs },
  { find: unheardAgents, withinUs: (of) => regroupUs(of) + SPARE_US },
  { find: missingLeases, withinUs: (of) => regroupUs(of) + of.podLeaseUs + of.podRenewUs },
  { find: pendingPolicies, withinUs: (of) => regroupUs(of) + 2 * of.podLeaseUs + SPARE_US },
  { find: uncertifiedDeletions, withinUs: (of) => regroupUs(of) + 2 * of.podLeaseUs + SPARE_US },
  { find: untoldWithdrawals, withinUs: (of) => regroupUs(of) + 3 * of.modelRoundUs },
  {
    find: FIND_UNMET['versions-converge'],
    withinUs: (of) => regroupUs(of) + 2 * (of.trialUs + of.modelRoundUs + of.chunkUs),
  },
];

export function conditionsOf(world: World, machines: readonly Machine[]): Condition[] {
  const { parameters } = world.scenario;
  const conditions: Condition[] = [];
  // Gossip picks random targets, so allow one more round if some running nodes remain unreachable.
  const clusters = new Set(machines.map(({ cluster }) => cluster));
  const isOutOfReach = (one: Machine): boolean =>
    one.isUp && clusters.has(one.cluster) && !machines.includes(one);
  const moreUs = world.machines.some(isOutOfReach) ? parameters.syncUs : 0;
  for (const { find, withinUs } of DUTIES) {
    const lines = find(world, machines);
    if (lines.length === 0) continue;
    const us = withinUs(parameters) + moreUs;
    for (const what of lines) conditions.push({ what, withinUs: us });
  }
  for (const machine of machines)
    if (isLive(machine) && !hasGone(machine)) conditions.push(...openOperations(world, machine));
  return conditions;
}

/** A node that has left its cluster cannot finish its operations, so it is exempt. */
function hasGone({ node }: Machine): boolean {
  return node.affiliation?.leaving?.stage === GONE;
}
