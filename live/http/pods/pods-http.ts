/** Pod routes, for owners and the readers they have authorised. Every request is signed. */
import type { Express, Request, Response } from 'express';
import { expectBody, type BodyFor, type Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import {
  consentLogShape,
  permissionShape,
  READING_USE,
  type ConsentLog,
} from '../../../core/schema/consent-documents.ts';
import { consentShape, type Consent } from '../../../core/schema/authorisations.ts';
import { podPolicyShape, type PodPolicy } from '../../../core/schema/pod-terms.ts';
import * as records from '../../../core/schema/pod-records.ts';
import { contextAfterRead, vectorShape, type Vector } from '../../../core/schema/pod-version.ts';
import { podUploadedBody } from '../../../core/schema/pod-chunks.ts';
import { OVERLOADED, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { hasDeparted } from '../../../core/membership/members.ts';
import { isRemoved } from '../../../core/trust/genesis.ts';
import { MAX_CONTENT_BYTES } from '../../devices/contents.ts';
import { nameOf, sendError, sendRefused } from '../base/http-replies.ts';
import { IdempotencyKeys, requestIdOfKey } from '../base/idempotency-keys.ts';
import { fieldsOf, fromJson, JsonError, parseJson, toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { packParcel, PARCEL_TYPE, readParcel } from '../base/pod-parcel.ts';
import { BODY_MISMATCH, readJson } from '../base/json-body.ts';
import { streamBody } from '../base/request-body.ts';
import { ChunkOrder, type Turn } from './chunk-order.ts';
import { readOptionsOf, readWriteHead, type WriteHead, type WritePart } from './pod-fields.ts';
import type { PodOutcome, PodRequests } from './pod-requests.ts';
import {
  Refusal,
  sendRequestError,
  SignatureError,
  type Authenticator,
  type SignedPodCall,
} from '../access/authenticator.ts';

const DOCUMENT_LIMIT = 64 * 1024;
const POD = '/v1/pods/:owner/:number';

export function routePods(
  app: Express,
  live: LiveNode,
  authenticator: Authenticator,
  visitors: PodRequests,
): void {
  const counter = new PodHandlers(live, authenticator, visitors);
  app.get(POD, (request, response) => counter.describe(request, response));
  app.get(`${POD}/contents`, (request, response) => counter.sendContents(request, response));
  app.get(`${POD}/chunks`, (request, response) => counter.sendContents(request, response, true));
  for (const part of ['contents', 'chunks', 'upload'] as const)
    app.put(`${POD}/${part}`, (request, response) => counter.write(request, response, part));
  app.put(`${POD}/policy`, (request, response) => counter.rule(request, response));
  app.put(`${POD}/deletion`, (request, response) => counter.remove(request, response));
  app.put(`${POD}/consent`, (request, response) => counter.consent(request, response));
  app.all(
    [
      POD,
      ...['contents', 'chunks', 'upload', 'policy', 'deletion', 'consent'].map((part) => `${POD}/${part}`),
    ],
    ({ path }, response) => {
      const allowed = /\/(contents|chunks)$/.test(path)
        ? 'GET, PUT'
        : /\/(upload|policy|deletion|consent)$/.test(path)
          ? 'PUT'
          : 'GET';
      sendError(
        response.setHeader('Allow', allowed),
        405,
        'METHOD_NOT_ALLOWED',
        `the allowed methods are ${allowed}`,
      );
    },
  );
}

class PodHandlers {
  private readonly live: LiveNode;
  private readonly authenticator: Authenticator;
  private readonly visitors: PodRequests;
  private readonly keys: IdempotencyKeys;
  private readonly order = new ChunkOrder();

  constructor(live: LiveNode, authenticator: Authenticator, visitors: PodRequests) {
    this.live = live;
    this.authenticator = authenticator;
    this.visitors = visitors;
    this.keys = new IdempotencyKeys(live.driver.node.config.parameters.rememberUs / 1_000);
  }

  async write(request: Request, response: Response, part: WritePart): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    let head: WriteHead | null = null;
    let turn: Turn | undefined;
    try {
      const parts = streamBody(request, MAX_CONTENT_BYTES + DOCUMENT_LIMIT);
      const { content, hash } = await readParcel(parts, MAX_CONTENT_BYTES, (json) => {
        head = readWriteHead(this.live, visit, part, json);
        if (head.chunk) turn = this.order.enter(head.chunk);
      });
      if (hash !== visit.bodyHash) throw new SignatureError(BODY_MISMATCH);
      const opening = this.readConsent(request, 'Watershed-Opening', consentShape);
      await turn?.wait();
      await this.take(visit, head!, content, opening, response);
    } catch (error) {
      request.resume();
      sendRequestError(this.live, response, visit, error);
    } finally {
      turn?.end();
    }
  }

  async describe(request: Request, response: Response): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    const found = await this.read(visit, request, response);
    if (found === null) return;
    response.json(this.documentOfRead(visit, request, { ...found, copy: this.withPlainHashes(found) }));
  }

  /** Sends the versions, or one chunk, as a parcel. Its header only counts the receipts, because clients limit the header's size. */
  async sendContents(request: Request, response: Response, isChunk = false): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    const found = await this.read(visit, request, response, isChunk);
    if (found === null) return;
    // The blobs have no owner any more, so they must be taken before anything else is awaited.
    const contents = found.copy.versions.map(({ content }) => this.live.contents.get(content));
    if (contents.some((bytes) => bytes === undefined)) {
      const detail = 'the gateway no longer has the contents; retry the read';
      const refused = { code: UNKNOWN_OUTCOME, retryAfterUs: 0, detail, rejected: [] };
      sendRefused(this.live, response, UNKNOWN_OUTCOME, refused, { pod: visit.pod });
      return;
    }
    const copy = { ...this.withPlainHashes(found), recent: [], receipts: [], spent: [] };
    const document = isChunk
      ? this.documentOf(visit, records.podFoundBody, { ...found, copy })
      : this.documentOfRead(visit, request, { ...found, copy });
    const head = { ...document, receipts: found.copy.receipts.length };
    await this.sendParcel(response, [packParcel(head, []), ...(contents as Uint8Array[])]);
  }

  async rule(request: Request, response: Response): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    try {
      const json = await readJson(request, DOCUMENT_LIMIT);
      const policy = fromJson(podPolicyShape, json, this.live.ids.forStrangers, 'policy') as PodPolicy;
      this.checkSamePod(visit, policy.terms.owner, policy.terms.number);
      const outcome = await this.ask(visit, kinds.POD_RULE, { policy, ...timeOf(visit) });
      this.send(response, visit, outcome, records.podRuledBody);
    } catch (error) {
      sendRequestError(this.live, response, visit, error);
    }
  }

  /** Adds zero or more entries to a pod's consent log, and returns the part of the log that the caller may see. */
  async consent(request: Request, response: Response): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    try {
      const { told: submitted, taken } = fieldsOf(await readJson(request, DOCUMENT_LIMIT), 'consent');
      const ids = this.live.ids.forStrangers;
      const { owner, number } = visit;
      const body = {
        owner,
        number,
        submitted: fromJson(consentLogShape, submitted, ids, 'consent.told') as ConsentLog,
        taken: fromJson(vectorShape, taken, ids, 'consent.taken') as Vector,
        ...timeOf(visit),
      };
      const outcome = await this.ask(visit, kinds.POD_CONSENT, body);
      this.send(response, visit, outcome, records.podConsentedBody);
    } catch (error) {
      sendRequestError(this.live, response, visit, error);
    }
  }

  /** Deletes a pod or reports the progress: 200 with a certificate, or 202 with the hosts that have not confirmed. */
  async remove(request: Request, response: Response): Promise<void> {
    const visit = this.authenticator.admit(request, response);
    if (visit === null) return;
    try {
      const { signature } = fieldsOf(await readJson(request, DOCUMENT_LIMIT), 'deletion');
      if (typeof signature !== 'string' || signature.length > 256)
        throw new JsonError('deletion.signature: the signature of the owner is expected');
      const { owner, number } = visit;
      const body = { deletion: { owner, number, signature }, knownHosts: [], ...timeOf(visit) };
      const outcome = await this.ask(visit, kinds.POD_DELETE, body);
      const isPending =
        outcome !== null && 'body' in outcome && !expectBody(outcome, kinds.POD_DELETED).isCertified;
      this.send(response, visit, outcome, records.podDeletedBody, isPending ? 202 : 200);
    } catch (error) {
      sendRequestError(this.live, response, visit, error);
    }
  }

  private async take(
    visit: SignedPodCall,
    head: WriteHead,
    bytes: Uint8Array,
    opening: Consent | null,
    response: Response,
  ): Promise<void> {
    const { policy, context, chunk, file } = head;
    this.checkSamePod(visit, policy.terms.owner, policy.terms.number);
    const { contents } = this.live;
    const content = policy.terms.policy.encryptionRequired
      ? contents.putPrivate(bytes)
      : contents.putPod(bytes);
    if (content === null) throw new Refusal(OVERLOADED, 'gateway content buffer is full; retry later');
    const body = { ...head, content, opening, ...timeOf(visit) };
    // A retry may come from a copy of the file with another date, so the details do not make it a different request.
    const isWhole = chunk === null && !file?.chunks;
    const bodyHash = isWhole ? JSON.stringify([policy.signature, context, content.hash]) : visit.bodyHash;
    const outcome = await this.ask({ ...visit, bodyHash }, kinds.POD_WRITE, body);
    if (outcome !== null && 'body' in outcome && outcome.kind === kinds.POD_UPLOADED)
      this.send(response, visit, outcome, podUploadedBody, chunk === null ? 202 : 200);
    else this.send(response, visit, outcome, records.podWrittenBody);
  }

  private async read(
    visit: SignedPodCall,
    request: Request,
    response: Response,
    isChunk = false,
  ): Promise<records.PodFound | null> {
    try {
      const permission = this.readConsent(request, 'Watershed-Consent', permissionShape);
      const opening = this.readConsent(request, 'Watershed-Opening', consentShape);
      const { owner, number } = visit;
      // The core fills in `region` and `agreement` for this gateway.
      const plan = request.query['versions'] === 'all' ? records.ALL_VERSIONS : '';
      const use = { permission, use: READING_USE, plan, opening, agreement: '' };
      const options = readOptionsOf(this.live, request, isChunk);
      const body = { owner, number, ...use, region: '', options, ...timeOf(visit) };
      const outcome = await this.ask(visit, kinds.POD_READ, body);
      if (outcome !== null && 'body' in outcome) return expectBody(outcome, kinds.POD_FOUND);
      this.send(response, visit, outcome, records.podFoundBody);
    } catch (error) {
      sendRequestError(this.live, response, visit, error);
    }
    return null;
  }

  /** Parses an owner-signed consent from a request header. */
  private readConsent<T>(request: Request, name: string, shape: Shape<T>): T | null {
    const header = request.get(name);
    if (header === undefined) return null;
    const json = parseJson(Buffer.from(header, 'base64url'), `${name}, in base64url,`);
    return fromJson(shape, json, this.live.ids.forStrangers, 'consent');
  }

  private checkSamePod(visit: SignedPodCall, owner: Peer, number: number): void {
    if (owner !== visit.owner || number !== visit.number)
      throw new JsonError('the document names a different pod than the path');
  }

  private ask<K extends Kind>(visit: SignedPodCall, kind: K, body: BodyFor<K>): Promise<PodOutcome> {
    const { person, key, waitMs, bodyHash, pod } = visit;
    const { boot, n } = requestIdOfKey(this.live.ids.idOf(person), key);
    if (key !== null) {
      const asked = { kind, pod, bodyHash };
      const place = `${person} ${key}`;
      if (this.keys.find(place, asked) === undefined) this.keys.remember(place, n, asked);
    }
    return this.visitors.ask({ person, boot, n, kind, body, waitMs });
  }

  private async sendParcel(response: Response, parts: readonly Uint8Array[]): Promise<void> {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    response.type(PARCEL_TYPE).setHeader('Content-Length', length);
    try {
      for (const part of parts) await this.live.transport.carrier.pacer.write(response, part);
      response.end();
    } catch {
      // The client has closed the connection.
    }
  }

  private send(
    response: Response,
    visit: SignedPodCall,
    outcome: PodOutcome,
    shape: Shape,
    status = 200,
  ): void {
    const more = { pod: visit.pod };
    if (outcome === null) sendRefused(this.live, response, UNKNOWN_OUTCOME, null, more);
    else if ('refused' in outcome)
      sendRefused(this.live, response, outcome.refused.code, outcome.refused, more);
    else response.status(status).json(this.documentOf(visit, shape, outcome.body));
  }

  /** Adds the context for the reader's next write, which replaces no version that the read may have missed. */
  private documentOfRead(visit: SignedPodCall, request: Request, found: records.PodFound): object {
    const { ids } = this.live;
    // Hosts mark a read only for a client that asks for the list.
    const mayBeStale = found.mayBeStale === true || readOptionsOf(this.live, request, false) === null;
    const vector = contextAfterRead(ids, [...found.copy.versions, ...(found.listed ?? [])], mayBeStale);
    const context = toJson(vectorShape as Shape, vector, (peer) => ids.idOf(peer));
    return { ...this.documentOf(visit, records.podFoundBody, found), context };
  }

  /** Converts a reply to JSON, and adds display names for the node ids in it. `former` lists those that are no members any more. */
  private documentOf({ pod }: SignedPodCall, shape: Shape, body: unknown): object {
    const names: Record<string, string> = {};
    const former = new Set<string>();
    const { node } = this.live.driver;
    const json = toJson(shape, body, (peer) => {
      const id = this.live.ids.idOf(peer);
      if (isRemoved(node.config.genesis, peer) || hasDeparted(node, peer)) former.add(id);
      const name = nameOf(this.live, peer);
      if (name !== id) names[id] = name;
      return id;
    });
    return { pod, said: json, names, ...(former.size > 0 && { former: [...former] }) };
  }

  /** Readers identify a version by the SHA-256 of its plaintext. */
  private withPlainHashes({ copy }: records.PodFound): records.PodCopy {
    const { contents } = this.live;
    return {
      ...copy,
      versions: copy.versions.map((one) => ({ ...one, content: contents.reveal(one.content) })),
    };
  }
}

function timeOf({ waitMs }: SignedPodCall): { timeLeftUs: number; notAfterWallUs: number } {
  return { timeLeftUs: waitMs * 1_000, notAfterWallUs: (Date.now() + waitMs) * 1_000 };
}
