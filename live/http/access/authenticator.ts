/** Authenticates signed HTTP requests. A signature is valid only for one request, one node and a short time. */
import type { Request, Response } from 'express';
import type { Peer } from '../../../core/kernel/peers.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import { NO_ELIGIBLE_NODE, OVERLOADED, type ErrorCode } from '../../../core/schema/outcomes.ts';
import { readKey, sendError, sendKeyReused, sendRefused } from '../base/http-replies.ts';
import { hashBytes, idOfPublicKey, PeerTableFull } from '../../base/identity.ts';
import { JsonError } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { ShareUsed } from '../base/memory-shares.ts';
import { ParcelError } from '../base/pod-parcel.ts';
import { BodyError } from '../base/request-body.ts';
import { ReplayGuard } from './replay-guard.ts';
import { splitRelayed } from '../../base/relay-path.ts';
import { findTimeError, readAuthorization, textOf, type Authorization } from '../../base/signed-request.ts';

/** An authenticated request. */
export interface SignedCall {
  readonly person: Peer;
  readonly key: string | null;
  readonly waitMs: number;
  readonly bodyHash: string;
}

/** An authenticated request about a pod. */
export interface SignedPodCall extends SignedCall {
  readonly owner: Peer;
  readonly number: number;
  readonly pod: string;
}

/** A valid signature and the text that it covers. */
interface VerifiedText extends Authorization {
  readonly text: string;
}

const DEFAULT_WAIT_MS = 10_000;
const MAX_WAIT_MS = 60_000;

export class Authenticator {
  private readonly live: LiveNode;
  private replayGuard: ReplayGuard | null = null;
  /** Both the guard and the route authenticate a request. These caches stop the second check from seeing a replay. */
  private readonly verified = new WeakMap<Request, VerifiedText>();
  private readonly admitted = new WeakMap<Request, SignedCall>();

  constructor(live: LiveNode) {
    this.live = live;
  }

  /** Authenticates a pod request. Returns null after sending an error response. */
  admit(request: Request, response: Response): SignedPodCall | null {
    const visit = this.admitPerson(request, response);
    if (visit === null) return null;
    try {
      return { ...visit, ...this.podOf(request) };
    } catch (error) {
      sendRequestError(this.live, response, null, error);
      return null;
    }
  }

  /** Authenticates a request. Returns null after sending an error response. */
  admitPerson(request: Request, response: Response): SignedCall | null {
    const known = this.admitted.get(request);
    if (known !== undefined) return known;
    const key = readKey(request, response);
    if (key === undefined) return null;
    try {
      const verified = this.verify(request);
      this.checkReplay(request, verified, key);
      const call = this.signedCallOf(request, verified, key);
      this.admitted.set(request, call);
      return call;
    } catch (error) {
      sendRequestError(this.live, response, null, error);
      return null;
    }
  }

  /** Returns the id of the key that signed the request, without recording anything about it. Throws SignatureError. */
  signerOf(request: Request): string {
    return idOfPublicKey(this.verify(request).publicKey);
  }

  private podOf(request: Request): Pick<SignedPodCall, 'owner' | 'number' | 'pod'> {
    const { ids } = this.live;
    // A request to list all pods has no pod number.
    const ownerId = String(request.params['owner']);
    const number = Number(request.params['number'] ?? 0);
    if (!/^[0-9a-f]{64}$/.test(ownerId) || !Number.isSafeInteger(number) || number < 0)
      throw new JsonError('a pod path needs the id of its owner (64 hexadecimal digits) and a number');
    const owner = ids.forStrangers.peerOf(ownerId);
    return { owner, number, pod: podIdOf(ids, owner, number) };
  }

  private signedCallOf(
    request: Request,
    { publicKey, bodyHash }: Authorization,
    key: string | null,
  ): SignedCall {
    const waitMs = Number(request.query['waitMs'] ?? DEFAULT_WAIT_MS);
    if (!Number.isInteger(waitMs) || waitMs < 1 || waitMs > MAX_WAIT_MS)
      throw new JsonError(`waitMs: a whole number of 1 to ${MAX_WAIT_MS} is expected`);
    const person = this.live.ids.forStrangers.peerOf(idOfPublicKey(publicKey));
    return { person, key, waitMs, bodyHash };
  }

  /** Throws SignatureError unless the signature is valid and current. */
  private verify(request: Request): VerifiedText {
    const known = this.verified.get(request);
    if (known !== undefined) return known;
    const authorization = readAuthorization(request.get('Authorization'));
    if (authorization === null)
      throw new SignatureError('this request must be signed: Authorization: Watershed key=…');
    const { publicKey, untilMs, bodyHash, signature } = authorization;
    const late = findTimeError(untilMs, Date.now());
    if (late !== null) throw new SignatureError(late);
    const { method, originalUrl } = request;
    const { id: gateway, target } = splitRelayed(originalUrl) ?? {
      id: this.live.identity.id,
      target: originalUrl,
    };
    const text = textOf({
      method,
      target,
      gateway,
      key: request.get('Idempotency-Key') ?? '',
      untilMs,
      bodyHash,
    });
    if (!this.live.ids.verifyRequest(publicKey, text, Buffer.from(signature, 'base64url')))
      throw new SignatureError(`the signature does not match this request to ${this.live.config.name}`);
    const verified = { ...authorization, text };
    this.verified.set(request, verified);
    return verified;
  }

  /** Throws SignatureError or Refusal unless the request is new. */
  private checkReplay(
    { method }: Request,
    { publicKey, text, untilMs }: VerifiedText,
    key: string | null,
  ): void {
    // A write with an idempotency key is safe to replay.
    if (key !== null && method !== 'GET' && method !== 'HEAD') return;
    this.replayGuard ??= new ReplayGuard(this.live.folder);
    const hearing = this.replayGuard.take(hashBytes(`${publicKey}\n${text}`), untilMs, Date.now());
    if (hearing === 'heard') throw new SignatureError('this request is a replay: sign it again');
    if (hearing === 'full')
      throw new Refusal(OVERLOADED, 'too many signed requests: sign it again and retry later');
  }
}

/** The request's signature is invalid, expired or replayed, or does not match the body. */
export class SignatureError extends Error {
  override readonly name = 'Unsigned';
}

/** The HTTP layer rejected the request before it reached the core. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly code: ErrorCode;

  constructor(code: typeof NO_ELIGIBLE_NODE | typeof OVERLOADED, message: string) {
    super(message);
    this.code = code;
  }
}

export function sendUnsigned(response: Response, detail: string): void {
  sendError(response.setHeader('WWW-Authenticate', 'Watershed'), 401, 'NOT_SIGNED', detail);
}

/** Sends the error response for a known request error, and rethrows any other error. */
export function sendRequestError(
  live: LiveNode,
  response: Response,
  visit: SignedPodCall | null,
  error: unknown,
): void {
  // The client disconnected, so there is no one to respond to.
  if ((error as NodeJS.ErrnoException).code === 'ECONNRESET') return;
  if (error instanceof BodyError && error.status === 401) sendUnsigned(response, error.message);
  else if (error instanceof BodyError || error instanceof ParcelError) {
    const code = error.status === 413 ? 'TOO_LARGE' : 'BAD_REQUEST';
    if (error instanceof ParcelError) response.setHeader('Connection', 'close');
    sendError(response, error.status, code, error.message);
  } else if (error instanceof JsonError) sendError(response, 400, 'BAD_REQUEST', error.message);
  else if (error instanceof SignatureError) sendUnsigned(response, error.message);
  else if (error instanceof Refusal || error instanceof PeerTableFull || error instanceof ShareUsed) {
    const code = error instanceof Refusal ? error.code : OVERLOADED;
    const refused = { code, retryAfterUs: 1_000_000, detail: error.message, rejected: [] };
    sendRefused(live, response, code, refused, visit === null ? {} : { pod: visit.pod });
  } else sendKeyReused(response, error);
}
