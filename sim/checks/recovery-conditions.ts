import { GONE } from '../../core/membership/affiliation.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { isInMinority } from '../invariants/pods/support/record-order.ts';
import type { Machine } from '../world/machine.ts';
import { openOperations, type Operation } from './open-operations.ts';
import { unconvergedKeys } from './unmet-keys.ts';
import { missingTestimony, missingRulings } from './unmet-trust.ts';
import { isLive, FIND_UNMET, type FindUnmet } from './unmet.ts';
import { unsettledMonths, unsignedMonths, missingLedgerEntries } from './unmet-money.ts';
import { missingExports } from './unmet-exports.ts';
import {
  excessReplicas,
  missingLeases,
  pendingPolicies,
  uncertifiedDeletions,
  misplacedReplicas,
  unconfirmedWithdrawals,
  divergentMetadata,
  divergentReplicas,
} from './unmet-pods.ts';
import { missingWithdrawals, divergentCatalogs } from './unmet-catalogs.ts';
import type { World } from '../world/world.ts';
import { outOfSyncAgents } from './unmet-agents.ts';
import { unmetByBoards } from './unmet-boards.ts';
import { PERIOD_US } from '../../core/board/sync-plan.ts';

/** An unmet condition that must clear in time once the faults have ended. */
export type Condition = Operation;

interface RecoveryGoal {
  readonly find: FindUnmet;
  /** The time limit, derived from the protocol's parameters. */
  readonly withinUs: (parameters: Parameters) => number;
}

/** Slack for slow nodes, round trips and the checker's polling interval. */
const SLACK_US = 10_000_000;

/** Time for membership to converge. Pod and model repair can start only afterwards. */
function convergenceUs({ syncUs }: Parameters): number {
  return syncUs + SLACK_US;
}

/** The goals that the core nodes must reach during recovery, apart from answering requests. */
const RECOVERY_GOALS: readonly RecoveryGoal[] = [
  { find: FIND_UNMET['nodes-ready'], withinUs: () => 2 * SLACK_US },
  { find: FIND_UNMET['requests-ended'], withinUs: () => SLACK_US },
  { find: FIND_UNMET['live-nodes-listed'], withinUs: convergenceUs },
  // Anti-entropy does not clear suspicions. A node that missed a refutation gets it only after warning the suspect.
  { find: FIND_UNMET['membership-agrees'], withinUs: (of) => Math.max(convergenceUs(of), 4 * SLACK_US) },
  { find: FIND_UNMET['directories-converge'], withinUs: (of) => convergenceUs(of) + 2 * of.exchangeUs },
  // An offer and its acceptance each pass from a member to a bridge, to the partner and to its members.
  { find: unmetByBoards, withinUs: (of) => convergenceUs(of) + 3 * PERIOD_US },
  { find: missingTestimony, withinUs: (of) => convergenceUs(of) + 2 * of.exchangeUs },
  { find: missingRulings, withinUs: (of) => convergenceUs(of) + 4 * SLACK_US },
  { find: unconvergedKeys, withinUs: (of) => convergenceUs(of) + 2 * SLACK_US },
  { find: FIND_UNMET['sessions-up'], withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + SLACK_US },
  { find: missingExports, withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + 2 * SLACK_US },
  { find: FIND_UNMET['decisions-made'], withinUs: (of) => convergenceUs(of) + 6 * SLACK_US },
  // Ledgers repair missed gossip in fixed rounds of ten seconds, regardless of the parameters.
  { find: missingLedgerEntries, withinUs: (of) => Math.max(convergenceUs(of) + 2 * SLACK_US, 6 * SLACK_US) },
  // An entry recorded too late for one statement appears in the next month's.
  { find: unsettledMonths, withinUs: (of) => of.billingMonthUs + convergenceUs(of) + 4 * SLACK_US },
  { find: unsignedMonths, withinUs: () => 2 * SLACK_US },
  { find: FIND_UNMET['clusters-discovered'], withinUs: (of) => 2 * of.clusterRoundUs + SLACK_US },
  {
    find: (world, machines) =>
      FIND_UNMET['pods-replicated'](
        world,
        machines.filter((one) => one.node.pods === null || !isInMinority(world, one)),
      ),
    withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs,
  },
  // A pod host that accepted no replica is retried only after `podRepairAfterUs`. Another host stands in until then.
  { find: excessReplicas, withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 4 * of.podRepairUs },
  { find: misplacedReplicas, withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs },
  { find: outOfSyncAgents, withinUs: (of) => convergenceUs(of) + SLACK_US },
  { find: missingLeases, withinUs: (of) => convergenceUs(of) + of.podLeaseUs + of.podRenewUs },
  { find: pendingPolicies, withinUs: (of) => convergenceUs(of) + 2 * of.podLeaseUs + SLACK_US },
  { find: uncertifiedDeletions, withinUs: (of) => convergenceUs(of) + 2 * of.podLeaseUs + SLACK_US },
  { find: unconfirmedWithdrawals, withinUs: (of) => convergenceUs(of) + 2 * of.podLeaseUs + 2 * SLACK_US },
  { find: divergentMetadata, withinUs: (of) => convergenceUs(of) + of.podRepairUs + 2 * SLACK_US },
  {
    find: divergentReplicas,
    withinUs: (of) => convergenceUs(of) + 2 * of.podRepairAfterUs + 4 * of.podRepairUs,
  },
  { find: divergentCatalogs, withinUs: (of) => convergenceUs(of) + 6 * of.modelRoundUs + SLACK_US },
  { find: missingWithdrawals, withinUs: (of) => convergenceUs(of) + 3 * of.modelRoundUs },
  {
    find: FIND_UNMET['versions-converge'],
    withinUs: (of) => convergenceUs(of) + 2 * (of.trialUs + of.modelRoundUs + of.chunkUs),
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
  for (const { find, withinUs } of RECOVERY_GOALS) {
    const lines = find(world, machines);
    if (lines.length === 0) continue;
    const us = withinUs(parameters) + moreUs;
    for (const what of lines) conditions.push({ what, withinUs: us });
  }
  for (const machine of machines)
    if (isLive(machine) && !hasLeftCluster(machine)) conditions.push(...openOperations(world, machine));
  return conditions;
}

/** A node that has left its cluster cannot finish its operations, so it is exempt. */
function hasLeftCluster({ node }: Machine): boolean {
  return node.affiliation?.leaving?.stage === GONE;
}
