import { io } from 'socket.io-client';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestStory } from '../../sim/record/frame.ts';
import type { StatusView } from '../data/status-view.ts';
import type { Latencies, LatencyBucket } from '../data/latencies.ts';
import type { Money } from '../data/money.ts';
import type { RunEvent } from '../data/run-events.ts';
import type { Explanation, RequestRow } from '../data/view.ts';
import type { RunSummary } from './store.ts';

/** The server merges frames so that a long run fits within this limit. */
const MAX_FRAMES = 7_200;

/** The id of the run or live federation that was being served when the dashboard loaded. */
export let runId = '';

/** The server is unreachable, or now serves another run. Callers keep showing the last data received. */
export class ServerUnreachable extends Error {
  override readonly name = 'ServerUnreachable';
}

let onHeard: (isHeard: boolean) => void = () => undefined;

/** Registers a listener that is told after each fetch whether the server responded. */
export function watchConnection(listener: (isHeard: boolean) => void): void {
  onHeard = listener;
}

async function ask(path: string): Promise<Response> {
  const response = await fetch(path).catch(() => null);
  onHeard(response !== null);
  if (response === null) throw new ServerUnreachable('The server is not responding.');
  checkRun(response);
  return response;
}

/** Reloads the dashboard if the server now serves a different run, so that data from two runs is never mixed. */
function checkRun(response: Response): void {
  const id = response.headers.get('Watershed-Run') ?? '';
  if (runId === '') runId = id;
  if (id === runId) return;
  // The URL fragment refers to the previous run.
  history.replaceState(null, '', location.pathname);
  location.reload();
  throw new ServerUnreachable('The server is now serving a different run.');
}

export async function fetchHeader(): Promise<FrameHeader & { readonly frameCount: number }> {
  return (await fetchJson('api/header')) as FrameHeader & { frameCount: number };
}

export async function fetchFrames(frameCount: number): Promise<Frame[]> {
  const every = Math.max(1, Math.ceil(frameCount / MAX_FRAMES));
  return (await fetchJson(`api/frames?every=${every}`)) as Frame[];
}

/** Returns null if the run did not finish. */
export async function fetchSummary(): Promise<RunSummary | null> {
  const response = await ask('api/summary');
  return response.ok ? ((await response.json()) as RunSummary) : null;
}

/** A pseudo-outcome that selects requests still in progress. */
export const WAITING = 'waiting';

export interface RowQuery {
  /** The range of end times. For `WAITING`, `untilUs` is the time at which the requests are in progress. */
  readonly fromUs?: number;
  readonly untilUs: number;
  readonly outcome?: string | undefined;
  /** Home cluster. */
  readonly from?: string | undefined;
  readonly model?: string | undefined;
  readonly order: 'last' | 'slowest';
}

export async function fetchRows(wanted: RowQuery, limit: number): Promise<RequestRow[]> {
  const { fromUs = 0, untilUs, outcome, from, model, order } = wanted;
  const query = queryOf({ from: fromUs, until: untilUs, cluster: from, model, order, limit });
  if (outcome === WAITING) query.set('open', 'true');
  else if (outcome !== undefined) query.set('outcome', outcome);
  return (await fetchJson(`api/requests?${query}`)) as RequestRow[];
}

export async function fetchLatencyParts(
  [fromUs, untilUs]: readonly [number, number],
  parts: number,
  { from, model }: Pick<RowQuery, 'from' | 'model'>,
): Promise<LatencyBucket[]> {
  const query = queryOf({ from: fromUs, until: untilUs, parts, cluster: from, model });
  return (await fetchJson(`api/latencies/parts?${query}`)) as LatencyBucket[];
}

/** Builds a query string. Numbers are rounded down, and undefined values are omitted. */
function queryOf(values: Readonly<Record<string, string | number | undefined>>): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values))
    if (value !== undefined) query.set(name, String(typeof value === 'number' ? Math.floor(value) : value));
  return query;
}

export async function fetchLatencies(untilUs: number): Promise<Latencies> {
  return (await fetchJson(`api/latencies?until=${Math.floor(untilUs)}`)) as Latencies;
}

export async function fetchDecisions(): Promise<Decisions> {
  return (await fetchJson('api/decisions')) as Decisions;
}

/** Live mode only. A recorded run has its billing data in the summary. */
export async function fetchMoney(): Promise<Money> {
  return (await fetchJson('api/money')) as Money;
}

export async function fetchEvents(): Promise<RunEvent[]> {
  return (await fetchJson('api/events')) as RunEvent[];
}

export async function fetchTrace(id: string): Promise<RequestStory> {
  return (await fetchJson(`api/requests/${encodeURIComponent(id)}`)) as RequestStory;
}

export async function fetchStatus(untilUs: number): Promise<StatusView> {
  return (await fetchJson(`api/affairs?until=${Math.floor(untilUs)}`)) as StatusView;
}

export async function fetchExplanation(subject: string, name: string, untilUs: number): Promise<Explanation> {
  const query = new URLSearchParams({ subject, name, until: String(Math.floor(untilUs)) });
  return (await fetchJson(`api/why?${query}`)) as Explanation;
}

export interface LiveHandlers {
  frame(frame: Frame): void;
  /** Called when requests have completed. */
  requests(): void;
  /** Called when the WebSocket connects or disconnects. It reconnects automatically. */
  line(isUp: boolean): void;
}

export function listen(news: LiveHandlers): void {
  // The socket starts with long polling, and upgrades to a WebSocket if the server offers one.
  const socket = io({ path: new URL('socket.io', location.href).pathname });
  socket.on('connect_error', (error) => {
    // The session on a node has ended. Reloading clears the data and shows how to log in.
    if ((error as { description?: unknown }).description === 401) location.reload();
  });
  socket.on('frame', (frame: Frame) => news.frame(frame));
  socket.on('requests', () => news.requests());
  socket.on('connect', () => news.line(true));
  socket.on('disconnect', () => news.line(false));
}

async function fetchJson(path: string): Promise<unknown> {
  const response = await ask(path);
  if (response.ok) return await response.json();
  const body = (await response.json().catch(() => null)) as { error?: string } | null;
  throw new Error(body?.error ?? `${path}: ${response.status} ${response.statusText}`);
}
