/** Finds a study's main result, and states it in a sentence. */
import { greatest, least } from 'd3-array';
import { isAdoption, isDecision } from '../../sim/study/decision-metrics.ts';
import { companionOf, labelOf, type Metric } from '../../sim/study/metric.ts';
import type { StudyReport, VariantReport } from '../../sim/study/report.ts';
import { isObjectiveShare } from '../../sim/study/sizing.ts';
import { ALPHA, type Estimate } from '../../sim/study/statistics.ts';
import { findVariantShift, meanPerRun } from '../../sim/study/totals.ts';
import { findBaselines } from '../../sim/study/variant.ts';
import { formatSigned } from '../figures/chart.ts';
import { isByIncome } from '../figures/incomes.ts';
import { capitalize } from '../figures/names.ts';
import { describeShift, leadWithShift } from '../figures/shifts.ts';
import { NOTABLE_CHANGE, type Factor, type Headline } from '../figures/study-data.ts';
import {
  findHiddenClusters,
  listClusterMetrics,
  preferEveryone,
  type ClusterChange,
} from './cluster-effects.ts';
import {
  chooseDecision,
  describeChangedDecisions,
  explainSubject,
  findRelated,
  type Change,
  type NameOf,
} from './decision-effects.ts';
import {
  describeAdoptions,
  describeMissedRevenues,
  describeWinners,
  findLosingTariff,
} from './decision-results.ts';
import { describeSizing } from './fleet-answer.ts';
import { describeValidVariants } from './invalid-variants.ts';
import { compareMetrics, matterOf } from './metric-matters.ts';
import { describeLosses, describeShortfalls } from './run-outcomes.ts';
import { rank, type Finding } from '../words/ranking.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** The metrics of aggregate mode that count exits and insolvencies, in total or for one cluster. */
const DEPARTURES = /^clusters (that left|insolvent)$|: (left|insolvent), %$/;
const MAX_OTHER_DEPARTURES = 3;

/** `factors` label the settings beside each answer of a study that varies the size of a fleet. */
export function findHeadline(study: StudyReport, nameOf: NameOf, factors: readonly Factor[]): Headline {
  // A violation counts even in a variant whose figures are invalid.
  const violations = describeShortfalls(study, nameOf).filter(({ matter }) => matter === 'invariant');
  const result = findResult(study, nameOf, factors);
  return { ...result, text: [...violations, result].map(({ text }) => text).join(' ') };
}

function findResult(study: StudyReport, nameOf: NameOf, factors: readonly Factor[]): Headline {
  const { metrics, comparisons, sizing } = study;
  const effect = describeValidVariants(study, nameOf, (valid) => findMainEffect(valid, nameOf));
  if (sizing === undefined) return effect;
  const { text, answers, remarks } = describeSizing({ ...study, sizing }, factors);
  const isAskedFor = metrics.some((one) => isObjectiveShare(one) && comparisons.metrics.includes(one.name));
  const cited = effect.cited ?? [];
  // That more nodes serve more requests is no news, unless a cluster loses by it or the user selected other metrics.
  const isNews = !isAskedFor || cited.length > 0;
  return {
    metric: isAskedFor ? metrics.findIndex(({ name }) => name === sizing.metric) : effect.metric,
    text,
    answers,
    remarks: isNews ? [...remarks, effect.text] : remarks,
    cited,
  };
}

function findMainEffect(study: StudyReport, nameOf: NameOf): Headline {
  const { metrics, comparisons, precision, variants } = study;
  const isNarrowed = comparisons.metrics.length < metrics.length;
  const target = metrics.find(({ name }) => name === precision?.metric);
  const tested = metrics
    .filter(({ name, isDetail }) =>
      precision === undefined
        ? comparisons.metrics.includes(name) && (isNarrowed || !isDetail)
        : name === precision.metric || name === target?.total,
    )
    .sort(compareMetrics);
  const differs = ({ name }: Metric): boolean =>
    new Set(variants.flatMap(({ measures }) => measures[name]?.mean ?? [])).size > 1;
  // The price of a tariff that nobody pays is the subject only if nothing else differs.
  const relevant = tested.filter((one) => findLosingTariff(study, one) === undefined);
  const candidates = relevant.some(differs) ? relevant : tested;
  if (candidates.length === 0) return { metric: 0, text: 'The runs had nothing to measure.' };
  const changes = listChanges(study, candidates);
  const departures = changes.filter(isClearDeparture);
  const change = greatest(departures, countClusters) ?? chooseMain(study, changes);
  const others = [
    ...departures.filter((one) => one !== change && one.variant === change?.variant),
    ...(change === undefined ? [] : findRelated(changes, change)),
  ];
  const clusters =
    change === undefined || departures.length > 0
      ? []
      : findHiddenClusters(listChanges(study, listClusterMetrics(study, change.metric)), change);
  const tradeOffs = change === undefined ? [] : findTradeOff(study, change);
  const varies = ({ name }: Metric): boolean => variants[0].measures[name]?.isAlike === false;
  const metric =
    change?.metric ??
    candidates.find((one) => differs(one) && isPreferred(one, variants)) ??
    candidates.find(differs) ??
    candidates.find(varies) ??
    candidates[0];
  const loser = findLosingTariff(study, metric);
  const preface = loser === undefined ? '' : `No run adopts “${loser}”, so nobody pays its price. `;
  const effect =
    preface +
    (change === undefined
      ? describeMeans(study, metric, nameOf)
      : describeChange(
          study,
          change,
          [...others, ...tradeOffs, ...findLeavers(study, change)],
          clusters,
          nameOf,
        ));
  const matter = departures.length > 0 ? 'loss' : isDecision(metric) ? 'decision' : matterOf(metric);
  const isClear = change?.difference.isSignificant === true;
  const isAboutIncome = metrics.some((one) => isByIncome(one) && effect.includes(subjectOf(one)));
  const findings = rank([
    ...describeShortfalls(study, nameOf).filter((one) => one.matter === 'expectation'),
    ...(departures.length > 0 ? [] : describeLosses(study, nameOf)),
    ...describeDecisions(study, change, nameOf),
    { matter, text: isAboutIncome ? `${effect} ${study.incomes ?? ''}`.trim() : effect },
    // Winners who are the same in all variants are no effect, so they follow a clear one.
    { matter: 'decision', isMinor: isClear, text: describeSameWinners(study) },
  ]);
  const sentences = findings.map(({ text }) => text).filter(Boolean);
  return {
    metric: metrics.findIndex((one) => one === metric),
    text: (study.traces === 'fixed' ? 'On this one trace: ' : '') + sentences.join(' '),
    cited: [...tradeOffs, ...clusters].map((one) => metrics.findIndex((other) => other === one.metric)),
  };
}

/** Decisions can differ under every seed while no mean does, for example in a lottery. */
function describeDecisions(study: StudyReport, change: Change | undefined, nameOf: NameOf): Finding[] {
  const isTold = change !== undefined && (isDecision(change.metric) || isClearDeparture(change));
  return [
    ...describeMissedRevenues(study, nameOf),
    describeChangedDecisions(study, 'winners', nameOf) ||
      (isTold ? '' : describeChangedDecisions(study, 'outcomes', nameOf)),
    describeTariffs(study, change, nameOf),
  ].map((text) => ({ matter: 'decision', text }));
}

function describeSameWinners(study: StudyReport): string {
  const differ = study.variants.some(({ changedDecisions }) => (changedDecisions?.winners ?? 0) > 0);
  return differ ? '' : toSentence(describeWinners(study, study.variants));
}

function toSentence(clause: string): string {
  return clause === '' ? '' : `${capitalize(clause)}.`;
}

/** Says what the members adopted: in the two compared variants if that is the main change, and otherwise in all runs. */
function describeTariffs(study: StudyReport, change: Change | undefined, nameOf: NameOf): string {
  const { variants } = study;
  if (change === undefined || !isAdoption(change.metric))
    return toSentence(describeAdoptions(study, variants, 'run'));
  const [before, after] = [change.base, change.variant].map(
    (i) => `${nameOf(i)}, ${describeAdoptions(study, [variants[i]], 'seed') || 'no assembly votes'}`,
  );
  return `With ${before}; with ${after}.`;
}

/** A clear change in a decision comes before any figure. Another tariff explains all other changes, so it is first. */
function chooseMain(study: StudyReport, changes: readonly Change[]): Change | undefined {
  const adoption = chooseDecision(changes.filter(({ metric }) => isAdoption(metric)));
  if (adoption !== undefined) return adoption;
  const { variants } = study;
  const preferred = changes.filter((one) =>
    isPreferred(one.metric, [variants[one.base], variants[one.variant]]),
  );
  return (
    chooseDecision(preferred) ?? chooseDecision(changes) ?? chooseChange(preferred) ?? chooseChange(changes)
  );
}

function listChanges({ variants }: StudyReport, metrics: readonly Metric[]): Change[] {
  const bases = findBaselines(variants);
  return metrics.flatMap((metric) =>
    bases.flatMap((base, variant) => {
      const difference = variants[variant].differences?.[metric.name] ?? null;
      if (difference === null || difference.mean === 0) return [];
      const means = [base, variant].map((i) => Math.abs(variants[i].measures[metric.name]!.mean));
      const size = Math.abs(difference.mean) / (metric.unit === '%' ? 100 : Math.max(...means));
      return [{ metric, variant, base, difference, size }];
    }),
  );
}

function variesDemand(variants: readonly VariantReport[]): boolean {
  return variants.some(({ demandGroup }) => demandGroup !== variants[0].demandGroup);
}

/**
 * Prefers the metrics whose denominator stayed the same. If the study itself varies the demand, more answers only
 * restate its input. The subject is then the service at each load, and the sentence opens with the load.
 */
function isPreferred(metric: Metric, compared: readonly VariantReport[]): boolean {
  return variesDemand(compared)
    ? metric.numeratorOf === undefined
    : findVariantShift(metric, compared) === undefined;
}

/** Gives the share that a total stands in for, or the numerator of a share whose denominator changed. */
function describeCounterpart({ metrics, variants }: StudyReport, { metric, base, variant }: Change): string {
  const pair = [variants[base], variants[variant]];
  const share = metrics.find(({ name }) => name === metric.numeratorOf) ?? metric;
  const shift = findVariantShift(share, pair);
  if (shift === undefined || share.kind !== 'proportion') return '';
  if (share === metric) {
    const [from, to] = pair.map((one) => formatFigure(meanPerRun(one, share, 'numerator')!));
    return ` ${share.total === undefined ? 'Its numerator' : `“${share.total}”`} goes from ${from} to ${to}.`;
  }
  const values = pair.map(({ measures }) => withUnit(measures[share.name]!.mean, share));
  return ` The share ${subjectOf(share)} (${values.join(' and ')}) is not like for like, because ${describeShift(shift)}.`;
}

/** Names the first step of a demand sweep at which a share changes notably, which brackets the capacity. */
function describeOnset(study: StudyReport, main: Change, nameOf: NameOf): string {
  const { variants } = study;
  const { metric, base, variant } = main;
  if (metric.kind !== 'proportion' || !variesDemand([variants[base], variants[variant]])) return '';
  const steps = findBaselines(variants).filter((one) => one === base).length;
  const first = listChanges(study, [metric]).find((one) => one.base === base && one.size >= NOTABLE_CHANGE);
  if (first === undefined || steps <= 2) return '';
  const value = withUnit(variants[first.variant].measures[metric.name]!.mean, metric);
  return ` The share first moves by ${100 * NOTABLE_CHANGE} points or more with ${nameOf(first.variant)} (${value}).`;
}

/** Returns the largest notable change in a subscription rate, because a total can improve while one group leaves. */
function findLeavers(study: StudyReport, main: Change): Change[] {
  const rates = study.metrics.filter(
    ({ name, isDetail }) => name.endsWith('subscription rate, %') && !isDetail,
  );
  const clear = listChanges(study, rates).filter(
    ({ variant, size, difference }) =>
      variant === main.variant && size >= NOTABLE_CHANGE && (difference.p ?? 1) < ALPHA,
  );
  // A part of the people is singled out only if it is affected clearly more than everyone.
  const largest = greatest(clear, ({ metric, size }) => (metric === rates[0] ? 1.5 : 1) * size);
  return largest === undefined || [main.metric.name, main.metric.coverage].includes(largest.metric.name)
    ? []
    : [largest];
}

/** Returns the change in the share of answered requests, if it opposes a change in the share within the objective. */
function findTradeOff(study: StudyReport, main: Change): Change[] {
  if (!isObjectiveShare(main.metric)) return [];
  const shares = study.metrics.filter(({ name }) => name === 'demand met, %' || name === 'answered, %');
  return listChanges(study, shares.slice(0, 1)).filter(
    ({ variant, size, difference }) =>
      variant === main.variant &&
      size >= NOTABLE_CHANGE &&
      difference.mean * main.difference.mean < 0 &&
      (difference.isAlike || (difference.p ?? 1) < ALPHA),
  );
}

function describeCluster({ variants }: StudyReport, main: Change, change: ClusterChange): string {
  const { metric, cluster, isOpposite, base, variant, difference } = change;
  const pair = [variants[base], variants[variant]];
  const [from, to] = pair.map(({ measures }) => withUnit(measures[metric.name]!.mean, metric));
  const subject = metric.name === `${cluster}: ${main.metric.name}` ? 'it' : subjectOf(metric);
  const shift = findVariantShift(metric, pair);
  return [
    isOpposite ? ` Cluster ${cluster} moves against the total: ` : ` Cluster ${cluster} moves most: `,
    `${subject} ${difference.mean > 0 ? 'rises' : 'falls'} from ${from} to ${to}`,
    shift === undefined ? '.' : `, but ${describeShift(shift)}.`,
  ].join('');
}

/** Continues a sentence about a metric in the given variants with the share that it covers, unless that is everyone. */
function describeCoverage(
  { metrics, variants }: StudyReport,
  metric: Metric,
  shown: readonly number[],
): string {
  const companion = companionOf(metrics, metric);
  if (companion === undefined) return '';
  const shares = shown.map((i) => withUnit(variants[i].measures[companion.name]?.mean ?? 0, companion));
  if (companion.restates === metric.name)
    return `, but counting each wanted request once, ${subjectOf(companion)} is ${shares.join(' and ')}`;
  return shares.every((share) => share === '100 %')
    ? ''
    : `, but it does not cover everyone: ${subjectOf(companion)} is ${shares.join(' and ')}`;
}

/** Returns the size of a change in exits or insolvencies, in clusters per run. */
function countClusters({ metric, difference }: Change): number {
  return Math.abs(difference.mean) / (metric.unit === '%' ? 100 : 1);
}

/** Significance is not required, because with five seeds even an event in every run cannot reach it. */
function isClearDeparture(change: Change): boolean {
  return (
    DEPARTURES.test(change.metric.name) && (change.difference.isSignificant || countClusters(change) > 0.5)
  );
}

/** Among the changes with the best evidence, returns the largest in the first metric that changes notably. */
function chooseChange(all: readonly Change[]): Change | undefined {
  const changes =
    [
      all.filter(({ difference }) => difference.isSignificant),
      all.filter(({ difference }) => difference.isAlike || (difference.p ?? 1) < ALPHA),
    ].find(({ length }) => length > 0) ?? all;
  const first = changes.find(({ size }) => size >= NOTABLE_CHANGE) ?? greatest(changes, ({ size }) => size);
  // A change from 0 to 100 % in every seed has no test, but matters more than a small significant one.
  const unanimous = all.filter(({ difference }) => difference.isAlike);
  const largest = greatest(
    [...changes, ...unanimous].filter(({ metric }) => metric === first?.metric),
    ({ difference }) => Math.abs(difference.mean),
  );
  return largest && preferEveryone(largest, all);
}

function describeChange(
  study: StudyReport,
  change: Change,
  others: readonly Change[],
  clusters: readonly ClusterChange[],
  nameOf: NameOf,
): string {
  const { variants, traces } = study;
  const { metric, variant, base, difference } = change;
  const [before, after] = [base, variant].map(
    (i) => `${withUnit(variants[i].measures[metric.name]!.mean, metric)} with ${nameOf(i)}`,
  );
  const size = `${formatSigned(difference.mean)} ${metric.unit === '%' ? 'points' : metric.unit}`.trim();
  const also = others.slice(0, MAX_OTHER_DEPARTURES).map(({ metric: other }) => {
    const [from, to] = [base, variant].map((i) => withUnit(variants[i].measures[other.name]!.mean, other));
    return ` ${openWith(other)} goes from ${from} to ${to}.`;
  });
  const opposite = greatest(
    listChanges(study, [metric]).filter(
      (one) => one.difference.isSignificant && one.difference.mean * difference.mean < 0,
    ),
    (one) => Math.abs(one.difference.mean),
  );
  if (opposite !== undefined)
    also.unshift(
      ` The effect reverses with ${nameOf(opposite.variant)} (${formatSigned(opposite.difference.mean)}).`,
    );
  const hasResults = [base, variant].some((i) => variants[i].warnings?.some(({ type }) => type === 'result'));
  const shift = findVariantShift(metric, [variants[base], variants[variant]]);
  return [
    shift === undefined ? openWith(metric) : `As ${describeShift(shift)}, ${subjectOf(metric)}`,
    ` ${difference.mean > 0 ? 'rises' : 'falls'} from ${before} to ${after} `,
    `(${size}; ${describeInterval(difference)})${describeCoverage(study, metric, [base, variant])}.`,
    traces === 'fixed' ? ' Other requests may give another result.' : describeDoubt(change),
    describeOnset(study, change, nameOf),
    describeCounterpart(study, change),
    ...clusters.map((one) => describeCluster(study, change, one)),
    ...also,
    hasResults ? ' These runs also have the results listed below.' : '',
  ].join('');
}

function describeDoubt({ difference }: Change): string {
  if (difference.isSignificant) return '';
  // Without an interval, `describeInterval` has already said so.
  if (difference.isAlike) return difference.interval === null ? '' : ' Every seed shows this difference.';
  return ` This difference is not statistically significant${(difference.p ?? 1) < ALPHA ? ' after the correction for multiple tests' : ''}.`;
}

function describeMeans(study: StudyReport, metric: Metric, nameOf: NameOf): string {
  const means = study.variants.flatMap(({ measures: { [metric.name]: one } }, i) =>
    one === null ? [] : [{ ...one, i }],
  );
  const low = least(means, ({ mean }) => mean)!;
  const high = greatest(means, ({ mean }) => mean)!;
  const [from, to] = [low, high].map(({ mean, i }) => `${withUnit(mean, metric)} with ${nameOf(i)}`);
  const shift = findVariantShift(metric, study.variants);
  if (low.mean < high.mean)
    return leadWithShift(
      shift,
      `${shift === undefined ? openWith(metric) : subjectOf(metric)} ranges from ${from} to ${to}${describeCoverage(study, metric, [low.i, high.i])}.`,
    );
  const bases = findBaselines(study.variants);
  const isTested = means.length > 1 && means.some(({ i }) => !study.variants[bases[i]].isInvalid);
  const opening = isTested ? 'No tested mean differs between the variants. ' : '';
  return leadWithShift(
    shift,
    `${opening}${shift === undefined ? openWith(metric) : subjectOf(metric)} averages ${withUnit(low.mean, metric)} (${describeInterval(low)})${describeCoverage(study, metric, [low.i])}.`,
  );
}

function openWith(metric: Metric): string {
  return explainSubject(metric) ?? subjectOf(metric);
}

function subjectOf(metric: Metric): string {
  const label = labelOf(metric);
  return `“${label.endsWith(`, ${metric.unit}`) ? label.slice(0, label.lastIndexOf(', ')) : label}”`;
}

function withUnit(value: number, { unit }: Metric): string {
  return `${formatFigure(value)} ${unit}`.trim();
}

function describeInterval({ interval, count }: Estimate): string {
  if (interval !== null) return `95 % interval ${interval.map(formatFigure).join(' to ')}`;
  return count === 1 ? 'one seed' : `the same in all ${count} seeds`;
}
