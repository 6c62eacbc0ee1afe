import {
  addedField,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  sinceVersion,
  text,
  upTo,
  type Of,
  type Shape,
  inJsonAs,
} from '../../kernel/shape.ts';
import { MAX_OPERATORS, operatorSignatureShape } from '../../schema/admission-documents.ts';
import { changeShape } from './changes.ts';
import { trackShape } from './tracks.ts';

/** Documents signed by operators and their validators. They are merged by set union, in any order. */

/** The hash of a document's terms. The code calls it the document's name. */
export const documentId = text(128);
const signature = text(256);

export const MAX_TRACKS = 16;
export const MAX_CHANGES = 8;
export const MAX_OPTIONS = 16;
/** Two per operator, to leave room for contradictory documents. */
const MAX_EVIDENCE = 2 * MAX_OPERATORS;

/** An operator's validator. It needs no consensus recovery during `boot`, the boot in which it was appointed. */
const seatShape = record({ operator: peer, validator: inJsonAs('teller', peer), boot: integer });

/** The scope in which a cluster's own operators decide. See scopes.ts for the others. */
export const CLUSTER = 'cluster';

const councilShape = record({
  /** The cluster of each founding seat, in the order of `validators`. */
  clusters: list(text(64), MAX_OPERATORS),
  /** The number of seats that review a model version, and of implementations that an RFC needs. */
  reviewers: upTo(MAX_OPERATORS),
  implementations: upTo(MAX_OPERATORS),
});
/** The terms of a council in which each cluster appoints one seat (R8.2-11). Other charters have none. */
export type CouncilTerms = Readonly<Of<typeof councilShape>>;

const charterTerms = {
  scope: text(64),
  /** Hash of the cluster's genesis record, or '' for other scopes. */
  genesis: documentId,
  wallUs: integer,
  validators: inJsonAs('tellers', list(seatShape, MAX_OPERATORS)),
  tracks: list(trackShape, MAX_TRACKS),
};
export const charterTermsShape = record({ ...charterTerms, council: addedField(councilShape) });
/** Starts a decision log. A cluster's charter needs all genesis operators' signatures; others need all listed operators'. */
export const charterShape = record({
  ...charterTerms,
  signatures: list(operatorSignatureShape, MAX_OPERATORS),
  council: addedField(councilShape),
});
export type Charter = Readonly<Of<typeof charterShape>>;

export const MAX_TITLE_BYTES = 256;
const proposalTerms = {
  /** Hash of the log's charter. */
  chain: documentId,
  author: peer,
  track: text(32),
  title: text(MAX_TITLE_BYTES),
  changes: list(changeShape, MAX_CHANGES),
  /** Start of the discussion period. */
  wallUs: integer,
};
export const proposalTermsShape = record(proposalTerms);
const proposalShape = record({ ...proposalTerms, signature });
export type Proposal = Readonly<Of<typeof proposalShape>>;

export const NO = 0;
export const YES = 1;
/** `[YES]`, `[NO]`, or empty to abstain. In an election, candidate indices in order of preference. */
const choice = list(upTo(MAX_OPTIONS - 1), MAX_OPTIONS);
const ballotTerms = { proposal: documentId, operator: peer, choice };
export const ballotTermsShape = record(ballotTerms);
/** A ballot has no date and is final. Two different ballots from one operator cancel each other (R8.2-2). */
const ballotShape = record({ ...ballotTerms, signature });
export type Ballot = Readonly<Of<typeof ballotShape>>;

const delegationTerms = {
  chain: documentId,
  operator: peer,
  /** The delegate, which votes if the operator does not. Null ends the delegation. */
  to: optional(peer),
  /** The highest version wins. */
  version: integer,
};
export const delegationTermsShape = record(delegationTerms);
const delegationShape = record({ ...delegationTerms, signature });
export type Delegation = Readonly<Of<typeof delegationShape>>;

const appointmentTerms = {
  chain: documentId,
  operator: peer,
  validator: inJsonAs('teller', peer),
  boot: integer,
  /** The highest version wins. */
  version: integer,
};
export const appointmentTermsShape = record(appointmentTerms);
/** Appoints an operator's new validator, effective once it is recorded in the log. */
const appointmentShape = record({ ...appointmentTerms, signature });
export type Appointment = Readonly<Of<typeof appointmentShape>>;

const pollTerms = {
  proposal: documentId,
  /** The operator that the validator represents. */
  operator: peer,
  /** True for a poll signed shortly before voting ends. It is used to detect a last-minute change of the lead. */
  isEarly: flag,
  /** Signing time, by the validator's clock. */
  wallUs: integer,
  /** Abbreviated ballots and delegations. The log entry supplies their signatures where needed. */
  ballots: list(record({ operator: peer, choice }), MAX_EVIDENCE),
  delegations: list(record({ operator: peer, to: optional(peer), version: integer }), MAX_EVIDENCE),
};
export const pollTermsShape = record(pollTerms);
/** A validator's signed list of the ballots and delegations that it had when a vote ended. */
const pollShape = record({ ...pollTerms, signature });
export type Poll = Readonly<Of<typeof pollShape>>;

export const OUTCOMES = ['passed', 'rejected', 'no quorum', 'extended'] as const;
export const PASSED = 0;
export const REJECTED = 1;
export const NO_QUORUM = 2;
export const EXTENDED = 3;

const countShape = record({
  outcome: upTo(OUTCOMES.length - 1),
  /** Vote counts, including delegated votes. */
  yes: integer,
  no: integer,
  abstained: integer,
  electorate: integer,
});
export type Count = Readonly<Of<typeof countShape>>;

/** A log entry: either a proposal with the evidence needed to recount it, or only validator appointments. */
export const entryShape = record({
  chain: documentId,
  /** The charter has height 0. */
  height: integer,
  /** Hash of the previous entry or the charter. */
  before: documentId,
  proposal: optional(proposalShape),
  polls: list(pollShape, 2 * MAX_OPERATORS),
  ballots: list(ballotShape, MAX_EVIDENCE),
  delegations: list(delegationShape, MAX_EVIDENCE),
  appointments: list(appointmentShape, MAX_OPERATORS),
  count: optional(countShape),
  /** The median time of the entry's polls. Without polls, the time of the previous entry. */
  wallUs: integer,
  /** For an entry that operators sign instead of their validators, when they drafted it; see log/continuation.ts. */
  continuedWallUs: addedField(integer),
});
export type Entry = Readonly<Of<typeof entryShape>>;

/** A consensus proposal; see consensus.ts. Rounds start at 0. */
const offerTerms = {
  chain: documentId,
  height: integer,
  round: integer,
  /** The operator that the validator represents. */
  operator: peer,
  /** The round in which a quorum prevoted this entry, or null for a new entry. */
  validRound: optional(integer),
  entry: documentId,
};
export const offerTermsShape = record(offerTerms);
/** `content` is the entry whose hash is `entry`. */
const offerShape = record({ ...offerTerms, content: entryShape, signature });
export type Offer = Readonly<Of<typeof offerShape>>;

const voteTerms = {
  chain: documentId,
  height: integer,
  round: integer,
  operator: peer,
  isPrecommit: flag,
  /** '' for a nil vote. */
  entry: text(128),
};
export const voteTermsShape = record(voteTerms);
const voteShape = record({ ...voteTerms, signature });
export type Vote = Readonly<Of<typeof voteShape>>;

/** An entry with a quorum of precommits from one round. Anyone with the preceding log can verify it. */
export const decisionShape = record({ entry: entryShape, votes: list(voteShape, MAX_OPERATORS) });
export type Decision = Readonly<Of<typeof decisionShape>>;

export const endorsementTermsShape = record({ vote: voteTermsShape });
/** One operator's precommit for a continuation, signed with the operator's own key (R8.2-12). */
const endorsementShape = record({ vote: voteShape, entry: entryShape });
export type Endorsement = Readonly<Of<typeof endorsementShape>>;

export const MAX_HEADS = 16;
const MAX_ATTEMPTS = 128;
const heads = list(documentId, MAX_HEADS);
/** An attempt to settle a fork: the entry to keep, a round, and each branch's last entry; see log/settlement.ts. */
const attemptShape = record({ entry: documentId, round: integer, heads });
export type Attempt = Readonly<Of<typeof attemptShape>>;

const choiceShape = record({
  /** Hash of the last entry before the fork. */
  before: documentId,
  round: integer,
  heads,
  /** False if the operator only promises to sign no earlier attempt for another branch. */
  isSigned: flag,
  /** The attempts for other branches that the operator has already signed. */
  signedOthers: list(attemptShape, MAX_ATTEMPTS),
});
const resolutionTerms = {
  chain: documentId,
  height: integer,
  entry: documentId,
  operator: peer,
  /** Without it, the resolution counts only if all voters from before the fork have signed such a one. */
  choice: sinceVersion(2, choiceShape),
};
export const resolutionTermsShape = record(resolutionTerms);
/** An operator's choice between two conflicting entries at one height (R8.2-5). */
const resolutionShape = record({ ...resolutionTerms, signature });
export type Resolution = Readonly<Of<typeof resolutionShape>>;

/** Maximum offers and votes that a recovery answer can list. */
export const MAX_LISTED_VOTES = 1_024;
const positionTerms = {
  chain: documentId,
  height: integer,
  operator: peer,
  /** The highest version wins. */
  version: integer,
  /** True for a recovery question. `round`, `has` and `heard` are used only in answers. */
  isQuestion: flag,
  /** The boot count of the validator's node. */
  boot: integer,
  /** The validator's stored round. `has` lists its offers and votes, and `heard` the questions being answered. */
  round: integer,
  has: list(documentId, MAX_LISTED_VOTES),
  heard: list(record({ operator: peer, boot: integer, version: integer }), MAX_OPERATORS),
};
export const positionTermsShape = record(positionTerms);
/** A recovery question or answer; see recovery.ts. */
const positionShape = record({ ...positionTerms, signature });
export type Position = Readonly<Of<typeof positionShape>>;

export const MAX_COMMENT_BYTES = 1_000;
const commentTerms = { proposal: documentId, operator: peer, wallUs: integer, text: text(MAX_COMMENT_BYTES) };
export const commentTermsShape = record(commentTerms);
/** A discussion comment, before or after the vote. It does not affect the outcome. */
const commentShape = record({ ...commentTerms, signature });
export type Comment = Readonly<Of<typeof commentShape>>;

/** A governance document. Exactly one field is set. */
export const documentShape = record({
  charter: optional(charterShape),
  proposal: optional(proposalShape),
  ballot: optional(ballotShape),
  delegation: optional(delegationShape),
  appointment: optional(appointmentShape),
  poll: optional(pollShape),
  offer: optional(offerShape),
  vote: optional(voteShape),
  decision: optional(decisionShape),
  resolution: optional(resolutionShape),
  position: addedField(positionShape),
  comment: addedField(commentShape),
  endorsement: addedField(endorsementShape),
} satisfies Record<string, Shape>);
export type GovernanceDocument = Readonly<Of<typeof documentShape>>;
