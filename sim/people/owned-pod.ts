import type { Peer } from '../../core/kernel/peers.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { ConsentFlow } from './consent-flow.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import type { Dot } from '../../core/schema/pod-version.ts';
import {
  DEADLINE_EXCEEDED,
  ERROR_CODES,
  OK,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../core/schema/outcomes.ts';

export type PodAct = 'write' | 'read' | 'rule' | 'delete' | 'log';

/** One thing that somebody has asked of a pod, and what came of it. */
export interface PodRequest {
  readonly index: number;
  readonly pod: OwnedPod;
  readonly act: PodAct;
  /** Who asks: the owner, or somebody who reads. */
  readonly person: Peer;
  readonly n: number;
  /** Whether the owner wants it. */
  readonly isConsented: boolean;
  /** In which the owner has consented to it; null: in none. */
  readonly flow: ConsentFlow | null;
  /** By which of the owner's devices: a place in `contexts`. */
  readonly device: number;
  /** What a write brings. */
  content: Ref | null;
  policyVersion: number;
  /** The version of the policy that it is a step to bring into force; 0: none. */
  toward: number;
  kind: number;
  body: unknown;
  readonly askedUs: number;
  readonly dueUs: number;
  gateway: number;
  /** The gateways to which it has been said. */
  askedOf: Peer[];
  attempt: number;
  isFragile: boolean;
  /** −1 while it is open. */
  code: number;
  endedUs: number;
}

const DONE = {
  write: 'written',
  read: 'read',
  rule: 'policy set',
  delete: 'deletion asked for',
  log: 'log taken over',
} as const;

/** How it ended: by what was asked for, or by the error. */
export function endOf({ act, code, isFragile }: PodRequest): string {
  return code === OK ? `${DONE[act]}${isFragile ? ', fragile' : ''}` : ERROR_CODES[code];
}

/** A policy as its owner knows it. */
export interface OwnedPolicy {
  readonly document: PodPolicy;
  readonly askedUs: number;
  /** When the owner was told that it is in force; Infinity: not yet. */
  inForceUs: number;
}

/** A pod, as its owner sees it. */
export interface OwnedPod {
  readonly index: number;
  /** As people call it, `france/pod-3`. */
  readonly name: string;
  readonly group: number;
  readonly owner: Peer;
  readonly number: number;
  readonly id: string;
  /** By version, from 1. */
  readonly policies: OwnedPolicy[];
  readonly requests: PodRequest[];
  /** By device of the owner: the writes that it has seen. */
  readonly contexts: Dot[][];
  /** The number of the last withdrawal of all that others may do with it; 0: there was none. */
  revokedTo: number;
  /** Uses by others that the owner has taken over from hosts, and up to which receipt of each host. */
  readonly log: Receipt[];
  taken: readonly Dot[];
  /** When its deletion was first asked for, and when it was certified; Infinity: never. */
  deletedUs: number;
  certifiedUs: number;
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
    revokedTo: 0,
    log: [],
    taken: [],
    deletedUs: Infinity,
    certifiedUs: Infinity,
    open: null,
  };
}

/** What a request has only once it is made, said and answered. */
const UNSAID = {
  content: null,
  policyVersion: 0,
  kind: 0,
  body: null,
  gateway: 0,
  attempt: 0,
  isFragile: false,
  code: -1,
  endedUs: 0,
} as const;

export function createPodRequest(asked: Omit<PodRequest, keyof typeof UNSAID | 'askedOf'>): PodRequest {
  return Object.assign(asked, UNSAID, { askedOf: [] });
}

/** A read has no effect: nothing is in doubt when no answer comes. */
export function codeOfSilence({ act }: PodRequest): ErrorCode {
  return act === 'read' ? DEADLINE_EXCEEDED : UNKNOWN_OUTCOME;
}

/** What is to come of a request: a policy may take more than one step. */
export function aimOf({ act, toward }: PodRequest): PodAct {
  return toward > 0 ? 'rule' : act;
}
