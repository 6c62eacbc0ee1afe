/** Two runs side by side, from the server or embedded in the HTML file. */
import type { Comparison } from '../../data/comparison.ts';
import { SideBySide } from '../compare/side-by-side.ts';
import { element } from '../elements.ts';
import { readEmbeddedFiles } from '../source/embedded-files.ts';
import { followResults } from '../source/follow-results.ts';
import { memorySource } from '../source/memory-source.ts';
import { serverSource } from '../source/server-source.ts';
import type { Source } from '../source/source.ts';

const POLL_MS = 300;
const COMPARISON = 'comparison.json';

async function showPair(main: HTMLElement): Promise<void> {
  const embedded = await readEmbeddedFiles();
  const isExport = COMPARISON in embedded;
  if (!isExport) await followResults();
  const sourceOf = (side: string): Source | Promise<Source> => {
    if (!isExport) return serverSource(`runs/${side}/`);
    const own = Object.entries(embedded).filter(([name]) => name.startsWith(`${side}/`));
    return memorySource(Object.fromEntries(own.map(([name, content]) => [name.slice(2), content])));
  };
  const load = async (): Promise<Comparison> =>
    (await (
      isExport ? new Response(embedded[COMPARISON] as BodyInit) : await fetch(COMPARISON)
    ).json()) as Comparison;
  const comparison = await load();
  document.title = `${comparison.labels.join(' and ')} – Watershed`;
  const pair = new SideBySide(main);
  const a = await pair.showFirst(comparison.labels[0], sourceOf('a'));
  await pair.showSecond(sourceOf('b'), comparison);
  pair.showEffect();
  const { clock } = pair;
  const isTimeNamed = seekToUrl(pair);
  const openedUs = clock.positionUs;
  window.addEventListener('hashchange', () => seekToUrl(pair));
  let timer: ReturnType<typeof setTimeout> | undefined;
  a.store.onChange((changed) => {
    if (!changed.has('position')) return;
    clearTimeout(timer);
    timer = setTimeout(
      () => history.replaceState(null, '', `#t=${Math.round(clock.positionUs) / 1e6}`),
      POLL_MS,
    );
  });
  let { divergence } = comparison;
  while (divergence.state === 'searching') {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    ({ divergence } = await load());
    pair.showDivergence(divergence);
  }
  const atUs = pair.showDivergence(divergence);
  // The effects of the difference appear in the next frame.
  if (atUs !== null && !isTimeNamed && clock.positionUs === openedUs)
    clock.moveTo(a.store.frames.find(({ timeUs }) => timeUs > atUs)?.timeUs ?? atUs);
  // The stores' changes are drawn in the next frame.
  await new Promise(requestAnimationFrame);
  document.documentElement.dataset['ready'] = 'true';
}

/** Moves to the time in the URL fragment, e.g. `#t=42.5`. Returns false if it has none. */
function seekToUrl({ clock }: SideBySide): boolean {
  const seconds = Number(new URLSearchParams(location.hash.slice(1)).get('t') ?? NaN);
  if (Number.isFinite(seconds)) clock.moveTo(Math.round(seconds * 1e6));
  return Number.isFinite(seconds);
}

const main = document.body.appendChild(element('main', ''));
showPair(main).catch((error: Error) => {
  const notice = element('p', 'notice', `The comparison failed to load: ${error.message}`);
  notice.role = 'alert';
  main.prepend(notice);
});
