/**
 * Lets the dashboard of `watershed live` reach each gateway's `POST /v1/ask`, which has another origin. The relay has
 * no identity and reads no bodies. It passes on the browser's Host, Origin and Authorization headers, so the gateway's
 * own guard decides. The user port of a gateway that `node start` runs needs a key, so the relay uses its admin socket.
 */
import { pipeline } from 'node:stream';
import { Router, type Request, type Response } from 'express';
import type { AskTargets } from '../../viz/data/ask-targets.ts';
import { isDirectlyLocal } from '../../formats/host-check.ts';
import { sendError } from '../http/base/http-replies.ts';
import type { Federation, RunningNode } from './federation.ts';
import { openRequest } from '../base/http-client.ts';
import { OWN_PROTOCOL_HEADER } from '../base/protocol.ts';
import { locateAdmin } from '../folder/admin-socket.ts';

export function relayAsks(federation: Pick<Federation, 'nodes'>): Router {
  const gateways = (): RunningNode[] => federation.nodes.filter(({ types }) => types.includes('gateway'));
  const router = Router();
  router.get('/ask/targets', (_request, response) => {
    const all = gateways().map(({ name }, i) => ({ name, url: `ask/${i}` }));
    response.json({ gateways: all, needsKey: false, hidesIds: false } satisfies AskTargets);
  });
  router.post('/ask/:index', (request, response) => {
    const gateway = gateways()[Number(request.params.index)];
    // The gateways listen only on this machine, and the relay must not open them to others.
    if (!isDirectlyLocal(request))
      sendError(response, 403, 'NOT_ADMITTED', 'only a browser on the same machine may send prompts');
    else if (gateway === undefined) sendError(response, 404, 'NOT_FOUND', 'there is no such gateway');
    else relay(gateway, request, response);
  });
  return router;
}

function relay(gateway: RunningNode, request: Request, response: Response): void {
  const { name, url, folder, isRunning, isStandalone = false } = gateway;
  const fail = (): void => {
    if (response.headersSent) response.destroy();
    else sendError(response, 503, 'NOT_READY', `the gateway ${name} is not responding; choose another one`);
  };
  // Another process may have taken the port of a gateway that is down.
  if (!isRunning && !isStandalone) return fail();
  const headers = { ...request.headers, ...OWN_PROTOCOL_HEADER };
  delete headers.cookie;
  const admin = isStandalone ? locateAdmin(folder) : null;
  const outgoing = openRequest(
    new URL(`${url}/v1/ask`),
    { method: 'POST', headers, agent: false, socketPath: admin?.path },
    (reply) => {
      response.writeHead(reply.statusCode!, { ...reply.headers, 'cache-control': 'no-store' });
      pipeline(reply, response, () => undefined);
    },
  );
  outgoing.on('error', fail).on('close', () => admin?.release());
  // Closing the connection makes the gateway cancel the request.
  response.on('close', () => outgoing.destroy());
  request.pipe(outgoing);
}
