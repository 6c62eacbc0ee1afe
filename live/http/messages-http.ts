/** Lets programs send any user message of a feature as JSON, on behalf of the gateway's default user. */
import type { Express, RequestHandler } from 'express';
import type { BodyOf, Kind } from '../../core/kernel/payload.ts';
import { FEATURES } from '../../core/node/features.ts';
import { REFUSED } from '../../core/schema/kinds.ts';
import { KINDS, nameOfKind } from '../../core/node/protocol.ts';
import { OVERLOADED, UNKNOWN_OUTCOME } from '../../core/schema/outcomes.ts';
import { PeerTableFull } from '../base/identity.ts';
import { fromJson, JsonError, toJson } from '../base/json-shape.ts';
import type { LiveNode } from '../node/live-node.ts';
import { overloaded } from './agents/agent-calls.ts';
import type { GatewayUser } from './inference/gateway-user.ts';
import { sendError, sendRefused } from './base/http-replies.ts';

const WAIT_MS = 5_000;

/** Messages by name, e.g. `DISCOVER/governance`. Messages that refer to contents are not supported. */
const MESSAGES = new Map(
  FEATURES.flatMap(({ messages = [] }) => messages)
    .map(({ kind }) => KINDS[kind]!)
    .filter(({ hasRefs, sentBy }) => (sentBy === 'users' || sentBy === 'anybody') && !hasRefs)
    .map((message) => [nameOfKind(message.kind), message]),
);

/** `POST /v1/messages/TYPE/OPERATION` */
export function routeMessages(
  app: Express,
  live: LiveNode,
  user: GatewayUser,
  readBody: RequestHandler,
): void {
  app.post('/v1/messages/:type/:operation', readBody, async (request, response) => {
    const message = MESSAGES.get(`${request.params['type']}/${request.params['operation']}`);
    if (message === undefined) {
      sendError(
        response,
        404,
        'NOT_FOUND',
        `unknown message; the messages are ${[...MESSAGES.keys()].join(', ')}`,
      );
      return;
    }
    let body: BodyOf<Kind>;
    try {
      body = fromJson(message.body, request.body, live.ids.forStrangers, 'body');
    } catch (error) {
      if (error instanceof JsonError) sendError(response, 400, 'BAD_REQUEST', error.message);
      else if (error instanceof PeerTableFull)
        sendRefused(live, response, OVERLOADED, overloaded('the peer table of this gateway is full'), {});
      else throw error;
      return;
    }
    const answer = await user.say(message.kind, body, WAIT_MS);
    if (answer === null) sendRefused(live, response, UNKNOWN_OUTCOME, null, {});
    else if (answer.kind === REFUSED) {
      const refused = answer.body;
      sendRefused(live, response, refused.code, refused, {});
    } else response.json(toJson(KINDS[answer.kind]!.body, answer.body, (peer) => live.ids.idOf(peer)));
  });
}
