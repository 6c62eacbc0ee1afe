/** Tells the metrics of decisions from those of their consequences. Reports show what was decided first. */
import type { Metric } from './metric.ts';

const ADOPTION = /(^|: )adopted .+, %$/;
export const CLUSTER_SEATS = /^(?!operator \d+ of ).+: seats won$/;

/** The kinds of decision metric, the most specific first. A name may start with a cluster or another body. */
const DECISIONS = [
  ADOPTION,
  CLUSTER_SEATS,
  /: seats won$/,
  /(^|: )captured, %$/,
  /(^|: )blocked, %$/,
  /(^|: )no quorum, %$/,
  /^passed, %$/,
];

/** Returns a decision metric's position in the order of reporting, from 0, or -1 for any other metric. */
export function rankOfDecision({ name }: Metric): number {
  return DECISIONS.findIndex((kind) => kind.test(name));
}

export function isDecision(metric: Metric): boolean {
  return rankOfDecision(metric) >= 0;
}

export function isAdoption({ name }: Metric): boolean {
  return ADOPTION.test(name);
}

export function isWelfare({ name }: Metric): boolean {
  return /(^|: )(total welfare|welfare|welfare efficiency, %)$/.test(name);
}

/** Moves the decision metrics that follow the operators' welfare in front of it. The CSV tables keep their order. */
export function withDecisionsBeforeWelfare<M extends Metric>(metrics: readonly M[]): M[] {
  const first = metrics.findIndex(isWelfare);
  if (first < 0) return [...metrics];
  const later = metrics.slice(first);
  const decisions = later
    .filter((one) => isDecision(one) && !one.isDetail)
    .sort((a, b) => rankOfDecision(a) - rankOfDecision(b));
  return [...metrics.slice(0, first), ...decisions, ...later.filter((one) => !decisions.includes(one))];
}
