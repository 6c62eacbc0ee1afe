/** The dashboard server. It serves the bundle from page/, and a JSON API over the sources in data/ and why/. */
import express, { type NextFunction, type Request, type RequestHandler, type Response } from 'express';
import { existsSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { createGzip } from 'node:zlib';
import { Server as SocketServer } from 'socket.io';
import type { Frame } from '../sim/record/frame.ts';
import { viewStatus } from './data/status-view.ts';
import type { FrameSource } from './data/frame-source.ts';
import { LiveView } from './data/live-view.ts';
import { isHostAllowed } from '../live/base/host-check.ts';
import { RunView } from './data/run-view.ts';
import { explainIn, SUBJECTS } from './why/why.ts';
import { rowOf, ViewError, type RequestRow, type View } from './data/view.ts';

export interface ViewOptions {
  /** The path of a run folder, or a live source. */
  readonly source: string | FrameSource;
  /** 0 to 65535; 0 picks a free port. */
  readonly port: number;
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string;
  /** The folder of the built dashboard. Default: dist/viz/page. */
  readonly pageFolder?: string;
}

export interface ServedView {
  /** E.g. `http://127.0.0.1:4173/`. */
  readonly url: string;
  close(): Promise<void>;
}

/** The requested port is already in use. */
export class PortTaken extends ViewError {}

/** Maximum number of requests in one response. */
const MAX_REQUESTS = 1_000;
/** Maximum number of latency buckets, which exceeds the pixel width of a screen. */
const MAX_PARTS = 5_000;
/** Interval at which completed live requests are sent to the dashboard in a batch. */
const BUNDLE_MS = 250;
const MAX_BUNDLE = 500;

/**
 * Starts the dashboard server for a run or a live federation.
 * @throws ViewError if the run is unreadable, the dashboard is not built, or the port is unavailable
 */
export async function serveView(options: ViewOptions): Promise<ServedView> {
  const pageFolder = checkBuilt(options.pageFolder ?? findPageFolder());
  const { source } = options;
  const run = typeof source === 'string' ? await RunView.open(source) : null;
  const view: View = run ?? new LiveView(source as FrameSource);
  const host = options.host ?? '127.0.0.1';
  const names = [hostname(), host];
  const server = createServer(createApp(view, pageFolder, hostGuard(names)));
  const sockets = new SocketServer(server, {
    serveClient: false,
    allowRequest: (request, decide) => {
      // Reject cross-origin WebSockets, so that other sites cannot read data through the user's browser.
      const { origin, host: asked } = request.headers;
      const isOfSite = origin === undefined || hostOf(origin) === asked;
      decide(null, isOfSite && isHostAllowed(request, names));
    },
  });
  const stop = typeof source === 'string' ? () => undefined : broadcastUpdates(source, sockets);
  try {
    await listen(server, options.port, host);
  } catch (error) {
    stop();
    await run?.close();
    throw error;
  }
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://${host.includes(':') ? `[${host}]` : host}:${port}/`,
    close: async () => {
      stop();
      server.closeAllConnections();
      await sockets.close();
      await run?.close();
    },
  };
}

/** A live dashboard for mounting in another Express app, which authenticates its requests. */
export interface MountedView {
  readonly app: express.Express;
  close(): void;
}

/**
 * Creates a live dashboard whose updates use HTTP long polling, so that they pass the same checks as other requests.
 * @param isAllowed called before each update with the request that opened the socket
 * @throws ViewError if the dashboard is not built
 */
export function mountLiveView(
  source: FrameSource,
  isAllowed: (opener: IncomingMessage) => boolean,
): MountedView {
  const pageFolder = checkBuilt(findPageFolder());
  // socket.io needs a server to attach to. This one never listens.
  const sockets = new SocketServer(createServer(), {
    serveClient: false,
    transports: ['polling'],
    maxHttpBufferSize: 1_024,
  });
  const stop = broadcastUpdates(source, sockets, () => {
    for (const socket of sockets.sockets.sockets.values())
      if (!isAllowed(socket.request)) socket.conn.close(true);
  });
  const app = createApp(new LiveView(source), pageFolder, (request, response, next) => {
    if (request.path === '/socket.io/') sockets.engine.handleRequest(request as never, response);
    else next();
  });
  return {
    app,
    close: () => {
      stop();
      sockets.engine.close();
    },
  };
}

function checkBuilt(pageFolder: string): string {
  if (existsSync(`${pageFolder}/main.js`)) return pageFolder;
  throw new ViewError(`${pageFolder}: the dashboard is not built; run npm run build`);
}

function hostOf(origin: string): string | null {
  return URL.canParse(origin) ? new URL(origin).host : null;
}

function findPageFolder(): string {
  // The bundle is next to this file in a build, and in dist/ when running from source.
  const beside = fileURLToPath(new URL('page', import.meta.url));
  return existsSync(`${beside}/main.js`)
    ? beside
    : fileURLToPath(new URL('../dist/viz/page', import.meta.url));
}

function listen(server: Server, port: number, host: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') reject(new PortTaken(`${host}:${port}: the port is already in use`));
      else reject(new ViewError(`${host}:${port}: ${error.message}`));
    });
    server.listen(port, host, () => resolve());
  });
}

/** Broadcasts a live source's updates to all connected dashboards. Returns a function that stops it. */
function broadcastUpdates(source: FrameSource, sockets: SocketServer, beforeEach?: () => void): () => void {
  const emit = (event: string, value: unknown): void => {
    beforeEach?.();
    sockets.emit(event, value);
  };
  let bundle: RequestRow[] = [];
  const timer = setInterval(() => {
    if (bundle.length > 0) emit('requests', bundle);
    bundle = [];
  }, BUNDLE_MS);
  const unsubscribe = source.subscribe(
    (frame) => emit('frame', frame),
    (story) => {
      if (bundle.length < MAX_BUNDLE) bundle.push(rowOf(story));
    },
  );
  return () => {
    clearInterval(timer);
    unsubscribe();
  };
}

/** Restricts the dashboard to resources from its own server. */
const CONTENT_POLICY =
  "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'";

function hostGuard(names: readonly string[]): RequestHandler {
  return (request, response, next) => {
    if (isHostAllowed(request, names)) next();
    else
      response
        .status(403)
        .json({ error: `the host name ${request.headers.host} is not allowed; use the server's IP address` });
  };
}

/** Creates the Express app. The `first` handler sees every request before the routes do. */
function createApp(view: View, pageFolder: string, first: RequestHandler): express.Express {
  const app = express();
  app.disable('x-powered-by');
  app.use(first);
  app.use((_request, response, next) => {
    response.set({
      'Content-Security-Policy': CONTENT_POLICY,
      'X-Content-Type-Options': 'nosniff',
      'Referrer-Policy': 'no-referrer',
    });
    next();
  });
  app.use('/api', (_request, response, next) => {
    response.set('Watershed-Run', view.id);
    next();
  });
  app.get('/api/header', (_request, response) => {
    response.json({ ...view.header, frameCount: view.frameCount });
  });
  app.get('/api/frames', async (request, response) => {
    const query = {
      ...spanOf(request),
      every: numberIn(request, 'every', 1, 1, Number.MAX_SAFE_INTEGER),
    };
    await sendArray(request, response, view.frames(query));
  });
  app.get('/api/requests', async (request, response) => {
    const rows = await view.requests({
      ...spanOf(request),
      isOpen: textIn(request, 'open') === 'true',
      outcome: textIn(request, 'outcome'),
      cluster: textIn(request, 'cluster'),
      model: textIn(request, 'model'),
      isSlowestFirst: textIn(request, 'order') === 'slowest',
      limit: numberIn(request, 'limit', 100, 1, MAX_REQUESTS),
    });
    response.json(rows);
  });
  app.get('/api/latencies', (request, response) => {
    const [{ p50Us, p95Us }] = view.latencies({ ...spanOf(request), parts: 1, cluster: null, model: null });
    response.json({ p50Us, p95Us });
  });
  app.get('/api/latencies/parts', (request, response) => {
    const parts = view.latencies({
      ...spanOf(request),
      parts: numberIn(request, 'parts', 100, 1, MAX_PARTS),
      cluster: textIn(request, 'cluster'),
      model: textIn(request, 'model'),
    });
    response.json(parts);
  });
  app.get('/api/requests/:id', async (request, response) => {
    const story = await view.story(request.params.id);
    if (story === null) response.status(404).json({ error: `there is no request ${request.params.id}` });
    else response.json(story);
  });
  app.get('/api/decisions', async (_request, response) => {
    response.json(await view.decisions());
  });
  app.get('/api/money', async (_request, response) => {
    if (!(view instanceof LiveView))
      throw new QueryError('for a recorded run, billing data is in api/summary');
    response.json(await view.money());
  });
  app.get('/api/affairs', async (request, response) => {
    if (!(view instanceof RunView)) throw new QueryError('explanations are only available for recorded runs');
    response.json(viewStatus(await view.histories(spanOf(request).untilUs), view.header));
  });
  app.get('/api/events', async (_request, response) => {
    response.json(view instanceof RunView ? await view.events() : []);
  });
  app.get('/api/why', async (request, response) => {
    if (!(view instanceof RunView)) throw new QueryError('explanations are only available for recorded runs');
    const subject = SUBJECTS.find((one) => one === textIn(request, 'subject'));
    if (subject === undefined) throw new QueryError(`subject: expected one of ${SUBJECTS.join(', ')}`);
    const { untilUs } = spanOf(request);
    const reasons = await explainIn(view, { subject, name: textIn(request, 'name') ?? '', atUs: untilUs });
    if ('names' in reasons) response.status(404).json({ error: `there is no such ${subject}` });
    else response.json(reasons);
  });
  app.get('/api/summary', (_request, response) => {
    if (view.summary === null) response.status(404).json({ error: 'no summary: the run has not ended' });
    else response.json(view.summary);
  });
  app.use('/api', (request, response) => {
    response.status(404).json({ error: `there is no ${request.originalUrl}` });
  });
  app.use(express.static(pageFolder));
  app.use(answerError);
  return app;
}

class QueryError extends Error {}

function answerError(error: unknown, _request: Request, response: Response, next: NextFunction): void {
  if (response.headersSent) next(error);
  else if (error instanceof QueryError || error instanceof ViewError)
    response.status(400).json({ error: error.message });
  else response.status(500).json({ error: error instanceof Error ? error.message : String(error) });
}

function spanOf(request: Request): { fromUs: number; untilUs: number } {
  return {
    fromUs: numberIn(request, 'from', 0, 0, Number.MAX_SAFE_INTEGER),
    untilUs: numberIn(request, 'until', Number.MAX_SAFE_INTEGER, 0, Number.MAX_SAFE_INTEGER),
  };
}

function numberIn(request: Request, name: string, absent: number, least: number, most: number): number {
  const text = textIn(request, name);
  if (text === null) return absent;
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= least && value <= most) return value;
  throw new QueryError(`${name}=${text}: expected an integer from ${least} to ${most}`);
}

function textIn(request: Request, name: string): string | null {
  const value = request.query[name];
  if (value === undefined || value === '') return null;
  if (typeof value === 'string') return value;
  throw new QueryError(`${name}: expected a single value`);
}

/** Streams frames as a JSON array. Frames are repetitive, so gzip shrinks them about 20 times. */
async function sendArray(request: Request, response: Response, frames: AsyncIterable<Frame>): Promise<void> {
  response.type('application/json').vary('Accept-Encoding');
  const text = Readable.from(jsonArray(frames));
  if (request.acceptsEncodings('gzip') === false) return await pipeline(text, response);
  response.set('Content-Encoding', 'gzip');
  await pipeline(text, createGzip({ level: 4 }), response);
}

async function* jsonArray(values: AsyncIterable<unknown>): AsyncGenerator<string> {
  let separator = '[';
  for await (const value of values) {
    yield separator + JSON.stringify(value);
    separator = ',\n';
  }
  yield separator === '[' ? '[]' : ']';
}
