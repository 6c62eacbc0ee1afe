/** The dashboard server. It serves the bundle from page/, and a JSON API that queries.ts answers. */
import express, { type NextFunction, type Request, type RequestHandler, type Response } from 'express';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { extname } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { Server as SocketServer } from 'socket.io';
import type { Frame } from '../sim/record/frame.ts';
import { CurrentResults } from './current-results.ts';
import type { FrameSource } from './data/frame-source.ts';
import { LiveView } from './data/live-view.ts';
import { isHostAllowed } from '../formats/host-check.ts';
import { openRun } from './data/run-folder.ts';
import type { RunView } from './data/run-view.ts';
import { sequencesOf } from './data/sequence/jobs.ts';
import { NotFound, rowOf, ViewError, type RequestRow, type View } from './data/view.ts';
import { answerQuery, isFrameStream } from './queries.ts';
import { findPageFolder, loadLivePage } from './page-folder.ts';
import { allowReruns } from './rerun.ts';

export interface ViewOptions {
  /** The path of a run folder, or a live source, to serve at the root. Omit it if `page` needs none. */
  readonly source?: string | FrameSource;
  /** 0 to 65535; 0 picks a free port. */
  readonly port: number;
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string;
  /** The folder of the built dashboard. Default: dist/viz/page. */
  readonly pageFolder?: string;
  /** The entry point in page/entries/ to serve at the root. Default: `main`, the dashboard. */
  readonly page?: string;
  /** Additional routes for `page`. They are behind the same host check and headers as the other routes. */
  readonly routes?: RequestHandler;
}

export interface ServedView {
  /** E.g. `http://127.0.0.1:4173/`. */
  readonly url: string;
  /**
   * Serves another run, with its own dashboard and API, and returns its relative URL: `runs/NAME/`.
   * A name that is already in use keeps its run.
   * @throws ViewError if the run is unreadable
   */
  addRun(name: string, folder: string): Promise<string>;
  close(): Promise<void>;
}

/** The requested port is already in use. */
export class PortTaken extends ViewError {}

/** Interval at which completed live requests are sent to the dashboard in a batch. */
const BUNDLE_MS = 250;
const MAX_BUNDLE = 500;
/** The pages of added runs ask below their own URL. */
const RESULTS_STATE = ['/results-state', '/runs/:name/results-state'];

/**
 * Starts the dashboard server for a run or a live federation. It switches to the new results after a rerun into the folder.
 * @throws ViewError if the run is unreadable, the dashboard is not built, or the port is unavailable
 */
export function serveView(options: ViewOptions): Promise<ServedView> {
  const { source } = options;
  return serveSite(typeof source === 'string' ? [source] : [], () => openSite(options), options);
}

/** A page with its data and routes, which `serveSite` serves. */
export interface Site extends Omit<ServedView, 'url'> {
  readonly router: RequestHandler;
}

/** @throws ViewError if the run is unreadable, or the dashboard is not built */
export async function openSite(options: Omit<ViewOptions, 'port' | 'host'>): Promise<Site> {
  const { source, page = 'main' } = options;
  const pageFolder = findPageFolder(page, options.pageFolder);
  const run = typeof source === 'string' ? allowReruns(await openRun(source)) : null;
  const view = typeof source === 'object' ? new LiveView(source) : run;
  const added = new Map<string, { readonly view: RunView; readonly router: RequestHandler }>();
  const router = express.Router();
  if (options.routes !== undefined) router.use(options.routes);
  if (typeof source === 'object' && source.readProblems !== undefined)
    router.get('/problems', async (_request, response) => void response.json(await source.readProblems!()));
  router.use('/runs/:name', (request, response, next) => {
    const one = added.get(request.params.name);
    if (one === undefined) next();
    else void one.router(request, response, next);
  });
  router.use(routerOf(view, serveFolder(pageFolder, page)));
  return {
    router,
    addRun: async (name, folder) => {
      const opened = allowReruns(await openRun(folder));
      if (added.has(name)) await opened.close();
      else added.set(name, { view: opened, router: routerOf(opened, serveFolder(pageFolder, 'main')) });
      return `runs/${encodeURIComponent(name)}/`;
    },
    close: async () => {
      for (const one of [...[...added.values()].map(({ view }) => view), ...(run === null ? [] : [run])]) {
        sequencesOf(one).close();
        await one.close();
      }
    },
  };
}

/**
 * Serves a site, and opens it again whenever a rerun has replaced the results in `folders`.
 * @throws ViewError if `open` does, or the port is unavailable
 */
export async function serveSite(
  folders: readonly string[],
  open: () => Promise<Site>,
  { port: wantedPort, host = '127.0.0.1', source }: Pick<ViewOptions, 'port' | 'host' | 'source'>,
): Promise<ServedView> {
  const current = await CurrentResults.open(folders, open);
  const names = [hostname(), host];
  const router = express.Router();
  router.use((_request, _response, next) => void current.refresh().then(() => next()));
  router.get(
    RESULTS_STATE,
    (_request, response) => void response.json(folders.length === 0 ? null : current.state),
  );
  router.use((request, response, next) => current.results.router(request, response, next));
  const server = createServer(createApp(hostGuard(names), router));
  const sockets = new SocketServer(server, {
    serveClient: false,
    allowRequest: (request, decide) => {
      // Reject cross-origin WebSockets, so that other sites cannot read data through the user's browser.
      const { origin, host: asked } = request.headers;
      const isOfSite = origin === undefined || hostOf(origin) === asked;
      decide(null, isOfSite && isHostAllowed(request, names));
    },
  });
  const stop = typeof source === 'object' ? broadcastUpdates(source, sockets) : () => undefined;
  try {
    await listen(server, wantedPort, host);
  } catch (error) {
    stop();
    await current.close();
    throw error;
  }
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://${host.includes(':') ? `[${host}]` : host}:${port}/`,
    addRun: (name, folder) => current.results.addRun(name, folder),
    close: async () => {
      stop();
      server.closeAllConnections();
      await sockets.close();
      await current.close();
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
  const files = loadLivePage();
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
  const app = createApp(
    (request, response, next) => {
      if (request.path === '/socket.io/') sockets.engine.handleRequest(request as never, response);
      else if (request.path === '/results-state') response.json(null);
      else next();
    },
    routerOf(new LiveView(source), serveFiles(files)),
  );
  return {
    app,
    close: () => {
      stop();
      sockets.engine.close();
    },
  };
}

function hostOf(origin: string): string | null {
  return URL.canParse(origin) ? new URL(origin).host : null;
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
    (trace) => {
      if (bundle.length < MAX_BUNDLE) bundle.push(rowOf(trace));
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
function createApp(first: RequestHandler, router: RequestHandler): express.Express {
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
  app.use(router);
  app.use(answerError);
  return app;
}

/** Serves a page, and the API of its run if it has one. */
function routerOf(view: View | null, page: RequestHandler): express.Router {
  const router = express.Router();
  if (view !== null)
    router.get('/api/*path', async (request, response) => {
      response.set('Watershed-Run', view.id);
      const { searchParams } = new URL(request.url, 'http://localhost');
      const answer = await answerQuery(view, request.path.slice('/api/'.length), searchParams);
      if (isFrameStream(answer)) await sendArray(request, response, answer);
      else response.json(answer);
    });
  router.use('/api', (request, response) => {
    response.status(404).json({ error: `there is no ${request.originalUrl}` });
  });
  router.use(page);
  return router;
}

function serveFolder(folder: string, page: string): RequestHandler {
  return express.static(folder, { index: page === 'main' ? 'index.html' : `${page}.html` });
}

function serveFiles(files: ReadonlyMap<string, Buffer>): RequestHandler {
  return express.Router().get('/{:name}', (request, response, next) => {
    const { name = 'index.html' } = request.params;
    const file = files.get(name);
    if (file === undefined) next();
    else response.type(extname(name)).send(file);
  });
}

function answerError(error: unknown, _request: Request, response: Response, next: NextFunction): void {
  if (response.headersSent) return next(error);
  const status = error instanceof NotFound ? 404 : error instanceof ViewError ? 400 : 500;
  response.status(status).json({ error: error instanceof Error ? error.message : String(error) });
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
