/** Mounts the cluster operations on the node's HTTP listeners and on its admin socket. */
import type { Express, Request, RequestHandler } from 'express';
import { seedShape } from '../../core/schema/admission-documents.ts';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';
import { runtimeOf, type AdminHost } from '../host/admin-host.ts';
import { AdminError } from '../host/admin-socket.ts';
import { sendError } from '../http/http-replies.ts';
import { jsonReader } from '../http/json-body.ts';
import { peerIdOf } from '../net/peer-tls.ts';
import type { LiveNode } from '../node/live-node.ts';
import * as operations from './operations.ts';
import { clusterOf, type BoardReplica } from './board-replica.ts';
import { ClusterError, MAX_BOARD_BYTES } from './shapes.ts';

type Operation = (replica: BoardReplica, body: operations.Fields, id: string) => object | Promise<object>;

const readLarge = jsonReader(`${MAX_BOARD_BYTES}b`);
const readReport = jsonReader('1mb');
const readSmall = jsonReader('32kb');

/** The route policy decides who reaches each route. The last three are open to any node key, and check it themselves. */
export function routeCluster(app: Express, live: LiveNode): void {
  // Without TLS the listener is anonymous, and the node has no board.
  if (live.config.tls !== true) return;
  const handle =
    (operation: Operation, isForNodes = false): RequestHandler =>
    async (request, response) => {
      const id = peerIdOf(request.socket);
      if (isForNodes && id === null)
        return sendError(response, 403, 'NOT_ADMITTED', 'this route is only for nodes, on the peer port');
      try {
        response.json(await operation(replicaOf(live), bodyOf(request), id ?? ''));
      } catch (error) {
        if (error instanceof JsonError) sendError(response, 400, 'BAD_REQUEST', error.message);
        else if (error instanceof ClusterError)
          sendError(response, isForNodes ? 403 : 409, 'NOT_ADMITTED', error.message);
        else throw error;
      }
    };
  app.get('/v1/cluster', handle(operations.view));
  app.post('/v1/cluster', readLarge, handle(operations.submit));
  app.post('/v1/cluster/invitations', readSmall, handle(operations.invite));
  app.post('/v1/cluster/partners', readSmall, handle(operations.introduce));
  app.post('/v1/cluster/sync', readLarge, handle(operations.sync, true));
  app.post('/v1/cluster/apply', readSmall, handle(operations.apply, true));
  app.post('/v1/cluster/admission', readSmall, handle(operations.admission, true));
  app.post('/v1/cluster/report', readReport, handle(operations.report, true));
}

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
  app.post('/v1/cluster', handle(operations.submit));
  app.post('/v1/cluster/invitations', handle(operations.invite));
  app.post('/v1/cluster/partners', handle(operations.introduce));
  app.get(
    '/v1/cluster/membership',
    handle(({ isMember, joinFault }) => ({ isMember, joinFault })),
  );
  app.post(
    '/v1/cluster/leave',
    handle((replica) => replica.leave()),
  );
  app.post(
    '/v1/cluster/rejoin',
    handle((replica, body) => {
      replica.rejoin(fromJson(seedShape, body, replica.live.ids, 'sponsor'));
      return {};
    }),
  );
}

function replicaOf(live: LiveNode): BoardReplica {
  const replica = clusterOf(live);
  if (replica === null)
    throw new ClusterError('this command is for nodes of a cluster made by `watershed cluster found`');
  if (!replica.isRunning) throw new ClusterError('the node is starting; retry in a few seconds');
  return replica;
}

function bodyOf(request: Request): operations.Fields {
  return fieldsOf(request.body ?? {}, 'the body');
}
