import { select, sum, type Selection } from 'd3';
import type { Sequence, SequenceRow } from '../../../data/sequence/sequence.ts';
import { formatClock, formatSpan } from '../../../words/clock.ts';
import { labelOfCluster, shortNodeName } from '../../../words/sentences.ts';
import type { ChartData } from '../../download/downloads.ts';
import type { LegendEntry } from '../../download/standalone-svg.ts';
import type { Store } from '../../store.ts';
import { clipText, widthOf, wrapText } from '../../text-width.ts';
import { LOSS_REASONS } from '../../../words/faults.ts';

export const TIME_AXIS = 'Time (min:s)';

export const SEQUENCE_LEGEND: readonly LegendEntry[] = [
  { label: 'causal chain', colour: 'var(--accent)', shape: 'line' },
  { label: 'other message', colour: 'var(--link)', shape: 'line' },
  { label: 'lost message', colour: 'var(--harm)', shape: 'dashed' },
  { label: 'event on a node', colour: 'var(--link)', shape: 'dot' },
];

const GUTTER = 84;
const LEAST_LANE = 96;
const HEAD_HEIGHT = 42;
const ROW_HEIGHT = 30;
/** Each further line of a label makes its row this much higher. */
const LINE_HEIGHT = 15;
const MAX_LABEL_LENGTH = 300;
const PAUSE_HEIGHT = 20;
/** Longer pauses between two rows are marked. */
const PAUSE_US = 1_000_000;
const FONT_SIZE = 12;

type Group = Selection<SVGGElement, unknown, null, undefined>;

/** Draws the lane names into `heads`, and one row for each message into `body`. A click on a row seeks to its time. */
export function drawSequence(
  store: Store,
  { lanes, rows }: Sequence,
  heads: SVGSVGElement,
  body: SVGSVGElement,
  availableWidth: number,
): void {
  const laneWidth = Math.max(LEAST_LANE, Math.floor((availableWidth - GUTTER) / Math.max(1, lanes.length)));
  const width = GUTTER + laneWidth * lanes.length;
  const xOf = (lane: string): number => GUTTER + laneWidth * (lanes.indexOf(lane) + 0.5);
  const top = resize(heads, width, HEAD_HEIGHT);
  top.append('text').attr('class', 'time').attr('x', 10).attr('y', 32).text(TIME_AXIS);
  for (const lane of lanes) drawHead(top, store, lane, xOf(lane), laneWidth - 6);
  const pauses = rows.map(({ timeUs }, i) => (i === 0 ? 0 : timeUs - rows[i - 1].timeUs));
  // Labels fit the visible width, even if the lanes scroll sideways.
  const labelWidth = Math.min(width, availableWidth) - GUTTER - 12;
  const labels = rows.map((row) => wrapText(shorten(describeRow(row)), labelWidth, FONT_SIZE));
  const height = sum(labels, heightOf) + pauses.filter((us) => us >= PAUSE_US).length * PAUSE_HEIGHT + 12;
  const chart = resize(body, width, height);
  const lines = lanes.map((lane) => `M${xOf(lane)},0V${height}`);
  chart.append('path').attr('class', 'lifeline').attr('d', lines.join(''));
  let y = 0;
  rows.forEach((row, i) => {
    if (pauses[i] >= PAUSE_US) {
      const pause = chart.append('g').attr('class', 'pause').attr('aria-hidden', true);
      pause.append('path').attr('d', `M${GUTTER + 24},${y + 13}H${width}`);
      pause
        .append('text')
        .attr('x', 10)
        .attr('y', y + 17)
        .text(`${formatSpan(pauses[i])} later`);
      y += PAUSE_HEIGHT;
    }
    const group = chart.append('g').attr('transform', `translate(0,${y})`);
    drawRow(group, row, labels[i], xOf, width);
    group.on('click', () => store.moveTo(row.timeUs));
    y += heightOf(labels[i]);
  });
}

function shorten(text: string): string {
  return text.length > MAX_LABEL_LENGTH ? `${text.slice(0, MAX_LABEL_LENGTH)}…` : text;
}

function heightOf(label: readonly string[]): number {
  return ROW_HEIGHT + LINE_HEIGHT * (label.length - 1);
}

function resize(svg: SVGSVGElement, width: number, height: number): Group {
  svg.replaceChildren();
  return select(svg)
    .attr('width', width)
    .attr('height', height)
    .attr('viewBox', `0 0 ${width} ${height}`)
    .append('g');
}

function drawHead(top: Group, { header }: Store, lane: string, x: number, width: number): void {
  const node = header.nodes.find(({ name }) => name === lane);
  const [name, home = ''] =
    node === undefined ? lane.split(/ of ([^,]*)/) : [shortNodeName(lane), node.cluster];
  const head = top.append('g').attr('class', 'head').attr('data-test', 'lane').attr('data-lane', lane);
  head.append('title').text(node === undefined ? lane : `${lane} (${node.types.join(', ')})`);
  head
    .append('text')
    .attr('x', x)
    .attr('y', 16)
    .attr('class', 'name')
    .text(clipText(name, width, FONT_SIZE, 600));
  head
    .append('text')
    .attr('x', x)
    .attr('y', 32)
    .text(clipText(labelOfCluster(header, home), width, FONT_SIZE));
}

function drawRow(
  group: Group,
  row: SequenceRow,
  label: readonly string[],
  xOf: (lane: string) => number,
  width: number,
): void {
  const { from, to, dropped, isCausal, isFault, timeUs } = row;
  const text = describeRow(row);
  const spoken = `${formatTime(timeUs)}, ${from}${to === null ? '' : ` to ${to}`}: ${text}`;
  group
    .classed('message', true)
    .classed('causal', isCausal)
    .classed('lost', dropped !== null || isFault);
  group.attr('role', 'listitem').attr('data-test', 'message');
  group.attr('aria-label', `${spoken}${isCausal ? ' (causal chain)' : ''}`);
  group.append('title').text(spoken);
  group.append('rect').attr('width', width).attr('height', heightOf(label));
  group.append('text').attr('class', 'time').attr('x', 10).attr('y', 23).text(formatTime(timeUs));
  const y = heightOf(label) - 7;
  const start = xOf(from);
  const receiver = to === null ? start : xOf(to);
  if (to === null) group.append('circle').attr('cx', start).attr('cy', 15).attr('r', 5);
  else {
    // A lost message stops short of its receiver, and a message to the sender itself is a loop.
    const way = receiver > start ? 1 : -1;
    const end = receiver - (dropped === null ? 0 : 16 * way);
    const line = receiver === start ? `M${start},${y - 5}h28v5H${end}` : `M${start},${y}H${end}`;
    const tip = dropped === null ? `M${end},${y}l${-8 * way},-4v8z` : `M${end - 4},${y - 4}l8,8m0,-8l-8,8`;
    group.append('path').attr('class', 'arrow').attr('d', line);
    group.append('path').attr('class', 'point').attr('d', tip);
  }
  const length = Math.max(...label.map((line) => widthOf(line, FONT_SIZE)));
  const isBeforeDot = to === null && start + 10 + length > width - 4 && start - 10 - length >= GUTTER;
  const wanted = to === null ? start + 10 : receiver < start ? start - 6 - length : start + 6;
  const x = isBeforeDot ? start - 10 - length : Math.max(GUTTER, Math.min(wanted, width - 4 - length));
  group
    .append('text')
    .attr('class', 'label')
    .selectAll('tspan')
    .data(label)
    .join('tspan')
    .attr('x', x)
    .attr('y', (_, i) => (to === null ? 19 : 15) + LINE_HEIGHT * i)
    // The space keeps the words apart in copied text.
    .text((line, i) => (i < label.length - 1 ? `${line} ` : line));
}

function describeRow({ label, detail, count, dropped, spanUs }: SequenceRow): string {
  const span = spanUs === null ? '' : spanUs < 1_000 ? ' (< 1 ms)' : ` (${formatSpan(spanUs)})`;
  const fate = dropped === null ? span : ` – lost: ${LOSS_REASONS[dropped]}`;
  // Only a refusal starts with an error code. Other details can quote a proposal's title.
  return `${label}${count > 1 ? ` × ${count}` : ''}${fate}${detail === '' ? '' : ` · ${detail}`}`;
}

/** Formats a time with milliseconds, e.g. `1:23.456`. Times during the warm-up are negative. */
function formatTime(timeUs: number): string {
  const us = Math.abs(timeUs);
  return `${timeUs < 0 ? '-' : ''}${formatClock(us)}.${String(Math.floor(us / 1_000) % 1_000).padStart(3, '0')}`;
}

export function sequenceData({ rows }: Sequence): ChartData {
  return {
    columns: ['time_s', 'from', 'to', 'what', 'detail', 'duration_ms', 'lost', 'count', 'causal'],
    rows: rows.map(({ timeUs, from, to, label, detail, spanUs, dropped, count, isCausal }) => [
      timeUs / 1_000_000,
      from,
      to,
      label,
      detail,
      spanUs === null ? null : spanUs / 1_000,
      dropped === null ? null : LOSS_REASONS[dropped],
      count,
      isCausal,
    ]),
  };
}
