/** Metrics over time, by cluster. Each `*-metrics.ts` file derives some of them from one kind of recorded data. */
import { NotFound, type View } from '../view.ts';
import { frameMetrics } from './frame-metrics.ts';
import type { Metric, MetricInfo, Range, Series } from './metric.ts';
import { moneyMetrics } from './money-metrics.ts';
import { podMetrics } from './pod-metrics.ts';
import { requestMetrics } from './request-metrics.ts';
import { servingMetrics } from './serving-metrics.ts';

const FAMILIES = [frameMetrics, requestMetrics, servingMetrics, podMetrics, moneyMetrics];

/** A recorded run does not change, so its data is read only once. */
const recorded = new WeakMap<View, Promise<Metric[]>>();

/** Lists the metrics for which a run has data. */
export async function listMetrics(view: View): Promise<MetricInfo[]> {
  return (await metricsOf(view)).map(({ info }) => info);
}

/** @throws NotFound if the run has no data for the metric */
export async function readSeries(view: View, id: string, range: Range): Promise<Series> {
  const metrics = await metricsOf(view);
  const metric = metrics.find(({ info }) => info.id === id);
  if (metric === undefined)
    throw new NotFound(
      `this run has no metric “${id}”; it has ${metrics.map(({ info }) => info.id).join(', ')}`,
    );
  const lines = [...(await metric.read(range))].map(([cluster, points]) => ({ cluster, points }));
  return { ...metric.info, lines: lines.filter(({ points }) => points.some(([, value]) => value !== null)) };
}

function metricsOf(view: View): Promise<Metric[]> {
  const metrics =
    recorded.get(view) ?? Promise.all(FAMILIES.map((find) => find(view))).then((all) => all.flat());
  if ('files' in view) recorded.set(view, metrics);
  return metrics;
}
