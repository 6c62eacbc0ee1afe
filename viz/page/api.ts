import { io } from 'socket.io-client';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestStory } from '../../sim/record/frame.ts';
import type { StatusView } from '../data/status-view.ts';
import type { Latencies, LatencyPart } from '../data/latencies.ts';
import type { Money } from '../data/money.ts';
import type { RunEvent } from '../data/run-events.ts';
import type { Explanation, RequestRow } from '../data/view.ts';
import type { RunSummary } from './store.ts';

/** A long run is shown in at most so many frames. */
const MOST_FRAMES = 7_200;

/** The run, or the live federation, that was served when the page was opened: it shows no other. */
export let runId = '';

/** The server does not answer: what is shown is the last that came. */
export class NotHeard extends Error {
  override readonly name = 'NotHeard';
}

let onHeard: (isHeard: boolean) => void = () => undefined;

/** Calls back with each answer, and each time that there was none. */
export function watchLine(listener: (isHeard: boolean) => void): void {
  onHeard = listener;
}

async function ask(path: string): Promise<Response> {
  const response = await fetch(path).catch(() => null);
  onHeard(response !== null);
  if (response === null) throw new NotHeard('The server does not answer.');
  checkRun(response);
  return response;
}

/** What is served at an address may have changed since: nothing of that belongs into what is shown. */
function checkRun(response: Response): void {
  const id = response.headers.get('Watershed-Run') ?? '';
  if (runId === '') runId = id;
  if (id === runId) return;
  // What the address names is of the one before.
  history.replaceState(null, '', location.pathname);
  location.reload();
  throw new NotHeard('Something else is served here by now.');
}

export async function fetchHeader(): Promise<FrameHeader & { readonly frameCount: number }> {
  return (await fetchJson('api/header')) as FrameHeader & { frameCount: number };
}

export async function fetchFrames(frameCount: number): Promise<Frame[]> {
  const every = Math.max(1, Math.ceil(frameCount / MOST_FRAMES));
  return (await fetchJson(`api/frames?every=${every}`)) as Frame[];
}

/** Null for a run that has not ended. */
export async function fetchSummary(): Promise<RunSummary | null> {
  const response = await ask('api/summary');
  return response.ok ? ((await response.json()) as RunSummary) : null;
}

/** Stands for the requests that wait, where an outcome is expected. */
export const WAITING = 'waiting';

/** Which requests, and in which order. */
export interface RowsWanted {
  /** When they ended; or, of those that wait, the moment at which they do. */
  readonly fromUs?: number;
  readonly untilUs: number;
  readonly outcome?: string | undefined;
  /** Home cluster. */
  readonly from?: string | undefined;
  readonly model?: string | undefined;
  /** First those that ended last, or those that took longest. */
  readonly order: 'last' | 'slowest';
}

export async function fetchRows(wanted: RowsWanted, limit: number): Promise<RequestRow[]> {
  const { fromUs = 0, untilUs, outcome, from, model, order } = wanted;
  const query = queryOf({ from: fromUs, until: untilUs, cluster: from, model, order, limit });
  if (outcome === WAITING) query.set('open', 'true');
  else if (outcome !== undefined) query.set('outcome', outcome);
  return (await fetchJson(`api/requests?${query}`)) as RequestRow[];
}

/** How long answers took that came in each of so many equal parts of a span of time. */
export async function fetchLatencyParts(
  [fromUs, untilUs]: readonly [number, number],
  parts: number,
  { from, model }: Pick<RowsWanted, 'from' | 'model'>,
): Promise<LatencyPart[]> {
  const query = queryOf({ from: fromUs, until: untilUs, parts, cluster: from, model });
  return (await fetchJson(`api/latencies/parts?${query}`)) as LatencyPart[];
}

/** Times are whole microseconds; what is undefined is left out. */
function queryOf(values: Readonly<Record<string, string | number | undefined>>): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values))
    if (value !== undefined) query.set(name, String(typeof value === 'number' ? Math.floor(value) : value));
  return query;
}

/** How long the answers took that came up to a moment. */
export async function fetchLatencies(untilUs: number): Promise<Latencies> {
  return (await fetchJson(`api/latencies?until=${Math.floor(untilUs)}`)) as Latencies;
}

export async function fetchDecisions(): Promise<Decisions> {
  return (await fetchJson('api/decisions')) as Decisions;
}

/** Of a live federation. */
export async function fetchMoney(): Promise<Money> {
  return (await fetchJson('api/money')) as Money;
}

export async function fetchEvents(): Promise<RunEvent[]> {
  return (await fetchJson('api/events')) as RunEvent[];
}

export async function fetchStory(id: string): Promise<RequestStory> {
  return (await fetchJson(`api/requests/${encodeURIComponent(id)}`)) as RequestStory;
}

export async function fetchStatus(untilUs: number): Promise<StatusView> {
  return (await fetchJson(`api/affairs?until=${Math.floor(untilUs)}`)) as StatusView;
}

/** Why a pod, a model or a node is as it is. */
export async function fetchReasons(subject: string, name: string, untilUs: number): Promise<Explanation> {
  const query = new URLSearchParams({ subject, name, until: String(Math.floor(untilUs)) });
  return (await fetchJson(`api/why?${query}`)) as Explanation;
}

export interface News {
  frame(frame: Frame): void;
  /** Requests have ended. */
  requests(): void;
  /** The line to the server is up, or down and being tried again. */
  line(isUp: boolean): void;
}

export function listen(news: News): void {
  const socket = io({ transports: ['websocket'] });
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
