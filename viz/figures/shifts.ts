/** The wording of the denominator rule in sentences, tables and charts. */
import { MIN_SHIFT, type Shift } from '../../sim/study/denominators.ts';
import type { Chart } from './chart.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export const SHIFT_MARK = '†';
export const SHIFT_LEGEND = `${SHIFT_MARK} not like for like: the denominator changed by ${100 * MIN_SHIFT} % or more`;

/** Returns a clause such as `“requests sent” falls from 147 to 65`. */
export function describeShift({ per, from, to, isRange }: Shift): string {
  const direction = to > from ? 'rises' : 'falls';
  return `“${per}” ${isRange ? 'ranges' : direction} from ${formatFigure(from)} to ${formatFigure(to)}`;
}

/** Puts a changed denominator before a sentence about its ratio. */
export function leadWithShift(shift: Shift | undefined, sentence: string): string {
  return shift === undefined ? sentence : `Not like for like: ${describeShift(shift)}. ${sentence}`;
}

export function markShift(shift: Shift | undefined, cell: string): string {
  return shift === undefined ? cell : `${cell}\u00a0${SHIFT_MARK}`;
}

/** Adds the legend to a table's title if one of its cells is marked. */
export function withShiftLegend(title: string, isMarked: boolean): string {
  return isMarked ? `${title} (${SHIFT_LEGEND})` : title;
}

export function noteShift(shift: Shift | undefined, chart: Chart): Chart {
  return { ...chart, subtitle: leadWithShift(shift, chart.subtitle) };
}
