import { name } from './manifest.ts';
import { integer, list, optional, peer, record, text, upTo, type Of, inJsonAs } from '../kernel/shape.ts';
import { AUTHORISATIONS } from './authorisations.ts';
import { podId } from './pod-terms.ts';

/**
 * The documents by which a pod's owner consents to a use of its data (R6.2-4). Consent has two steps, or "locks": the
 * owner confirms understanding a proposal, and then decides on it. Every document is signed, dated and tied to its
 * pods, so any node may relay or repeat it.
 */

/** The kinds of data use. The numbers in this file appear on the wire and on disk, so they must never be reused. */
export const USES = ['reading', 'agent', 'compute'] as const;
export const READING_USE = 0;
export const AGENT_USE = 1;
export const COMPUTE_USE = 2;
/** The owner's possible replies at the first lock (ANSWERS) and the second (DECISIONS), from least to most strict. */
export const ANSWERS = ['understood', 'clarify', 'reject'] as const;
export const UNDERSTOOD = 0;
export const DECISIONS = ['execute', 'defer', 'modify', 'reject'] as const;
export const EXECUTE = 0;
export const EXPLICIT = 0;
export const STANDING = 1;
export const DELEGATED = 2;
export const EMERGENCY = 3;

export const MAX_PROPOSAL_PODS = 8;
/** The maximum lifetime of an authorisation after it is signed. */
export const MAX_CONSENT_US = 366 * 86_400_000_000;
export const words = text(128);
const signature = text(256);
export const hash = text(128);

/** The terms of a proposal to use pods. */
export const proposedShape = record({
  proposer: peer,
  /** The proposer's request number, and the round from 1. Answering a question or making a change starts a new round. */
  number: integer,
  round: integer,
  /** The kind of use: reading, an agent's steps, or a model run. */
  use: upTo(USES.length - 1),
  /** The plan hash for an agent, the model name for a model run, or '' for reading. */
  plan: words,
  /** The purpose, as text for the owner. Patterns match on it. */
  purpose: words,
  /** The pods to be used. Only versions written by `writtenByWallUs` are covered. */
  pods: list(podId, MAX_PROPOSAL_PODS),
  writtenByWallUs: integer,
  /** The regions in which the data will be used, as path prefixes. */
  regions: list(name, 4),
  /** The expiry time, and the maximum number of uses (0 means unlimited). */
  untilWallUs: integer,
  uses: integer,
  /** The answer to the owner's question from the previous round. */
  answer: words,
});
export type Proposed = Readonly<Of<typeof proposedShape>>;
const proposalShape = record({ terms: proposedShape, signature });
export type Proposal = Readonly<Of<typeof proposalShape>>;

/** A signed reply at one of the two locks. */
const wordShape = record({
  by: peer,
  /** Starts at 1 and rises with each later reply. */
  version: integer,
  decision: inJsonAs('said', upTo(DECISIONS.length - 1)),
  /** The kind of authorisation, if the reply grants one. */
  authorisation: upTo(AUTHORISATIONS.length - 1),
  /** The owner's question or requested change. */
  detail: words,
  /** For `execute`, the expiry of the consent. For `defer`, the time to ask again. */
  untilWallUs: integer,
  wallUs: integer,
  signature,
});
export type ConsentReply = Readonly<Of<typeof wordShape>>;

/** A proposal with the replies of one pod's owner. */
const consentRequestShape = record({
  proposal: proposalShape,
  understood: optional(wordShape),
  decided: optional(wordShape),
});
export type ConsentRequest = Readonly<Of<typeof consentRequestShape>>;

/** A pattern authorises matching proposals in advance: as a standing rule, through a delegate, or for emergencies. */
export const patternTermsShape = record({
  owner: peer,
  number: integer,
  authorisation: upTo(AUTHORISATIONS.length - 1),
  /** The allowed proposer; null means any that the delegate accepts. */
  proposer: optional(peer),
  /** The key that may authorise matching proposals. It cannot delegate further. For a standing rule it is the owner. */
  delegate: peer,
  use: upTo(USES.length - 1),
  purpose: words,
  pods: list(podId, MAX_PROPOSAL_PODS),
  untilWallUs: integer,
  uses: integer,
  wallUs: integer,
});
export type PatternTerms = Readonly<Of<typeof patternTermsShape>>;
/** A pattern with the owner's signatures for both locks. */
export const patternShape = record({
  terms: patternTermsShape,
  understood: signature,
  authorised: signature,
});
export type Pattern = Readonly<Of<typeof patternShape>>;

/** Withdraws consent. The target is a proposal or pattern hash, EVERYTHING, or '' for all that was signed by `wallUs`. */
const withdrawalShape = record({ target: hash, wallUs: integer, signature });
export type Withdrawal = Readonly<Of<typeof withdrawalShape>>;

/**
 * The withdrawal target that cancels all earlier authorisations from any of the owner's devices. Device clocks may
 * differ, so such a withdrawal's `wallUs` is a sequence number, not a date. A later pattern must carry that number, and
 * a later decision must have a higher version.
 */
export const WITHDRAW_ALL = 'everything';

/** The evidence of consent that accompanies a use. */
export const permissionShape = record({
  proposal: proposalShape,
  pattern: optional(patternShape),
  understood: optional(wordShape),
  decided: optional(wordShape),
});
export type Permission = Readonly<Of<typeof permissionShape>>;

export const FIRST_LOCK = 1;
export const SECOND_LOCK = 2;
export type Lock = typeof FIRST_LOCK | typeof SECOND_LOCK;

/** The limits on open requests per pod and per proposer. Merging the sides of a network partition may briefly exceed them. */
export const MAX_OPEN_CONSENT_REQUESTS = 16;
export const MAX_OPEN_PER_REQUESTER = 4;
export const MAX_OPEN_PATTERNS = 16;
/** Beyond this many individual withdrawals, the owner must withdraw everything at once. */
export const MAX_OPEN_WITHDRAWALS = 32;
const TIMES = 4;

/** The current consent documents of one pod. They are part of the metadata that every pod host of the cluster stores. */
export const consentLogShape = record({
  matters: list(consentRequestShape, TIMES * MAX_OPEN_CONSENT_REQUESTS),
  patterns: list(patternShape, TIMES * MAX_OPEN_PATTERNS),
  withdrawals: list(withdrawalShape, TIMES * MAX_OPEN_WITHDRAWALS),
  /** The latest withdrawal of all consent. */
  all: optional(withdrawalShape),
});
export type ConsentLog = Readonly<Of<typeof consentLogShape>>;
export const EMPTY_CONSENT_LOG: ConsentLog = { matters: [], patterns: [], withdrawals: [], all: null };
