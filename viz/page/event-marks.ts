import { type ScaleLinear, type Selection } from 'd3';
import { formatClock } from '../words/clock.ts';
import type { LegendEntry } from './download/standalone-svg.ts';
import type { TimelineEvent } from './store.ts';

/** A timeline marker for nearby events of the same kind. */
export interface EventMark {
  readonly x: number;
  readonly kind: TimelineEvent['kind'];
  readonly events: readonly TimelineEvent[];
}

export const EVENT_LABELS: Readonly<Record<TimelineEvent['kind'], string>> = {
  violation: 'invariant violated',
  release: 'release',
  rollback: 'rolled back',
  withdrawal: 'model withdrawn',
  deletion: 'deletion requested',
  certificate: 'deletion certified',
  trust: 'trust changed',
  decision: 'ballots counted',
  contested: 'conflicting decisions',
  removed: 'removed by a vote',
  readmitted: 'readmitted',
  bill: 'bill between clusters',
  payment: 'bill paid',
  debt: 'first refusal for debt',
  joined: 'joined',
  dead: 'declared dead',
  left: 'left',
  back: 'rejoined',
  down: 'went down',
  up: 'came back up',
};
/** Shapes distinguish the kinds without relying on colour. Departures point down, and arrivals point up. */
const SHAPES: Readonly<Record<TimelineEvent['kind'], string>> = {
  violation: 'M-4.5,-3L-3,-4.5L0,-1.5L3,-4.5L4.5,-3L1.5,0L4.5,3L3,4.5L0,1.5L-3,4.5L-4.5,3L-1.5,0Z',
  release: 'M0,-5L5,0L0,5L-5,0Z',
  rollback: 'M4,-4.5V4.5L-4,0Z',
  withdrawal: 'M-4.5,-1.7H4.5V1.7H-4.5Z',
  deletion: 'M-4,-4H4V4H-4ZM-2.3,-2.3V2.3H2.3V-2.3Z',
  certificate: 'M-4,-4H4V4H-4Z',
  trust: 'M-4.5,4.5V1H-1.5V-2H1.5V-5H4.5V4.5Z',
  decision: 'M0,-4.5A4.5,4.5 0 1 1 0,4.5A4.5,4.5 0 1 1 0,-4.5Z',
  contested: 'M-4.5,-4.5H-1V4.5H-4.5ZM1,-4.5H4.5V4.5H1Z',
  bill: 'M0,-5L5,0L0,5L-5,0ZM0,-2.6L-2.6,0L0,2.6L2.6,0Z',
  payment: 'M-4.5,0L-3,-1.5L-1,0.8L3.3,-4L4.8,-2.5L-1,4Z',
  debt: 'M0,-5A5,5 0 1 1 0,5A5,5 0 1 1 0,-5ZM-3.2,-1H3.2V1H-3.2Z',
  removed: 'M0,4L4,-3H-4Z',
  readmitted: 'M0,-4L4,3H-4Z',
  joined: 'M0,-4L4,3H-4Z',
  back: 'M0,-4L4,3H-4Z',
  dead: 'M0,4L4,-3H-4Z',
  left: 'M0,4L4,-3H-4Z',
  down: 'M0,4L4,-3H-4Z',
  up: 'M0,-4L4,3H-4Z',
};
const MEMBERS: readonly TimelineEvent['kind'][] = ['joined', 'dead', 'left', 'back', 'down', 'up'];
/** Markers of the same kind are merged if they are closer than this, in px. */
const PITCH = 10;
const MAX_TOOLTIP_EVENTS = 8;

function gatherEvents(events: readonly TimelineEvent[], x: (timeUs: number) => number): EventMark[] {
  const marks: { x: number; kind: TimelineEvent['kind']; events: TimelineEvent[] }[] = [];
  const last = new Map<TimelineEvent['kind'], (typeof marks)[number]>();
  for (const event of events) {
    const at = x(event.atUs);
    const near = last.get(event.kind);
    if (near !== undefined && at - near.x < PITCH) near.events.push(event);
    else {
      const mark = { x: at, kind: event.kind, events: [event] };
      marks.push(mark);
      last.set(event.kind, mark);
    }
  }
  // Membership changes are drawn first and violations last, so that the rarer events appear on top.
  const layerOf = ({ kind }: EventMark): number =>
    kind === 'violation' ? 2 : MEMBERS.includes(kind) ? 0 : 1;
  marks.sort((left, right) => layerOf(left) - layerOf(right));
  // A marker that another would hide moves one place aside, if that place is free.
  const taken: number[] = [];
  const isFree = (at: number): boolean => taken.every((other) => Math.abs(other - at) > PITCH - 2);
  for (const mark of marks.toReversed()) {
    const cover = taken.find((other) => Math.abs(other - mark.x) < PITCH / 2);
    if (cover !== undefined) {
      const step = mark.x < cover ? -PITCH - 1 : PITCH + 1;
      mark.x = [cover + step, cover - step].find(isFree) ?? mark.x;
    }
    taken.push(mark.x);
  }
  return marks;
}

export function drawEventMarks(
  parent: Selection<SVGGElement, unknown, null, undefined>,
  events: readonly TimelineEvent[],
  x: ScaleLinear<number, number>,
  y: number,
): void {
  parent
    .selectAll('path')
    .data(gatherEvents(events, x))
    .join('path')
    .attr('class', ({ kind }) => `change ${kind}`)
    .attr('data-test', ({ kind }) => (MEMBERS.includes(kind) ? 'change' : 'event'))
    .attr('data-what', ({ kind }) => kind)
    .attr('fill-rule', 'evenodd')
    .attr('transform', (mark) => `translate(${mark.x.toFixed(1)},${y})`)
    .attr('d', ({ kind }) => SHAPES[kind]);
}

export function describeEvents({ kind, events }: EventMark): string[] {
  const texts = events.slice(0, MAX_TOOLTIP_EVENTS).map(({ text }) => text);
  const rest = events.length - texts.length;
  const heading = `${formatClock(events[0].atUs)}: ${EVENT_LABELS[kind]}`;
  return [heading, ...texts, ...(rest > 0 ? [`and ${rest} more`] : [])];
}

/** Returns a legend entry for each kind of marker that is drawn in `svg`. */
export function legendOfEvents(svg: SVGSVGElement): LegendEntry[] {
  const marks = [...svg.querySelectorAll<SVGElement>('.change')];
  const byKind = new Map(marks.map((mark) => [mark.dataset['what'] as TimelineEvent['kind'], mark]));
  return [...byKind].map(([kind, mark]) => ({
    label: EVENT_LABELS[kind],
    colour: getComputedStyle(mark).fill,
    path: SHAPES[kind],
  }));
}
