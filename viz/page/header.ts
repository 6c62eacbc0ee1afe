import type { FrameHeader } from '../../sim/record/frame.ts';
import { revealSide } from './inspector/side.ts';
import type { Store } from './store.ts';
import { element, buttonOf } from './elements.ts';

/** Symbols that distinguish the verdicts without relying on colour. */
const SIGNS: Readonly<Record<string, string>> = { pass: '✓', violated: '✕', stalled: '‖', live: '●' };

export function drawHeader(store: Store): void {
  const { header, summary } = store;
  document.title = `${header.name} – Watershed`;
  document.querySelector('.bar h1')!.textContent = header.name;
  document.querySelector('.bar .about')!.textContent = header.about;
  const facts = document.querySelector('.facts')!;
  facts.append(factOf('source', describeSource(header)));
  if (!store.isLive) facts.append(factOf('seed', String(header.seed)));
  if (summary !== null) facts.append(factOf('digest', summary.digest));
  const verdict = summary?.verdict ?? (store.isLive ? 'live' : 'interrupted');
  const fact = factOf('verdict', '');
  const value = fact.querySelector('dd')!;
  value.className = `verdict ${verdict}`;
  value.dataset['value'] = verdict;
  const button = buttonOf('', {}, `${SIGNS[verdict] ?? '?'} ${verdict}`);
  button.title = 'Show the events and the reasons for this verdict';
  button.addEventListener('click', () => {
    store.select(null);
    store.showView('map');
    store.setOptions({ tab: 'events' });
    revealSide();
  });
  value.append(button);
  facts.append(fact);
}

/** Says whether the data is simulated or live, because both look the same on the map. */
function describeSource({ source, startedWallMs, nodes }: FrameHeader): string {
  if (source === 'run') return 'simulated';
  const since =
    startedWallMs === undefined ? '' : ` since ${new Date(startedWallMs).toTimeString().slice(0, 5)}`;
  return `${nodes.length} live nodes${since}`;
}

function factOf(name: string, value: string): HTMLElement {
  const detail = element('dd', '', value);
  detail.dataset['test'] = name;
  return element('div', '', element('dt', '', name), detail);
}

export function showConnection(isUp: boolean): void {
  const verdict = document.querySelector<HTMLElement>('.verdict')!;
  verdict.className = `verdict ${isUp ? 'live' : 'interrupted'}`;
  verdict.dataset['value'] = isUp ? 'live' : 'interrupted';
  verdict.querySelector('button')!.textContent = isUp ? '● live' : '? disconnected';
  showNotice(isUp ? null : 'Connection to the server lost; reconnecting. Showing the last data received.');
}

const UNREACHABLE = 'The server is not responding. Showing the last data received.';

/** Shows or clears the warning that a recorded run's server is not responding. */
export function showUnreachable(isSilent: boolean): void {
  const isShown = document.querySelector('.notice')!.textContent === UNREACHABLE;
  if (isSilent !== isShown) showNotice(isSilent ? UNREACHABLE : null);
}

/** Shows a notice below the header. Null hides it. */
export function showNotice(text: string | null): void {
  const notice = document.querySelector<HTMLElement>('.notice')!;
  notice.hidden = text === null;
  notice.textContent = text ?? '';
}
