/** Mounts the cluster operations on the node's HTTP listeners and on its admin socket. */
import type { Express, Request, RequestHandler } from 'express';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';
import { trustDocumentShape } from '../../core/board/trust-documents.ts';
import { callerOf } from '../http/access/guard.ts';
import { sendError } from '../http/base/http-replies.ts';
import { jsonReader } from '../http/base/json-body.ts';
import { peerIdOf } from '../net/peer-tls.ts';
import type { LiveNode } from '../node/live-node.ts';
import * as operations from './operations.ts';
import { resubmitTrust } from './resubmitted-trust.ts';
import { receiveRevocations, relayRevocations } from './revocation-routes.ts';
import { clusterOf, type BoardReplica } from './board-replica.ts';
import { ClusterError, MAX_BOARD_BYTES } from '../../core/board/shapes.ts';

export type Operation = (
  replica: BoardReplica,
  body: operations.Fields,
  id: string,
) => object | Promise<object>;

const readLarge = jsonReader(MAX_BOARD_BYTES);
const readReport = jsonReader(1024 * 1024);
const readSmall = jsonReader(32 * 1024);

/** The route policy decides who reaches each route. The last four are open to any node key, and check it themselves. */
export function routeCluster(app: Express, live: LiveNode): void {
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
  app.post('/v1/cluster/kept', readReport, (request, response, next) =>
    handle(async (replica, body) => {
      const document = fromJson(trustDocumentShape, body, live.ids, 'the body');
      if ((document.ruling === null) === (document.batch === null))
        throw new JsonError('the body: either a ruling or a batch is expected');
      return { fault: await resubmitTrust(replica, callerOf(request)!.peer, document) };
    })(request, response, next),
  );
  app.post('/v1/cluster/invitations', readSmall, handle(operations.invite));
  app.post('/v1/cluster/partners', readSmall, handle(operations.introduce));
  app.post('/v1/cluster/partners/revocations', readReport, handle(relayRevocations));
  app.post('/v1/cluster/sync', readLarge, handle(operations.sync, true));
  app.post('/v1/cluster/apply', readSmall, handle(operations.apply, true));
  app.post('/v1/cluster/admission', readSmall, handle(operations.admission, true));
  app.post('/v1/cluster/report', readReport, handle(operations.report, true));
  app.post('/v1/cluster/revocations', readReport, handle(receiveRevocations, true));
}

export function replicaOf(live: LiveNode): BoardReplica {
  const replica = clusterOf(live);
  if (replica === null)
    throw new ClusterError('this node has no board, because cluster.json is missing from its folder');
  if (!replica.isRunning) throw new ClusterError('the node is starting; retry in a few seconds');
  return replica;
}

export function bodyOf(request: Request): operations.Fields {
  return fieldsOf(request.body ?? {}, 'the body');
}
