/** Makes a node vouch for another node, by order of its owner or of one of its admins. */
import type { Express } from 'express';
import { TRUST_RESULT, VOUCH } from '../../core/rulings/rulings.ts';
import { integer, record, text, upTo, type Of } from '../../core/kernel/shape.ts';
import { hashVouch } from '../../core/trust/standing-hashes.ts';
import { signHash } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import { findNode } from '../base/node-names.ts';
import { readJson } from '../http/base/json-body.ts';
import { sendRequestError, type Authenticator } from '../http/access/authenticator.ts';
import { sendError } from '../http/base/http-replies.ts';
import type { LiveConsole } from '../node/console.ts';
import type { LiveNode } from '../node/live-node.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { explain } from '../../core/wording/reason.ts';
import { rosterOf } from '../node/roster.ts';

const BODY_LIMIT = 4_096;

/** `subject` is a node's name or id. Level 0 withdraws the vouch. */
const orderShape = record({ subject: text(256), level: upTo(3), lastsUs: integer });
export type VouchOrder = Of<typeof orderShape>;

export interface VouchResult {
  readonly voucher: string;
  readonly subject: string;
  /** How long index nodes observe the subject before the vouch can raise its trust level. */
  readonly observationUs: number;
}

interface Voucher {
  readonly live: LiveNode;
  readonly console: LiveConsole;
}

/** `POST /v1/vouches`. The route policy admits only the node's admins. */
export function routeVouches(app: Express, voucher: Voucher, authenticator: Authenticator): void {
  app.post('/v1/vouches', async (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    try {
      response.json(await vouch(voucher, await readJson(request, BODY_LIMIT)));
    } catch (error) {
      if (error instanceof AdminError) sendError(response, 409, 'INVALID_REQUEST', error.message);
      else sendRequestError(voucher.live, response, null, error);
    }
  });
}

/** Throws AdminError if the node cannot vouch, and JsonError if the order is malformed. */
export async function vouch({ live, console }: Voucher, json: unknown): Promise<VouchResult> {
  const { ids, identity } = live;
  const { self, config } = live.driver.node;
  const { subject: word, level, lastsUs } = fromJson(orderShape, json, ids, 'vouch');
  const members = rosterOf(live).map(({ peer }) => peer);
  const known = [...new Set([...members, ...config.vouches.map(({ subject }) => subject)])].map((peer) => {
    const id = ids.idOf(peer);
    return { peer, id, name: live.names.get(id) ?? id.slice(0, 12) };
  });
  const subject = findNode(known, word);
  if (typeof subject === 'string') throw new AdminError(subject);
  const before = config.vouches.filter((one) => one.subject === subject.peer);
  if (level === 0 && before.length === 0)
    throw new AdminError(`this node does not vouch for ${subject.name}`);
  const fromWallUs = Date.now() * 1_000;
  // Use a timestamp, so that the version also exceeds those of vouches lost by restoring a backup.
  const version = Math.max(Date.now(), ...before.map((one) => one.version + 1));
  const terms = {
    voucher: self,
    subject: subject.peer,
    version,
    level,
    fromWallUs,
    untilWallUs: fromWallUs + lastsUs,
  };
  const reply = await console.order(VOUCH, {
    vouch: { ...terms, signature: signHash(identity, hashVouch(ids, terms)) },
  });
  const error = reply?.kind === TRUST_RESULT ? reply.body.fault : 'the node did not reply';
  if (error !== '') throw new AdminError(explain(error));
  const { risePeerUs, riseCommunityUs } = config.parameters;
  return {
    voucher: live.config.name,
    subject: subject.name,
    observationUs: level === 3 ? riseCommunityUs : risePeerUs,
  };
}
