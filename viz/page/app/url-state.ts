import type { Dashboard } from './dashboard.ts';
import { showNotice } from './header.ts';
import type { Store, Subject } from '../store.ts';
import { chooseInitialTime } from '../initial-time.ts';
import { showInitialView } from '../overview/panel.ts';

/** Minimum delay between URL updates during playback. */
const PAUSE_MS = 400;
/** URL parameters that are not view options. */
const OWN = ['run', 'view', 't', 'span', 'select'];

/** Two-way sync of the store with the URL fragment, e.g. `#run=a1ed9d216f0d71d5&view=map&t=540&select=request:r3626`. */
export async function syncWithUrl(dashboard: Dashboard): Promise<void> {
  const { store } = dashboard;
  const isMomentNamed = await applyUrl(dashboard);
  if (!isMomentNamed && !store.isRunning) {
    if (location.hash.length < 2) showInitialView(store);
    else store.moveTo(chooseInitialTime(store));
  }
  history.replaceState(null, '', hashOf(store));
  let timer: ReturnType<typeof setTimeout> | undefined;
  let opened = pageOf(store);
  /** Adds a history entry, so that the browser's Back button restores the previous view and selection. */
  const pushIfNew = (): void => {
    if (pageOf(store) === opened) return;
    opened = pageOf(store);
    if (opened !== pageIn(location.hash, store.view)) history.pushState(null, '', hashOf(store));
  };
  store.onChange((changed) => {
    pushIfNew();
    if (!changed.has('position') && !changed.has('options') && !changed.has('window')) return;
    timer ??= setTimeout(() => {
      timer = undefined;
      // The store may have a new view or selection that it has not announced yet.
      pushIfNew();
      history.replaceState(null, '', hashOf(store));
    }, PAUSE_MS);
  });
  window.addEventListener('popstate', () => void applyUrl(dashboard));
}

/** Applies the URL to the store. Returns true if the URL determines a time. */
async function applyUrl({ store, views, root }: Dashboard): Promise<boolean> {
  const wanted = new URLSearchParams(location.hash.slice(1));
  const run = wanted.get('run');
  if (run !== null && run !== store.source.runId) {
    showNotice(
      root,
      `This link is to another run, ${run}. This server is showing ${store.header.name}, ${store.source.runId}, so the link was ignored.`,
    );
    return false;
  }
  showNotice(root, null);
  const subject = subjectIn(wanted);
  const isRequest = subject?.kind === 'request';
  const trace = isRequest ? await store.source.trace(subject.name).catch(() => null) : null;
  const isMissing = isRequest && trace === null;
  if (isMissing) showNotice(root, `This run has no request ${subject.name}.`);
  const seconds = Number(wanted.get('t') ?? NaN);
  const atUs = Number.isFinite(seconds) ? seconds * 1_000_000 : trace?.endedUs;
  const view = wanted.get('view') ?? store.view;
  if (views.offers(view)) store.showView(view);
  else showNotice(root, `The view “${view}” in the URL is not available for this run.`);
  store.replaceOptions(optionsIn(wanted));
  if (atUs !== undefined) store.moveTo(atUs);
  const spanSeconds = Number(wanted.get('span'));
  if (spanSeconds >= 1 && spanSeconds < Infinity) store.clock.zoom(spanSeconds * 1_000_000);
  store.select(isMissing ? null : subject, trace);
  return atUs !== undefined;
}

function optionsIn(wanted: URLSearchParams): Record<string, string> {
  return Object.fromEntries([...wanted].filter(([name]) => !OWN.includes(name)));
}

function subjectIn(wanted: URLSearchParams): Subject | null {
  const [, kind, name] = /^([^:]+):(.+)$/.exec(wanted.get('select') ?? '') ?? [];
  return kind === undefined ? null : { kind, name };
}

function hashOf(store: Store): string {
  const { view, options, selection, positionUs, clock } = store;
  const parts = new URLSearchParams({ run: store.source.runId, view });
  if (!clock.isFollowing) parts.set('t', String(Math.round(positionUs / 100_000) / 10));
  if (clock.window.spanUs !== null) parts.set('span', String(clock.window.spanUs / 1_000_000));
  for (const [name, value] of Object.entries(options)) parts.set(name, value);
  if (selection !== null) parts.set('select', `${selection.kind}:${selection.name}`);
  // Colons and slashes are legal in a fragment, and easier to read unescaped.
  return `#${parts.toString().replaceAll('%3A', ':').replaceAll('%2F', '/')}`;
}

/** Returns the state that gets its own browser history entry: the view and the selection. */
function pageOf({ view, selection }: Store): string {
  return JSON.stringify([view, selection?.kind, selection?.name]);
}

function pageIn(hash: string, viewNow: string): string {
  const wanted = new URLSearchParams(hash.slice(1));
  const subject = subjectIn(wanted);
  return JSON.stringify([wanted.get('view') ?? viewNow, subject?.kind, subject?.name]);
}
