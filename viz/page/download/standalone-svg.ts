/** Turns a chart on the page into an SVG document that needs no style sheet. */
import { create, type Selection } from 'd3';

export interface LegendEntry {
  readonly label: string;
  /** Any CSS colour, including `var(--accent)`. */
  readonly colour?: string;
  /** Default: `box`. */
  readonly shape?: 'box' | 'line' | 'dashed' | 'dot' | 'ring';
  /** SVG path data, centred on the origin, to fill instead of `shape`. */
  readonly path?: string;
  /** A small SVG on the page to copy instead of drawing a shape. An entry without a colour or a mark is only text. */
  readonly mark?: SVGSVGElement;
}

export interface Figure {
  readonly title: string;
  /** A line below the title, e.g. the units of the axes, the filters or the selected time. */
  readonly subtitle?: string;
  /**
   * The chart: a visible element, or one from `offscreenSvg`. Several charts are stacked. Elements with
   * `data-screen-only` are left out.
   */
  readonly svg: SVGSVGElement | readonly SVGSVGElement[];
  readonly legend: readonly LegendEntry[];
}

type Canvas = Selection<SVGSVGElement, undefined, null, undefined>;

const MARGIN = 16;
const LINE_HEIGHT = 18;
const MIN_WIDTH = 360;
const MARK_WIDTH = 14;
const FONT = "system-ui, 'Segoe UI', Helvetica, Arial, sans-serif";
/** Properties that are written only where they differ from the parent's. */
const INHERITED = [
  'fill',
  'fill-opacity',
  'fill-rule',
  'stroke',
  'stroke-width',
  'stroke-opacity',
  'stroke-dasharray',
  'stroke-dashoffset',
  'stroke-linecap',
  'stroke-linejoin',
  'paint-order',
  'visibility',
  'shape-rendering',
  'font-size',
  'font-weight',
  'font-style',
  'text-anchor',
  'dominant-baseline',
];
/** Other properties, with the values that need not be written. */
const DEFAULTS = { opacity: '1', 'stop-color': 'rgb(0, 0, 0)', 'stop-opacity': '1', 'vector-effect': 'none' };
/** Characters that XML 1.0 does not allow. */
const NOT_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

/** Creates an SVG element for parts that only the download has. `standaloneSvg` removes it from the page again. */
export function offscreenSvg(width: number, height: number): Canvas {
  const svg = create('svg').attr('data-offscreen', '').attr('viewBox', `0 0 ${width} ${height}`);
  svg.attr('style', `position: fixed; left: -${width}px; width: ${width}px; height: ${height}px`);
  document.body.append(svg.node()!);
  return svg;
}

export function standaloneSvg({ title, subtitle = '', svg, legend }: Figure, caption: string): string {
  const charts = [svg].flat();
  const width = Math.ceil(Math.max(MIN_WIDTH, ...charts.map((chart) => chart.getBoundingClientRect().width)));
  const canvas = create('svg').attr('font-family', FONT).attr('font-size', 12).attr('role', 'img');
  canvas.append('title').text(title);
  const background = canvas.append('rect').attr('fill', resolveColour('var(--surface)'));
  let y = drawText(canvas, title, MARGIN, width, { size: 15, weight: 600, colour: 'var(--ink)' });
  y = drawText(canvas, subtitle, y, width) + 8;
  for (const chart of charts) y += place(canvas, chart, MARGIN, y).height + 8;
  for (const chart of charts) if (chart.hasAttribute('data-offscreen')) chart.remove();
  y = drawLegend(canvas, legend, y, width);
  y = drawText(canvas, `Watershed: ${caption}`, y + 4, width);
  const fullWidth = width + 2 * MARGIN;
  const fullHeight = Math.ceil(y + MARGIN);
  background.attr('width', fullWidth).attr('height', fullHeight);
  canvas
    .attr('width', fullWidth)
    .attr('height', fullHeight)
    .attr('viewBox', `0 0 ${fullWidth} ${fullHeight}`);
  const markup = new XMLSerializer().serializeToString(canvas.node()!).replace(NOT_XML, '\ufffd');
  return `<?xml version="1.0" encoding="UTF-8"?>\n${markup}\n`;
}

/** Copies an SVG element from the page at its size on screen, and returns that size. */
function place(canvas: Canvas, original: SVGSVGElement, x: number, y: number): DOMRect {
  const box = original.getBoundingClientRect();
  const copy = copyStyled(original, null)!;
  for (const [name, value] of Object.entries({ x, y, width: box.width, height: box.height }))
    copy.setAttribute(name, value.toFixed(1));
  copy.setAttribute('overflow', getComputedStyle(original).overflow === 'visible' ? 'visible' : 'hidden');
  canvas.node()!.append(copy);
  return box;
}

/** Copies an element with its computed style as attributes. Returns null if the element is not drawn. */
function copyStyled(original: Element, parent: CSSStyleDeclaration | null): Element | null {
  const style = getComputedStyle(original);
  if (parent !== null && (style.display === 'none' || original.hasAttribute('data-screen-only'))) return null;
  const copy = original.cloneNode(false) as Element;
  for (const name of copy.getAttributeNames())
    if (/^(class|style|role|tabindex|aria-.*|data-.*)$/.test(name)) copy.removeAttribute(name);
  const write = (name: string, implied: string | undefined): void => {
    const value = style.getPropertyValue(name);
    if (value === implied) copy.removeAttribute(name);
    else copy.setAttribute(name, value.replace(/^url\(".*#(.*)"\)/, 'url(#$1)'));
  };
  for (const name of INHERITED) write(name, parent?.getPropertyValue(name));
  for (const [name, value] of Object.entries(DEFAULTS)) write(name, value);
  for (const child of original.childNodes) {
    const copied = child instanceof Element ? copyStyled(child, style) : child.cloneNode();
    if (copied !== null) copy.append(copied);
  }
  return copy;
}

/** Draws text that wraps at `width`, and returns the y coordinate below it. */
function drawText(
  canvas: Canvas,
  text: string,
  top: number,
  width: number,
  { size, weight, colour } = { size: 12, weight: 400, colour: 'var(--muted)' },
): number {
  const lines: string[] = [];
  for (const word of text.split(/\s+/).filter((one) => one !== '')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && measure(longer, size, weight) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  lines.forEach((line, i) => {
    const row = canvas
      .append('text')
      .attr('x', MARGIN)
      .attr('y', top + i * LINE_HEIGHT + 13);
    row.attr('font-size', size).attr('font-weight', weight).attr('fill', resolveColour(colour)).text(line);
  });
  return top + lines.length * LINE_HEIGHT;
}

/** Draws legend entries in rows, and returns the y coordinate below them. */
function drawLegend(canvas: Canvas, legend: readonly LegendEntry[], top: number, width: number): number {
  let x = 0;
  let y = top;
  for (const { label, colour, shape = 'box', path, mark } of legend) {
    const box = mark?.getBoundingClientRect();
    const indent = box !== undefined ? box.width + 5 : colour === undefined ? 0 : MARK_WIDTH + 5;
    const needed = indent + measure(label, 12, 400);
    if (x > 0 && x + needed > width) {
      x = 0;
      y = y + LINE_HEIGHT;
    }
    const middle = y + LINE_HEIGHT / 2;
    if (mark !== undefined) place(canvas, mark, MARGIN + x, middle - box!.height / 2);
    else if (colour !== undefined && path !== undefined) {
      const symbol = canvas.append('path').attr('d', path).attr('fill', resolveColour(colour));
      symbol
        .attr('fill-rule', 'evenodd')
        .attr('transform', `translate(${MARGIN + x + MARK_WIDTH / 2},${middle})`);
    } else if (colour !== undefined) drawShape(canvas, shape, resolveColour(colour), MARGIN + x, middle);
    const text = canvas
      .append('text')
      .attr('x', MARGIN + x + indent)
      .attr('y', middle + 4);
    text.attr('fill', resolveColour('var(--ink)')).text(label);
    x += needed + 16;
  }
  return legend.length === 0 ? top : y + LINE_HEIGHT;
}

function drawShape(canvas: Canvas, shape: LegendEntry['shape'], colour: string, x: number, y: number): void {
  if (shape === 'box')
    canvas
      .append('path')
      .attr('d', `M${x + 2},${y - 5}h10v10h-10z`)
      .attr('fill', colour);
  else if (shape === 'dot' || shape === 'ring') {
    const circle = canvas
      .append('circle')
      .attr('cx', x + MARK_WIDTH / 2)
      .attr('cy', y)
      .attr('r', 4);
    circle
      .attr('fill', shape === 'dot' ? colour : 'none')
      .attr('stroke', colour)
      .attr('stroke-width', 1.5);
  } else {
    const line = canvas.append('path').attr('d', `M${x},${y}h${MARK_WIDTH}`).attr('stroke', colour);
    line.attr('stroke-width', 2).attr('stroke-dasharray', shape === 'dashed' ? '4 2' : null);
  }
}

function measure(text: string, size: number, weight: number): number {
  const context = document.createElement('canvas').getContext('2d')!;
  context.font = `${weight} ${size}px ${FONT}`;
  return context.measureText(text).width;
}

/** Resolves CSS variables in a colour for the current colour scheme. */
function resolveColour(colour: string): string {
  const probe = document.body.appendChild(document.createElement('i'));
  probe.style.color = colour;
  const resolved = getComputedStyle(probe).color;
  probe.remove();
  return resolved;
}
