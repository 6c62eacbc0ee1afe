/** Dashboard entry point. `Store` holds the data and UI state. The views, timeline and inspector subscribe to it. */
import './style.css';
import { followAddress } from './url-state.ts';
import { followSelection } from './inspector/side.ts';
import { Story } from './inspector/request-trace.ts';
import { WhyPanel } from './inspector/why-panel.ts';
import { drawMasthead, showLine, showNotice, showSilence } from './header.ts';
import { Player } from './player.ts';
import { Store } from './store.ts';
import { Timeline } from './timeline.ts';
import { ViewSwitch } from './view-switch.ts';
import { VIEWS } from './views.ts';
import { fetchEvents, fetchFrames, fetchHeader, fetchSummary, listen, watchLine } from './api.ts';

async function start(): Promise<void> {
  const header = await fetchHeader();
  const [frames, summary, events] = await Promise.all([
    fetchFrames(header.frameCount),
    header.source === 'live' ? null : fetchSummary(),
    fetchEvents(),
  ]);
  const store = new Store(header, summary, frames, events);
  drawMasthead(store);
  const views = new ViewSwitch(store, VIEWS);
  new Player(store);
  new Timeline(store);
  new Story(store);
  new WhyPanel(store);
  followSelection(store);
  if (store.isLive) followNews(store);
  else watchLine((isHeard) => showSilence(!isHeard));
  await followAddress(store, views);
  document.documentElement.dataset['ready'] = 'true';
}

function followNews(store: Store): void {
  listen({
    frame: (frame) => store.addFrame(frame),
    requests: () => store.tell('requests'),
    line: (isUp) => {
      showLine(isUp);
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
