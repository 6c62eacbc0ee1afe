/** The routes of the admin socket. Only the owner of the node's folder can reach them, so they need no further authentication. */
import { pipeline } from 'node:stream';
import express, { type ErrorRequestHandler, type Express } from 'express';
import { routeClusterAdmin } from './cluster-routes.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { runtimeOf, type AdminHost } from './admin-host.ts';
import { routeLauncher } from './launcher-routes.ts';
import { routeOrders } from './order-routes.ts';
import { reportRunning } from './node-report.ts';
import { vouch } from './vouching.ts';

/** The usage database grows quickly while it is being copied, so a backup that stalls for this long is disconnected. */
const STALLED_COPY_MS = 120_000;

export function createAdminApp(host: AdminHost): Express {
  const app = express();
  routeLauncher(app, host);
  app.use(express.json({ limit: '4mb' }));
  app.get('/status', async (_request, response) => void response.json(await reportRunning(host)));
  app.get(
    '/money',
    async (_request, response) => void response.json(await runtimeOf(host).operations.feed.readMoney()),
  );
  app.get('/usage-database', (_request, response) => {
    const copy = runtimeOf(host).live.disk.usage.copy();
    response.setTimeout(STALLED_COPY_MS, () => response.destroy());
    pipeline(copy, response, (error) => {
      if (error) host.log.warn({ reason: error.message }, 'a backup was interrupted');
    });
  });
  app.post('/verify-disk', async (_request, response) => {
    response.json({ isIntact: await runtimeOf(host).live.verifyDisk() });
  });
  app.post('/vouch', async ({ body }, response) => void response.json(await vouch(runtimeOf(host), body)));
  app.post('/update-model', async ({ body }, response) => {
    if (runtimeOf(host).live.config.launch !== undefined)
      throw new AdminError(
        'this node belongs to `watershed live`; restart that command to change its models',
      );
    response.json(await host.models!.update(String((body as { name?: unknown }).name)));
  });
  routeClusterAdmin(app, host);
  routeOrders(app, host);
  app.use(({ method, path }) => {
    throw new AdminError(`the running node does not know ${method} ${path}; restart it with this release`);
  });
  app.use(handleError(host));
  return app;
}

function handleError({ log }: AdminHost): ErrorRequestHandler {
  return (error: Error & { status?: number }, _request, response, next) => {
    const status = error instanceof AdminError ? 409 : (error.status ?? 500);
    if (status >= 500) log.error({ error: String(error.stack) }, 'a command on the admin socket failed');
    if (response.headersSent) next(error);
    else response.status(status).json({ error: error.message });
  };
}
