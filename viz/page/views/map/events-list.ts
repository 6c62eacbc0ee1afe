import { formatClock } from '../../../words/clock.ts';
import { headingOf, messageOf } from '../../elements.ts';
import { drawEvent, eventOfFault } from '../../event-rows.ts';
import type { TimelineEvent, Store } from '../../store.ts';

const MOST_ROWS = 200;

/** Lists the run's violations, then the other events up to the playback position, newest first. */
export function drawEvents(store: Store): HTMLElement[] {
  const violations = store.happenings.filter(({ kind }) => kind === 'violation');
  const happened = [...store.happenings, ...store.faults.map(eventOfFault)]
    .filter(({ atUs, kind }) => atUs <= store.positionUs && kind !== 'violation')
    .sort((left, right) => left.atUs - right.atUs);
  const rows = happened.slice(-MOST_ROWS).reverse();
  const rest = happened.length - rows.length;
  return [
    ...drawVerdict(store, violations),
    headingOf(`Up to ${formatClock(store.positionUs, true)}`, happened.length, 'event'),
    ...rows.map(drawEvent),
    ...(rest === 0 ? [] : [messageOf(`and ${rest} earlier`)]),
  ];
}

/** Lists the reasons for a failed verdict. `summary.reasons` starts with the violations, which are shown as events. */
function drawVerdict({ summary }: Store, violations: readonly TimelineEvent[]): HTMLElement[] {
  const reasons = summary?.reasons?.slice(violations.length) ?? [];
  if (summary === null || reasons.length + violations.length === 0) return [];
  return [
    headingOf(`Verdict: ${summary.verdict}`, violations.length, 'violation'),
    ...violations.map(drawEvent),
    ...reasons.map((reason) => {
      const item = messageOf(reason);
      item.dataset['test'] = 'reason';
      return item;
    }),
  ];
}
