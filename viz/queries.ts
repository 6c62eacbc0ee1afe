/**
 * The dashboard's API, independent of its transport. The server answers `GET api/NAME` with it, and a page that holds
 * a run in memory calls it directly. It must not import Node modules.
 */
import type { Frame } from '../sim/record/frame.ts';
import { countOutcomes, groupFailures } from './data/failures.ts';
import { readBytes } from './data/line-file.ts';
import { LiveView } from './data/live-view.ts';
import { RunView } from './data/run-view.ts';
import { sequencesOf } from './data/sequence/jobs.ts';
import { listSequenceSubjects } from './data/sequence/subjects.ts';
import { listMetrics, readSeries } from './data/series/series.ts';
import { viewStatus } from './data/status-view.ts';
import { NotFound, ViewError, type View } from './data/view.ts';
import { explainIn, SUBJECTS } from './why/explain.ts';

/** Maximum number of requests in one response. */
const MAX_REQUESTS = 1_000;
/** Maximum number of latency buckets, which exceeds the pixel width of a screen. */
const MAX_PARTS = 5_000;

/** Returns a JSON value, a promise of one, or a stream of frames. */
type Query = (view: View, params: URLSearchParams) => unknown;

export const QUERIES: Readonly<Record<string, Query>> = {
  header: (view) => ({ ...view.header, frameCount: view.frameCount }),
  frames: (view, params) =>
    view.frames({ ...spanOf(params), every: numberIn(params, 'every', 1, 1, Number.MAX_SAFE_INTEGER) }),
  requests: (view, params) =>
    view.requests({
      ...spanOf(params),
      isOpen: textIn(params, 'open') === 'true',
      outcome: textIn(params, 'outcome'),
      cluster: textIn(params, 'cluster'),
      model: textIn(params, 'model'),
      isSlowestFirst: textIn(params, 'order') === 'slowest',
      limit: numberIn(params, 'limit', 100, 1, MAX_REQUESTS),
    }),
  latencies: (view, params) => {
    const [{ p50Us, p95Us }] = view.latencies({ ...spanOf(params), parts: 1, cluster: null, model: null });
    return { p50Us, p95Us };
  },
  'latencies/parts': (view, params) =>
    view.latencies({
      ...spanOf(params),
      parts: numberIn(params, 'parts', 100, 1, MAX_PARTS),
      cluster: textIn(params, 'cluster'),
      model: textIn(params, 'model'),
    }),
  decisions: (view) => view.decisions(),
  money: async (view) => {
    if (view instanceof LiveView) return await view.money();
    const { files } = recorded(view);
    // Only the recording of a live federation has this file.
    if (files.has('money.json'))
      return JSON.parse(new TextDecoder().decode(await readBytes(files, 'money.json'))) as unknown;
    throw new ViewError('for a recorded run, billing data is in api/summary');
  },
  affairs: async (view, params) =>
    viewStatus(await recorded(view).histories(spanOf(params).untilUs), view.header),
  failures: (view) => groupFailures(recorded(view)),
  outcomes: (view, params) => {
    const { fromUs, untilUs } = spanOf(params);
    return countOutcomes(view, fromUs, untilUs);
  },
  events: (view) => (view instanceof RunView ? view.events() : []),
  why: async (view, params) => {
    const run = recorded(view);
    const subject = SUBJECTS.find((one) => one === textIn(params, 'subject'));
    if (subject === undefined) throw new ViewError(`subject: expected one of ${SUBJECTS.join(', ')}`);
    const name = textIn(params, 'name') ?? '';
    const reasons = await explainIn(run, { subject, name, atUs: spanOf(params).untilUs });
    if ('names' in reasons) throw new NotFound(`there is no such ${subject}`);
    return reasons;
  },
  metrics: (view) => listMetrics(view),
  series: (view, params) => {
    const { fromUs, untilUs } = spanOf(params);
    const parts = numberIn(params, 'parts', 100, 1, MAX_PARTS);
    const range = { fromUs: Math.min(fromUs, view.endUs), untilUs: Math.min(untilUs, view.endUs), parts };
    return readSeries(view, textIn(params, 'metric') ?? '', range);
  },
  sequence: (view, params) => sequencesOf(recorded(view)).poll(textIn(params, 'of') ?? ''),
  'sequence/subjects': (view) => listSequenceSubjects(recorded(view)),
  summary: ({ summary }) => {
    if (summary === null) throw new NotFound('no summary: the run has not ended');
    return summary;
  },
};

/**
 * Answers a query.
 * @param path the URL-encoded path after `api/`, e.g. `latencies/parts` or `requests/r108`
 * @throws ViewError if the query is invalid or the run lacks the data
 */
export async function answerQuery(view: View, path: string, params: URLSearchParams): Promise<unknown> {
  const name = path.replace(/\/$/, '');
  if (Object.hasOwn(QUERIES, name)) return await QUERIES[name](view, params);
  const [, encoded] = /^requests\/([^/]+)$/.exec(name) ?? [];
  if (encoded === undefined) throw new NotFound(`there is no /api/${path}`);
  const id = decodeURIComponent(encoded);
  const trace = await view.trace(id);
  if (trace === null) throw new NotFound(`there is no request ${id}`);
  return trace;
}

export function isFrameStream(answer: unknown): answer is AsyncIterable<Frame> {
  return typeof answer === 'object' && answer !== null && Symbol.asyncIterator in answer;
}

function recorded(view: View): RunView {
  if (view instanceof RunView) return view;
  throw new ViewError('explanations are only available for recorded runs');
}

function spanOf(params: URLSearchParams): { fromUs: number; untilUs: number } {
  return {
    fromUs: numberIn(params, 'from', 0, 0, Number.MAX_SAFE_INTEGER),
    untilUs: numberIn(params, 'until', Number.MAX_SAFE_INTEGER, 0, Number.MAX_SAFE_INTEGER),
  };
}

function numberIn(
  params: URLSearchParams,
  name: string,
  absent: number,
  least: number,
  most: number,
): number {
  const text = textIn(params, name);
  if (text === null) return absent;
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= least && value <= most) return value;
  throw new ViewError(`${name}=${text}: expected an integer from ${least} to ${most}`);
}

function textIn(params: URLSearchParams, name: string): string | null {
  const [value = '', ...others] = params.getAll(name);
  if (others.length > 0) throw new ViewError(`${name}: expected a single value`);
  return value === '' ? null : value;
}
