/** Dashboard entry point. `Store` holds the data and UI state. The views, timeline and inspector subscribe to it. */
import './style.css';
import { syncWithUrl } from './url-state.ts';
import { followSelection } from './inspector/side.ts';
import { TracePanel } from './inspector/request-trace.ts';
import { WhyPanel } from './inspector/why-panel.ts';
import { drawHeader, showConnection, showNotice, showUnreachable } from './header.ts';
import { Player } from './player.ts';
import { Store } from './store.ts';
import { Timeline } from './timeline.ts';
import { ViewSwitch } from './view-switch.ts';
import { VIEWS } from './views.ts';
import { fetchEvents, fetchFrames, fetchHeader, fetchSummary, listen, watchConnection } from './api.ts';

async function start(): Promise<void> {
  const header = await fetchHeader();
  const [frames, summary, events] = await Promise.all([
    fetchFrames(header.frameCount),
    header.source === 'live' ? null : fetchSummary(),
    fetchEvents(),
  ]);
  const store = new Store(header, summary, frames, events);
  drawHeader(store);
  const views = new ViewSwitch(store, VIEWS);
  new Player(store);
  new Timeline(store);
  new TracePanel(store);
  new WhyPanel(store);
  followSelection(store);
  if (store.isLive) followLive(store);
  else watchConnection((isHeard) => showUnreachable(!isHeard));
  await syncWithUrl(store, views);
  document.documentElement.dataset['ready'] = 'true';
}

function followLive(store: Store): void {
  listen({
    frame: (frame) => store.addFrame(frame),
    requests: () => store.tell('requests'),
    line: (isUp) => {
      showConnection(isUp);
      // Fetch the frames that were pushed while the socket was not connected.
      if (isUp) void catchUp(store);
    },
  });
}

async function catchUp(store: Store): Promise<void> {
  const { frameCount } = await fetchHeader();
  store.replaceFrames(await fetchFrames(frameCount));
}

start().catch((error: unknown) => {
  showNotice(`The dashboard failed to load: ${error instanceof Error ? error.message : String(error)}`);
});
