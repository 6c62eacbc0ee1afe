import { counted } from '../../../formats/quantity-text.ts';
import { findDownNodes } from '../nodes.ts';
import { revealSide } from '../inspector/side-panel.ts';
import { VERDICT } from '../overview/verdict.ts';
import type { Store } from '../store.ts';
import { element, buttonOf } from '../elements.ts';

/** Symbols that distinguish the verdicts without relying on colour. */
const SIGNS: Readonly<Record<string, string>> = {
  pass: '✓',
  violated: '✕',
  stalled: '‖',
  live: '●',
  recorded: '■',
};

export function drawHeader(store: Store, root: HTMLElement, signal: AbortSignal): void {
  const { header, summary } = store;
  root.querySelector('.bar h1')!.textContent = header.name;
  root.querySelector('.bar .about')!.textContent = header.about;
  const facts = root.querySelector('.facts')!;
  const source = facts.appendChild(factOf('source', describeSource(store))).querySelector('dd')!;
  store.onChange(() => {
    const text = describeSource(store);
    if (source.textContent !== text) source.textContent = text;
  }, signal);
  if (!store.isLive) facts.append(factOf('seed', String(header.seed)));
  if (summary !== null) facts.append(factOf('digest', summary.digest));
  const verdict = summary?.verdict ?? (store.isRunning ? 'live' : store.isLive ? 'recorded' : 'unfinished');
  const fact = factOf('verdict', '');
  const value = fact.querySelector('dd')!;
  value.className = `verdict ${verdict}`;
  value.dataset['value'] = verdict;
  const button = buttonOf('', {}, `${SIGNS[verdict] ?? '?'} ${verdict}`);
  button.title = summary === null ? 'Show the events' : 'Show the reasons for this verdict';
  button.addEventListener('click', () => {
    if (summary !== null) return store.select(VERDICT);
    store.select(null);
    store.showView('map');
    store.setOptions({ tab: 'events' });
    revealSide(root);
  });
  value.append(button);
  facts.append(fact);
}

/** Names the variant of a run that was opened from a study. The scenario's description becomes its tooltip. */
export function showVariant(root: HTMLElement, variant: string): void {
  const about = root.querySelector<HTMLElement>('.bar .about')!;
  about.title = about.textContent;
  about.replaceChildren('Study variant: ', element('b', '', variant));
}

/** Says whether the data is simulated or live, because both look the same on the map. */
function describeSource(store: Store): string {
  const { header, isRunning } = store;
  const { source, startedWallMs, nodes } = header;
  if (source === 'run') return 'simulated';
  const down = findDownNodes(store).size;
  const size = counted(nodes.length - down, 'live node') + (down === 0 ? '' : ` (${down} down)`);
  if (startedWallMs === undefined) return size;
  const start = new Date(startedWallMs);
  const day = isRunning ? 'since' : `from ${start.toLocaleDateString('en-GB', { dateStyle: 'medium' })},`;
  return `${size} ${day} ${start.toTimeString().slice(0, 5)}`;
}

function factOf(name: string, value: string): HTMLElement {
  const detail = element('dd', '', value);
  detail.dataset['test'] = name;
  return element('div', '', element('dt', '', name), detail);
}

export function showConnection(root: HTMLElement, isUp: boolean): void {
  const verdict = root.querySelector<HTMLElement>('.verdict')!;
  verdict.className = `verdict ${isUp ? 'live' : 'interrupted'}`;
  verdict.dataset['value'] = isUp ? 'live' : 'interrupted';
  verdict.querySelector('button')!.textContent = isUp ? '● live' : '? disconnected';
  showNotice(
    root,
    isUp ? null : 'Connection to the server lost; reconnecting. Showing the last data received.',
  );
}

const UNREACHABLE = 'The server is not responding. Showing the last data received.';

/** Shows or clears the warning that a recorded run's server is not responding. */
export function showUnreachable(root: HTMLElement, isSilent: boolean): void {
  const isShown = root.querySelector('.notice')!.textContent === UNREACHABLE;
  if (isSilent !== isShown) showNotice(root, isSilent ? UNREACHABLE : null);
}

/** Shows a notice below the header. Null hides it. */
export function showNotice(root: HTMLElement, text: string | null): void {
  const notice = root.querySelector<HTMLElement>('.notice')!;
  notice.hidden = text === null;
  notice.textContent = text ?? '';
}
