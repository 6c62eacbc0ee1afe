import { formatClock } from '../words/clock.ts';
import { buttonOf, element, textOf } from './elements.ts';
import { EVENT_LABELS } from './event-marks.ts';
import type { TimelineEvent, ShownFault, Subject } from './store.ts';

export interface EventRow {
  readonly atUs: number;
  readonly kind: TimelineEvent['kind'] | 'fault';
  readonly text: string;
  readonly subject: Subject | null;
}

export function eventOfFault({ atUs, number, label, name = label }: ShownFault): EventRow {
  return { atUs, kind: 'fault', text: name, subject: { kind: 'fault', name: String(number) } };
}

/** Creates a row that seeks to the event and opens its subject when clicked. */
export function drawEvent({ atUs, kind, text, subject }: EventRow): HTMLElement {
  const button = buttonOf(`entry event ${kind}`, { test: 'event-row', kind, at: String(atUs) });
  if (subject !== null) {
    button.dataset['subject'] = subject.kind;
    button.dataset['name'] = subject.name;
  }
  button.append(
    textOf('entry-name', kind === 'fault' ? 'fault' : EVENT_LABELS[kind]),
    textOf('entry-note', formatClock(atUs, true)),
    textOf('entry-detail', text),
  );
  return element('li', '', button);
}
