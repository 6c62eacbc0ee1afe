/** `POST /v1/envelopes`: passes one signed message of an operator or publisher to the core, and returns the reply. */
import type { Express, Request, Response } from 'express';
import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import { REMITTANCE } from '../../../core/economy/settlement/remittances.ts';
import { GOVERNANCE_SUBMIT } from '../../../core/governance/governance.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { decodeEnvelope, Encoder, MAX_ENVELOPE_BYTES } from '../../../core/node/codec.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { LEDGER_RESUBMIT, RESUBMITTED } from '../../../core/rollback/messages.ts';
import { RULE } from '../../../core/rulings/rulings.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { isPublisher } from '../../../core/trust/authority.ts';
import { readBareFrame, toBase64 } from '../../base/frames.ts';
import { fieldsOf, JsonError } from '../../base/json-shape.ts';
import { MAX_CARRIED_BYTES } from '../../../core/pods/access/contents.ts';
import type { LiveNode, SignedClients } from '../../node/live-node.ts';
import { readJson } from '../base/json-body.ts';
import { sendRequestError, type Authenticator } from '../access/authenticator.ts';
import { sendError } from '../base/http-replies.ts';
import { POD_ERASE } from '../../../core/economy/erasure/erasure.ts';
import { findCallerMismatch, PROTOCOL_HEADER } from '../../base/protocol.ts';
import { upgradeRequired } from '../access/protocol-check.ts';
import { sendDenied } from '../access/denied.ts';

/** Message kinds that clients may send. The core authorises each by its signatures or by the sender's role. */
const CLIENT_KINDS: ReadonlySet<number> = new Set([
  GOVERNANCE_SUBMIT,
  LEDGER_SUBMIT,
  LEDGER_RESUBMIT,
  RESUBMITTED,
  POD_ERASE,
  REMITTANCE,
  RULE,
  kinds.FIND_CLUSTERS,
  kinds.MODEL_NEWS,
  kinds.MODEL_STOCK,
  kinds.MODEL,
  kinds.POD_OVERRIDE,
]);
/** Body limits, with room for base64. Only publishers send blobs. */
const MAX_BYTES = 2 * MAX_ENVELOPE_BYTES;
const MAX_PUBLISHER_BYTES = MAX_BYTES + 2 * MAX_CARRIED_BYTES;

export function routeEnvelopes(app: Express, live: LiveNode, authenticator: Authenticator): void {
  const calls = new EnvelopeCalls(live, authenticator);
  live.callers = calls;
  app.post('/v1/envelopes', (request, response) =>
    calls.serve(request, response).catch((error: unknown) => sendRequestError(live, response, null, error)),
  );
}

interface OpenCall {
  readonly caller: number;
  /** The kind of the expected reply. */
  readonly wanted: unknown;
  readonly response: Response;
}

class EnvelopeCalls implements SignedClients {
  private readonly live: LiveNode;
  private readonly authenticator: Authenticator;
  private readonly encoder: Encoder;
  private readonly open = new Map<number, OpenCall>();
  private nextN = 1;

  constructor(live: LiveNode, authenticator: Authenticator) {
    this.live = live;
    this.authenticator = authenticator;
    this.encoder = new Encoder(live.ids);
  }

  async serve(request: Request, response: Response): Promise<void> {
    const { driver, ids, transport } = this.live;
    // Envelopes change with the protocol, so every caller of this route must name its number.
    const mismatch = findCallerMismatch(request.get(PROTOCOL_HEADER));
    if (mismatch !== null) return sendDenied(request, response, upgradeRequired(mismatch));
    const call = this.authenticator.admitPerson(request, response);
    if (call === null) return;
    const mayUpload = isPublisher(driver.node.config, call.person);
    const body = await readJson(request, mayUpload ? MAX_PUBLISHER_BYTES : MAX_BYTES);
    const { frame, wanted = null } = fieldsOf(body, 'the body');
    const read = Array.isArray(frame) ? readBareFrame(frame) : null;
    const envelope = new Envelope();
    if (read === null || decodeEnvelope(read.bytes, ids.forStrangers, envelope) !== null)
      throw new JsonError('frame: an envelope and its contents are expected');
    const { kind } = envelope;
    if (!CLIENT_KINDS.has(kind) || (kind === kinds.MODEL_STOCK && !mayUpload))
      return sendError(response, 403, 'NOT_ADMITTED', `this key may not send ${nameOfKind(kind)}`);
    const lack = await transport.carrier.unpack(envelope, read.contents);
    if (lack !== null) throw new JsonError(`frame: ${lack.reason}`);
    // This node assigns the request number, because two programs may sign with the same key.
    const n = this.nextN++;
    const place = { from: call.person, origin: call.person, to: driver.node.self, originBoot: 0, n };
    const refusal = driver.deliver(Object.assign(envelope, place), this.encoder.envelope(envelope));
    if (refusal !== null) return sendError(response, 503, 'OVERLOADED', `${refusal}; retry later`);
    if (wanted === null) return void response.json({});
    const timer = setTimeout(() => this.giveUp(n), call.waitMs);
    this.open.set(n, { caller: call.person, wanted, response });
    response.once('close', () => {
      clearTimeout(timer);
      this.open.delete(n);
    });
  }

  receive(envelope: Envelope): boolean {
    const { kind, to, n, originBoot } = envelope;
    const call = this.open.get(n);
    if (call?.caller !== to || originBoot !== 0) return false;
    if (kind !== call.wanted && kind !== kinds.REFUSED) return true;
    this.open.delete(n);
    call.response.json({ reply: toBase64(this.encoder.envelope(envelope)) });
    return true;
  }

  close(): void {
    for (const n of this.open.keys()) this.giveUp(n);
  }

  private giveUp(n: number): void {
    const call = this.open.get(n);
    this.open.delete(n);
    if (call !== undefined)
      sendError(call.response, 504, 'UNKNOWN_OUTCOME', 'the node did not reply in time');
  }
}
