/** States which variants of a study fail their checks or lose clusters, whichever metrics it compares. */
import { groups } from 'd3-array';
import { formatFigure } from '../../formats/quantity-text.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import { counted } from '../figures/chart.ts';
import { listSome } from '../figures/names.ts';
import type { Finding } from '../words/ranking.ts';
import { findShortfall } from '../words/shortfalls.ts';
import type { NameOf } from './decision-effects.ts';

const LOSSES = {
  'clusters insolvent': 'Clusters become insolvent',
  'clusters that left': 'Clusters leave the federation',
};

/** Counts the runs that violated an invariant, missed an expectation or stalled. */
export function describeShortfalls({ variants }: StudyReport, nameOf: NameOf): Finding[] {
  const failed = variants.flatMap(({ runs }, variant) =>
    runs
      .filter(({ verdict }) => verdict === 'violated' || verdict === 'stalled')
      .map((run) => ({ ...findShortfall(run)!, variant })),
  );
  return groups(failed, ({ predicate }) => predicate).map(([predicate, own]) => {
    const affected = [...new Set(own.map(({ variant }) => variant))];
    const runs = affected.flatMap((i) => variants[i].runs);
    const where = affected.length === variants.length ? '' : ` with ${listSome(affected.map(nameOf))}`;
    const text = `${formatFigure(own.length)} of ${counted(runs.length, 'run')}${where} ${predicate}.`;
    return { matter: own[0].matter, text };
  });
}

/** Gives the mean number of insolvencies and exits in each variant that has any. */
export function describeLosses({ variants }: StudyReport, nameOf: NameOf): Finding[] {
  return Object.entries(LOSSES).flatMap(([metric, clause]) => {
    const means = variants.map(({ measures }) => measures[metric]?.mean ?? 0);
    const rateOf = (i: number): string => `(${formatFigure(means[i])} per run)`;
    const affected = [...means.keys()].filter((i) => means[i] > 0);
    if (affected.length === 0) return [];
    const where = means.every((mean) => mean === means[0])
      ? `${variants.length > 1 ? 'in every variant ' : ''}${rateOf(0)}`
      : `with ${listSome(affected.map((i) => `${nameOf(i)} ${rateOf(i)}`))}`;
    return { matter: 'loss', text: `${clause} ${where}.` };
  });
}
