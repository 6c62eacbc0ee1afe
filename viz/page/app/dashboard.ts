/** Assembles a dashboard. `Store` holds its data and UI state. The views, timeline and inspector subscribe to it. */
import '../style.css';
import { Clock } from '../clock.ts';
import { drawFinder } from './finder.ts';
import { drawHeader, showConnection, showNotice, showUnreachable } from './header.ts';
import { TracePanel } from '../inspector/request-trace.ts';
import { followSelection } from '../inspector/side-panel.ts';
import { WhyPanel } from '../inspector/why-panel.ts';
import { drawOverview } from '../overview/panel.ts';
import { Player } from '../playback/player.ts';
import type { Source } from '../source/source.ts';
import { Store } from '../store.ts';
import { Timeline } from '../playback/timeline.ts';
import { ViewSwitch } from './view-switch.ts';
import { VIEWS } from './views.ts';
import { drawFirstRequestHint } from '../views/ask/first-request.ts';
import { linkSequences } from '../views/sequence/links.ts';
import { followProblems } from '../overview/problems.ts';

export interface DashboardOptions {
  /** The clock to share with other dashboards. Default: a new clock. */
  readonly clock?: Clock;
  /** A prefix for element ids, e.g. `a-`. Each dashboard on a page needs a different one. */
  readonly idPrefix?: string;
}

export interface Dashboard {
  readonly root: HTMLElement;
  readonly store: Store;
  readonly views: ViewSwitch;
  /** Stops the dashboard and empties its root. */
  close(): void;
}

const layoutOf = (panes: 'main' | 'div'): string => `
  <header class="bar">
    <span class="brand">Watershed</span>
    <h1 data-test="name">Loading…</h1>
    <p class="about"></p>
    <dl class="facts"></dl>
  </header>
  <section class="overview" aria-label="Overview" data-test="overview" hidden></section>
  <nav aria-label="Views"><div class="views" role="tablist" aria-label="Views" hidden></div></nav>
  <p class="notice" role="alert" hidden></p>
  <${panes} class="panes">
    <div class="view" role="tabpanel"></div>
    <section class="timeline" aria-label="Timeline">
      <div class="controls"></div>
      <div class="key" data-test="timeline-legend"></div>
      <div class="chart"><svg role="group" aria-label="Requests over time, by outcome"></svg></div>
    </section>
    <aside class="side" aria-label="Statistics and lists">
      <button type="button" class="back" data-test="back" title="Back to the list (Escape)" hidden>← Back</button>
      <div class="lists"></div>
      <section class="reasons" aria-label="Explanation" data-test="reasons" tabindex="0" hidden></section>
      <section class="request-trace" aria-label="Request trace" data-test="request-trace" tabindex="0" hidden></section>
    </aside>
  </${panes}>`;

/**
 * Loads a run and shows it in `root`, which needs a definite height on wide screens. It does not change the page's
 * URL or title. If loading fails, it shows the error in `root` and rethrows it.
 */
export async function mountDashboard(
  root: HTMLElement,
  source: Source | Promise<Source>,
  options: DashboardOptions = {},
): Promise<Dashboard> {
  root.classList.add('dashboard');
  // A page has only one main landmark.
  root.innerHTML = layoutOf(root === document.body ? 'main' : 'div');
  try {
    return await assemble(root, await source, options);
  } catch (error) {
    showNotice(
      root,
      `The dashboard failed to load: ${error instanceof Error ? error.message : String(error)}`,
    );
    throw error;
  }
}

async function assemble(root: HTMLElement, source: Source, options: DashboardOptions): Promise<Dashboard> {
  const { clock = new Clock(), idPrefix = '' } = options;
  const store = new Store(source, await source.load(), clock, idPrefix);
  const closing = new AbortController();
  const { signal } = closing;
  drawHeader(store, root, signal);
  if (!store.isLive) await drawOverview(store, root);
  else if (store.isRunning && store.header.hasDiagnosis) void followProblems(root, signal);
  const views = new ViewSwitch(store, root, VIEWS, signal);
  new Player(store, root, signal, drawFinder(store, root));
  new Timeline(store, root, signal);
  new TracePanel(store, root);
  new WhyPanel(store, root);
  followSelection(store, root);
  linkSequences(store, root);
  drawFirstRequestHint(store, root);
  if (store.isRunning) followLive(store, root, signal);
  else source.transport.watchConnection?.((isUp) => showUnreachable(root, !isUp), signal);
  const close = (): void => {
    closing.abort();
    store.close();
    root.replaceChildren();
  };
  return { root, store, views, close };
}

function followLive(store: Store, root: HTMLElement, signal: AbortSignal): void {
  const { source } = store;
  const catchUp = async (): Promise<void> => store.replaceFrames(await source.frames(await source.header()));
  source.transport.listen?.(
    {
      frame: (frame) => store.addFrame(frame),
      requests: () => store.tell('requests'),
      line: (isUp) => {
        showConnection(root, isUp);
        // Fetch the frames that were pushed while the socket was not connected.
        if (isUp) void catchUp();
      },
    },
    signal,
  );
}
