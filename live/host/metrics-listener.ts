/** The metrics port: /healthz, /readyz and /metrics, without authentication. It also runs while the node has no cluster. */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { Registry } from 'prom-client';
import { findSiteError, isLoopback } from '../../formats/host-check.ts';
import { readinessOf } from '../node/readiness.ts';
import { addProcessMetrics } from '../ops/host-metrics.ts';
import type { Operations } from './operations.ts';

const NO_CLUSTER = 'the node belongs to no cluster yet, or is loading its models';
export const METRICS_PATHS = ['/healthz', '/readyz', '/metrics'] as const;

interface Reply {
  readonly status: number;
  readonly text: string;
  readonly type?: string;
}

export class MetricsListener {
  private readonly server: Server;
  private readonly current: () => Operations | undefined;
  /** The metrics of a node whose core is not running. */
  private readonly waiting = new Registry();
  private readonly isLocal: boolean;

  /** Rejects if the port is unavailable. `current` returns undefined while the core is not running. */
  static async open(
    { host, port }: { readonly host: string; readonly port: number },
    folder: string,
    current: () => Operations | undefined,
  ): Promise<MetricsListener> {
    const listener = new MetricsListener(host, folder, current);
    await new Promise<void>((resolve, reject) =>
      listener.server.on('error', reject).listen(port, host, resolve),
    );
    return listener;
  }

  private constructor(host: string, folder: string, current: () => Operations | undefined) {
    this.current = current;
    this.isLocal = isLoopback(host) || host === 'localhost';
    addProcessMetrics(this.waiting, folder, () => false);
    this.server = createServer((request, response) => {
      void this.answer(request)
        .catch(({ message }: Error): Reply => ({ status: 500, text: `${message}\n` }))
        .then(({ status, text, type = 'text/plain; charset=utf-8' }) => {
          response.writeHead(status, {
            'Content-Type': type,
            'Cache-Control': 'no-store',
            Allow: 'GET, HEAD',
          });
          response.end(text);
        });
    });
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async answer(request: IncomingMessage): Promise<Reply> {
    // Beyond loopback, scrapers use names that the node cannot know, such as that of a Compose service.
    const error = findSiteError(request, { names: this.isLocal ? [hostname()] : null });
    if (error !== null) return { status: 403, text: `${error}\n` };
    if (request.method !== 'GET' && request.method !== 'HEAD') return { status: 405, text: 'use GET\n' };
    const operations = this.current();
    const path = request.url?.split('?')[0];
    switch (METRICS_PATHS.find((known) => known === path)) {
      case '/healthz':
        return { status: 200, text: 'ok\n' };
      case '/readyz': {
        const reason = operations === undefined ? NO_CLUSTER : readinessOf(operations.live).reason;
        return reason === null
          ? { status: 200, text: 'ready\n' }
          : { status: 503, text: `not ready: ${reason}\n` };
      }
      case '/metrics': {
        const text = await (operations?.readMetrics() ?? this.waiting.metrics());
        return { status: 200, text, type: this.waiting.contentType };
      }
      case undefined:
        return { status: 404, text: 'this port serves /healthz, /readyz and /metrics\n' };
    }
  }
}
