/** Mounts the cluster operations on the node's admin socket. */
import { remainingOf } from '../cluster/departure.ts';
import type { Express, RequestHandler } from 'express';
import { seedShape } from '../../core/schema/admission-documents.ts';
import { fromJson, JsonError } from '../base/json-shape.ts';
import { runtimeOf, type AdminHost } from './admin-host.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { ClusterError } from '../../core/board/shapes.ts';
import { explain } from '../../core/wording/reason.ts';
import { routeKeptEntries } from '../http/economy/kept-entries-http.ts';
import * as operations from '../cluster/operations.ts';
import { relayRevocations } from '../cluster/revocation-routes.ts';
import { type Operation, replicaOf, bodyOf } from '../cluster/routes.ts';

export function routeClusterAdmin(app: Express, host: AdminHost): void {
  const handle =
    (operation: Operation): RequestHandler =>
    async (request, response) => {
      try {
        response.json(await operation(replicaOf(runtimeOf(host).live), bodyOf(request), ''));
      } catch (error) {
        const isExpected = error instanceof ClusterError || error instanceof JsonError;
        throw isExpected ? new AdminError(error.message) : error;
      }
    };
  app.get('/v1/cluster', handle(operations.view));
  routeKeptEntries(app, () => runtimeOf(host).live);
  app.post('/v1/cluster', handle(operations.submit));
  app.post('/v1/cluster/invitations', handle(operations.invite));
  app.post('/v1/cluster/partners', handle(operations.introduce));
  app.post('/v1/cluster/partners/revocations', handle(relayRevocations));
  app.get(
    '/v1/cluster/membership',
    handle(({ isMember, joinFault: joinError, live }) => ({
      isMember,
      joinFault: joinError && explain(joinError),
      remaining: remainingOf(live.driver.node),
    })),
  );
  app.post(
    '/v1/cluster/leave',
    handle((replica, body) => replica.leave((body as { force?: unknown } | undefined)?.force === true)),
  );
  app.post(
    '/v1/cluster/rejoin',
    handle(async (replica, body) => {
      await replica.rejoin(fromJson(seedShape, body, replica.live.ids, 'sponsor'));
      return {};
    }),
  );
}
