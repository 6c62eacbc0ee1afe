import type { Peer } from '../../../core/kernel/peers.ts';
import type { BodyFor } from '../../../core/kernel/payload.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import type { PodRequestKind } from '../../../core/schema/kinds.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';
import type { PodFound, Receipt } from '../../../core/schema/pod-records.ts';
import type { Dot, Version } from '../../../core/schema/pod-version.ts';
import {
  DEADLINE_EXCEEDED,
  ERROR_CODES,
  OK,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import type { Reason } from '../../../core/wording/reason.ts';

export type PodAction = 'write' | 'read' | 'rule' | 'delete' | 'log';

export interface PodRequest {
  readonly index: number;
  readonly pod: OwnedPod;
  readonly act: PodAction;
  /** The requester: the owner or another reader. */
  readonly person: Peer;
  readonly n: number;
  readonly isConsented: boolean;
  /** The consent flow that authorised the request, if any. */
  readonly flow: ConsentFlow | null;
  /** The owner's device, as an index into `contexts`. */
  readonly device: number;
  /** A write's whole content, or its last chunk. */
  content: Ref | null;
  /** The chunks before `content`. */
  chunks: readonly Ref[];
  /** The owner abandons the upload once a host has this many chunks. */
  abandonsAt: number;
  /** The writes that the device had last read or made, which this write replaces. */
  parents: readonly PodRequest[];
  /** The upload or download of the chunks, if the request has needed one. */
  transfer: Transfer | null;
  policyVersion: number;
  /** The policy version that this request helps to bring into force, or 0. */
  toward: number;
  kind: PodRequestKind;
  /** Null until the request is sent. */
  body: BodyFor<PodRequestKind> | null;
  readonly askedUs: number;
  /** The deadline of the request, or of the current call in its transfer. */
  dueUs: number;
  gateway: number;
  /** The gateways tried so far. */
  askedOf: Peer[];
  attempt: number;
  isFragile: boolean;
  mayBeStale: boolean;
  /** The hash of the last chunk of each version that a read returned. */
  found: readonly string[];
  /** −1 while the request is open. */
  code: number;
  /** The explanation of a refusal, or what a successful reply reported as not done. Otherwise ''. */
  reason: Reason;
  endedUs: number;
}

/** A call that moves one chunk. It has its own request id. */
interface ChunkCall {
  readonly n: number;
  readonly index: number;
  /** The version that a download takes the chunk from. */
  readonly version: Version | null;
  readonly body: BodyFor<PodRequestKind>;
  gateway: number;
  attempt: number;
}

interface Transfer {
  /** Null during the final write. */
  call: ChunkCall | null;
  calls: number;
  /** When the current call was first sent. */
  sinceUs: number;
  /** The number of rewinds and repeated final writes. */
  setbacks: number;
  /** True if a call went unanswered, so that a gateway may still be working on it. */
  wasRetried: boolean;
  /** The reply that a download completes, and the hashes of the versions received so far. */
  readonly reply: PodFound | null;
  readonly hashes: string[];
}

const DONE = {
  write: 'written',
  read: 'read',
  rule: 'policy set',
  delete: 'deletion asked for',
  log: 'log taken over',
} as const;

export function endOf({ act, code, isFragile }: PodRequest): string {
  return code === OK ? `${DONE[act]}${isFragile ? ', fragile' : ''}` : ERROR_CODES[code];
}

export interface OwnedPolicy {
  readonly document: PodPolicy;
  readonly askedUs: number;
  /** When the owner learned that the policy is in force, or Infinity. */
  inForceUs: number;
}

export interface OwnedPod {
  readonly index: number;
  /** Display name, e.g. `france/pod-3`. */
  readonly name: string;
  readonly group: number;
  readonly owner: Peer;
  readonly number: number;
  readonly id: string;
  /** Index 0 holds version 1. */
  readonly policies: OwnedPolicy[];
  readonly requests: PodRequest[];
  /** The version vector of each of the owner's devices. */
  readonly contexts: Dot[][];
  /** The writes that each device has last read or made. */
  readonly latest: (readonly PodRequest[])[];
  /** The number of the latest blanket consent withdrawal, or 0. */
  revokedTo: number;
  /** The access receipts that the owner has fetched. `taken` has the last receipt from each host. */
  readonly log: Receipt[];
  taken: readonly Dot[];
  /** When deletion was first requested, and when it was certified. Infinity until then. */
  deletedUs: number;
  certifiedUs: number;
  /** The nodes that the latest reply to a deletion named as not having confirmed it. */
  unconfirmed: readonly Peer[];
  open: PodRequest | null;
}

export function createPod(
  who: Pick<OwnedPod, 'index' | 'name' | 'group' | 'owner' | 'number' | 'id'>,
): OwnedPod {
  return {
    ...who,
    policies: [],
    requests: [],
    contexts: [[], []],
    latest: [[], []],
    revokedTo: 0,
    log: [],
    taken: [],
    deletedUs: Infinity,
    certifiedUs: Infinity,
    unconfirmed: [],
    open: null,
  };
}

const REQUEST_DEFAULTS = {
  content: null,
  chunks: [],
  abandonsAt: Infinity,
  parents: [],
  transfer: null,
  mayBeStale: false,
  policyVersion: 0,
  body: null,
  gateway: 0,
  attempt: 0,
  isFragile: false,
  found: [],
  code: -1,
  reason: '',
  endedUs: 0,
} as const;

export function createPodRequest(
  asked: Omit<PodRequest, keyof typeof REQUEST_DEFAULTS | 'askedOf'>,
): PodRequest {
  return Object.assign(asked, REQUEST_DEFAULTS, { askedOf: [] });
}

/** Returns the error code for a timeout. A read has no side effects, so its outcome is never unknown. */
export function timeoutCodeOf({ act }: PodRequest): ErrorCode {
  return act === 'read' ? DEADLINE_EXCEEDED : UNKNOWN_OUTCOME;
}

/** Returns a request's overall goal. Changing a policy can take several requests. */
export function goalOf({ act, toward }: PodRequest): PodAction {
  return toward > 0 ? 'rule' : act;
}
