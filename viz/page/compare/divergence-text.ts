/** Describes where two runs first differ. */
import type { ComparedEvent, FirstDifference, Pair } from '../../../sim/run/divergence.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import type { Fate } from '../../../sim/world/watcher.ts';
import type { Divergence } from '../../data/comparison.ts';
import { formatClock } from '../../words/clock.ts';
import { element } from '../elements.ts';
import type { Store } from '../store.ts';

interface Description {
  readonly content: readonly HTMLElement[];
  /** The time to mark on the chart, or null. */
  readonly atUs: number | null;
}

const FATES: Readonly<Record<Fate, string>> = {
  cut: 'the link is cut',
  lost: 'the network loses it',
  'queue full': "the link's queue is full",
  down: 'the receiver is down',
  'inbox full': "the receiver's inbox is full",
  'other version': 'the receiver uses another wire format',
  forged: 'its sender is forged',
  'buffer full': "the receiver's memory for pod data is full",
  damaged: "its pod data is damaged on the sender's disk",
  withheld: 'the Byzantine receiver discards it',
};

export function describeDivergence(divergence: Divergence, stores: Pair<Store>): Description {
  switch (divergence.state) {
    case 'searching': {
      const progress = element('progress', '');
      progress.value = divergence.share;
      progress.setAttribute('aria-label', 'Progress of the search');
      return { content: [heading('Searching for the first difference… ', progress)], atUs: null };
    }
    case 'found':
      return describeDifference(divergence, divergence.method);
    case 'equal':
      return describeEqual(divergence.untilUs, stores);
    case 'unknown':
      return describeByFrames(divergence.reason, stores);
  }
}

function describeDifference(
  { atUs, equalEvents, events }: FirstDifference,
  method: 'replay' | 'trace',
): Description {
  const [a, b] = events;
  const rows = events.map((event, i) => {
    const side = 'ab'[i];
    const text =
      event === null
        ? 'No corresponding event.'
        : `${event.timeUs > atUs ? `No such event. The next is at ${formatTime(event.timeUs)}: ` : ''}${describeEvent(event)}`;
    const row = element('li', '', element('b', `run-${side}`, side.toUpperCase()), element('span', '', text));
    row.dataset['test'] = `event-${side}`;
    return row;
  });
  const notes = [
    // Event numbers also count timers, so `equalEvents` would seem to contradict them.
    equalEvents === 0 ? 'This is the first event.' : 'The runs are identical before this event.',
    method === 'replay'
      ? 'Both scenarios were replayed to compare every message, and every start and stop of a node.'
      : 'The runs cannot be replayed here, so the messages in their traces were compared.',
  ];
  const content = [
    heading(
      'The runs first differ at ',
      linkTo(atUs, formatTime(atUs)),
      atUs < 0 ? ', during the warm-up' : '',
    ),
    element('ul', '', ...rows),
    element('p', 'note', notes.join(' ')),
  ];
  if (
    a?.message !== undefined &&
    b?.message !== undefined &&
    a.timeUs === b.timeUs &&
    a.message.body !== b.message.body
  )
    content.push(
      element(
        'details',
        '',
        element('summary', '', 'The contents of the messages differ'),
        element('pre', '', `A: ${a.message.body}\nB: ${b.message.body}`),
      ),
    );
  return { content, atUs: Math.max(0, atUs) };
}

function describeEvent({ event, what, to, message }: ComparedEvent): string {
  if (message === undefined)
    return `${to} ${what === 'node.down' ? 'goes down' : 'becomes ready'} (event ${event}).`;
  const { kind, from, account, dropped } = message;
  const context = `(${account === null ? '' : `${account}, `}event ${event})`;
  return dropped === null
    ? `${to} receives the message ${kind} from ${from} ${context}.`
    : `The message ${kind} from ${from} to ${to} is dropped, because ${FATES[dropped]} ${context}.`;
}

function describeEqual(untilUs: number, [a, b]: Pair<Store>): Description {
  if (a.endUs === b.endUs) {
    const isSameDigest = a.summary === null || b.summary === null || a.summary.digest === b.summary.digest;
    const note = isSameDigest
      ? 'Every event is the same in both runs.'
      : "The digests differ because they also cover the nodes' internal state.";
    const title = isSameDigest ? 'The runs are identical' : 'Every event is the same in both runs';
    return { content: [heading(title), element('p', 'note', note)], atUs: null };
  }
  const [shorter, longer, endUs] = a.endUs < b.endUs ? ['A', 'B', b.endUs] : ['B', 'A', a.endUs];
  return {
    content: [
      heading(`The runs are identical until run ${shorter} ends at `, linkTo(untilUs, formatTime(untilUs))),
      element('p', 'note', `Run ${longer} continues until ${formatClock(endUs)}.`),
    ],
    atUs: untilUs,
  };
}

function describeByFrames(reason: string, [a, b]: Pair<Store>): Description {
  const cause = `The exact event is unknown, because ${reason}.`;
  const remedy = [a, b].some(({ isLive }) => isLive) ? '' : ' To find it, record both runs with --trace.';
  const activityOf = ({ states, loads, traffic, outcomes, open }: Frame): string =>
    JSON.stringify([states, loads, traffic, outcomes, open]);
  const common = a.frames.filter(({ timeUs }) => b.frameAt(timeUs)?.timeUs === timeUs);
  // Frames of long runs are merged. They are comparable only if they cover the same period in both runs.
  const isComparable = common.length > 0 && a.frames[0].timeUs === b.frames[0].timeUs;
  const first = isComparable
    ? common.find((frame) => activityOf(frame) !== activityOf(b.frameAt(frame.timeUs)!))
    : undefined;
  const note = element('p', 'note', cause + remedy);
  if (first === undefined) {
    const title = isComparable ? 'The recorded counts show no difference' : 'The first difference is unknown';
    return { content: [heading(title), note], atUs: null };
  }
  note.prepend('This is the first time at which the recorded counts differ. ');
  const link = linkTo(first.timeUs, formatClock(first.timeUs));
  return { content: [heading('The runs first differ at or before ', link), note], atUs: first.timeUs };
}

function heading(...content: (string | Node)[]): HTMLElement {
  return element('h2', '', ...content);
}

function linkTo(timeUs: number, text: string): HTMLElement {
  const link = element('a', '', text);
  const shownUs = Math.max(0, timeUs);
  link.href = `#t=${shownUs / 1_000_000}`;
  link.title = 'Move both runs to this time';
  Object.assign(link.dataset, { test: 'divergence-time', us: String(shownUs) });
  return link;
}

/** Formats a time to the microsecond, e.g. `1:23.000417`. */
function formatTime(timeUs: number): string {
  const fraction = Math.abs(timeUs) % 1_000_000;
  const decimals = fraction === 0 ? '' : `.${String(fraction).padStart(6, '0')}`;
  return `${timeUs < 0 ? '−' : ''}${formatClock(Math.abs(timeUs))}${decimals}`;
}
