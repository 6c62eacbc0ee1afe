/** Reloads a page of `watershed view` when a rerun has replaced its results. */
import type { ResultsState } from '../../data/results-state.ts';
import './follow-results.css';

const POLL_MS = 1_000;

/** Await this before loading any results, so that a rerun during the loading is noticed too. */
export async function followResults(): Promise<void> {
  const first = await readState();
  if (first !== null) void watch(first.version);
}

/** Opens the server's first page afresh. The rest of the URL refers to the previous results. */
export function showNewResults(): void {
  history.replaceState(null, '', location.pathname.replace(/runs\/[^/]+\/$/, ''));
  location.reload();
}

async function watch(version: string): Promise<void> {
  const banner = document.createElement('p');
  banner.className = 'results-notice';
  banner.role = 'status';
  banner.dataset['test'] = 'results-notice';
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    const state = await readState();
    if (state === null) continue;
    if (state.version !== version) return showNewResults();
    if (state.notice === null) banner.remove();
    else if (!banner.isConnected || banner.textContent !== state.notice)
      document.body.appendChild(banner).textContent = state.notice;
  }
}

/** Returns null if the server does not answer, or serves no folder. */
async function readState(): Promise<ResultsState | null> {
  try {
    const response = await fetch('results-state', { cache: 'no-store' });
    return response.ok ? ((await response.json()) as ResultsState | null) : null;
  } catch {
    return null;
  }
}
