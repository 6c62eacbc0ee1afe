/** Signed HTTP requests, which need no login. A signature covers the target node, an expiry time and the body. */
import { hashBytes, signRequest, type Identity } from './identity.ts';

/** The fields that the signature covers. */
export interface RequestTerms {
  readonly method: string;
  /** Path and query, as sent. */
  readonly target: string;
  /** The id of the target node, which prevents replay at another node. */
  readonly gateway: string;
  /** The Idempotency-Key, '' if there is none. */
  readonly key: string;
  /** Expiry time, by the wall clock. */
  readonly untilMs: number;
  /** SHA-256 of the body, 64 hexadecimal digits. */
  readonly bodyHash: string;
}

/** The fields of the Authorization header. */
export interface Authorization {
  readonly publicKey: string;
  readonly untilMs: number;
  readonly bodyHash: string;
  readonly signature: string;
}

/** Tolerated client clock skew in either direction. Clients sign requests to be valid for this long. */
export const MAX_CLOCK_ERROR_MS = 300_000;
/** Longest validity that a gateway accepts, by its own clock. */
export const MAX_VALIDITY_MS = 2 * MAX_CLOCK_ERROR_MS;

const SCHEME = 'Watershed';
const FORM =
  /^Watershed key=([A-Za-z0-9_-]{43}), until=(0|[1-9]\d{0,14}), body=([0-9a-f]{64}), signature=([A-Za-z0-9_-]{86})$/;

export function authorize(identity: Identity, terms: RequestTerms): string {
  const signature = signRequest(identity, textOf(terms)).toString('base64url');
  const { publicKey } = identity;
  return `${SCHEME} key=${publicKey}, until=${terms.untilMs}, body=${terms.bodyHash}, signature=${signature}`;
}

let lastUntilMs = 0;

/** Returns an expiry time that this process has not used before, so that identical requests do not look like replays. */
export function nextExpiryMs(nowMs = Date.now()): number {
  const untilMs = nowMs + MAX_CLOCK_ERROR_MS;
  // After a fast clock has been corrected, the last expiry time is too late to count on from.
  const isSetBack = lastUntilMs > untilMs + MAX_CLOCK_ERROR_MS / 2;
  lastUntilMs = isSetBack ? untilMs : Math.max(untilMs, lastUntilMs + 1);
  return lastUntilMs;
}

/** Returns the Authorization header for a request to the given node. The request has no Idempotency-Key. */
export function authorizeAt(
  identity: Identity,
  id: string,
  method: string,
  target: string,
  body = '',
  nowMs = Date.now(),
): string {
  const terms = {
    method,
    target,
    gateway: id,
    key: '',
    untilMs: nextExpiryMs(nowMs),
    bodyHash: hashBytes(body),
  };
  return authorize(identity, terms);
}

/** Returns true if the header uses the Watershed scheme. Other schemes belong to proxies. */
export function isSigned(header: string | undefined): boolean {
  return header?.startsWith(`${SCHEME} `) === true;
}

/** Returns null if the header is malformed or not canonically encoded. */
export function readAuthorization(header: string | undefined): Authorization | null {
  const [, publicKey, until, bodyHash, signature] = FORM.exec(header ?? '') ?? [];
  if (publicKey === undefined || ![publicKey, signature!].every(isCanonical)) return null;
  return { publicKey, untilMs: Number(until), bodyHash: bodyHash!, signature: signature! };
}

/** The last base64url character can contain padding bits, which must be 0. */
function isCanonical(text: string): boolean {
  return Buffer.from(text, 'base64url').toString('base64url') === text;
}

/** Returns an error message if the request has expired or expires too far in the future, and otherwise null. */
export function findTimeError(untilMs: number, nowMs: number): string | null {
  const here = `the gateway's time is ${new Date(nowMs).toISOString()}`;
  const seconds = Math.ceil(Math.abs(untilMs - nowMs) / 1_000);
  if (untilMs <= nowMs)
    return `the request expired ${seconds} s ago: it is old, or the client's clock is behind; ${here}`;
  if (untilMs > nowMs + MAX_VALIDITY_MS)
    return `the request is valid for ${seconds} s, but the limit is ${MAX_VALIDITY_MS / 1_000} s: the client's clock may be ahead; ${here}`;
  return null;
}

/** Returns the text to sign, one field per line. This is unambiguous because HTTP forbids line breaks in the fields. */
export function textOf({ method, target, gateway, key, untilMs, bodyHash }: RequestTerms): string {
  return [method, target, gateway, key, untilMs, bodyHash].join('\n');
}
