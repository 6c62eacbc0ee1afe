import type { ResolvedScenario } from '../resolved.ts';

export type People = Pick<ResolvedScenario, 'workloads' | 'agents' | 'pods' | 'hasSharedAccounts'>;

/** Counts the members of a cluster, whom `changeAccount` orders number from 1: users, then owners of agents and of pods. */
export function countMembers(
  { workloads, agents = [], pods = [], hasSharedAccounts }: People,
  cluster: string,
): number {
  const groups = [workloads.map((one) => ({ cluster: one.cluster, people: one.users })), agents, pods];
  const counts = groups.map((all) =>
    all.reduce((sum, one) => sum + (one.cluster === cluster ? one.people : 0), 0),
  );
  return hasSharedAccounts === true ? Math.max(...counts) : counts.reduce((sum, count) => sum + count);
}
