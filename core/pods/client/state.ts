import { RequestTable } from '../../kernel/request-table.ts';
import { payloadOf, type BodyOf, type Payload } from '../../kernel/payload.ts';
import { flag, integer, list, own, peer, record, ref, upTo, type Of } from '../../kernel/shape.ts';
import { agreementKey } from '../../schema/key-bodies.ts';
import type { PodRequestKind } from '../../schema/kinds.ts';
import { ERROR_CODES } from '../../schema/outcomes.ts';
import { MAX_DETAIL } from '../../schema/request-bodies.ts';
import { MAX_KNOWN_HOSTS, type PodFound } from '../../schema/pod-records.ts';
import { peerHostsShape } from '../base/state.ts';
import { podId } from '../../schema/pod-terms.ts';
import { MAX_VERSIONS } from '../../schema/pod-version.ts';
import { reasonShape } from '../../wording/reason-shape.ts';

/** Request stages: sent to a host, fetching a key, encrypting, decrypting. */
export const AT_HOST = 0;
export const FETCHING_KEY = 1;
export const ENCRYPTING = 2;
export const DECRYPTING = 3;

/** A pod request in progress at a gateway. */
const pendingRequestShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  kind: integer,
  pod: podId,
  /** The current host, or NOBODY. `tried` lists the hosts tried in this round. */
  asked: peer,
  tried: list(peer, MAX_KNOWN_HOSTS),
  /** The hosts that cannot take a write, and those that had no room for it in this round; see skipping.ts. */
  skipped: list(peer, MAX_KNOWN_HOSTS),
  full: list(peer, MAX_KNOWN_HOSTS),
  tries: integer,
  /** The number of tries that a host refused with NO_CAPABLE_NODE, e.g. because it lacks the data or its key. */
  misses: integer,
  /** True if a host may have applied the request without confirming it. */
  isDoubtful: flag,
  dueUs: integer,
  /** Until this time, the request's bytes count as moving between nodes. */
  movingUntilUs: integer,
  stage: upTo(DECRYPTING),
  /** Id of the pending KEYS request. `opened` holds the decrypted contents in version order. */
  asking: integer,
  opened: list(ref, MAX_VERSIONS),
  /** The last error, or the timeout error if no host has replied. */
  code: upTo(ERROR_CODES.length - 1),
  detail: reasonShape(MAX_DETAIL),
  retryAfterUs: integer,
});
export type PendingRequest = Of<typeof pendingRequestShape>;

/** An upload that has skipped some hosts. If it is forgotten, the client resends one chunk and then resumes. */
const detourShape = record({ origin: peer, boot: integer, n: integer, skipped: list(peer, MAX_KNOWN_HOSTS) });
export const MAX_DETOURS = 256;

/** The gateway's pod client, which forwards requests to pod hosts. It is created on first use. */
export const podClientShape = record({
  peerHosts: peerHostsShape,
  pending: own(() => new RequestTable(pendingRequestShape)),
  /** Request bodies, by request key. */
  bodies: own(() => new Bodies<BodyOf<PodRequestKind>>()),
  /** Results being decrypted, and replies waiting to be merged with the next host's reply. */
  found: own(() => new Bodies<PodFound>()),
  detours: list(detourShape, MAX_DETOURS),
  /** The public key that hosts use to wrap pod keys for this gateway. '' until KEYS reports it. */
  agreement: agreementKey,
  isAgreeing: flag,
  nextRenewUs: integer,
  /** Every pod host ever seen. `knownHostsWrite` is the id of this list's pending write, or 0; `knownHostsInWrite` is its length. */
  knownHosts: list(peer, MAX_KNOWN_HOSTS),
  knownHostsWrite: integer,
  knownHostsInWrite: integer,
});
export type PodClient = Of<typeof podClientShape>;

/** Immutable request bodies, shared with their senders. */
class Bodies<Body> {
  readonly byKey = new Map<number, Body>();

  clone(): Bodies<Body> {
    const copy = new Bodies<Body>();
    for (const [key, body] of this.byKey) copy.byKey.set(key, body);
    return copy;
  }

  fold(): void {
    // Bodies are left out of the digest, which covers their requests instead.
  }
}

/** Returns the message that a pending request forwards. */
export function pendingPayload(
  { bodies }: PodClient,
  { kind, key }: PendingRequest,
): Payload<PodRequestKind> {
  return payloadOf(kind as PodRequestKind, bodies.byKey.get(key)!);
}

export function createPodClient(): PodClient {
  return {
    peerHosts: new Map(),
    pending: new RequestTable(pendingRequestShape),
    bodies: new Bodies(),
    found: new Bodies(),
    detours: [],
    agreement: '',
    isAgreeing: false,
    nextRenewUs: 0,
    knownHosts: [],
    knownHostsWrite: 0,
    knownHostsInWrite: 0,
  };
}
