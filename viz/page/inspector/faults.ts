import { formatClock } from '../../words/clock.ts';
import { element, headingOf } from '../elements.ts';
import { drawEvent } from '../event-rows.ts';
import { describeFault } from '../fault-bands.ts';
import { labelOf, PLACES } from '../../words/outcomes.ts';
import type { Store } from '../store.ts';
import { describeEffect } from '../../words/faults.ts';
import { paragraphOf } from './members.ts';
import { formatNumber } from '../../../formats/quantity-text.ts';

const MOST_ROWS = 100;

/** Describes a fault: its time span, request outcomes before, during and after it, and concurrent events. */
export function drawFault(store: Store, name: string): HTMLElement[] {
  const fault = store.faults.find(({ number }) => String(number) === name);
  if (fault === undefined) return [paragraphOf('This fault was not injected in this run.')];
  const untilUs = Math.min(fault.untilUs ?? Infinity, store.endUs);
  const meanwhile = store.happenings.filter(({ atUs }) => atUs >= fault.atUs && atUs <= untilUs);
  const heading = headingOf('During the fault', meanwhile.length, 'event');
  return [
    // An unnamed fault already has its label as the panel title, so skip that line.
    ...describeFault(fault, store.startUs)
      .slice(fault.name === fault.label ? 1 : 0)
      .map((line) => paragraphOf(line)),
    ...describeEffect(fault).map((line) => paragraphOf(line)),
    ...describeOutcomes(store, 'Before', store.startUs, fault.atUs),
    ...(untilUs > fault.atUs ? describeOutcomes(store, 'During', fault.atUs, untilUs) : []),
    ...(untilUs < store.endUs ? describeOutcomes(store, 'After', untilUs, store.endUs) : []),
    element('ol', 'rows entry-rows', heading, ...meanwhile.slice(0, MOST_ROWS).map(drawEvent)),
  ];
}

/** Summarises the request outcomes between two times, at frame resolution. */
function describeOutcomes(store: Store, when: string, fromUs: number, untilUs: number): HTMLElement[] {
  const [before, last] = [fromUs, untilUs].map((timeUs) => store.indexAt(timeUs));
  const countOf = (series: string): number => store.sumAt(series, last) - store.sumAt(series, before);
  const answered = PLACES.reduce((sum, place) => sum + countOf(place), 0);
  const errors = store.errors.map((code) => [code, countOf(code)] as const).filter(([, count]) => count > 0);
  const refused = errors.reduce((sum, [, count]) => sum + count, 0);
  const all = answered + refused;
  if (all === 0) return [];
  const share = `${((100 * answered) / all).toFixed(1)} %`;
  const span = `${formatClock(fromUs - store.startUs)} – ${formatClock(untilUs - store.startUs)}`;
  return [
    paragraphOf(`${when}, ${span}: ${share} of ${formatNumber(all)} requests were answered.`),
    ...errors.map(([code, count]) => paragraphOf(`${formatNumber(count)} ${labelOf(code)}`, 'under')),
  ];
}
