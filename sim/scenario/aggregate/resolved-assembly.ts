import { groupKey } from './resolved-members.ts';

/** How some subscribers take part in a members' assembly. */
export interface ResolvedVoters {
  readonly turnoutPpm: number;
  /** The least monthly gain or loss per person for which a voter casts a ballot. */
  readonly minStakeMicros: number;
  /** The share of absent members who delegate. */
  readonly proxiesPpm: number;
  readonly isRepresented: boolean;
  /** The votes of each voter. Null means one for each member that it stands for. */
  readonly weight: number | null;
}

/** The subscribers of a cluster, as the body that decides its tariffs in aggregate mode. */
export interface ResolvedMemberAssembly {
  readonly voters: ResolvedVoters;
  /** Replaces `voters` for the named groups of users. */
  readonly groups: readonly { readonly name: string; readonly voters: ResolvedVoters }[];
  readonly sharesRevenue: boolean;
  readonly limitsRises: boolean;
}

export function votersOf({ voters, groups }: ResolvedMemberAssembly, group: string): ResolvedVoters {
  return groups.find(({ name }) => groupKey(name) === groupKey(group))?.voters ?? voters;
}

/** Returns true if a body's members decide a proposal instead of its operators. */
export function isForMembers(
  { memberAssembly }: { readonly memberAssembly?: ResolvedMemberAssembly },
  { changes }: { readonly changes: readonly { readonly what: string }[] },
): boolean {
  return memberAssembly !== undefined && changes.some(({ what }) => what === 'tariff');
}
