/** Draws a monthly chart's marks: a lane for each kind above the plot, and a key below the legend. */
import { groups } from 'd3-array';
import { withLegend, type Drawing, type LegendEntry, type Scale } from './chart.ts';
import type { Mark } from './marks.ts';
import { FAULT_COLOUR, INK, MUTED, node, SERIES_COLOURS, SURFACE, type SvgNode } from './svg.ts';

const LANES: readonly Mark['kind'][] = ['cluster', 'fault', 'finance', 'tariff', 'vote'];

type SymbolName = NonNullable<Mark['event']> | Exclude<Mark['kind'], 'cluster' | 'finance'>;

/** No two symbols have the same shape, because colour tells the lines of a comparison apart. */
const SYMBOLS: Readonly<Record<SymbolName, readonly [path: string, fill: string, meaning: string]>> = {
  left: ['m-4,-5l9,5l-9,5z', FAULT_COLOUR, 'cluster leaves'],
  insolvent: ['m-3,-5l3,3l3,-3l2,2l-3,3l3,3l-2,2l-3,-3l-3,3l-2,-2l3,-3l-3,-3z', FAULT_COLOUR, 'insolvency'],
  fault: ['m-4,-4h8v8h-8z', FAULT_COLOUR, 'fault'],
  sold: ['m-5,4h10l-5,-9z', MUTED, 'nodes sold'],
  limited: ['m-2,-5h4v10h-4z', MUTED, 'peer limits service'],
  restored: ['m-1.5,-5h3v3.5h3.5v3h-3.5v3.5h-3v-3.5h-3.5v-3h3.5z', MUTED, 'peer restores service'],
  tariff: ['m-5,-4h10l-5,9z', INK, 'new tariff'],
  vote: ['m-4,0a4,4 0 1 0 8,0a4,4 0 1 0 -8,0', MUTED, 'vote passes'],
  failed: ['m-5,-2h10v4h-10z', MUTED, 'vote fails'],
};
export const LANE_HEIGHT = 13;
/** The limit for each kind, so that frequent events do not hide the data. */
const MAX_RULES = 12;

/** Merges the marks of a chart's lines. A mark that only some lines have is labelled with their names, and can take a line's colour. */
export function combineMarks(
  lines: readonly { label: string; marks: readonly Mark[] }[],
  isColoured = false,
): Mark[] {
  const all = lines.flatMap((line) => line.marks.map((mark) => ({ line, mark })));
  return groups(all, ({ mark }) => JSON.stringify(mark)).map(([, same]) => {
    const [{ mark }] = same;
    const owners = [...new Set(same.map(({ line }) => line))].map(({ label }) => label);
    if (owners.length === lines.length) return mark;
    const owner = isColoured && owners.length === 1 ? { line: lines.indexOf(same[0].line) } : {};
    return { ...mark, ...owner, label: `${owners.join('; ')}: ${mark.label}` };
  });
}

/** Returns the marks that at least half of the runs have in the same month. */
export function commonMarks(runs: readonly (readonly Mark[])[]): Mark[] {
  const all = runs.flatMap((marks) => [...new Set(marks.map((mark) => JSON.stringify(mark)))]);
  return groups(all, (key) => key)
    .filter(([, same]) => 2 * same.length >= runs.length)
    .map(([key]) => JSON.parse(key) as Mark);
}

export function lanesOf(marks: readonly Mark[]): Mark[][] {
  return LANES.map((kind) =>
    marks.filter((mark) => mark.kind === kind).sort((a, b) => a.month - b.month),
  ).filter(({ length }) => length > 0);
}

/** The marks of clusters and of their finances always have an `event`. */
function nameOf({ kind, event }: Mark): SymbolName {
  return (event ?? kind) as SymbolName;
}

function symbolOf(mark: Mark, x: number, y: number, ...children: SvgNode[]): SvgNode {
  const { kind, line } = mark;
  const [path, fill] = SYMBOLS[nameOf(mark)];
  const style =
    line === undefined
      ? { fill }
      : {
          fill: line === 0 ? SURFACE : SERIES_COLOURS[line],
          stroke: SERIES_COLOURS[line],
          'stroke-width': 1.5,
        };
  return node('path', { d: `M${x.toFixed(1)},${y}${path}`, ...style, 'data-mark': kind }, ...children);
}

/** Returns one line for each label, e.g. `tariff “raise” starts (france; months 6, 18)`. */
function describeMarks(marks: readonly Mark[]): string[] {
  const list = (items: readonly string[], most: number): string => {
    const all = [...new Set(items)];
    return all.slice(0, most).join(', ') + (all.length > most ? ` and ${all.length - most} more` : '');
  };
  return groups(marks, ({ label }) => label).map(([, same]) => {
    const places = list(
      same.flatMap(({ place }) => place ?? []),
      3,
    );
    const spans = same.map(({ month, untilMonth = month }) =>
      untilMonth > month ? `${month}–${untilMonth}` : `${month}`,
    );
    const months = list(spans, 6);
    return `${same[0].label} (${places && `${places}; `}month${/\D/.test(months) ? 's' : ''} ${months})`;
  });
}

export function drawLanes(
  marks: readonly Mark[],
  x: Scale,
  right: number,
  top: number,
  bottom: number,
): SvgNode[] {
  return lanesOf(marks).flatMap((lane, i) => {
    const y = top + i * LANE_HEIGHT;
    const months = groups(lane, ({ month }) => month);
    return months.flatMap(([month, same]) => {
      const symbols = groups(same, (mark) => `${mark.line} ${nameOf(mark)}`).map(([, own], at, { length }) =>
        symbolOf(
          own[0],
          x(month) + 10 * (at - (length - 1) / 2),
          y,
          node('title', {}, describeMarks(own).join('\n')),
        ),
      );
      if (same[0].kind === 'fault') {
        const until = Math.max(...same.map(({ untilMonth = month }) => untilMonth));
        const width = Math.min(right, x(until + 0.5)) - x(month - 0.5);
        const style = { fill: FAULT_COLOUR, 'fill-opacity': 0.12 };
        return [node('rect', { x: x(month - 0.5), y, width, height: bottom - y, ...style }), ...symbols];
      }
      if (['vote', 'finance'].includes(same[0].kind) || months.length > MAX_RULES) return symbols;
      const style = {
        stroke: (symbols.length === 1 && SERIES_COLOURS[same[0].line ?? -1]) || MUTED,
        'stroke-dasharray': '2 4',
      };
      return [node('line', { x1: x(month), x2: x(month), y1: y, y2: bottom, ...style }), ...symbols];
    });
  });
}

/** Adds one short entry for each symbol. The drawing's `events` name the single events. */
export function withMarkKey({ width, height, nodes }: Drawing, marks: readonly Mark[]): Drawing {
  if (marks.length === 0) return { width, height, nodes };
  const ordered = lanesOf(marks).flat();
  const entries = groups(ordered, nameOf).map(([name, [{ line: _, ...mark }]]): LegendEntry => ({
    label: SYMBOLS[name][2],
    mark: (x, y) => symbolOf(mark, x, y),
  }));
  return { ...withLegend(nodes, width, height - 4, entries), events: describeMarks(ordered) };
}
