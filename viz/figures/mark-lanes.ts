/** Draws a monthly chart's marks: a lane for each kind above the plot, and a key below the legend. */
import { groups } from 'd3-array';
import { LINE_HEIGHT, wrap, type Drawing, type Scale } from './chart.ts';
import type { Mark } from './marks.ts';
import { FAULT_COLOUR, INK, MUTED, node, SERIES_COLOURS, SURFACE, text, type SvgNode } from './svg.ts';

const SYMBOLS: Readonly<Record<Mark['kind'], readonly [path: string, fill: string]>> = {
  cluster: ['m0,-5l5,5l-5,5l-5,-5z', FAULT_COLOUR],
  fault: ['m-4,-4h8v8h-8z', FAULT_COLOUR],
  finance: ['m0,-4l4,4l-4,4l-4,-4z', MUTED],
  tariff: ['m-5,-4h10l-5,9z', INK],
  vote: ['m-4,0a4,4 0 1 0 8,0a4,4 0 1 0 -8,0', MUTED],
};
export const LANE_HEIGHT = 13;
/** Limits for each kind, so that frequent events do not hide the data. */
const MAX_ENTRIES = 4;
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
  return Object.keys(SYMBOLS)
    .map((kind) => marks.filter((mark) => mark.kind === kind).sort((a, b) => a.month - b.month))
    .filter(({ length }) => length > 0);
}

function symbolOf({ kind, line }: Mark, x: number, y: number, ...children: SvgNode[]): SvgNode {
  const [path, fill] = SYMBOLS[kind];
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
      const symbols = groups(same, ({ line }) => line).map(([, own], at, { length }) =>
        symbolOf(
          own[0],
          x(month) + 8 * (at - (length - 1) / 2),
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

export function withMarkKey({ width, height, nodes }: Drawing, marks: readonly Mark[]): Drawing {
  const key: SvgNode[] = [];
  for (const [, lane] of lanesOf(marks).flatMap((all) => groups(all, ({ line }) => line))) {
    const entries = describeMarks(lane);
    if (entries.length > MAX_ENTRIES + 1)
      entries.splice(
        MAX_ENTRIES,
        Infinity,
        `${entries.length - MAX_ENTRIES} more; point at a symbol to read it`,
      );
    for (const entry of entries) {
      key.push(symbolOf(lane[0], 9, height + 8));
      for (const row of wrap(entry, width - 22)) {
        key.push(text(22, height + 12, row, { fill: MUTED }));
        height += LINE_HEIGHT;
      }
    }
  }
  return { width, height, nodes: [...nodes, ...key] };
}
