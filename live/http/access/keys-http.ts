/** `/v1/keys`: an owner lists API keys, and submits signed grants and revocations. Operators list with `?owner=ID`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Express } from 'express';
import { KEY_SUBMIT, KEY_SUBMITTED } from '../../../core/economy/api-keys/api-keys.ts';
import { grantShape, signedKeyShape, type SignedKey } from '../../../core/economy/api-keys/documents.ts';
import {
  apiKeysIn,
  keyStatusOf,
  spentTokensOf,
  type KeyStatus,
} from '../../../core/economy/api-keys/key-status.ts';
import { horizonOfEpoch } from '../../../core/economy/api-keys/state.ts';
import { expectBody } from '../../../core/kernel/payload.ts';
import { READY, type Node } from '../../../core/node/node-state.ts';
import { REFUSED, type Refused } from '../../../core/schema/kinds.ts';
import {
  INVALID_REQUEST,
  NOT_READY,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { fromJson, toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { readJson } from '../base/json-body.ts';
import { sendRequestError, type Authenticator } from './authenticator.ts';
import type { GatewayUser } from '../inference/gateway-user.ts';
import { sendError, sendRefused } from '../base/http-replies.ts';
import { requestIdOfKey } from '../base/idempotency-keys.ts';
import type { Reason } from '../../../core/wording/reason.ts';
import { defaultRegionsOf } from './user-listener.ts';
import { isOperator } from '../../../core/economy/ledger/accounts.ts';

const BODY_LIMIT = 16 * 1024;
const REPLY_MS = 2_000;
const FIRST_POLL_MS = 20;
const LAST_POLL_MS = 1_000;
const MAX_HORIZON_WAIT_MS = 1_000;

export interface KeysResponse {
  readonly cluster: string;
  readonly region: string;
  readonly defaultRegions: readonly string[];
  readonly genesis: string;
  readonly wallMs: number;
  /** The caller's keys, oldest first. */
  readonly keys: readonly {
    readonly id: string;
    readonly status: KeyStatus;
    readonly spentTokens: number;
    readonly grant: unknown;
  }[];
}

export function routeKeys(
  app: Express,
  live: LiveNode,
  user: GatewayUser,
  authenticator: Authenticator,
): void {
  app.get('/v1/keys', async (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    const { node } = live.driver;
    if (node.phase !== READY)
      return sendRefused(live, response, NOT_READY, refusal(NOT_READY, 'the gateway is starting'), {});
    const asked = request.query['owner'];
    const owner = asked === undefined ? call.person : live.ids.find(String(asked));
    if (owner !== call.person && !isOperator(node, call.person))
      return sendError(response, 403, 'NOT_ADMITTED', 'only their owner and operators may list API keys');
    await passHorizon(node);
    const { genesis, manifest } = node.config;
    const now = live.driver.readClocks();
    const keys = [...(apiKeysIn(node)?.entries ?? [])]
      .filter(([, { grant }]) => grant.owner === owner)
      .sort(([, left], [, right]) => left.grant.issuedWallUs - right.grant.issuedWallUs)
      .map(([id, entry]) => ({
        id,
        status: keyStatusOf(node, now, id),
        spentTokens: spentTokensOf(entry),
        grant: toJson(grantShape, entry.grant, (peer) => live.ids.idOf(peer)),
      }));
    const about = {
      cluster: genesis.cluster,
      region: manifest.region,
      defaultRegions: defaultRegionsOf(live, request),
      genesis: genesisHash(node.pure, genesis),
    };
    response.json({ ...about, wallMs: Date.now(), keys } satisfies KeysResponse);
  });

  app.post('/v1/keys', async (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    try {
      const json = await readJson(request, BODY_LIMIT);
      const key = fromJson(signedKeyShape, json, live.ids.forStrangers, 'body');
      if (key.grant.owner !== call.person)
        return sendError(response, 403, 'NOT_ADMITTED', 'only its owner may create or revoke a key');
      const refused = await submit(user, key, call.waitMs);
      if (refused === null) response.json({ isConfirmed: true });
      else sendRefused(live, response, refused.code, refused, {});
    } catch (error) {
      sendRequestError(live, response, null, error);
    }
  });
}

/**
 * Waits until a key that is dated now is new enough. A gateway with new or restored data refuses keys that were issued
 * before the end of its first second, because it may have lost their revocations. Clients date a key by `wallMs`.
 */
async function passHorizon(node: Node): Promise<void> {
  const horizonMs = (apiKeysIn(node)?.horizonWallUs ?? horizonOfEpoch(node.epoch)) / 1_000;
  // A more distant horizon means that the clock was set back, and the refusal of the key then says so.
  while (Date.now() < horizonMs && horizonMs - Date.now() <= MAX_HORIZON_WAIT_MS)
    await sleep(horizonMs - Date.now());
}

function refusal(code: ErrorCode, detail: Reason): Refused {
  return { code, detail, retryAfterUs: 0, rejected: [] };
}

/** Repeats the submission until a majority of key hosts has stored it. Returns null, or the reason why none has. */
async function submit(user: GatewayUser, key: SignedKey, waitMs: number): Promise<Refused | null> {
  const endMs = performance.now() + waitMs;
  for (let pauseMs = FIRST_POLL_MS; ; pauseMs = Math.min(2 * pauseMs, LAST_POLL_MS)) {
    const id = { owner: key.grant.owner, ...requestIdOfKey('', null) };
    const reply = await user.owner.calls.ask(id, KEY_SUBMIT, key, REPLY_MS);
    if (reply === null) return refusal(UNKNOWN_OUTCOME, 'the gateway did not answer in time');
    if (reply.kind !== KEY_SUBMITTED) return expectBody(reply, REFUSED);
    const { fault: error, stored, needed } = reply.body;
    if (error !== '') return refusal(INVALID_REQUEST, error);
    if (stored >= needed) return null;
    if (performance.now() + pauseMs > endMs)
      return refusal(
        UNKNOWN_OUTCOME,
        `only ${stored} of the ${needed} required nodes have stored the key change`,
      );
    await sleep(pauseMs);
  }
}
