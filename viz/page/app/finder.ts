import { formatClock } from '../../words/clock.ts';
import { buttonOf, element, messageOf, textOf } from '../elements.ts';
import { EVENT_LABELS } from '../event-marks.ts';
import { goTo } from '../overview/panel.ts';
import type { Link } from '../sentence.ts';
import { rovingFocus } from '../roving-focus.ts';
import type { Store } from '../store.ts';
import { tableOf } from '../table.ts';

const MAX_RESULTS = 12;
const KEYS = [
  ['Space', 'Play or pause'],
  ['← →', 'Step by one frame, or by ten with Shift'],
  ['Home, End', 'Go to the start or the end'],
  ['n, p', 'Go to the next or previous event or fault'],
  ['/ or ?', 'Open this window'],
  ['Escape', 'Close this window or the explanation'],
  ['Tab, arrow keys', 'Move between parts, and within a list, the map or the overview'],
];

interface Result extends Link {
  readonly kind: string;
}

/** Creates the dialog that searches a run and lists the keyboard shortcuts. Returns a function that opens it. */
export function drawFinder(store: Store, root: HTMLElement): () => void {
  const input = element('input', '');
  input.type = 'search';
  input.placeholder = 'Node, pod, model, proposal, event, or a request id such as r12';
  input.ariaLabel = 'Search this run';
  const list = element('ol', 'rows entry-rows');
  const close = buttonOf('close', {}, 'Close');
  const keys = tableOf('Keyboard shortcuts', [{ heading: 'Key' }, { heading: 'Action' }], KEYS);
  const dialog = element('dialog', 'finder', element('div', 'query', input, close), list, keys);
  dialog.ariaLabel = 'Search and keyboard shortcuts';
  const markRows = rovingFocus(list, 'button', ['ArrowUp', 'ArrowDown']);
  const drawResult = (result: Result): HTMLElement => {
    const button = buttonOf(
      'entry',
      { test: 'result' },
      textOf('entry-name', result.text),
      textOf('entry-note', result.kind),
    );
    button.addEventListener('click', () => {
      dialog.close();
      goTo(store, result);
    });
    return element('li', '', button);
  };
  input.addEventListener('input', () => {
    const query = input.value.trim();
    const results = query === '' ? [] : search(store, query);
    const rest = results.length - MAX_RESULTS;
    list.replaceChildren(...results.slice(0, MAX_RESULTS).map(drawResult));
    if (rest > 0) list.append(messageOf(`and ${rest} more`));
    if (query !== '' && results.length === 0) list.append(messageOf('Nothing in this run matches.'));
    markRows();
  });
  input.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== 'ArrowDown') return;
    event.preventDefault();
    list.querySelector('button')?.[event.key === 'Enter' ? 'click' : 'focus']();
  });
  close.addEventListener('click', () => dialog.close());
  root.append(dialog);
  const open = (): void => {
    dialog.showModal();
    input.select();
  };
  const button = buttonOf('find', { test: 'find' }, 'Search and keys');
  button.addEventListener('click', open);
  root.querySelector('.facts')!.before(button);
  return open;
}

function search({ header, decisions, faults, happenings }: Store, query: string): Result[] {
  const named = (kind: string, name: string, text = name): Result => ({
    kind,
    text,
    subject: { kind, name },
  });
  const all: Result[] = [
    ...header.clusters.map(({ name, label }) => named('cluster', name, label)),
    ...header.nodes.map(({ name }) => named('node', name)),
    ...(header.pods ?? []).map(({ name }) => named('pod', name)),
    ...(header.models ?? []).map((name) => named('model', name)),
    ...(decisions?.proposals ?? []).map(({ id, title }) => ({
      ...named('proposal', id, title),
      view: 'decisions',
    })),
    ...faults.map(({ number, label, atUs }) => ({ ...named('fault', String(number), label), atUs })),
    ...happenings.map(({ kind, text, atUs, subject }) => ({
      kind: `${EVENT_LABELS[kind]}, ${formatClock(atUs)}`,
      text,
      atUs,
      ...(subject === null ? {} : { subject }),
    })),
  ];
  const words = query.toLowerCase().split(/\s+/);
  const matches = all.filter(({ kind, text }) =>
    words.every((word) => `${kind} ${text}`.toLowerCase().includes(word)),
  );
  return /^[rp]\d+$/.test(query)
    ? [named(query[0] === 'r' ? 'request' : 'pod-request', query), ...matches]
    : matches;
}
