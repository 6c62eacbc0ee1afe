import type { ResolvedUse } from '../../extensions/definition.ts';

/** A group's rows from a table of members, as one list per column. Use is the total over `periodUs`. */
export interface ResolvedMembers {
  readonly periodUs: number;
  /** Answered requests, including the free ones. */
  readonly requests: readonly number[];
  /** Absent if every request has the mean size of `demand`. */
  readonly contextTokens?: readonly number[];
  readonly generatedTokens?: readonly number[];
  readonly demand?: string;
  /** The requests that today's lifeline made free, and their tokens. If absent, they are estimated. */
  readonly lifelineRequests?: readonly number[];
  readonly lifelineTokens?: readonly number[];
  /** Prepaid tokens a month, in addition to `economy.prepaid`. */
  readonly extraPrepaidTokens?: readonly number[];
  /** Monthly incomes. Null means unknown. */
  readonly incomeMicros?: readonly (number | null)[];
}

/** The ways in which a group's people differ from `economy.people` and the behaviours under `aggregate`. */
export interface ResolvedTraits {
  /** The group's use is its use at today's prices, and not its demand at a price of 0. */
  readonly keepsToday?: true;
  /** The source of the incomes that no table gives. If absent, the default distribution is assumed. */
  readonly incomes?: 'stated' | 'unknown';
  /** The group's own distribution of incomes. */
  readonly income?: { readonly meanMicros: number; readonly inequalityPpm: number };
  /** The income at which an answer has its mean `worth`. */
  readonly averageIncomeMicros?: number;
  /** Members whose income is unknown spend without a limit. */
  readonly hasNoDefaultBudget?: true;
  readonly spendsPpm?: number;
  readonly worthMicros?: number;
  readonly neverPpm?: number;
  readonly closesPpm?: number;
  readonly use?: ResolvedUse;
  readonly churn?: ResolvedUse;
}

/** Returns true if a scenario holds the use of individual members, which is personal data even without their names. */
export function hasMemberRows(scenario: {
  readonly workloads: readonly { readonly members?: ResolvedMembers }[];
}): boolean {
  return scenario.workloads.some(({ members }) => members !== undefined);
}

/** Names of groups are equal if they differ only in case, accents, spaces, hyphens and underscores. */
export function groupKey(name: string): string {
  return name
    .normalize('NFKD')
    .toLowerCase()
    .replace(/(?<=\p{Script=Latin})[\u0300-\u036f]+|\p{Cf}/gu, '')
    .replace(/[\s_-]+/g, '-');
}
