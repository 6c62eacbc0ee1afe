import type { ResolvedCluster, ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import type { Storm } from '../fault-schedule.ts';

export type GroupChange = Partial<
  Pick<ResolvedNode, 'joinsUs' | 'leavesUs' | 'approvedAfterUs' | 'claimedTrust' | 'attestedTrust'>
>;
export type ClusterChange = Pick<ResolvedCluster, 'operators' | 'auditors' | 'detector'>;

/** Changes to a scenario's join times, trust levels, cluster settings, vouches and audits. */
export interface MembershipChanges extends Pick<ResolvedScenario, 'vouches' | 'audits'> {
  /** Keyed by node group, such as `france/helper`. */
  readonly groups?: Readonly<Record<string, GroupChange>>;
  readonly clusters?: Readonly<Record<string, ClusterChange>>;
}

/** A part of a fault schedule: one sequence of events, with the settings that it needs. */
export type EventScript = Partial<Pick<Storm, 'variant' | 'faults' | 'orders' | 'malice' | 'parameters'>>;

export function groupOf({ name }: ResolvedNode): string {
  return name.slice(0, name.lastIndexOf('-'));
}

export function withMembershipChanges(
  scenario: ResolvedScenario,
  variant: MembershipChanges | undefined,
): ResolvedScenario {
  if (variant === undefined) return scenario;
  const { groups = {}, clusters = {}, ...documents } = variant;
  return {
    ...scenario,
    ...documents,
    nodes: scenario.nodes.map((node) =>
      groupOf(node) in groups ? Object.assign({}, node, groups[groupOf(node)]) : node,
    ),
    clusters: scenario.clusters.map((one) =>
      one.name in clusters ? Object.assign({}, one, clusters[one.name]) : one,
    ),
  };
}

/** Merges two event scripts. If both change the same setting, the second wins. */
export function mergeScripts(one: EventScript, other: EventScript): EventScript {
  const isVaried = one.variant !== undefined || other.variant !== undefined;
  const joined = <T>(left: Readonly<Record<string, T>> = {}, right: Readonly<Record<string, T>> = {}) => ({
    ...left,
    ...Object.fromEntries(
      Object.entries(right).map(([name, change]) => [name, { ...left[name], ...change }]),
    ),
  });
  const variant = {
    ...one.variant,
    ...other.variant,
    groups: joined(one.variant?.groups, other.variant?.groups),
    clusters: joined(one.variant?.clusters, other.variant?.clusters),
  };
  return {
    ...(isVaried ? { variant } : {}),
    faults: [...(one.faults ?? []), ...(other.faults ?? [])],
    orders: [...(one.orders ?? []), ...(other.orders ?? [])],
    malice: other.malice ?? one.malice ?? [],
    parameters: { ...one.parameters, ...other.parameters },
  };
}
