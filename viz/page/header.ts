import type { FrameHeader } from '../../sim/record/frame.ts';
import { revealSide } from './inspector/side.ts';
import type { Store } from './store.ts';

/** A sign beside the word, so that the colour of a verdict is not all that tells it. */
const SIGNS: Readonly<Record<string, string>> = { pass: '✓', violated: '✕', stalled: '‖', live: '●' };

/** The line at the top: what is shown, whether it is real, and what came of it. */
export function drawMasthead(store: Store): void {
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
  const button = document.createElement('button');
  button.type = 'button';
  button.textContent = `${SIGNS[verdict] ?? '?'} ${verdict}`;
  button.title = 'What happened, and why this is the verdict';
  button.addEventListener('click', () => {
    store.select(null);
    store.showView('map');
    store.setOptions({ tab: 'events' });
    revealSide();
  });
  value.append(button);
  facts.append(fact);
}

/** Both look alike on the map: which it is has to be said. */
function describeSource({ source, startedWallMs, nodes }: FrameHeader): string {
  if (source === 'run') return 'simulated';
  const since =
    startedWallMs === undefined ? '' : ` since ${new Date(startedWallMs).toTimeString().slice(0, 5)}`;
  return `${nodes.length} real nodes${since}`;
}

function factOf(name: string, value: string): HTMLElement {
  const fact = document.createElement('div');
  const term = document.createElement('dt');
  term.textContent = name;
  const detail = document.createElement('dd');
  detail.textContent = value;
  detail.dataset['test'] = name;
  fact.append(term, detail);
  return fact;
}

/** Whether what is shown as live is still heard. */
export function showLine(isUp: boolean): void {
  const verdict = document.querySelector<HTMLElement>('.verdict')!;
  verdict.className = `verdict ${isUp ? 'live' : 'interrupted'}`;
  verdict.dataset['value'] = isUp ? 'live' : 'interrupted';
  verdict.querySelector('button')!.textContent = isUp ? '● live' : '? not heard';
  showNotice(
    isUp ? null : 'The line to the server is down; trying again. What is shown is the last that came.',
  );
}

const SILENCE = 'The server does not answer. What is shown is the last that came.';

/** Whether the server of a recorded run does not answer. */
export function showSilence(isSilent: boolean): void {
  const isShown = document.querySelector('.notice')!.textContent === SILENCE;
  if (isSilent !== isShown) showNotice(isSilent ? SILENCE : null);
}

/** A line under the bar: something that the user should know, or null for nothing. */
export function showNotice(text: string | null): void {
  const notice = document.querySelector<HTMLElement>('.notice')!;
  notice.hidden = text === null;
  notice.textContent = text ?? '';
}
