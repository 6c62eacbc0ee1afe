/** Keeps the variants whose figures are invalid out of a study's opening, and says that it did. */
import type { StudyReport } from '../../sim/study/report.ts';
import { findBaselines } from '../../sim/study/variant.ts';
import type { Headline } from '../figures/study-data.ts';

const MAX_NAMED = 3;
const AND = new Intl.ListFormat('en-GB');

/** Calls `describe` with a study in which the invalid variants have no means and no runs. */
export function describeValidVariants(
  study: StudyReport,
  nameOf: (i: number) => string,
  describe: (valid: StudyReport) => Headline,
): Headline {
  const { variants, metrics } = study;
  const invalid = [...variants.keys()].filter((i) => variants[i].isInvalid);
  if (invalid.length === 0) return describe(study);
  if (invalid.length === variants.length)
    return { metric: 0, text: 'The study has no result, because its figures are invalid.' };
  const more = invalid.length > MAX_NAMED ? [`${invalid.length - MAX_NAMED} more`] : [];
  const names = AND.format([...invalid.slice(0, MAX_NAMED).map(nameOf), ...more]);
  if (invalid.length === variants.length - 1)
    return {
      metric: 0,
      text: `The variants cannot be compared, because the figures of ${names} are invalid.`,
    };
  const blank = { measures: Object.fromEntries(metrics.map(({ name }) => [name, null])), runs: [] };
  const valid = variants.map((one) => (one.isInvalid ? { ...one, ...blank } : one));
  const measured = study.comparisons.metrics.filter((name) => valid.some(({ measures }) => measures[name]));
  const headline = describe({
    ...study,
    variants: valid,
    comparisons: { ...study.comparisons, metrics: measured },
  });
  return {
    ...headline,
    text: `The comparison leaves out ${names}, whose figures are invalid. ${describeUntested(study)}${headline.text}`,
  };
}

/** Says how to get the differences of valid variants whose baseline is invalid. Empty if there are none. */
function describeUntested({ variants }: StudyReport): string {
  const bases = findBaselines(variants);
  const valid = [...variants.keys()].filter((i) => !variants[i].isInvalid);
  const untested = valid.filter((i) => variants[bases[i]].isInvalid);
  if (untested.length === 0) return '';
  const cause =
    untested.length === valid.length
      ? 'No difference was tested, because the baseline is invalid.'
      : 'Some differences were not tested, because their baseline is invalid.';
  return `${cause} To get the differences, list a valid value or scenario first. `;
}
