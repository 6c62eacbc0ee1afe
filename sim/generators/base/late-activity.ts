import { isTraced } from '../../base/trace-rows.ts';
import type { ResolvedEconomy } from '../../scenario/economy/resolved-economy.ts';
import type { ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario } from '../../scenario/resolved.ts';

/**
 * Stops all new activity at the end of a shortened run, because the run may continue while recovery completes. A
 * scenario file cannot express later activity, so `shrink` could not reproduce a failure that depends on it.
 */
export function withoutLate(scenario: ResolvedScenario): Partial<ResolvedScenario> {
  const { durationUs, workloads, pods, agents, orders, rollouts, malice, peerings, assemblies } = scenario;
  const happens = ({ atUs }: { readonly atUs: number }): boolean => atUs < durationUs;
  const begins = ({ fromUs }: { readonly fromUs: number }): boolean => fromUs < durationUs;
  // A late group stays, with no time left to act, because people and pods are numbered across groups.
  const stop = <Group extends { readonly fromUs: number; readonly untilUs: number }>(group: Group): Group =>
    group.untilUs > durationUs
      ? { ...group, fromUs: Math.min(group.fromUs, durationUs - 1), untilUs: durationUs }
      : group;
  const stopProposals = <Body extends ResolvedGovernance>(body: Body): Body => ({
    ...body,
    proposals: body.proposals.filter(happens),
  });
  const stopPlans = (economy: ResolvedEconomy): ResolvedEconomy => ({
    ...economy,
    tariffs: economy.tariffs.filter(begins),
    spending: economy.spending.filter(happens),
  });
  const stopCluster = (cluster: ResolvedCluster): ResolvedCluster => ({
    ...cluster,
    ...(cluster.governance === undefined ? {} : { governance: stopProposals(cluster.governance) }),
    ...(cluster.economy === undefined ? {} : { economy: stopPlans(cluster.economy) }),
  });
  return {
    clusters: scenario.clusters.map(stopCluster),
    peerings: peerings.filter(begins),
    workloads: workloads.filter((group) => !isTraced(group) || begins(group)).map(stop),
    ...(assemblies === undefined ? {} : { assemblies: assemblies.map(stopProposals) }),
    ...(pods === undefined ? {} : { pods: pods.map(stop) }),
    ...(agents === undefined ? {} : { agents: agents.map(stop) }),
    ...(malice === undefined ? {} : { malice: malice.filter(begins) }),
    ...(orders === undefined ? {} : { orders: orders.filter(happens) }),
    ...(rollouts === undefined ? {} : { rollouts: rollouts.filter(happens) }),
  };
}
