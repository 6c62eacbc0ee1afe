/** Compares the decisions of paired runs. Equal metrics can hide other winners, or other proposals that passed. */
import { Digest } from '../../core/kernel/digest.ts';
import type { VoteRecord } from '../aggregate/records.ts';

export interface DecisionHashes {
  /** Covers each proposal's outcome, and the order of its winners. */
  readonly outcomes: string;
  /** Covers the set of winners of each election and recall. */
  readonly winners: string;
}

/** The number of seeds under which a variant's decisions differ from its baseline's. */
export interface ChangedDecisions {
  /** The seeds that both variants have finished. */
  readonly seeds: number;
  /** The seeds with another outcome of some proposal, or with other winners or another order of them. */
  readonly outcomes: number;
  /** The seeds with other winners. */
  readonly winners: number;
}

type Vote = Pick<VoteRecord, 'body' | 'proposal' | 'elected'> & { readonly outcome: string };
type Runs = readonly ({ readonly decided?: DecisionHashes } | null)[];

const NO_DECISIONS: DecisionHashes = { outcomes: hashLines([]), winners: hashLines([]) };

/** The lines are sorted, because the order of two counts can depend on message delays. */
function hashLines(lines: readonly string[]): string {
  return new Digest().text(lines.toSorted().join('\n')).hex();
}

/** Returns undefined for a run without votes. */
export function hashDecisions(votes: readonly Vote[]): DecisionHashes | undefined {
  if (votes.length === 0) return undefined;
  const elections = votes.filter(({ elected = [] }) => elected.length > 0);
  return {
    outcomes: hashLines(
      votes.map(({ body, proposal, outcome, elected }) => JSON.stringify([body, proposal, outcome, elected])),
    ),
    winners: hashLines(elections.map(({ elected }) => elected!.toSorted().join())),
  };
}

/** Returns undefined if no seed has other decisions. */
export function countChangedDecisions(base: Runs, variant: Runs): ChangedDecisions | undefined {
  const pairs = base.flatMap((one, i) => {
    const other = variant[i] ?? null;
    return one === null || other === null ? [] : [[one, other].map(({ decided }) => decided ?? NO_DECISIONS)];
  });
  const countOf = (part: keyof DecisionHashes): number =>
    pairs.filter(([a, b]) => a[part] !== b[part]).length;
  const outcomes = countOf('outcomes');
  return outcomes === 0 ? undefined : { seeds: pairs.length, outcomes, winners: countOf('winners') };
}
