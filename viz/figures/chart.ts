/** The parts that all figures share: scales, axes, legends and the text around a chart. */
import { extent, nice, ticks } from 'd3-array';
import { EDGE, line, MUTED, node, serialize, SURFACE, text, type SvgNode } from './svg.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

export type Cell = string | number | boolean | null;

/** A chart's marks, axes and legend. */
export interface Drawing {
  readonly width: number;
  readonly height: number;
  readonly nodes: readonly SvgNode[];
  /** Descriptions of the marked events. A page folds them away, and a file lists them below the chart. */
  readonly events?: readonly string[];
}

export interface Chart {
  /** Names the chart in file names, e.g. `effects`. */
  readonly name: string;
  readonly title: string;
  readonly subtitle: string;
  draw(width: number): Drawing;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

export const FONT_SIZE = 12;
export const LINE_HEIGHT = 17;

/** Estimates the width of text. Fonts differ between machines, so the estimate is generous. */
export function widthOf(content: string, size = FONT_SIZE): number {
  let ems = 0;
  for (const one of content)
    ems += /[ .,:;'|()[\]fijlrt]/.test(one) ? 0.37 : /[mwMW%\u2e80-\u{10ffff}]/u.test(one) ? 1 : 0.63;
  return ems * size;
}

export function clip(content: string, width: number): string {
  if (widthOf(content) <= width) return content;
  const kept = Array.from(content).slice(0, 400);
  while (kept.length > 1 && widthOf(`${kept.join('')}…`) > width) kept.pop();
  return `${kept.join('')}…`;
}

export function wrap(content: string, width: number, size = FONT_SIZE): string[] {
  const lines: string[] = [];
  for (const word of content.split(/\s+/).filter((one) => one !== '')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && widthOf(longer, size) <= width) lines[lines.length - 1] = longer;
    else lines.push(clip(word, (width * FONT_SIZE) / size));
  }
  return lines;
}

export function counted(count: number, noun: string): string {
  return `${formatFigure(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function formatSigned(value: number): string {
  return `${value > 0 ? '+' : ''}${formatFigure(value)}`;
}

export interface Scale {
  (value: number): number;
  readonly ticks: readonly { readonly value: number; readonly label: string }[];
}

/** Returns a linear scale that covers the values, with round limits and about one tick per `gap` pixels. */
export function linearScale(values: Iterable<number | null>, from: number, to: number, gap: number): Scale {
  const [least = 0, most = 0] = extent(values, (one) => one);
  const pad = most - least > 1e-9 * Math.abs(most) ? 0 : Math.abs(most) / 100 || 1;
  const count = Math.max(2, Math.round(Math.abs(to - from) / gap));
  const [low, high] = nice(least === 0 ? 0 : least - pad, most + pad, count);
  const notation = Math.max(-low, high) >= 100_000 ? 'compact' : 'standard';
  const format = new Intl.NumberFormat('en', { notation, maximumSignificantDigits: 10 });
  return Object.assign((value: number) => from + ((value - low) / (high - low)) * (to - from), {
    ticks: ticks(low, high, count).map((value) => ({
      value,
      label: format.format(value + 0).replace('-', '−'),
    })),
  });
}

/** The height of a horizontal axis with its title. */
export const AXIS_HEIGHT = 40;

/** Draws tick labels and a title below `y`. Labels that would overlap are left out. */
export function bottomAxis(x: Scale, y: number, [left, right]: readonly number[], title: string): SvgNode[] {
  const style = { fill: MUTED, 'text-anchor': 'middle' };
  const nodes = [line(left, y, right, y, MUTED)];
  const every = Math.ceil(
    (Math.max(...x.ticks.map(({ label }) => widthOf(label) + 6)) * (x.ticks.length - 1)) / (right - left),
  );
  for (const [i, { value, label }] of x.ticks.entries()) {
    nodes.push(line(x(value), y, x(value), y + 4, MUTED));
    if (every <= 1 || i % every === 0) nodes.push(text(x(value), y + 17, label, style));
  }
  return [...nodes, text((left + right) / 2, y + 34, clip(title, right - left + 30), style)];
}

/** Draws horizontal grid lines with their labels to the left. */
export function leftAxis(y: Scale, left: number, right: number): SvgNode[] {
  return y.ticks.flatMap(({ value, label }) => [
    line(left, y(value), right, y(value), value === 0 ? MUTED : EDGE),
    text(left - 6, y(value) + 4, label, { fill: MUTED, 'text-anchor': 'end' }),
  ]);
}

export function marginOf(y: Scale): number {
  return 10 + Math.max(...y.ticks.map(({ label }) => widthOf(label)));
}

export interface LegendEntry {
  readonly label: string;
  /** Draws the symbol, at most 16 pixels wide, around a centre. */
  readonly mark: (x: number, y: number) => SvgNode;
}

/** Adds a legend below the nodes, which end at `top`. */
export function withLegend(
  nodes: readonly SvgNode[],
  width: number,
  top: number,
  entries: readonly LegendEntry[],
): Drawing {
  const legend: SvgNode[] = [];
  let x = 0;
  let y = top + 12;
  for (const entry of entries) {
    const label = clip(entry.label, width - 22);
    if (x > 0 && x + 22 + widthOf(label) > width) {
      x = 0;
      y = y + LINE_HEIGHT + 1;
    }
    legend.push(entry.mark(x + 9, y), text(x + 22, y + 4, label));
    x += 22 + widthOf(label) + 10;
  }
  return { width, height: Math.ceil(y + 10), nodes: [...nodes, ...legend] };
}

const FILE_WIDTH = 720;
const MARGIN = 16;

/** Returns a chart as an SVG document. Its white background keeps it readable on light and on dark pages. */
export function figureFile(chart: Chart, caption: string): string {
  const drawing = chart.draw(FILE_WIDTH);
  const nodes: SvgNode[] = [];
  let y = MARGIN;
  const write = (content: string, size: number, style: SvgNode['attributes']): void => {
    for (const one of wrap(content, FILE_WIDTH, size)) {
      nodes.push(text(MARGIN, y + size, one, { 'font-size': size, ...style }));
      y += size + 5;
    }
    y += 4;
  };
  write(chart.title, 15, { 'font-weight': 600 });
  write(chart.subtitle, FONT_SIZE, { fill: MUTED });
  nodes.push({ ...node('g', { transform: `translate(${MARGIN},${y + 4})` }), children: drawing.nodes });
  y += drawing.height + 10;
  if (drawing.events !== undefined) write(`Events: ${drawing.events.join('; ')}.`, 11, { fill: MUTED });
  write(`Watershed: ${caption}`, 11, { fill: MUTED });
  const width = FILE_WIDTH + 2 * MARGIN;
  const height = y + MARGIN - 8;
  const svg = node(
    'svg',
    {
      xmlns: 'http://www.w3.org/2000/svg',
      width,
      height,
      viewBox: `0 0 ${width} ${height}`,
      role: 'img',
      'font-family': 'Helvetica, Arial, sans-serif',
      'font-size': FONT_SIZE,
    },
    node('title', {}, chart.title),
    node('rect', { width, height, rx: 6, fill: SURFACE }),
    ...nodes,
  );
  return `<?xml version="1.0" encoding="UTF-8"?>\n${serialize(svg)}`;
}
