import type { Parameters } from '../../core/schema/parameters.ts';
import type { Machine } from '../world/machine.ts';
import { openOperations, type Operation } from './open-operations.ts';
import { unconvergedKeys } from './unmet-keys.ts';
import { missingTestimony, missingRulings } from './unmet-trust.ts';
import { FIND_UNMET, type FindUnmet } from './unmet.ts';
import { divergentAccounts, missingLedgerEntries } from './unmet-money.ts';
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
  unrepairedDamage,
} from './unmet-pods.ts';
import { missingWithdrawals, divergentCatalogs } from './unmet-catalogs.ts';
import type { World } from '../world/world.ts';
import { outOfSyncAgents } from './unmet-agents.ts';
import { unmetByBoards } from './unmet-boards.ts';
import { RECOVERY_DEADLINE_US } from '../base/run-limits.ts';
import { isLive, hasLeftCluster, mayLackLease } from '../invariants/fault-model/recovery.ts';
import { termAt } from '../invariants/support/written-membership.ts';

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

/**
 * Applies a goal only among nodes whose logs name the same operators and threshold. Other nodes rightly reject each other's
 * admissions, e.g. on the two sides of a fork. `decisions-made` demands that their logs converge.
 */
function underSameOperators(find: FindUnmet): FindUnmet {
  return (world, machines) => {
    if (world.scopes.length === 0) return find(world, machines);
    const groups = new Map<string, Machine[]>();
    for (const machine of machines) {
      const { operators, threshold } = termAt(world, machine, world.stepper.clockOf(machine).wallUs);
      const key = `${operators.toSorted((left, right) => (left < right ? -1 : 1)).join()} ${threshold}`;
      groups.set(key, [...(groups.get(key) ?? []), machine]);
    }
    return [...groups.values()].flatMap((group) => find(world, group));
  };
}

/** What people have started and must see finish. All of it has one generous deadline. */
const STARTED_OPERATIONS: readonly FindUnmet[] = [
  FIND_UNMET['requests-ended'],
  FIND_UNMET['decisions-made'],
  FIND_UNMET['versions-converge'],
  unmetByBoards,
  missingRulings,
  unconvergedKeys,
  missingLedgerEntries,
  outOfSyncAgents,
  pendingPolicies,
  uncertifiedDeletions,
  unconfirmedWithdrawals,
  missingWithdrawals,
];

/** The repairs that users do not see, so that the final audit could miss them. Each has the time that its mechanism needs. */
const RECOVERY_GOALS: readonly RecoveryGoal[] = [
  { find: FIND_UNMET['nodes-ready'], withinUs: () => 2 * SLACK_US },
  { find: underSameOperators(FIND_UNMET['live-nodes-listed']), withinUs: convergenceUs },
  // Anti-entropy does not clear suspicions. A node that missed a refutation gets it only after warning the suspect.
  {
    find: underSameOperators(FIND_UNMET['membership-agrees']),
    withinUs: (of) => Math.max(convergenceUs(of), 4 * SLACK_US),
  },
  {
    find: underSameOperators(FIND_UNMET['directories-converge']),
    withinUs: (of) => convergenceUs(of) + 2 * of.exchangeUs,
  },
  { find: missingTestimony, withinUs: (of) => convergenceUs(of) + 2 * of.exchangeUs },
  { find: FIND_UNMET['sessions-up'], withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + SLACK_US },
  { find: missingExports, withinUs: (of) => of.sessionSilentUs + 3 * of.sessionUs + 2 * SLACK_US },
  { find: divergentAccounts, withinUs: (of) => convergenceUs(of) + 4 * SLACK_US },
  { find: FIND_UNMET['clusters-discovered'], withinUs: (of) => 2 * of.clusterRoundUs + SLACK_US },
  {
    find: (world, machines) =>
      FIND_UNMET['pods-replicated'](
        world,
        machines.filter((one) => !mayLackLease(world, one, machines)),
      ),
    withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs,
  },
  // A pod host that accepted no replica is retried only after `podRepairAfterUs`. Another host stands in until then.
  { find: excessReplicas, withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 4 * of.podRepairUs },
  { find: misplacedReplicas, withinUs: (of) => convergenceUs(of) + of.podRepairAfterUs + 2 * of.podRepairUs },
  { find: missingLeases, withinUs: (of) => convergenceUs(of) + of.podLeaseUs + of.podRenewUs },
  { find: divergentMetadata, withinUs: (of) => convergenceUs(of) + of.podRepairUs + 2 * SLACK_US },
  {
    find: divergentReplicas,
    withinUs: (of) => convergenceUs(of) + 2 * of.podRepairAfterUs + 4 * of.podRepairUs,
  },
  { find: unrepairedDamage, withinUs: () => RECOVERY_DEADLINE_US },
  { find: divergentCatalogs, withinUs: (of) => convergenceUs(of) + 6 * of.modelRoundUs + SLACK_US },
];

export function conditionsOf(world: World, machines: readonly Machine[]): Condition[] {
  const { parameters } = world.scenario;
  const conditions: Condition[] = [];
  // Gossip picks random targets, so allow one more round if some running nodes remain unreachable.
  const clusters = new Set(machines.map(({ cluster }) => cluster));
  const isOutOfReach = (one: Machine): boolean =>
    one.isUp && clusters.has(one.cluster) && !machines.includes(one);
  const moreUs = world.machines.some(isOutOfReach) ? parameters.syncUs : 0;
  for (const find of STARTED_OPERATIONS)
    for (const what of find(world, machines)) conditions.push({ what, withinUs: RECOVERY_DEADLINE_US });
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
