/**
 * Tells a node's dashboard where to send prompts. The browser calls the node's own `POST /v1/ask` with an API key, like
 * any other client. The session cookie gives no access to that route.
 */
import { Router } from 'express';
import type { AskTargets } from '../../viz/data/ask-targets.ts';
import { sendError } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { ActivityFeed } from './activity-feed.ts';
import { nodeName } from '../ops/topology.ts';

export function routeAskTargets(live: LiveNode, feed: ActivityFeed): Router {
  const { id } = live.identity;
  const nameOf = (): string => nodeName(live.names.get(id), live.driver.node.config.manifest.cluster, id);
  const router = Router();
  router.get('/ask/targets', (_request, response) => {
    const isGateway = live.driver.node.config.manifest.types.includes('gateway');
    const gateways = isGateway ? [{ name: nameOf(), url: '../v1/ask' }] : [];
    response.json({ gateways, needsKey: true, hidesIds: true } satisfies AskTargets);
  });
  router.get('/ask/trace', ({ query: { request } }, response) => {
    const hidden = typeof request === 'string' ? feed.hiddenIdOf(request) : undefined;
    if (hidden === undefined)
      sendError(response, 404, 'NOT_FOUND', 'this gateway has no such recent request');
    else response.json({ id: `${nameOf()}/${hidden}` });
  });
  return router;
}
