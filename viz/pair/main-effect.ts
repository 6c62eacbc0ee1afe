/** Finds the main difference between the results of two runs, and the chart and the view that show it. */
import { sum } from 'd3-array';
import type { Pair } from '../../sim/run/divergence.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { findShift } from '../../sim/study/denominators.ts';
import { formatFigure } from '../../formats/quantity-text.ts';
import { MINOR_CHANGE, MINOR_SHARE, rank, type Ranked } from '../words/ranking.ts';
import { compareVerdicts, compareVotes, type Vote } from '../words/contrasts.ts';

interface Target {
  readonly view: string;
  readonly options?: Readonly<Record<string, string>>;
}

export interface MainEffect {
  readonly text: string;
  /** The CSV column of the quantity to chart. */
  readonly column?: string;
  readonly target?: Target;
}

/** The count that leads instead of a share or a percentile whose denominator changed. */
interface Total extends Omit<MainEffect, 'text'> {
  of(summary: Summary): readonly [value: number];
  describe(value: string): string;
}

interface Measure extends Omit<MainEffect, 'text'>, Ranked {
  /** Returns the value, and the whole if the value is a part of one. */
  of(summary: Summary): readonly [value: number | null | undefined, whole?: number];
  describe(value: string): string;
  unitOf?(summary: Summary): string;
  /** Set for a share or a percentile. */
  readonly ratio?: { readonly total: Total; denominatorOf(summary: Summary): number | undefined };
}

/** Error codes are upper case, unlike the outcomes of successful pod requests. */
export function countPodFailures(ended: Readonly<Record<string, number>> = {}): number {
  return sum(Object.entries(ended), ([how, count]) => (/^[A-Z]/.test(how) ? count : 0));
}

const showMetric = (metric: string): Target => ({ view: 'metrics', options: { metric } });

const ANSWERS: Total = {
  column: 'answered_per_s',
  target: showMetric('answered'),
  of: ({ requests }) => [requests.ok],
  describe: (value) => `${value} requests were answered`,
};

const POD_SUCCESSES: Total = {
  of: ({ pods }) => [sum(Object.values(pods?.ended ?? {})) - countPodFailures(pods?.ended)],
  describe: (value) => `${value} pod requests succeeded`,
};

const MEASURES: readonly Measure[] = [
  {
    matter: 'service',
    column: 'failed_per_s',
    target: showMetric('failed'),
    of: ({ requests }) => [sum(Object.values(requests.errors)), requests.total - requests.open],
    describe: (value) => `${value} requests failed`,
    ratio: { total: ANSWERS, denominatorOf: ({ requests }) => requests.total - requests.open },
  },
  {
    matter: 'service',
    column: 'pod_failures_per_s',
    target: { view: 'map', options: { tab: 'pods' } },
    of: ({ pods }) => [countPodFailures(pods?.ended), pods?.total ?? 0],
    describe: (value) => `${value} pod requests failed`,
    ratio: { total: POD_SUCCESSES, denominatorOf: ({ pods }) => pods?.total },
  },
  {
    matter: 'latency',
    column: 'latency_p95_s',
    target: { view: 'requests' },
    unitOf: () => 'ms',
    of: ({ latencyMs }) => [latencyMs.p95],
    describe: (value) => `the p95 latency was ${value}`,
    ratio: { total: ANSWERS, denominatorOf: ({ requests }) => requests.ok },
  },
  {
    matter: 'money',
    column: 'cash',
    target: showMetric('cash'),
    // Later months replace earlier ones.
    of: ({ money }) => [
      money && sum(new Map(money.map((one) => [one.cluster, one.cashMicros / 1e6])).values()),
    ],
    unitOf: ({ money = [] }) => [...new Set(money.map(({ currency }) => currency))].join(' or '),
    describe: (value) => `the clusters’ final cash was ${value}`,
  },
  { ...ANSWERS, matter: 'service' },
  {
    matter: 'messages',
    column: 'messages_per_s',
    target: { view: 'map' },
    of: ({ messages }) => [sum(Object.values(messages))],
    describe: (value) => `${value} messages were sent`,
  },
];

function compare(measure: Measure, runs: Pair<Summary>): (MainEffect & Ranked)[] {
  const [[a, wholeA], [b, wholeB]] = runs.map((run) => measure.of(run));
  if (typeof a !== 'number' || typeof b !== 'number' || wholeA === 0 || wholeB === 0) return [];
  const [textA, textB] = runs.map((run) => {
    const amount = measure.of(run).map((one) => formatFigure(one!));
    return `${amount.join(' of ')} ${measure.unitOf?.(run) ?? ''}`.trim();
  });
  const larger = Math.max(Math.abs(a), Math.abs(b));
  const size = Math.abs(b / (wholeB ?? larger) - a / (wholeA ?? larger));
  if (textA === textB || size === 0) return [];
  const { ratio } = measure;
  const isMinor = size < (wholeA === undefined ? MINOR_CHANGE : MINOR_SHARE);
  const clause = `${measure.describe(textB)}, against ${textA}`;
  const shift = findShift(
    undefined,
    runs.map((run) => ratio?.denominatorOf(run)),
  );
  if (ratio === undefined || shift === undefined)
    return [{ ...measure, isMinor, text: `In run B, ${clause} in run A.` }];
  const [totalA, totalB] = runs.map((run) => formatFigure(ratio.total.of(run)[0]));
  const text = `In run B, ${ratio.total.describe(totalB)}, against ${totalA} in run A; ${clause}.`;
  return [{ ...measure, ...ratio.total, isMinor, text }];
}

export function listVotes({ proposals = [], decisions = [] }: Partial<Summary>): Vote[] {
  return proposals.map(({ cluster, proposal, fate }) => ({
    body: cluster,
    proposal,
    outcome: fate,
    elected: decisions.findLast((one) => one.cluster === cluster && one.proposal === proposal)?.elected,
  }));
}

/** States the verdicts and the most important difference in the votes, and then that in the figures. */
export function findMainEffect([a, b]: Pair<Summary | null>): MainEffect {
  if (a === null || b === null)
    return { text: 'The results cannot be compared, because a run has no summary.' };
  const verdicts = compareVerdicts([a, b]).map((one): MainEffect & Ranked =>
    one.matter === 'invariant' ? { ...one, target: { view: 'map', options: { tab: 'events' } } } : one,
  );
  const votes = compareVotes([listVotes(a), listVotes(b)]).map((one): MainEffect & Ranked => ({
    ...one,
    target: { view: 'decisions', options: { cluster: one.body } },
  }));
  const isInvalid = verdicts.some(({ matter }) => matter === 'invalid');
  const measured = isInvalid ? [] : rank(MEASURES.flatMap((one) => compare(one, [a, b])));
  const findings = rank([...verdicts, ...votes.slice(0, 1), ...measured.slice(0, 1)]);
  const sentences = findings.map(({ text }) => text);
  if (a.simulatedUs !== b.simulatedUs)
    sentences.push(`Run ${a.simulatedUs < b.simulatedUs ? 'A' : 'B'} is shorter.`);
  const target = findings.find((one) => one.target !== undefined)?.target;
  return {
    ...measured[0],
    ...(target && { target }),
    text: sentences.join(' ') || 'The main results are the same in both runs.',
  };
}
