/** Finds the clusters and groups whose results a change in a total hides. */
import { greatest } from 'd3-array';
import type { Metric } from '../../sim/study/metric.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import { ALPHA } from '../../sim/study/statistics.ts';
import { NOTABLE_CHANGE } from '../figures/study-data.ts';
import type { Change } from './decision-effects.ts';

/** A cluster or group that moves with the total is named if it moves at least this many times as far. */
const OUTSIZED = 1.5;
const SUBGROUP = /^(poorest|richest|light-use|heavy-use|[^:]+:) /;

export interface ClusterChange extends Change {
  readonly cluster: string;
  readonly isOpposite: boolean;
}

/** Returns each cluster's version of a metric. The analysis keeps only one of two metrics that always agree. */
export function listClusterMetrics({ metrics }: StudyReport, total: Metric): Metric[] {
  const details = metrics.filter(({ isDetail }) => isDetail);
  const share = metrics.find(({ name }) => name === total.numeratorOf) ?? total;
  const restatement = share.name === 'answered, %' ? 'demand met, %' : share.restates;
  const names = [share.name, restatement, `demand ${share.name}`];
  return [...new Set(details.map(clusterOf))].flatMap(
    (cluster) =>
      names.map((name) => details.find((one) => one.name === `${cluster}: ${name}`)).find(Boolean) ?? [],
  );
}

/** Returns the change for everyone in place of a subgroup's, unless the subgroup differs clearly or has better evidence. */
export function preferEveryone(part: Change, changes: readonly Change[]): Change {
  const name = part.metric.name.replace(SUBGROUP, '');
  const whole = changes.find(({ metric, variant }) => metric.name === name && variant === part.variant);
  if (whole === undefined || (part.difference.isSignificant && !whole.difference.isSignificant)) return part;
  const ratio = part.difference.mean / whole.difference.mean;
  return ratio > 1 / OUTSIZED && ratio < OUTSIZED ? whole : part;
}

function clusterOf({ name }: Metric): string {
  return name.slice(0, name.indexOf(': '));
}

/**
 * Returns the cluster that moves furthest against the total, and one that moves much further than the total.
 * `changes` are those of the clusters' metrics. They are outside the tested family, so they get their own correction.
 */
export function findHiddenClusters(changes: readonly Change[], total: Change): ClusterChange[] {
  const own = changes.filter(({ variant }) => variant === total.variant);
  const clear = own
    .filter(({ size }) => size >= NOTABLE_CHANGE)
    .filter(({ difference }) => difference.isAlike || (difference.p ?? 1) < ALPHA / own.length)
    .map((one) => ({
      ...one,
      cluster: clusterOf(one.metric),
      isOpposite: one.difference.mean * total.difference.mean < 0,
    }));
  const opposite = clear.filter(({ isOpposite }) => isOpposite);
  const outsized = clear.filter(
    ({ isOpposite, size }) =>
      !isOpposite && total.metric.kind === 'proportion' && size >= OUTSIZED * total.size,
  );
  return [opposite, outsized].flatMap((some) => greatest(some, ({ size }) => size) ?? []);
}
