import { area, curveStepAfter, line, scaleLinear, select, type ScaleLinear } from 'd3';
import type { ProposalHistory, EntryRecord, TallyRecord } from '../../../../sim/record/decisions.ts';
import { formatClock } from '../../../words/clock.ts';
import type { ChartData } from '../../download/downloads.ts';
import type { Figure } from '../../download/standalone-svg.ts';
import { niceSpanAbove } from '../../outcomes-chart.ts';
import { tableOf } from '../../table.ts';
import { TIME_AXIS } from '../../playback/timeline.ts';

const LEFT = 30;
const RIGHT = 20;
/** Line height of the labels above the chart, in px. */
const LINE = 15;
/** Length of the horizontal stroke that joins a marker to its label, in px. */
const LEADER = 6;
const BOTTOM = 20;
/** Minimum distance between ticks, in px. */
const TICK_PITCH = 80;

type Scale = ScaleLinear<number, number>;

/** Draws a proposal's votes over time against its thresholds. The part after the playback position is faded. */
export function drawBallots(svg: SVGSVGElement, proposal: ProposalHistory, atUs: number): void {
  const { width, height } = svg.getBoundingClientRect();
  const [fromUs, untilUs] = spanOf(proposal);
  const known = stepsOf(proposal);
  const steps = known.length === 0 ? [] : [...known, { ...known.at(-1)!, atUs: untilUs }];
  const most = Math.max(1, ...steps.map(({ electorate }) => electorate));
  const x = scaleLinear([fromUs, untilUs], [LEFT, Math.max(LEFT + 1, width - RIGHT)]);
  const turns = milestonesOf(proposal);
  const top = 8 + LINE * turns.length;
  const y = scaleLinear([0, most], [height - BOTTOM, top]);
  const root = select(svg).attr('viewBox', `0 0 ${width} ${height}`).attr('aria-label', describe(proposal));
  root.selectAll('*').remove();
  drawGrid(svg, x, y, most);
  const layers = [
    ['yes', () => 0, ({ yes }: TallyRecord) => yes],
    ['no', ({ yes }: TallyRecord) => yes, ({ yes, no }: TallyRecord) => yes + no],
    ['abstained', ({ yes, no }: TallyRecord) => yes + no, votesOf],
  ] as const;
  for (const [name, low, high] of layers)
    root
      .append('path')
      .attr('class', name)
      .attr(
        'd',
        area<TallyRecord>()
          .x(({ atUs: stepUs }) => x(stepUs))
          .y0((tally) => y(low(tally)))
          .y1((tally) => y(high(tally)))
          .curve(curveStepAfter)(steps),
      );
  for (const [name, of] of [
    ['votes-needed', ({ votesNeeded }: TallyRecord) => votesNeeded],
    ['yes-needed', ({ yesNeeded }: TallyRecord) => yesNeeded],
  ] as const)
    root
      .append('path')
      .attr('class', name)
      .attr(
        'd',
        line<TallyRecord>()
          .x(({ atUs: stepUs }) => x(stepUs))
          .y((tally) => y(of(tally)))
          .curve(curveStepAfter)(steps),
      );
  drawMilestones(svg, turns, x, height);
  const nowX = Math.min(Math.max(x(atUs), LEFT), width - RIGHT);
  root
    .append('rect')
    .attr('class', 'ahead')
    .attr('data-screen-only', '')
    .attr('x', nowX)
    .attr('width', Math.max(0, width - RIGHT - nowX))
    .attr('y', top - 1)
    .attr('height', height - top - BOTTOM + 2);
  if (atUs >= fromUs && atUs <= untilUs)
    root
      .append('path')
      .attr('class', 'now')
      .attr('data-screen-only', '')
      .attr('d', `M${nowX},${top - 4}V${height - BOTTOM}`);
}

/** Returns the chart's time range: from the proposal until shortly after its last event. */
function spanOf({ proposedUs, opensUs, closesUs, extendedUs, entries }: ProposalHistory): [number, number] {
  const fromUs = Math.min(proposedUs, opensUs);
  const lastUs = Math.max(closesUs, extendedUs ?? 0, ...entries.map(({ atUs }) => atUs));
  return [fromUs, lastUs + 0.06 * (lastUs - fromUs) + 1];
}

/** Returns a proposal's tallies and log entries in time order. */
function stepsOf({ tallies, entries }: ProposalHistory): (TallyRecord | EntryRecord)[] {
  return [...tallies, ...entries].sort((left, right) => left.atUs - right.atUs);
}

function votesOf({ yes, no, abstained }: TallyRecord): number {
  return yes + no + abstained;
}

function drawGrid(svg: SVGSVGElement, x: Scale, y: Scale, most: number): void {
  const [left, right] = x.range();
  const every = Math.max(1, Math.ceil(most / 4));
  const grid = select(svg).append('g').attr('class', 'grid');
  for (let count = 0; count <= most; count += every) {
    grid.append('path').attr('d', `M${left},${y(count)}H${right}`);
    grid
      .append('text')
      .attr('class', 'count')
      .attr('x', left - 8)
      .attr('y', y(count))
      .attr('dy', '0.32em')
      .text(count);
  }
  const [fromUs, untilUs] = x.domain();
  const pitchUs = niceSpanAbove(((untilUs - fromUs) * TICK_PITCH) / (right - left));
  for (let atUs = Math.ceil(fromUs / pitchUs) * pitchUs; atUs <= untilUs; atUs += pitchUs)
    grid
      .append('text')
      .attr('class', 'time')
      .attr('x', x(atUs))
      .attr('y', y(0) + 15)
      .text(formatClock(atUs));
}

interface Milestone {
  readonly atUs: number;
  readonly text: string;
}

/** Returns markers for the end of the voting period, its extended end, and the decisions. */
function milestonesOf({ closesUs, extendedUs, entries }: ProposalHistory): Milestone[] {
  return [
    { atUs: closesUs, text: 'voting closes' },
    ...(extendedUs === null ? [] : [{ atUs: extendedUs, text: 'extended voting closes' }]),
    ...entries.map((entry) => ({ atUs: entry.atUs, text: describeEntry(entry) })),
  ].sort((left, right) => left.atUs - right.atUs);
}

function describeEntry({ outcome }: EntryRecord): string {
  return outcome === 'extended' ? 'vote extended' : `result: ${outcome}`;
}

/**
 * Labels are to the left of their markers if they fit, with the latest on top. Each marker turns towards its label at
 * half the label's height, so that it stays clear of the label above.
 */
function drawMilestones(svg: SVGSVGElement, turns: readonly Milestone[], x: Scale, height: number): void {
  const group = select(svg).append('g').attr('class', 'turns');
  turns.forEach(({ atUs, text }, i) => {
    const base = LINE * (turns.length - i);
    const marker = group.append('path');
    const label = group
      .append('text')
      .attr('y', base)
      .text(`${formatClock(atUs)} ${text}`);
    const width = label.node()!.getComputedTextLength();
    const hasRoom = x(atUs) - LEADER - 3 >= width;
    const turn = hasRoom ? LEADER : -LEADER;
    marker.attr('d', `M${x(atUs) - turn},${base - 4}h${turn}V${height - BOTTOM}`);
    label.attr('x', x(atUs) - turn + (hasRoom ? -3 : 3 + width));
  });
}

/** Returns the chart's text for screen readers. */
function describe({ title, tallies, entries }: ProposalHistory): string {
  const last = entries.at(-1) ?? tallies.at(-1);
  if (last === undefined) return `${title}: no ballots`;
  const { yes, no, electorate, votesNeeded, yesNeeded } = last;
  return `Ballots on ${title}: finally ${yes} yes and ${no} no of ${electorate}, with a quorum of ${votesNeeded} and ${yesNeeded} yes needed`;
}

export function listBallots(proposal: ProposalHistory): HTMLTableElement {
  return tableOf(
    'Ballots in order of arrival',
    [
      { heading: 'Time', isNumber: true },
      { heading: 'Event' },
      { heading: 'Yes', isNumber: true },
      { heading: 'No', isNumber: true },
      { heading: 'Abstained', isNumber: true },
      { heading: 'Quorum', isNumber: true },
      { heading: 'Yes needed', isNumber: true },
    ],
    stepsOf(proposal).map((step) => {
      const what = describeStep(proposal, step);
      const { atUs, yes, no, abstained, votesNeeded, yesNeeded } = step;
      return [formatClock(atUs), what, ...[yes, no, abstained, votesNeeded, yesNeeded].map(String)];
    }),
  );
}

function describeStep({ said: ballots }: ProposalHistory, step: TallyRecord | EntryRecord): string {
  if ('outcome' in step) return describeEntry(step);
  return ballots
    .filter(({ atUs }) => atUs === step.atUs)
    .map(({ operator, choice, to }) => `${operator} ${choice}${to === null ? '' : ` to ${to}`}`)
    .join(', ');
}

export function ballotFigure(svg: SVGSVGElement, { title }: ProposalHistory): Figure {
  return {
    title: `Votes on “${title}”`,
    subtitle: `Vertical axis: votes. Horizontal axis: ${TIME_AXIS}.`,
    svg,
    legend: [
      { label: 'yes', colour: 'var(--series-cluster)' },
      { label: 'no', colour: 'var(--series-cluster-unreachable)' },
      { label: 'abstained', colour: 'var(--link)' },
      { label: 'quorum (minimum turnout)', colour: 'var(--ink)', shape: 'dashed' },
      { label: 'yes votes needed', colour: 'var(--ink)', shape: 'line' },
    ],
  };
}

export function ballotData(proposal: ProposalHistory): ChartData {
  return {
    columns: ['proposal', 'time_s', 'event', 'yes', 'no', 'abstained', 'quorum', 'yes_needed'],
    rows: stepsOf(proposal).map((step) => {
      const { atUs, yes, no, abstained, votesNeeded, yesNeeded } = step;
      return [
        proposal.title,
        atUs / 1e6,
        describeStep(proposal, step),
        yes,
        no,
        abstained,
        votesNeeded,
        yesNeeded,
      ];
    }),
  };
}
