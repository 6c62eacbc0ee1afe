import { io } from 'socket.io-client';
import type { Frame } from '../../../sim/record/frame.ts';
import { NotFound } from '../../data/view.ts';
import { showNewResults } from './follow-results.ts';
import { ServerUnreachable, Source, type LiveHandlers, type Transport } from './source.ts';

/** Creates a source for the run that the server has at a relative URL, e.g. `runs/a/`. Default: the page's own URL. */
export function serverSource(base = ''): Source {
  return new Source(new HttpTransport(base));
}

class HttpTransport implements Transport {
  runId = '';
  private readonly base: string;
  private readonly watchers = new Set<(isUp: boolean) => void>();

  constructor(base: string) {
    this.base = base;
  }

  async get(path: string, params: URLSearchParams): Promise<unknown> {
    const query = params.toString();
    const response = await fetch(`${this.base}api/${path}${query === '' ? '' : `?${query}`}`).catch(
      () => null,
    );
    for (const watcher of this.watchers) watcher(response !== null);
    if (response === null) throw new ServerUnreachable('The server is not responding.');
    this.checkRun(response);
    if (response.ok) return await response.json();
    const body = (await response.json().catch(() => null)) as { error?: string } | null;
    const message = body?.error ?? `api/${path}: ${response.status} ${response.statusText}`;
    throw response.status === 404 ? new NotFound(message) : new Error(message);
  }

  watchConnection(watcher: (isUp: boolean) => void, signal: AbortSignal): void {
    this.watchers.add(watcher);
    signal.addEventListener('abort', () => this.watchers.delete(watcher));
  }

  listen(handlers: LiveHandlers, signal: AbortSignal): void {
    // The socket starts with long polling, and upgrades to a WebSocket if the server offers one.
    const socket = io({ path: new URL(`${this.base}socket.io`, location.href).pathname });
    socket.on('connect_error', (error) => {
      // The session on a node has ended. Reloading clears the data and shows how to log in.
      if ((error as { description?: unknown }).description === 401) location.reload();
      // A socket that has never connected gets no `disconnect` event.
      else handlers.line(false);
    });
    socket.on('frame', (frame: Frame) => handlers.frame(frame));
    socket.on('requests', () => handlers.requests());
    socket.on('connect', () => handlers.line(true));
    socket.on('disconnect', () => handlers.line(false));
    signal.addEventListener('abort', () => socket.off().close());
  }

  /** Reloads the page if the server now serves a different run, so that data from two runs is never mixed. */
  private checkRun(response: Response): void {
    const id = response.headers.get('Watershed-Run') ?? '';
    if (this.runId === '') this.runId = id;
    if (id === this.runId) return;
    showNewResults();
    throw new ServerUnreachable('The server is now serving a different run.');
  }
}
