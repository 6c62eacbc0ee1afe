import { formatClock } from '../../words/clock.ts';
import { element, headingOf } from '../elements.ts';
import { drawEvent } from '../event-rows.ts';
import { describeFault } from '../fault-bands.ts';
import { labelOf } from '../../words/outcomes.ts';
import type { Store } from '../store.ts';
import { describeEffect } from '../../words/faults.ts';
import { paragraphOf } from './members.ts';
import { formatNumber, formatPercent } from '../../../formats/quantity-text.ts';

const MOST_ROWS = 100;

/** Describes a fault: its time span, request outcomes before, during and after it, and concurrent events. */
export async function drawFault(store: Store, name: string): Promise<HTMLElement[]> {
  const fault = store.faults.find(({ number }) => String(number) === name);
  if (fault === undefined) return [paragraphOf('This fault was not injected in this run.')];
  const untilUs = Math.min(fault.untilUs ?? Infinity, store.endUs);
  const meanwhile = store.happenings.filter(({ atUs }) => atUs >= fault.atUs && atUs <= untilUs);
  const heading = headingOf('During the fault', meanwhile.length, 'event');
  const outcomes = await Promise.all([
    describeOutcomes(store, 'before', store.startUs, fault.atUs),
    describeOutcomes(store, 'during', fault.atUs, fault.untilUs),
    fault.untilUs === null ? [] : describeOutcomes(store, 'after', fault.untilUs, null),
  ]);
  return [
    // An unnamed fault already has its label as the panel title, so skip that line.
    ...describeFault(fault, store.startUs)
      .slice(fault.name === fault.label ? 1 : 0)
      .map((line) => paragraphOf(line)),
    ...describeEffect(fault).map((line) => paragraphOf(line)),
    ...outcomes.flat(),
    element('ol', 'rows entry-rows', heading, ...meanwhile.slice(0, MOST_ROWS).map(drawEvent)),
  ];
}

/** Summarises the outcomes of the requests that were sent between two times. Null means the end of the run. */
async function describeOutcomes(
  store: Store,
  when: string,
  fromUs: number,
  untilUs: number | null,
): Promise<HTMLElement[]> {
  const span = { from: fromUs, until: untilUs ?? undefined };
  const { OK: answered = 0, ...errors } = await store.source.get<Record<string, number>>('outcomes', span);
  const all = Object.values(errors).reduce((sum, count) => sum + count, answered);
  if (all === 0) return [];
  const firstUs = Math.max(fromUs, store.summary?.warmUpUs ?? 0);
  const times = [firstUs, untilUs ?? store.endUs].map((timeUs) => formatClock(timeUs - store.startUs));
  return [
    paragraphOf(
      `Sent ${when}, ${times.join(' – ')}: ${formatPercent(answered, all)} of ${formatNumber(all)} requests were answered.`,
    ),
    ...Object.entries(errors).map(([code, count]) =>
      paragraphOf(`${formatNumber(count)} ${labelOf(code)}`, 'under'),
    ),
  ];
}
