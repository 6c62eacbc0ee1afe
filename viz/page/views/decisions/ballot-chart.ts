import { area, curveStepAfter, line, scaleLinear, select, type ScaleLinear } from 'd3';
import type { ProposalHistory, EntryRecord, TallyRecord } from '../../../../sim/record/decisions.ts';
import { describeOutcome, describeTally, describeVote } from '../../../decisions/decision-text.ts';
import { formatClock } from '../../../words/clock.ts';
import type { ChartData } from '../../download/downloads.ts';
import type { Figure } from '../../download/standalone-svg.ts';
import { niceSpanAbove } from '../../outcomes-chart.ts';
import type { Store } from '../../store.ts';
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

/** The legend's name for the votes in an election. */
export const RANKED = 'ranked the candidates';

type Scale = ScaleLinear<number, number>;

/** Draws a proposal's votes over time against its thresholds. The part after the playback position is faded. */
export function drawBallots(svg: SVGSVGElement, proposal: ProposalHistory, store: Store): void {
  const atUs = store.positionUs;
  const { width, height } = svg.getBoundingClientRect();
  const [fromUs, untilUs] = spanOf(proposal);
  const known = stepsOf(proposal);
  const steps = known.length === 0 ? [] : [...known, { ...known.at(-1)!, atUs: untilUs }];
  const voters = Math.max(1, ...steps.map(({ electorate }) => electorate));
  const [, most] = store.clock.axes.cover(store, 'ballots', 'votes', [0, voters]);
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
  const thresholds = [
    ['votes-needed', ({ votesNeeded }: TallyRecord) => votesNeeded],
    ['yes-needed', ({ yesNeeded }: TallyRecord) => yesNeeded],
  ] as const;
  // An election needs only its quorum.
  for (const [name, of] of proposal.candidates === undefined ? thresholds : thresholds.slice(0, 1))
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
function milestonesOf(proposal: ProposalHistory): Milestone[] {
  const { closesUs, extendedUs, entries } = proposal;
  return [
    { atUs: closesUs, text: 'voting closes' },
    ...(extendedUs === null ? [] : [{ atUs: extendedUs, text: 'extended voting closes' }]),
    ...entries.map((entry) => ({ atUs: entry.atUs, text: describeEntry(proposal, entry) })),
  ].sort((left, right) => left.atUs - right.atUs);
}

function describeEntry({ candidates }: ProposalHistory, { outcome }: EntryRecord): string {
  if (candidates !== undefined && outcome === 'passed') return 'election counted';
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
function describe(proposal: ProposalHistory): string {
  const { title, tallies, entries } = proposal;
  const last = entries.at(-1) ?? tallies.at(-1);
  if (last === undefined) return `${title}: no ballots`;
  const { yes, no, electorate, votesNeeded, yesNeeded } = last;
  if (proposal.candidates !== undefined)
    return `Ballots on ${title}: finally ${describeTally(proposal, last)}, with a quorum of ${votesNeeded}`;
  return `Ballots on ${title}: finally ${yes} yes and ${no} no of ${electorate}, with a quorum of ${votesNeeded} and ${yesNeeded} yes needed`;
}

type Column = readonly [field: Exclude<keyof TallyRecord, 'atUs'>, heading: string, csv: string];

const YES_OR_NO_COLUMNS: readonly Column[] = [
  ['yes', 'Yes', 'yes'],
  ['no', 'No', 'no'],
  ['abstained', 'Abstained', 'abstained'],
  ['votesNeeded', 'Quorum', 'quorum'],
  ['yesNeeded', 'Yes needed', 'yes_needed'],
];
const ELECTION_COLUMNS: readonly Column[] = [
  ['yes', 'Ranked', 'ranked'],
  ['abstained', 'Abstained', 'abstained'],
  ['votesNeeded', 'Quorum', 'quorum'],
];

function columnsOf({ candidates }: ProposalHistory): readonly Column[] {
  return candidates === undefined ? YES_OR_NO_COLUMNS : ELECTION_COLUMNS;
}

export function listBallots(proposal: ProposalHistory): HTMLTableElement {
  const columns = columnsOf(proposal);
  return tableOf(
    'Ballots in order of arrival',
    [
      { heading: 'Time', isNumber: true },
      { heading: 'Event' },
      ...columns.map(([, heading]) => ({ heading, isNumber: true as const })),
    ],
    stepsOf(proposal).map((step) => [
      formatClock(step.atUs),
      describeStep(proposal, step),
      ...columns.map(([field]) => String(step[field])),
    ]),
  );
}

function describeStep(proposal: ProposalHistory, step: TallyRecord | EntryRecord): string {
  if ('outcome' in step)
    return step.elected === undefined ? describeEntry(proposal, step) : describeOutcome(proposal, step);
  return proposal.said
    .filter(({ atUs }) => atUs === step.atUs)
    .map((ballot) => {
      const { operator, choice, to } = ballot;
      if (choice === 'ranks') return `${operator} ${describeVote({ ...ballot, vote: choice })}`;
      return `${operator} ${choice}${to === null ? '' : ` to ${to}`}`;
    })
    .join(proposal.candidates === undefined ? ', ' : '; ');
}

export function ballotFigure(svg: SVGSVGElement, { title, candidates }: ProposalHistory): Figure {
  const isElection = candidates !== undefined;
  return {
    title: `Votes on “${title}”`,
    subtitle: `Vertical axis: votes. Horizontal axis: ${TIME_AXIS}.`,
    svg,
    legend: [
      { label: isElection ? RANKED : 'yes', colour: 'var(--series-cluster)' },
      ...(isElection ? [] : [{ label: 'no', colour: 'var(--series-cluster-unreachable)' }]),
      { label: 'abstained', colour: 'var(--link)' },
      { label: 'quorum (minimum turnout)', colour: 'var(--ink)', shape: 'dashed' },
      ...(isElection ? [] : [{ label: 'yes votes needed', colour: 'var(--ink)', shape: 'line' as const }]),
    ],
  };
}

export function ballotData(proposal: ProposalHistory): ChartData {
  const columns = columnsOf(proposal);
  return {
    columns: ['proposal', 'time_s', 'event', ...columns.map(([, , name]) => name)],
    rows: stepsOf(proposal).map((step) => [
      proposal.title,
      step.atUs / 1e6,
      describeStep(proposal, step),
      ...columns.map(([field]) => step[field]),
    ]),
  };
}
