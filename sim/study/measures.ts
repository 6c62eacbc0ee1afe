import { PHASES } from '../checks/phases.ts';
import type { DecisionReport } from '../checks/decisions.ts';
import type { QuintileReport, MoneyReport } from '../checks/money.ts';
import { NOT_COUNTED, type ProposalFate } from '../checks/proposals.ts';
import type { Summary } from '../record/summary.ts';
import type { Range } from './statistics.ts';

/** A run's metrics by name, in display order. Null means that there was nothing to measure. */
export type Measures = Readonly<Record<string, number | null>>;

/** Extracts the metrics that can be averaged across seeds from a summary. */
export function measure(summary: Summary): Measures {
  const { requests, latencyMs, outcomesByPhase, pods, agents, decisions, messages, dropped } = summary;
  const inSeconds = (ms: number | null): number | null => (ms === null ? null : ms / 1_000);
  const measures: Record<string, number | null> = {};
  if (requests.total > 0 || [pods, agents, decisions].every((other) => other === undefined)) {
    measures['requests'] = requests.total;
    measures['answered, %'] = share(requests.ok, requests.total);
    for (const phase of PHASES) {
      const counts = outcomesByPhase[phase];
      const ended = Object.values(counts).reduce((sum, count) => sum + count, 0);
      if (summary.faults.length > 0)
        measures[`answered ${PHASE_NAMES[phase]}, %`] = share(counts['OK'] ?? 0, ended);
    }
    measures['answered by the gateway asked, %'] = share(requests.servedBy.local, requests.total);
    measures['answered in the home cluster, %'] = share(requests.servedBy.cluster, requests.total);
    measures['answered by another cluster, %'] = share(requests.servedBy.federation, requests.total);
    for (const code of Object.keys(requests.errors).sort()) measures[code] = requests.errors[code];
    measures['half answered within, s'] = inSeconds(latencyMs.p50);
    measures['95 % answered within, s'] = inSeconds(latencyMs.p95);
    measures['99 % answered within, s'] = inSeconds(latencyMs.p99);
    if (summary.firstTokenMs !== undefined)
      for (const rank of ['p50', 'p95', 'p99'] as const)
        measures[`time to first token ${rank}, s`] = inSeconds(summary.firstTokenMs[rank]);
  }
  if (decisions !== undefined) Object.assign(measures, measureDecisions(decisions, summary.proposals ?? []));
  Object.assign(measures, measureMoney(summary));
  for (const [what, affair] of [
    ['pods', pods],
    ['agents', agents],
  ] as const)
    for (const how of Object.keys(affair?.ended ?? {}).sort())
      measures[`${what}: ${how}`] = affair!.ended[how];
  if (pods !== undefined) measures['pods: deletions certified'] = pods.certified;
  const sum = (counts: Readonly<Record<string, number>>): number =>
    Object.values(counts).reduce((total, count) => total + count, 0);
  measures['messages'] = sum(messages);
  measures['messages that did not arrive'] = sum(dropped);
  return measures;
}

function share(count: number, of: number): number | null {
  return of === 0 ? null : (100 * count) / of;
}

/** Returns the metrics for all planned proposals, and per decision log if several logs have proposals. */
function measureDecisions(all: readonly DecisionReport[], fates: readonly ProposalFate[]): Measures {
  const final = all.filter(({ outcome }) => outcome !== 'extended');
  const votes = final.filter(({ isPlannedVote }) => isPlannedVote);
  const measures: Record<string, number | null> = { ...measureVotes(votes, fates), decisions: final.length };
  const chains = new Set(fates.map(({ cluster }) => cluster));
  for (const chain of chains.size > 1 ? chains : []) {
    const isOwn = ({ cluster }: { readonly cluster: string }): boolean => cluster === chain;
    for (const [name, value] of Object.entries(measureVotes(votes.filter(isOwn), fates.filter(isOwn))))
      measures[`${chain}: ${name}`] = value;
  }
  return measures;
}

/** Returns the share of votes whose result contradicted the operators' private majority, with the number of such votes. */
function measureVotes(votes: readonly DecisionReport[], fates: readonly ProposalFate[]): Measures {
  const passed = (some: readonly DecisionReport[]): number =>
    some.filter(({ outcome }) => outcome === 'passed').length;
  const wanted = votes.filter(({ wantedBy, electorate }) => wantedBy !== null && 2 * wantedBy > electorate);
  const unwanted = votes.filter(({ wantedBy, electorate }) => wantedBy !== null && 2 * wantedBy < electorate);
  return {
    'captured, %': share(passed(unwanted), unwanted.length),
    'blocked, %': share(wanted.length - passed(wanted), wanted.length),
    'no quorum, %': share(votes.filter(({ outcome }) => outcome === 'no quorum').length, votes.length),
    'proposals that most oppose': unwanted.length,
    'proposals that most want': wanted.length,
    'proposals voted on': votes.length,
    'proposals not counted': fates.filter(({ fate }) => fate === NOT_COUNTED).length,
  };
}

/** Returns the service, affordability and cost metrics of each cluster that has billing. */
function measureMoney({ money = [], fifths = [] }: Summary): Measures {
  const clusters = [...new Set(money.map(({ cluster }) => cluster))];
  const measures: Record<string, number | null> = {};
  for (const cluster of clusters) {
    const own = fifths.filter((one) => one.cluster === cluster);
    const [poorest, richest] = [own.slice(0, 1), own.slice(-1)];
    const told = {
      'served, %': served(own),
      'poorest served, %': served(poorest),
      'richest served, %': served(richest),
      'poorest pay, % of income': payOf(poorest[0]),
      'richest pay, % of income': payOf(richest[0]),
      'in arrears, %': share(sumOf(own, 'inArrears'), sumOf(own, 'people')),
      'costs covered, %': covered(money.filter((one) => one.cluster === cluster)),
    };
    for (const [name, value] of Object.entries(told))
      measures[clusters.length === 1 ? name : `${cluster}: ${name}`] = value;
  }
  return measures;
}

/** A quintile can be empty if there are fewer than five subscribers. */
function payOf({ people, sharePpm }: QuintileReport): number | null {
  return people === 0 ? null : sharePpm / 10_000;
}

function sumOf<Key extends string>(all: readonly Readonly<Record<Key, number>>[], key: Key): number {
  return all.reduce((sum, one) => sum + one[key], 0);
}

/** Returns the answered requests as a percentage of demand, including requests forgone because of cost. */
function served(people: readonly QuintileReport[]): number | null {
  return share(sumOf(people, 'answered'), sumOf(people, 'asked') + sumOf(people, 'forgone'));
}

/** Returns income as a percentage of spending. Skips the first month, which has no earlier usage to pay for. */
function covered(months: readonly MoneyReport[]): number | null {
  const later = months.slice(1);
  if (later.length === 0) return null;
  const came = sumOf(later, 'incomeMicros') + sumOf(later, 'fromOthersMicros');
  return share(came, came - (later.at(-1)!.cashMicros - months[0].cashMicros));
}

const PHASE_NAMES = {
  before: 'before faults',
  during: 'during faults',
  between: 'between faults',
  after: 'after faults',
} as const;

/** Percentages and times end in a unit after a comma. Counts have no unit. */
const HAS_UNIT = /, (%|s$)/;

/** Returns a metric's possible range. Some percentages have no upper bound: income can exceed costs, and payments income. */
export function rangeOf(name: string): Range {
  if (name.endsWith('costs covered, %')) return [-Infinity, Infinity];
  return [0, name.endsWith(', %') ? 100 : Infinity];
}

/** Looks up a metric. A missing count is 0, and a missing percentage or time is null. */
export function valueOf(measures: Measures, name: string): number | null {
  if (measures[name] !== undefined) return measures[name];
  return HAS_UNIT.test(name) ? null : 0;
}
