import { keyOfName } from '../engine/seeds.ts';
import type { Summary } from '../record/summary.ts';
import type { World } from '../world/world.ts';
import { guard, type ResultCheck } from './guard.ts';
import type { FinishedRunView, MetricDefinition, MetricResult, MetricValue } from './metric.ts';
import { KeyedRandom, randomRoot } from './random.ts';
import { findDefinition } from './registry.ts';
import { RunViews } from './run-view.ts';
import { timeContextOf } from './policy.ts';

/** Computes the metrics of a run's extensions. */
export function measureExtensions(world: World, summary: Summary): MetricValue[] {
  const { scenario } = world;
  const views = new RunViews();
  // Real time must not influence a result.
  const json = JSON.stringify({ ...summary, wallMs: 0, eventsPerSecond: 0 });
  return (scenario.metrics ?? []).map(({ name, parameters }) => {
    const found = findDefinition(scenario, 'metrics', name);
    const run: FinishedRunView = Object.assign(views.run(world), { summary: JSON.parse(json) as Summary });
    const random = new KeyedRandom(randomRoot(scenario.seed, 'metrics'), keyOfName(name));
    const call = () =>
      found.definition.measure(run, { parameters: { ...parameters }, random, ...timeContextOf(world) });
    return metricValueOf(name, found.definition, guard(found, world, call, expectMetric(found.definition)));
  });
}

type Described = Pick<MetricDefinition, 'unit' | 'meaning'>;

export function metricValueOf(
  name: string,
  { unit = '', meaning = '' }: Described,
  result: MetricResult,
): MetricValue {
  if (result === null || typeof result === 'number') return { name, unit, meaning, value: result };
  const { numerator, denominator } = result;
  const value = denominator === 0 ? null : ((unit === '%' ? 100 : 1) * numerator) / denominator;
  return { name, unit, meaning, value, numerator, denominator };
}

export function expectMetric({ unit }: Described): ResultCheck {
  return unit === '%' ? expectProportion : expectValue;
}

function isRatio(result: unknown): result is { numerator: number; denominator: number } {
  const { numerator, denominator } = (result ?? {}) as Record<string, unknown>;
  return Number.isFinite(numerator) && Number.isFinite(denominator) && (denominator as number) >= 0;
}

const expectValue: ResultCheck = (result) =>
  result === null || Number.isFinite(result) || isRatio(result)
    ? null
    : 'a finite number, { numerator, denominator }, or null if there is nothing to measure';

const expectProportion: ResultCheck = (result) =>
  result === null || (isRatio(result) && result.numerator >= 0 && result.numerator <= result.denominator)
    ? null
    : '{ numerator, denominator } with a numerator from 0 to the denominator, because the unit is %';
