/** The routes of the admin socket. Only the owner of the node's folder can reach them, so they need no further authentication. */
import express, { type ErrorRequestHandler, type Express } from 'express';
import type { Join } from '../../core/membership/affiliation-bodies.ts';
import { certificateShape } from '../../core/schema/admission-documents.ts';
import { JOIN, JOINED, REFUSED, type Refused } from '../../core/schema/kinds.ts';
import { fromJson } from '../base/json-shape.ts';
import { routeClusterAdmin } from './cluster-routes.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { runtimeOf, type AdminHost } from './admin-host.ts';
import { routeOrders } from './order-routes.ts';
import { reportRunning } from './node-report.ts';
import { vouch } from './vouching.ts';

export function createAdminApp(host: AdminHost): Express {
  const app = express();
  app.use(express.json({ limit: '4mb' }));
  app.get('/status', (_request, response) => void response.json(reportRunning(host)));
  app.post('/certificate', async ({ body }, response) => void response.json(await renew(host, body)));
  app.post('/vouch', async ({ body }, response) => void response.json(await vouch(runtimeOf(host), body)));
  routeClusterAdmin(app, host);
  routeOrders(app, host);
  app.use(({ method, path }) => {
    throw new AdminError(`the running node does not know ${method} ${path}; restart it with this release`);
  });
  app.use(handleError(host));
  return app;
}

/** Gives the node a renewed admission certificate, and returns once the node has stored it. */
async function renew(host: AdminHost, json: unknown): Promise<object> {
  const { live, console } = runtimeOf(host);
  const certificate = fromJson(certificateShape, json, live.ids, 'certificate');
  const reply = await console.order(JOIN, { application: null, certificate, seeds: [] } satisfies Join);
  if (reply?.kind === JOINED) return {};
  const reason = reply?.kind === REFUSED ? (reply.body as Refused).detail : 'no reply';
  throw new AdminError(`the node did not accept the certificate: ${reason}`);
}

function handleError({ log }: AdminHost): ErrorRequestHandler {
  return (error: Error & { status?: number }, _request, response, next) => {
    const status = error instanceof AdminError ? 409 : (error.status ?? 500);
    if (status >= 500) log.error({ error: String(error.stack) }, 'a command on the admin socket failed');
    if (response.headersSent) next(error);
    else response.status(status).json({ error: error.message });
  };
}
