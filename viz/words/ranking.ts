/** The ranking of what matters in a result. Every report and page opens with its first finding in this order. */

const RANKING = [
  'invariant', // a violated invariant
  'invalid', // figures that do not answer the scenario's question
  'expectation', // a missed expectation or goal
  'loss', // insolvency, closure, exits, unpaid debts between clusters and lost data
  'decision', // the winners of elections, the outcomes of votes and the tariffs
  'incident', // rollbacks and Byzantine nodes
  'service', // failed requests, unmet demand, and the outcomes of deletions and agents
  'money',
  'activity', // new models, and changes of trust, membership or the fleet
  'latency', // also throughput and other figures of performance
  'setup', // mostly restates the input
  'messages',
] as const;

export type Matter = (typeof RANKING)[number];

export interface Ranked {
  readonly matter: Matter;
  /** Set if the finding is too small to lead, such as one failed request in a thousand. */
  readonly isMinor?: boolean;
}

export interface Finding extends Ranked {
  readonly text: string;
}

/** A share of failed requests, or a difference between two shares, is minor below this. */
export const MINOR_SHARE = 0.01;
/** A relative difference between two amounts is minor below this. */
export const MINOR_CHANGE = 0.05;

/** Compares for sorting: the more important finding comes first, and minor findings follow all others. */
export function byImportance(a: Ranked, b: Ranked): number {
  const byMatter = RANKING.indexOf(a.matter) - RANKING.indexOf(b.matter);
  return Number(a.isMinor ?? false) - Number(b.isMinor ?? false) || byMatter;
}

/** Returns the findings with the most important first. Equally important ones keep their order. */
export function rank<Item extends Ranked>(findings: readonly Item[]): Item[] {
  return findings.toSorted(byImportance);
}
