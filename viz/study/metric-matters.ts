/** Places a study's metrics in the ranking of what matters. Clear changes in exits and decisions are found separately. */
import { isWelfare } from '../../sim/study/decision-metrics.ts';
import type { Metric } from '../../sim/study/metric.ts';
import { byImportance, type Matter } from '../words/ranking.ts';

const FAILED_JOBS = /^(pods|agents): [A-Z]/;
const MONEY = /(costs covered|in arrears|pay), %/;
const CURRENCY = /^[A-Z]{3}\b/;

export function matterOf(metric: Metric): Matter {
  const { name, kind, unit, numeratorOf } = metric;
  if (name.startsWith('messages')) return 'messages';
  if (numeratorOf !== undefined || FAILED_JOBS.test(name)) return 'service';
  if (MONEY.test(name) || CURRENCY.test(unit) || isWelfare(metric)) return 'money';
  // Counts and the places of answers often only restate the input.
  if (kind === 'count' || /^answered (by|in) /.test(name)) return 'setup';
  return kind === 'proportion' ? 'service' : 'latency';
}

/** An objective is the user's own criterion, so it precedes the other metrics of the service. */
export function compareMetrics(a: Metric, b: Metric): number {
  const byMatter = byImportance({ matter: matterOf(a) }, { matter: matterOf(b) });
  return byMatter || Number(isObjective(b)) - Number(isObjective(a));
}

function isObjective({ name, numeratorOf = name }: Metric): boolean {
  return numeratorOf.endsWith('within objective, %');
}
