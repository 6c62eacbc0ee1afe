/** Finds and describes the changes in a study's decisions: adopted tariffs, seats, and votes against the majority. */
import { greatest } from 'd3-array';
import type { Difference } from '../../sim/study/analysis.ts';
import { isAdoption, isDecision, rankOfDecision } from '../../sim/study/decision-metrics.ts';
import type { Metric } from '../../sim/study/metric.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import { findBaselines } from '../../sim/study/variant.ts';
import { NOTABLE_CHANGE } from '../figures/study-data.ts';
import { describeWinners } from './decision-results.ts';

export type NameOf = (variant: number) => string;

export interface Change {
  readonly metric: Metric;
  readonly variant: number;
  readonly base: number;
  readonly difference: Difference;
  /** The difference as a fraction of the larger mean, or of 100 % for a percentage. */
  readonly size: number;
}

/** A share near 0 or 100 % has a wide interval, so even a change of this size may not be significant with few seeds. */
const LARGE_CHANGE = 0.25;
const MAX_RELATED = 2;

/** Returns the size of a change as a share of the votes, or in seats. */
function extentOf({ metric, difference }: Change): number {
  return Math.abs(difference.mean) / (metric.unit === '%' ? 100 : 1);
}

function isLarge(change: Change): boolean {
  return extentOf(change) >= LARGE_CHANGE;
}

function isClear(change: Change): boolean {
  const { metric, difference, size } = change;
  return isDecision(metric) && (isLarge(change) || (difference.isSignificant && size >= NOTABLE_CHANGE));
}

/** Returns the clearest change in a decision. Among rival tariffs or candidates, that is the gain of the winner. */
export function chooseDecision(changes: readonly Change[]): Change | undefined {
  const clear = changes.filter(isClear);
  const best =
    [clear.filter((one) => isLarge(one) && one.difference.isSignificant), clear.filter(isLarge)].find(
      ({ length }) => length > 0,
    ) ?? clear;
  const rank = Math.min(...new Set(best.map(({ metric }) => rankOfDecision(metric))));
  const ofKind = best.filter(({ metric }) => rankOfDecision(metric) === rank);
  const gains = ofKind.filter(({ metric, difference }) => isContest(metric) && difference.mean > 0);
  return greatest(gains.length > 0 ? gains : ofKind, extentOf);
}

function isContest(metric: Metric): boolean {
  return isAdoption(metric) || metric.name.endsWith(': seats won');
}

/** Returns the other side of a change in a decision: the rivals that lose, or the opposite error of a vote. */
export function findRelated(changes: readonly Change[], main: Change): Change[] {
  const isError = ({ name }: Metric): boolean => /^(captured|blocked), %$/.test(name);
  const isRelated = ({ metric }: Change): boolean =>
    isContest(main.metric)
      ? rankOfDecision(metric) === rankOfDecision(main.metric)
      : isError(main.metric) && isError(metric);
  return changes
    .filter((one) => one.variant === main.variant && one.metric !== main.metric)
    .filter((one) => isClear(one) && isRelated(one))
    .sort((a, b) => extentOf(b) - extentOf(a))
    .slice(0, MAX_RELATED);
}

/** Returns a sentence's subject for a metric whose name does not explain itself, and otherwise undefined. */
export function explainSubject({ name }: Metric): string | undefined {
  const [, cluster, tariff] = /^(?:(.+): )?adopted (.+), %$/.exec(name) ?? [];
  if (tariff !== undefined) {
    const result = tariff === 'first' ? 'keep the current tariff' : `adopt the tariff “${tariff}”`;
    return `The chance that the members${cluster === undefined ? '' : ` of ${cluster}`} ${result}`;
  }
  if (name === 'captured, %') return 'The share of proposals that pass against the majority (“captured”)';
  if (name === 'blocked, %') return 'The share of proposals that fail despite a majority (“blocked”)';
  return undefined;
}

/** Says under how many seeds the winners or the outcomes differ, in the variant where they do most. Empty if they never do. */
export function describeChangedDecisions(
  study: StudyReport,
  part: 'winners' | 'outcomes',
  nameOf: NameOf,
): string {
  const { variants } = study;
  const variant = greatest(variants.keys(), (i) => variants[i].changedDecisions?.[part] ?? 0)!;
  const changed = variants[variant].changedDecisions;
  if (changed === undefined || changed[part] === 0) return '';
  const subject = part === 'winners' ? 'election winners' : 'outcomes of votes';
  const base = findBaselines(variants)[variant];
  const winners = (part === 'winners' ? [base, variant] : []).map(
    (i) => ` With ${nameOf(i)}, ${describeWinners(study, [variants[i]]) || 'nobody is elected'}.`,
  );
  return `The ${subject} differ between ${nameOf(base)} and ${nameOf(variant)} under ${changed[part]} of ${changed.seeds} seeds.${winners.join('')}`;
}
