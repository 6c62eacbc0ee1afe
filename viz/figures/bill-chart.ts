/** A chart of the change in the mean bill of some groups of members. */
import { formatChange, type MeanBills, type Split } from './bills.ts';
import { AXIS_HEIGHT, bottomAxis, linearScale, widthOf, type Chart, type Drawing } from './chart.ts';
import { ACCENT, FAULT_COLOUR, line, MUTED, text } from './svg.ts';

const ROW = 24;
const LINE = 14;

/** Breaks a label into lines at spaces, and within a word that is wider than a line. */
function wrapLabel(label: string, width: number): string[] {
  const lines = [''];
  for (const word of label.split(/(?<= )/))
    for (const piece of widthOf(word.trimEnd()) <= width ? [word] : [...word]) {
      if (lines.at(-1) !== '' && widthOf((lines.at(-1)! + piece).trimEnd()) > width) lines.push('');
      lines[lines.length - 1] += piece;
    }
  return lines.map((one) => one.trim());
}

export function billChart(split: Split, rows: readonly MeanBills[], currency: string, subtitle = ''): Chart {
  const changes = rows.map(({ before, after }) => after - before);
  const draw = (width: number): Drawing => {
    const left = Math.min(0.4 * width, Math.max(...rows.map(({ label }) => widthOf(label))) + 8);
    const right = width - Math.max(...changes.map((one) => widthOf(formatChange(one)))) - 12;
    let bottom = 0;
    const x = linearScale([0, ...changes], left, right, 50);
    const bars = changes.flatMap((change, i) => {
      const lines = wrapLabel(rows[i].label, left - 4);
      const top = bottom;
      bottom += ROW + (lines.length - 1) * LINE;
      const y = (top + bottom) / 2;
      return [
        ...lines.map((one, at) => text(0, top + ROW / 2 + 4 + at * LINE, one)),
        line(x(0), y, x(change), y, change > 0 ? FAULT_COLOUR : ACCENT, 14),
        text(width, y + 4, formatChange(change), { 'text-anchor': 'end' }),
      ];
    });
    const axis = bottomAxis(x, bottom, [left, right], `${currency} a month`);
    return {
      width,
      height: bottom + AXIS_HEIGHT,
      nodes: [...bars, line(x(0), 0, x(0), bottom, MUTED), ...axis],
    };
  };
  return {
    name: `bills-by-${split}`,
    title: `Change in the mean bill, by ${split}`,
    subtitle,
    draw,
    columns: [split, 'members', 'bill_today', 'new_bill'],
    rows: rows.map(({ label, members, before, after }) => [label, members, before, after]),
  };
}
