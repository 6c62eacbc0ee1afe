/** Finds the events that monthly charts mark. mark-lanes.ts draws them. */
import { groups } from 'd3-array';
import { listEvents } from '../../sim/aggregate/events.ts';
import { checkFault } from '../../sim/scenario/coverage/omissions.ts';
import { Outages } from '../../sim/aggregate/fleet.ts';
import type { ClusterEvent, RunRecords } from '../../sim/aggregate/records.ts';
import { labelOfFault } from '../../sim/faults/faults.ts';
import type { ResolvedFault, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { unnumbered } from './names.ts';

export interface Mark {
  /** Counted from 1. */
  readonly month: number;
  /** The last month of a fault. */
  readonly untilMonth?: number;
  /** `cluster` is a departure or a closure, and `finance` is any other event of a cluster. */
  readonly kind: 'vote' | 'tariff' | 'fault' | 'cluster' | 'finance';
  /** Selects the symbol if a kind has several. `failed` is a vote that did not pass. */
  readonly event?: ClusterEvent['kind'] | 'failed';
  readonly label: string;
  /** The cluster or voting body. */
  readonly place?: string;
  /** The index of the only line that has the event. The symbol gets that line's colour, and is hollow for the first. */
  readonly line?: number;
}

export function marksOf(run: Pick<RunRecords, 'months' | 'votes'>, scenario?: ResolvedScenario): Mark[] {
  const last = run.months.at(-1)?.month ?? 0;
  const marks = scenario === undefined ? [] : markFaults(scenario, last);
  for (const { month, body, proposal, outcome } of run.votes)
    if (outcome !== 'not counted')
      marks.push({
        month,
        kind: 'vote',
        ...(outcome === 'passed' ? {} : { event: 'failed' }),
        label: `vote on “${unnumbered(proposal, run.votes)}”, ${outcome}`,
        place: body,
      });
  for (const [place, months] of groups(run.months, ({ cluster }) => cluster)) {
    for (const { month, kind, text } of listEvents(months))
      marks.push({
        month,
        kind: kind === 'left' || kind === 'insolvent' ? 'cluster' : 'finance',
        event: kind,
        label: text,
      });
    for (const [i, { month, tariff }] of months.entries())
      if (i > 0 && tariff !== months[i - 1].tariff)
        marks.push({
          month,
          kind: 'tariff',
          label: `tariff “${unnumbered(tariff, run.votes)}” starts`,
          place,
        });
  }
  return marks;
}

function markFaults({ faults, aggregate }: ResolvedScenario, months: number): Mark[] {
  if (aggregate === undefined) return [];
  const { monthUs } = aggregate;
  return new Outages(faults).during(0, months * monthUs).map(({ fault, untilUs }) => ({
    month: Math.floor(fault.atUs / monthUs) + 1,
    untilMonth: Math.min(months, Math.ceil(untilUs / monthUs)),
    kind: 'fault',
    label: labelOfOutage(fault),
  }));
}

/** A saved scenario can have faults that aggregate mode does not model. */
export function labelOfOutage(fault: ResolvedFault): string {
  return (
    labelOfFault(fault) + (checkFault(fault).some(({ refusal }) => refusal) ? ', not fully simulated' : '')
  );
}
