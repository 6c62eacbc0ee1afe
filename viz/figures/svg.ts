/** SVG as plain data, so that the same chart can be drawn in a page or written to a file without a browser. */

export interface SvgNode {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string | number>>;
  /** Strings are text, never markup. */
  readonly children: readonly (SvgNode | string)[];
  /** The run that this mark opens. */
  readonly target?: Target;
}

export interface Target {
  /** Indexes into the study's variants, and into that variant's runs. */
  readonly variant: number;
  readonly run: number;
  /** Describes the mark in its tooltip and to screen readers. */
  readonly label: string;
  /** The up and down keys move between groups. The left and right keys move within a group, ordered by `order`. */
  readonly group: number;
  readonly order: number;
}

/** Theme colours. A page resolves them with its style sheet, and a file with `FILE_COLOURS`. */
export const INK = 'var(--ink)';
export const MUTED = 'var(--muted)';
export const EDGE = 'var(--edge)';
export const SURFACE = 'var(--surface)';
export const ACCENT = 'var(--accent)';
export const FAULT_COLOUR = 'var(--harm)';

const FILE_COLOURS = new Map([
  [INK, '#18222d'],
  [MUTED, '#4e5b69'],
  [EDGE, '#dde3e8'],
  [SURFACE, '#ffffff'],
  [ACCENT, '#1660a8'],
  [FAULT_COLOUR, '#c23b22'],
]);

/** Colours for lines that are visible on light and on dark backgrounds. */
export const SERIES_COLOURS = [
  '#3b7dd8',
  '#e07b1a',
  '#1fa187',
  '#d6558f',
  '#9467d8',
  '#a08c1c',
  '#2aa7cf',
  '#8a8f98',
];

export function node(
  tag: string,
  attributes: SvgNode['attributes'],
  ...children: SvgNode['children']
): SvgNode {
  const rounded = Object.entries(attributes).map(([name, value]) => [
    name,
    typeof value === 'number' ? round(value) : value,
  ]);
  return { tag, attributes: Object.fromEntries(rounded) as SvgNode['attributes'], children };
}

export function text(x: number, y: number, content: string, attributes: SvgNode['attributes'] = {}): SvgNode {
  return node('text', { x, y, fill: INK, ...attributes }, content);
}

export function line(x1: number, y1: number, x2: number, y2: number, stroke: string, width = 1): SvgNode {
  return node('line', { x1, y1, x2, y2, stroke, 'stroke-width': width });
}

/** Returns path data for straight segments through the points. */
export function through(points: readonly (readonly [number, number])[]): string {
  return points.map(([x, y], i) => `${i === 0 ? 'M' : 'L'}${round(x)},${round(y)}`).join('');
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}

/** Characters that XML 1.0 does not allow. */
const NOT_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

function escape(content: string): string {
  return content.replace(NOT_XML, '\ufffd').replace(/[&<>"]/g, (one) => `&#${one.charCodeAt(0)};`);
}

export function serialize({ tag, attributes, children }: SvgNode): string {
  const written = Object.entries(attributes).map(
    ([name, value]) => ` ${name}="${FILE_COLOURS.get(String(value)) ?? escape(String(value))}"`,
  );
  const inner = children.map((child) => (typeof child === 'string' ? escape(child) : serialize(child)));
  return `<${tag}${written.join('')}${inner.length === 0 ? '/>' : `>${inner.join('')}</${tag}>`}\n`;
}
