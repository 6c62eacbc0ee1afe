import { type ScaleLinear, type Selection } from 'd3';
import { formatClock } from '../words/clock.ts';
import type { ShownFault } from './store.ts';
import { clipText, widthOf } from './text-width.ts';

/** A fault's bar on the timeline. */
export interface Band {
  readonly fault: ShownFault;
  readonly lane: number;
  readonly x1: number;
  readonly x2: number;
}

/** A label shared by adjacent faults with the same name. */
interface Label {
  readonly text: string;
  readonly lane: number;
  readonly x: number;
  readonly isInside: boolean;
}

/** Non-overlapping faults with the same name. */
interface Row {
  readonly text: string;
  readonly bands: { readonly fault: ShownFault; readonly x1: number; readonly x2: number }[];
}

export const LANE_HEIGHT = 17;
const MOST_LANES = 8;
const FONT_SIZE = 12;
/** Gap between a band and its label, in px. */
const GAP = 6;

/** Assigns faults to lanes. Faults with the same name share a label, and any overflow goes into the last lane. */
export function arrangeFaults(
  faults: readonly ShownFault[],
  x: ScaleLinear<number, number>,
): { bands: Band[]; labels: Label[] } {
  const bands: Band[] = [];
  const labels: Label[] = [];
  const laneEnds: number[] = [];
  for (const { text, bands: those } of rowsOf(faults, x)) {
    const first = those[0].x1;
    let lane = laneEnds.findIndex((end) => end + GAP <= first);
    if (lane < 0) lane = Math.min(laneEnds.length, MOST_LANES - 1);
    const isShared = (laneEnds[lane] ?? -Infinity) > first;
    const label = isShared ? null : placeLabel(text, those, x.range()[1]);
    const labelEnd = label === null ? 0 : label.x + widthOf(label.text, FONT_SIZE);
    laneEnds[lane] = Math.max(laneEnds[lane] ?? 0, those.at(-1)!.x2, labelEnd);
    bands.push(...those.map((band) => ({ ...band, lane })));
    if (label !== null) labels.push({ ...label, lane });
  }
  return { bands, labels };
}

function rowsOf(faults: readonly ShownFault[], x: ScaleLinear<number, number>): Row[] {
  const [left, right] = x.range();
  const rows: Row[] = [];
  const inOrder = [...faults].sort((one, other) => one.atUs - other.atUs);
  for (const fault of inOrder) {
    const x1 = Math.max(left, x(fault.atUs));
    // The d3 scale maps Infinity to NaN.
    const end = fault.untilUs === null ? right : x(fault.untilUs);
    const x2 = Math.min(right, Math.max(x1 + 3, end));
    // Skip faults outside the visible range.
    if (x1 >= right || x2 <= left || end < left) continue;
    const text = nameOfFault(fault);
    const row = rows.find((one) => one.text === text && one.bands.at(-1)!.x2 <= x1);
    if (row === undefined) rows.push({ text, bands: [{ fault, x1, x2 }] });
    else row.bands.push({ fault, x1, x2 });
  }
  return rows;
}

function nameOfFault({ name, label }: ShownFault): string {
  return name ?? label;
}

/** Places a label inside the first band that fits it, or else after a band. Truncates the label if neither fits. */
function placeLabel(text: string, bands: Row['bands'], right: number): Omit<Label, 'lane'> | null {
  const width = widthOf(text, FONT_SIZE);
  const inside = bands.find(({ x1, x2 }) => x2 - x1 >= width + 2 * GAP);
  if (inside !== undefined) return { text, x: inside.x1 + GAP, isInside: true };
  const roomBehind = (i: number): number => (bands[i + 1]?.x1 ?? right) - bands[i].x2 - 2 * GAP;
  const behind = bands.findIndex((_, i) => roomBehind(i) >= width);
  if (behind >= 0) return { text, x: bands[behind].x2 + GAP, isInside: false };
  const last = bands.length - 1;
  const widest = bands.reduce((best, band) => (band.x2 - band.x1 > best.x2 - best.x1 ? band : best));
  const isInside = widest.x2 - widest.x1 > roomBehind(last);
  const room = isInside ? widest.x2 - widest.x1 - 2 * GAP : roomBehind(last);
  const clipped = clipText(text, room, FONT_SIZE);
  if (clipped === '') return null;
  return { text: clipped, x: (isInside ? widest.x1 : bands[last].x2) + GAP, isInside };
}

export function drawBands(
  parent: Selection<SVGGElement, unknown, null, undefined>,
  { bands, labels }: { readonly bands: readonly Band[]; readonly labels: readonly Label[] },
  bottom: number,
): void {
  const group = parent
    .selectAll('g.fault')
    .data(bands)
    .join('g')
    .attr('class', 'fault')
    .attr('data-test', 'fault')
    .attr('data-kind', ({ fault }) => fault.kind);
  for (const [name, heightOf] of [
    ['shade', (lane: number) => bottom - lane * LANE_HEIGHT - 2],
    ['band', () => LANE_HEIGHT - 3],
  ] as const)
    group
      .append('rect')
      .attr('class', name)
      .attr('x', ({ x1 }) => x1)
      .attr('width', ({ x1, x2 }) => x2 - x1)
      .attr('y', ({ lane }) => lane * LANE_HEIGHT + 2)
      .attr('height', ({ lane }) => heightOf(lane))
      .attr('rx', name === 'band' ? 2 : 0);
  parent
    .selectAll('text')
    .data(labels)
    .join('text')
    .attr('class', ({ isInside }) => `fault-name${isInside ? '' : ' outside'}`)
    .attr('x', ({ x }) => x)
    .attr('y', ({ lane }) => lane * LANE_HEIGHT + LANE_HEIGHT / 2 + 0.5)
    .attr('dy', '0.35em')
    .text(({ text }) => text);
}

export function describeFault(fault: ShownFault, startUs: number): string[] {
  const from = formatClock(fault.atUs - startUs);
  if (fault.untilUs === fault.atUs) return [fault.label, `at ${from}`];
  const until = fault.untilUs === null ? 'the end' : formatClock(fault.untilUs - startUs);
  return [fault.label, `from ${from} until ${until}`];
}
