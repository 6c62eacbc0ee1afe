/** The opening sentences of an aggregate run's page and of its summary in the terminal. */
import { greatest, groups, least, sum } from 'd3-array';
import type { MonthRecord, OutageRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import { byQuintile, hasSubscribers, hasUseSplit } from './aggregate-charts.ts';
import { counted } from './chart.ts';
import { explainIncomes, hasIncomes } from './incomes.ts';
import { describeTariffDecision, type Decision } from './tariff-decision.ts';
import { describeVoteDecision } from './vote-decision.ts';
import { formatFigure } from '../../formats/quantity-text.ts';
import { MINOR_SHARE, rank, type Finding, type Matter } from '../words/ranking.ts';
import { describeShortfall, findShortfall } from '../words/shortfalls.ts';

export interface Sentence extends Finding {
  /** The section with the evidence, and the monthly quantity to show there. */
  readonly section: 'bills' | 'months' | 'quintiles' | 'votes' | 'metrics';
  readonly quantity?: string;
}

/** The sentences with which a page opens, in the form of the dashboard's overview. */
export type Opening<Item = Sentence> = Readonly<Record<'what' | 'why' | 'also' | 'checks', readonly Item[]>>;

function percent(part: number, whole = 100): string {
  const value = (100 * part) / whole;
  return `${formatFigure(value >= 10 && value < 99.9 ? Number(value.toFixed(1)) : value)}\u00a0%`;
}

/** Returns the decision on tariffs, and then that of the other votes. Each is absent if there was none. */
export function listDecisions(run: AggregateResult): { decision: Decision; section: 'bills' | 'votes' }[] {
  const onTariffs = new Set(run.tariffChoices?.flatMap(({ votes }) => votes.map(keyOfVote)));
  const tariffs = describeTariffDecision(run);
  const others = describeVoteDecision(
    run.votes.filter((vote) => !onTariffs.has(keyOfVote(vote))),
    run.ballots,
  );
  return [
    ...(tariffs === null ? [] : [{ decision: tariffs, section: 'bills' as const }]),
    ...(others === null ? [] : [{ decision: others, section: 'votes' as const }]),
  ];
}

function keyOfVote({ body, proposal }: VoteRecord): string {
  return `${body}: ${proposal}`;
}

/** Returns the opening of a run's page. A verdict other than `pass` takes its place in the ranking. */
export function summarizeRun(run: AggregateResult): Opening {
  const results = summarizeResults(run);
  const shortfall = findShortfall(run);
  if (shortfall === undefined) {
    const text = 'No check failed. Aggregate mode models months, so it does not test the protocols.';
    return { ...results, checks: [{ text, section: 'metrics', matter: 'setup' }] };
  }
  const verdict: Sentence = {
    ...shortfall,
    text: describeShortfall('The run', shortfall),
    section: 'metrics',
  };
  return { ...results, what: rank([verdict, ...results.what]), checks: [] };
}

/** Returns a run's opening without its verdict. The main decision keeps its reasons if another finding comes first. */
export function summarizeResults(run: AggregateResult): Omit<Opening, 'checks'> {
  const decisions = listDecisions(run);
  const sentenceOf = (texts: readonly string[], section: Sentence['section']): Sentence[] =>
    texts.length === 0 ? [] : [{ text: texts.join(' '), section, matter: 'decision' }];
  const why = sentenceOf(decisions[0]?.decision.why ?? [], run.votes.length > 0 ? 'votes' : 'bills');
  const [first, ...also] = rank([
    ...decisions.flatMap(({ decision, section }) => sentenceOf(decision.what, section)),
    ...(hasSubscribers(run)
      ? [...describeClusters(run), describeMoney(run), describeService(run), ...describeQuintiles(run)]
      : []),
  ]);
  if (first === undefined)
    return {
      what: [{ text: 'No proposal came to a vote.', section: 'metrics', matter: 'setup' }],
      why,
      also,
    };
  if (first.matter === 'decision') return { what: [first], why, also };
  return { what: [first], why: [], also: also.toSpliced(1, 0, ...why) };
}

/** Returns the rows of an opening that have sentences, with the dashboard's labels. */
export function labelOpening<Item>({ what, why, also, checks }: Opening<Item>): [string, readonly Item[]][] {
  return Object.entries({ 'What happened': what, Why: why, Also: also, Checks: checks }).filter(
    ([, items]) => items.length > 0,
  );
}

/** Returns a clause about the clusters that left or closed, which is empty if there are none. */
export function describeDepartures({ events }: AggregateResult): string {
  const clauses = events
    .filter(({ kind }) => kind === 'left' || kind === 'insolvent')
    .map(
      ({ cluster, kind, month }) =>
        `${cluster} ${kind === 'left' ? 'left the federation' : 'became insolvent'} in month ${month}`,
    );
  if (clauses.length > 4)
    clauses.splice(3, Infinity, `${clauses.length - 3} more departures or closures followed`);
  return new Intl.ListFormat('en').format(clauses);
}

/** Describes departures, dependence on the levy, and debts between clusters. */
function describeClusters(run: AggregateResult): Sentence[] {
  const money = (amount: number): string => `${formatFigure(amount)}\u00a0${run.currency}`;
  const clusters = groups(run.months, ({ cluster }) => cluster).map(([name, own]) => ({
    name,
    received: sum(own, (one) => one.levyReceived),
    paid: sum(own, (one) => one.levy - one.levyRefund),
    spent: sum(own, (one) => one.spent),
    last: own.at(-1)!,
  }));
  const sentences: Sentence[] = [];
  const add = (quantity: string, matter: Matter, text: string): void =>
    void sentences.push({ text, section: 'months', quantity, matter });
  const departures = describeDepartures(run);
  if (departures !== '') add('cash', 'loss', `During the run, ${departures}.`);
  const taker = greatest(clusters, ({ received, paid, spent }) => (received - paid) / spent);
  const giver = greatest(clusters, ({ received, paid }) => paid - received)!;
  if (taker !== undefined && taker.received > taker.paid) {
    const net = taker.received - taker.paid;
    add(
      'transfers',
      'money',
      `The cluster that depended most on the levy was ${taker.name}: it received ${money(net)} net, or ${percent(net, taker.spent)} of its spending. ` +
        `The largest net payer was ${giver.name}, with ${money(giver.paid - giver.received)}.`,
    );
  }
  const debtor = greatest(clusters, ({ last }) => last.owed);
  if (debtor !== undefined && debtor.last.owed > 0)
    add('owed', 'money', `At the end, ${debtor.name} owed other clusters ${money(debtor.last.owed)}.`);
  return sentences;
}

function describeService({ months, outages = [] }: AggregateResult): Sentence {
  const length = counted(months.at(-1)!.month, 'month');
  const worst = least(
    months.filter(({ sent }) => sent > 0),
    ({ answered, sent }) => answered / sent,
  );
  const link = { section: 'months', quantity: 'answered', matter: 'service' } as const;
  if (worst === undefined)
    return { text: `The subscribers sent no requests in ${length}.`, ...link, isMinor: true };
  const [answered, sent, demand] = (['answered', 'sent', 'demand'] as const).map((field) =>
    sum(months, (one) => one[field]),
  );
  // The sum is 0 if the run did not record the demand.
  const met =
    demand === 0 ? '' : `${percent(answered, demand)} of everyone’s demand was met. Of the requests sent, `;
  const total = `In ${length}, ${met}${percent(answered, sent)} ${met === '' ? 'of requests ' : ''}were answered`;
  if (worst.answered >= (1 - MINOR_SHARE) * worst.sent)
    return {
      text: `${total}, and no cluster fell below ${100 * (1 - MINOR_SHARE)} % in any month.`,
      ...link,
      isMinor: true,
      ...(demand > 0 && { quantity: 'demand-met' }),
    };
  const causes = listCauses(worst, outages);
  const when = causes.length === 0 ? '' : `, when ${new Intl.ListFormat('en').format(causes)}`;
  return {
    text: `${total}; the low point was ${percent(worst.answered, worst.sent)} in ${worst.cluster} in month ${worst.month}${when}.`,
    ...link,
  };
}

const OUTAGES: Record<OutageRecord['lost'], string> = {
  gateway: 'left it without a gateway',
  index: 'left it without an index node',
  peer: 'cut it off from a peer',
};
/** A lower load on the working nodes does not explain unanswered requests. */
const NOTABLE_LOAD = 0.5;

/** Returns clauses that say why a cluster's requests went unanswered in a month. */
function listCauses(record: MonthRecord, outages: readonly OutageRecord[]): string[] {
  const { month, cluster, nodes, availability, load } = record;
  const causes = outages
    .filter((one) => one.month === month && one.cluster === cluster)
    .map(({ lost, share }) => `faults ${OUTAGES[lost]} for ${percent(share, 1)} of the month`);
  if (nodes === 0) return [...causes, 'it had no compute nodes'];
  if (availability < 0.995) causes.push(`faults removed ${percent(1 - availability, 1)} of its capacity`);
  if (load > NOTABLE_LOAD * availability) causes.push(`its load was ${percent(load, 1)}`);
  return causes;
}

function describeMoney({ months, currency, measurements }: AggregateResult): Sentence {
  const byMonth = groups(months, ({ month }) => month).map(([, records]) => records);
  const [before, after] = [byMonth[0], byMonth.at(-1)!].map((records) =>
    sum(records, (one) => one.subscribers),
  );
  const trend =
    before === after
      ? `stayed at ${formatFigure(after)}`
      : `${after > before ? 'rose' : 'fell'} from ${formatFigure(before)} to ${formatFigure(after)}`;
  const share = measurements.find(({ metric }) => metric.name === 'costs covered, %')?.value ?? null;
  const covered = share === null ? 'nothing was spent' : `revenue covered ${percent(share)} of costs`;
  const fund = sum(byMonth.at(-1)!, (one) => one.levyFund);
  const unspent = fund >= 1 ? ` and ${formatFigure(fund)} ${currency} of unspent levy` : '';
  const hasShrunk = after < 0.8 * before;
  const cash = formatFigure(Math.round(sum(byMonth.at(-1)!, (one) => one.cash)));
  return {
    text: `Subscribers ${trend}, ${covered}, and the clusters ended with ${cash} ${currency} in cash${unspent}.`,
    section: 'months',
    quantity: hasShrunk ? 'subscribers' : 'cash',
    matter: 'money',
  };
}

function describeQuintiles(run: AggregateResult): Sentence[] {
  const ends = (values: readonly (number | null)[]): string[] =>
    [values[0], values[4]].map((one) => (one === null ? 'none' : percent(one)));
  const texts: string[] = [];
  if (hasIncomes(run)) {
    const met = byQuintile(run, 'answered', 'demand');
    const [poorest, richest] = ends(byQuintile(run, 'subscribers', 'people'));
    if (met[0] !== null && met[4] !== null)
      texts.push(
        `The poorest fifth had ${percent(met[0])} of its demand met, and the richest ${percent(met[4])}.`,
      );
    texts.push(`At the end, ${poorest} of the poorest fifth and ${richest} of the richest were subscribed.`);
    texts.push(explainIncomes(run));
  }
  if (hasUseSplit(run)) {
    const [lightest, heaviest] = ends(byQuintile(run, 'answered', 'demand', 'use'));
    texts.push(`The lightest users had ${lightest} of their demand met, and the heaviest ${heaviest}.`);
  }
  return texts.length === 0
    ? []
    : [{ text: texts.join(' '), section: 'quintiles', matter: 'money', isMinor: true }];
}
