import { RequestTable } from '../../kernel/request-table.ts';
import { flag, integer, list, own, peer, record, ref, text, upTo, type Of } from '../../kernel/shape.ts';
import { agreementKey } from '../../schema/key-kinds.ts';
import { ERROR_CODES } from '../../schema/outcomes.ts';
import { MAX_DETAIL } from '../../schema/request-bodies.ts';
import { MAX_KNOWN_HOSTS } from '../../schema/pod-records.ts';
import { peerHostsShape } from '../state.ts';
import { podId } from '../../schema/pod-terms.ts';
import { MAX_VERSIONS } from '../../schema/pod-version.ts';

/** How far a request has come: a host has it; a host is asked for a key; KEYS seals with it; KEYS opens what was found. */
export const AT_HOST = 0;
export const KEYING = 1;
export const SEALING = 2;
export const OPENING = 3;

/** A request about a pod that a gateway has taken to a pod host, or is about to. */
const pendingRequestShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  kind: integer,
  pod: podId,
  /** Who has it now, or NOBODY; and who has had it in this round. */
  asked: peer,
  tried: list(peer, MAX_KNOWN_HOSTS),
  tries: integer,
  /** Whether a host that was silent may have done it. */
  isDoubtful: flag,
  dueUs: integer,
  stage: upTo(OPENING),
  /** The question to KEYS under way, and what has been opened, in the order of versions. */
  asking: integer,
  opened: list(ref, MAX_VERSIONS),
  /** Why it was last refused; or that nobody has said anything yet. */
  code: upTo(ERROR_CODES.length - 1),
  detail: text(MAX_DETAIL),
  retryAfterUs: integer,
});
export type PendingRequest = Of<typeof pendingRequestShape>;

/** A gateway's client for pods: it takes the requests of owners to pod hosts. Null until somebody asks for a pod. */
export const podClientShape = record({
  peerHosts: peerHostsShape,
  pending: own(() => new RequestTable(pendingRequestShape)),
  /** What was asked, by key: a body. */
  bodies: own(() => new Bodies()),
  /** What was found and is being opened, or is a stray copy that waits for the next. */
  found: own(() => new Bodies()),
  /** What keys are wrapped with for this gateway; '': KEYS has not said so yet. */
  agreement: agreementKey,
  isAgreeing: flag,
  nextRenewUs: integer,
  /** Every pod host that this gateway has ever known, on disk; the STORE of it that is under way, 0: none, and how many it names. */
  circle: list(peer, MAX_KNOWN_HOSTS),
  circleStoring: integer,
  circleFlying: integer,
});
export type PodClient = Of<typeof podClientShape>;

/** Bodies of requests, by key. They never change and are shared with their senders. */
class Bodies {
  readonly byKey = new Map<number, unknown>();

  clone(): Bodies {
    const copy = new Bodies();
    for (const [key, body] of this.byKey) copy.byKey.set(key, body);
    return copy;
  }

  fold(): void {
    // Not folded: the requests that they belong to are.
  }
}

export function createPodClient(): PodClient {
  return {
    peerHosts: new Map(),
    pending: new RequestTable(pendingRequestShape),
    bodies: new Bodies(),
    found: new Bodies(),
    agreement: '',
    isAgreeing: false,
    nextRenewUs: 0,
    circle: [],
    circleStoring: 0,
    circleFlying: 0,
  };
}
