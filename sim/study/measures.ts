/** The built-in metrics of a message-level run. */
import { PHASES } from '../base/phases.ts';
import type { DecisionReport } from '../checks/decisions.ts';
import type { QuintileReport, MoneyReport } from '../checks/money.ts';
import type { ProposalOutcome } from '../checks/proposals.ts';
import type { Summary } from '../record/summary.ts';
import { measureDemand, measureGroup, measureServing } from '../record/serving-measurements.ts';
import { measureSeats, measureVotes } from '../record/vote-measurements.ts';
import {
  count,
  fromExtension,
  mean,
  measuresOf,
  proportion,
  scoped,
  type Measurement,
  type Measures,
} from './metric.ts';

/** Returns the values of `measureRun` by name. */
export function measure(summary: Summary): Measures {
  return measuresOf(measureRun(summary));
}

/** Extracts the metrics that can be averaged across seeds from a summary, in display order. */
export function measureRun(summary: Summary): Measurement[] {
  const { requests, pods, agents, decisions, messages, dropped } = summary;
  const hasRequests = requests.total > 0 || [pods, agents, decisions].every((other) => other === undefined);
  const custom = (summary.metrics ?? []).map(fromExtension);
  return [
    ...measureFixedPopulations(summary).filter(({ metric }) => !(metric.name in measuresOf(custom))),
    ...(hasRequests ? [...measureRequests(summary), ...measureLatencies(summary)] : []),
    ...measureTotalServing(summary),
    ...measureRetries(summary),
    ...(decisions === undefined ? [] : measureDecisions(decisions, summary.proposals ?? [])),
    ...measureMoney(summary),
    ...measureBill(summary),
    ...countOutcomes(pods?.ended ?? {}, 'Pod requests').map((one) => scoped('pods', one)),
    ...countOutcomes(agents?.ended ?? {}, 'Agent jobs').map((one) => scoped('agents', one)),
    ...(pods === undefined
      ? []
      : [count('pods: deletions certified', pods.certified, { meaning: 'Deletions with a certificate' })]),
    ...(pods?.stale === undefined
      ? []
      : [
          count('pods: possibly stale reads', pods.stale, {
            meaning: 'Reads that were marked as possibly stale',
          }),
        ]),
    count('messages', total(messages), { meaning: 'Messages sent' }),
    count('messages that did not arrive', total(dropped), { meaning: 'Messages that were dropped' }),
    ...custom,
    ...measureClusters(summary),
    ...measureSeats(decisions ?? []),
  ];
}

/** Groups come first, because a change in one group's size changes the mix behind every total. */
function measureFixedPopulations({ serving }: Summary): Measurement[] {
  return [
    ...Object.entries(serving?.groups ?? {}).flatMap(([name, group]) =>
      measureGroup(group).map((one) => scoped(name, one)),
    ),
    ...measureDemand(serving?.total ?? {}),
  ];
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, one) => sum + one, 0);
}

function countOutcomes(counts: Readonly<Record<string, number>>, subject: string): Measurement[] {
  return Object.keys(counts)
    .sort()
    .map((code) => count(code, counts[code], { meaning: `${subject} that ended with ${code}` }));
}

function measureRequests({ requests, outcomesByPhase, faults }: Summary): Measurement[] {
  const answered = (how: string, ok: number): Measurement =>
    proportion(`answered${how}, %`, ok, requests.total - requests.open, {
      meaning: `Requests answered${how}, leaving out those still open at the end`,
      per: 'requests sent',
      ...(how === '' && { total: 'answers' }),
    });
  return [
    count('requests', requests.total, { meaning: 'Requests sent' }),
    answered('', requests.ok),
    ...(faults.length === 0 ? [] : PHASES).map((phase) =>
      proportion(
        `answered ${phase} faults, %`,
        outcomesByPhase[phase]['OK'] ?? 0,
        total(outcomesByPhase[phase]),
        {
          meaning: `Requests answered ${phase} faults`,
          per: `finished requests ${phase} faults`,
        },
      ),
    ),
    answered(' by the gateway asked', requests.servedBy.local),
    answered(' in the home cluster', requests.servedBy.cluster),
    answered(' by another cluster', requests.servedBy.federation),
    ...countOutcomes(requests.errors, 'Requests'),
  ];
}

export const LATENCY_NAMES = {
  p50: 'half answered within, s',
  p95: '95 % answered within, s',
  p99: '99 % answered within, s',
} as const;

function measureLatencies({ requests, latencyMs, firstTokenMs }: Summary): Measurement[] {
  const inSeconds = (ms: number | null): number | null => (ms === null ? null : ms / 1_000);
  const ranks = ['p50', 'p95', 'p99'] as const;
  const time = { unit: 's', range: [0, null], coverage: 'answered, %' } as const;
  return [
    ...ranks.map((rank) =>
      mean(LATENCY_NAMES[rank], inSeconds(latencyMs[rank]), {
        ...time,
        label: `latency ${rank}, s`,
        meaning: `${rank.slice(1)}th percentile of the latency of answered requests`,
        per: 'answers',
        denominator: requests.ok,
      }),
    ),
    ...(firstTokenMs === undefined ? [] : ranks).map((rank) =>
      mean(`time to first token ${rank}, s`, inSeconds(firstTokenMs![rank]), {
        ...time,
        meaning: `${rank.slice(1)}th percentile of the time to the first token of streamed requests`,
        per: 'streamed answers',
        denominator: firstTokenMs!.count,
      }),
    ),
  ];
}

/** Leaves out the names that `measureLatencies` or an extension already uses. */
function measureTotalServing(summary: Summary): Measurement[] {
  if (summary.serving === undefined) return [];
  const taken = measuresOf([...measureLatencies(summary), ...(summary.metrics ?? []).map(fromExtension)]);
  return measureServing(summary.serving.total).filter(({ metric }) => !(metric.name in taken));
}

function measureClusters({ serving }: Summary): Measurement[] {
  const clusters = Object.entries(serving?.clusters ?? {});
  return (clusters.length > 1 ? clusters : []).flatMap(([cluster, figures]) =>
    [...measureDemand(figures), ...measureServing(figures)].map((one) =>
      scoped(cluster, { ...one, metric: { ...one.metric, isDetail: true } }),
    ),
  );
}

function measureRetries({ requests: attempts, retries }: Summary): Measurement[] {
  if (retries === undefined) return [];
  const { requests, latencyMs } = retries;
  const per = 'user requests';
  return [
    count(per, requests, { meaning: "Requests sent, not counting clients' retries" }),
    mean('attempts per request', requests === 0 ? null : attempts.total / requests, {
      range: [1, null],
      meaning: 'Attempts that a client made for one request',
      per,
      numerator: attempts.total,
      denominator: requests,
    }),
    proportion('eventually answered, %', attempts.ok, requests - attempts.open, {
      meaning: 'Requests answered at any attempt, leaving out those still open at the end',
      per,
      total: 'answers',
    }),
    ...(['p50', 'p95', 'p99'] as const).map((rank) =>
      mean(`latency with retries ${rank}, s`, latencyMs[rank] === null ? null : latencyMs[rank] / 1_000, {
        unit: 's',
        range: [0, null],
        meaning: `${rank.slice(1)}th percentile of the time from the first attempt to the answer`,
        per: 'answers',
        denominator: attempts.ok,
        coverage: 'eventually answered, %',
      }),
    ),
  ];
}

/** Returns the metrics for all planned proposals, and per decision log if several logs have proposals. */
function measureDecisions(all: readonly DecisionReport[], fates: readonly ProposalOutcome[]): Measurement[] {
  const final = all.filter(({ outcome }) => outcome !== 'extended');
  const votes = final.filter(({ isPlannedVote }) => isPlannedVote);
  const chains = [...new Set(fates.map(({ cluster }) => cluster))];
  return [
    ...measureVotes(votes, fates),
    count('decisions', final.length, { meaning: 'Final entries in all decision logs' }),
    ...(chains.length > 1 ? chains : []).flatMap((chain) => {
      const isOwn = ({ cluster }: { readonly cluster: string }): boolean => cluster === chain;
      return measureVotes(votes.filter(isOwn), fates.filter(isOwn)).map((one) => scoped(chain, one));
    }),
  ];
}

/** Returns the service, affordability and cost metrics of each cluster that has billing. */
function measureMoney({ money = [], fifths = [] }: Pick<Summary, 'money' | 'fifths'>): Measurement[] {
  const clusters = [...new Set(money.map(({ cluster }) => cluster))];
  return clusters.flatMap((cluster) => {
    const own = fifths.filter((one) => one.cluster === cluster);
    const poorest = own.slice(0, 1);
    const richest = own.slice(-1);
    return [
      served('served, %', own, 'all subscribers'),
      served('poorest served, %', poorest, 'the poorest quintile'),
      served('richest served, %', richest, 'the richest quintile'),
      pay('poorest', poorest[0]),
      pay('richest', richest[0]),
      proportion('in arrears, %', sumOf(own, 'inArrears'), sumOf(own, 'people'), {
        meaning: 'Subscribers whose debt is older than the notice period',
        per: 'subscribers',
      }),
      covered(money.filter((one) => one.cluster === cluster)),
    ].map((one) => (clusters.length === 1 ? one : scoped(cluster, one)));
  });
}

function measureBill({ monthlyBill, requests }: Summary): Measurement[] {
  if (monthlyBill === undefined) return [];
  const { micros, currency: unit } = monthlyBill;
  const meaning = "One account's bill if the load of the run lasted a month";
  return [
    mean(`monthly bill, ${unit}`, micros / 1e6, {
      unit,
      range: [0, null],
      meaning,
      per: 'answers',
      denominator: requests.ok,
      coverage: 'answered, %',
    }),
  ];
}

/** A quintile can be empty if there are fewer than five subscribers. Payments can exceed income. */
function pay(quintile: string, { people, sharePpm }: QuintileReport): Measurement {
  return mean(`${quintile} pay, % of income`, people === 0 ? null : sharePpm / 10_000, {
    unit: '%',
    range: [0, null],
    meaning: `Share of income that the ${quintile} quintile pays`,
    per: 'subscribers in the quintile',
    denominator: people,
  });
}

function sumOf<Key extends string>(all: readonly Readonly<Record<Key, number>>[], key: Key): number {
  return all.reduce((sum, one) => sum + one[key], 0);
}

function served(name: string, people: readonly QuintileReport[], group: string): Measurement {
  return proportion(name, sumOf(people, 'answered'), sumOf(people, 'asked') + sumOf(people, 'forgone'), {
    meaning: `Requests answered for ${group}, of those sent or forgone because of their cost`,
    per: 'requests wanted',
  });
}

/** Returns income as a percentage of spending. Skips the first month, which has no earlier usage to pay for. */
function covered(months: readonly MoneyReport[]): Measurement {
  const later = months.slice(1);
  const income = sumOf(later, 'incomeMicros') + sumOf(later, 'fromOthersMicros');
  const spending = income - (months.at(-1)!.cashMicros - months[0].cashMicros);
  return mean('costs covered, %', spending === 0 ? null : (100 * income) / spending, {
    unit: '%',
    meaning: 'Income as a percentage of spending, from the second month on',
    per: 'spending in millionths of the currency',
    numerator: income,
    denominator: spending,
  });
}
