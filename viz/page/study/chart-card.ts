/** Shows a figure in the page, with download buttons and with marks that open runs. */
import { groups, least } from 'd3-array';
import { FONT_SIZE, type Chart } from '../../figures/chart.ts';
import type { SvgNode, Target } from '../../figures/svg.ts';
import { drawDownloads, type Origin } from '../download/downloads.ts';
import { element } from '../elements.ts';

const SVG = 'http://www.w3.org/2000/svg';
/** A click this close to a dot, in pixels, counts as a click on it. */
const REACH = 14;

type Marks = Map<SVGElement, Target>;

/** Appends a card for each chart, and draws the charts at the width that the cards then have. */
export function showCharts(
  parent: HTMLElement,
  charts: readonly Chart[],
  origin: Origin,
  onOpen?: (target: Target) => void,
): void {
  const cards = charts.map((chart) => cardOf(chart, origin, onOpen));
  parent.replaceChildren(...cards.map(({ card }) => card));
  for (const { draw } of cards) draw();
}

function cardOf(
  chart: Chart,
  origin: Origin,
  onOpen?: (target: Target) => void,
): { card: HTMLElement; draw: () => void } {
  const { name, title, subtitle } = chart;
  const svg = document.createElementNS(SVG, 'svg');
  const holder = element('div', 'chart', svg);
  const downloads = drawDownloads({
    name,
    origin,
    figure: () => ({ title, subtitle, svg, legend: [] }),
    data: () => chart,
  });
  const heading = element('div', 'card-heading', element('h3', '', title), downloads);
  const eventList = element('ul', '');
  const details = element('details', 'events', element('summary', '', 'List the events'), eventList);
  const card = element('div', 'card', heading, element('p', 'muted', subtitle), holder, details);
  details.hidden = true;
  card.dataset['test'] = `chart-${name}`;
  const marks: Marks = new Map();
  let drawnWidth = 0;
  const draw = (): void => {
    if (holder.clientWidth === drawnWidth || holder.clientWidth === 0) return;
    const { width, height, nodes, events = [] } = chart.draw((drawnWidth = holder.clientWidth));
    details.hidden = events.length === 0;
    eventList.replaceChildren(...events.map((one) => element('li', '', one)));
    marks.clear();
    svg.replaceChildren();
    for (const one of nodes) svg.append(elementOf(one, marks));
    const role = marks.size > 0 ? 'group' : 'img';
    const viewBox = `0 0 ${width} ${height}`;
    const attributes = { width, height, viewBox, role, 'aria-label': title, 'font-size': FONT_SIZE };
    for (const [key, value] of Object.entries(attributes)) svg.setAttribute(key, String(value));
    // The chart is one tab stop, and the arrow keys move within it.
    marks.keys().next().value?.setAttribute('tabindex', '0');
  };
  new ResizeObserver(() => requestAnimationFrame(draw)).observe(holder);
  if (onOpen !== undefined) listen(svg, marks, onOpen);
  return { card, draw };
}

function elementOf({ tag, attributes, children, target }: SvgNode, marks: Marks): SVGElement {
  const created = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, String(value));
  created.append(...children.map((child) => (typeof child === 'string' ? child : elementOf(child, marks))));
  if (target === undefined) return created;
  created.setAttribute('role', 'button');
  created.setAttribute('tabindex', '-1');
  created.setAttribute('aria-label', target.label);
  marks.set(created, target);
  return created;
}

function listen(svg: SVGSVGElement, marks: Marks, onOpen: (target: Target) => void): void {
  const tip = element('div', 'tip');
  tip.hidden = true;
  tip.setAttribute('aria-hidden', 'true');
  svg.after(tip);
  const describe = (mark: SVGElement): void => {
    tip.hidden = !marks.has(mark);
    if (tip.hidden) return;
    tip.textContent = marks.get(mark)!.label;
    tip.style.left = '0';
    const box = mark.getBoundingClientRect();
    const frame = svg.getBoundingClientRect();
    const left = box.left + box.width / 2 - frame.left - tip.offsetWidth / 2;
    tip.style.left = `${Math.max(0, Math.min(left, frame.width - tip.offsetWidth))}px`;
    tip.style.top = `${box.top - frame.top - tip.offsetHeight - 6}px`;
  };
  const focus = (mark: SVGElement): void => {
    svg.querySelector('[tabindex="0"]')?.setAttribute('tabindex', '-1');
    mark.setAttribute('tabindex', '0');
    mark.focus();
  };
  // Chromium makes an SVG element with focus listeners a tab stop, so they are on its parent.
  const holder = svg.parentElement!;
  for (const type of ['pointerover', 'focusin'])
    holder.addEventListener(type, (event) => describe(event.target as SVGElement));
  for (const type of ['pointerleave', 'focusout']) holder.addEventListener(type, () => (tip.hidden = true));
  svg.addEventListener('click', (event) => {
    const mark = marks.has(event.target as SVGElement) ? (event.target as SVGElement) : nearest(marks, event);
    if (mark === undefined) return;
    focus(mark);
    onOpen(marks.get(mark)!);
  });
  svg.addEventListener('keydown', (event) => {
    const mark = event.target as SVGElement;
    if (!marks.has(mark) || event.altKey || event.ctrlKey || event.metaKey) return;
    const next = neighbour(marks, mark, event.key);
    if (next !== undefined) focus(next);
    else if (event.key === 'Enter' || event.key === ' ') onOpen(marks.get(mark)!);
    else return;
    event.preventDefault();
  });
}

function nearest(marks: Marks, { clientX, clientY }: MouseEvent): SVGElement | undefined {
  const distanceOf = (mark: SVGElement): number => {
    const { x, y, width, height } = mark.getBoundingClientRect();
    return Math.hypot(x + width / 2 - clientX, y + height / 2 - clientY);
  };
  const found = least(marks.keys(), distanceOf);
  return found !== undefined && distanceOf(found) <= REACH ? found : undefined;
}

const MOVES = new Map([
  ['ArrowLeft', [0, -1]],
  ['ArrowRight', [0, 1]],
  ['ArrowUp', [-1, 0]],
  ['ArrowDown', [1, 0]],
  ['Home', [0, -Infinity]],
  ['End', [0, Infinity]],
]);

/** Returns the mark that a key moves to, or undefined if the key does not move. */
function neighbour(marks: Marks, mark: SVGElement, key: string): SVGElement | undefined {
  const move = MOVES.get(key);
  if (move === undefined) return undefined;
  const sorted = [...marks].sort(([, a], [, b]) => a.group - b.group || a.order - b.order);
  const rows = groups(sorted, ([, { group }]) => group).map(([, row]) => row.map(([one]) => one));
  const within = <T>(list: readonly T[], at: number): T => list[Math.max(0, Math.min(list.length - 1, at))];
  const row = rows.findIndex((one) => one.includes(mark));
  return within(within(rows, row + move[0]), rows[row].indexOf(mark) + move[1]);
}
