/** Finds the sources of variation that a study's intervals miss: a fixed trace, and rare events. */
import { mode, sum, variance } from 'd3-array';
import { isTraced } from '../base/trace-rows.ts';
import { labelOf, type Metric } from './metric.ts';
import { columnOf, type VariantResults } from './results.ts';
import { ALPHA, suggestSeeds } from './statistics.ts';
import { findBaselines, type RunLabel, type Variant } from './variant.ts';

/** The scenario is absent if the study did not store it. */
export type AnalysedVariant = RunLabel & Partial<Pick<Variant, 'scenario'>>;

/** `fixed` if some trace is the same for every seed, and `resampled` if all traces vary. */
export type TraceUse = 'fixed' | 'resampled';

export function findTraceUse(variants: readonly AnalysedVariant[]): TraceUse | undefined {
  // Aggregate mode takes only the rate and the sizes from a trace.
  const traced = variants.flatMap(({ scenario }) =>
    scenario?.aggregate ? [] : (scenario?.workloads.filter(isTraced) ?? []),
  );
  if (traced.length === 0) return undefined;
  return traced.every(({ resample }) => resample !== undefined) ? 'resampled' : 'fixed';
}

const FIXED_TRACE =
  'every seed replays the same requests, so the intervals hold only for this one trace, and no difference counts as significant; to vary the requests, add e.g. "resample: 30s" to each trace';

/** A bootstrap of a smaller sample underestimates the variation of queues. */
const ENOUGH = { blocks: 30, requests: 500 };

export function listTraceWarnings(variants: readonly AnalysedVariant[]): string[] {
  const use = findTraceUse(variants);
  if (use !== 'resampled') return use === 'fixed' ? [FIXED_TRACE] : [];
  const isShort = variants.some(({ scenario }) => {
    const traced = scenario!.workloads.filter(isTraced);
    const requests = sum(traced, ({ fromUs, untilUs, meanGapUs }) => (untilUs - fromUs) / meanGapUs);
    return traced.some(
      ({ resample: span }) =>
        span !== undefined &&
        (requests < ENOUGH.requests ||
          Math.round((span.untilUs - span.fromUs) / span.blockUs) < ENOUGH.blocks),
    );
  });
  return isShort
    ? [
        `the resampled trace is short, so the intervals may be too narrow; replay at least ${ENOUGH.blocks} blocks and ${ENOUGH.requests} requests`,
      ]
    : [];
}

/** Events that change the rest of a run, with the metric that counts them and the behaviour that enables them. */
const EVENTS = [
  { metric: 'clusters insolvent', name: 'insolvencies', behaviour: 'insolvency' },
  { metric: 'clusters that left', name: 'exits', behaviour: 'exit' },
  { metric: 'passed, %', name: 'passed votes', behaviour: null },
] as const;

const MAX_NAMED = 3;

function nameMetrics(metrics: readonly Metric[]): string {
  const names = metrics.slice(0, MAX_NAMED).map((metric) => `“${labelOf(metric)}”`);
  return names.join(', ') + (metrics.length > MAX_NAMED ? ` and ${metrics.length - MAX_NAMED} more` : '');
}

/** Warns of each event that only a few runs show, and that causes most of the variance of a tested mean or difference. */
export function describeRareEvents(
  variants: readonly RunLabel[],
  results: readonly VariantResults[],
  metrics: readonly Metric[],
  tested: readonly Metric[],
): string[] {
  const bases = findBaselines(variants);
  return EVENTS.flatMap(({ metric: counter, name }) => {
    const event = metrics.find((one) => one.name === counter);
    if (event === undefined) return [];
    const cases = results.flatMap((runs, i) => {
      const counts = columnOf(runs, event);
      const known = counts.filter((one) => one !== null);
      const usual = mode(known);
      const seeds = suggestSeeds(known, usual);
      if (seeds === 0) return [];
      const isRare = counts.map((one) => one !== null && one !== usual);
      const partners = results.filter((_, j) => j !== i && (bases[j] === i || bases[i] === j));
      const driven = tested.filter((metric) => {
        const own = columnOf(runs, metric);
        const differences = partners.map((other) =>
          columnOf(other, metric).map((one, s) => (one ?? NaN) - (own[s] ?? NaN)),
        );
        return metric !== event && [own, ...differences].some((values) => isDriven(values, isRare));
      });
      const share = `${isRare.filter(Boolean).length} of ${known.length} runs of ${variants[i].name}`;
      return driven.length === 0 ? [] : [{ seeds, driven, share, usual }];
    });
    if (cases.length === 0) return [];
    const { seeds, share, usual } = cases.reduce((rarest, one) => (one.seeds > rarest.seeds ? one : rarest));
    const driven = nameMetrics(tested.filter((metric) => cases.some((one) => one.driven.includes(metric))));
    return `a rare event drives ${driven}: only ${share} had ${usual === 0 ? '' : 'an unusual number of '}${name}, so these intervals are unreliable; use about ${seeds} seeds`;
  });
}

/** Returns true if the variance at least halves without the rare runs. */
function isDriven(values: readonly (number | null)[], isRare: readonly boolean[]): boolean {
  return 2 * variance(values.filter((_, i) => !isRare[i]))! < variance(values)!;
}

/** States the limits of the intervals that are no reason for a warning. */
export function listCaveats(
  variants: readonly AnalysedVariant[],
  results: readonly VariantResults[],
  metrics: readonly Metric[],
): string[] {
  const caveats = EVENTS.flatMap(({ metric, name, behaviour }) => {
    const event = metrics.find((one) => one.name === metric);
    if (event === undefined || behaviour === null) return [];
    const samples = results
      .filter((_, i) => variants[i].scenario?.aggregate?.[behaviour] !== undefined)
      .map((runs) => columnOf(runs, event).filter((one) => one !== null));
    const constant = samples.filter((counts) => new Set(counts).size === 1);
    if (constant.length === 0) return [];
    const seeds = constant.reduce((least, { length }) => Math.min(least, length), Infinity);
    const percent = Number((100 * (1 - ALPHA ** (1 / seeds))).toPrecision(2));
    const [seen, unseen] = samples.flat().some((count) => count > 0)
      ? [
          `In ${constant.length} of ${variants.length} variants, all seeds had the same number of ${name}`,
          'rule out another number',
        ]
      : [`There were no ${name}`, 'rule them out'];
    return `${seen}, but ${seeds} ${seeds === 1 ? 'seed' : 'seeds'} cannot ${unseen} in up to ${percent} % of runs. The t intervals do not allow for such runs.`;
  });
  if (findTraceUse(variants) === 'resampled')
    caveats.push(
      'Each seed resamples the trace. The intervals include the sampling error of the trace itself, which only a longer replay reduces.',
    );
  return caveats;
}
