import {
  added,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  text,
  upTo,
  type Of,
  type Shape,
} from '../../kernel/shape.ts';
import { MAX_OPERATORS, operatorSignatureShape } from '../../schema/admission-documents.ts';
import { changeShape } from '../rules/changes.ts';
import { trackShape } from '../rules/tracks.ts';

/**
 * What operators, and the nodes that they have appointed as tellers, sign. Documents are merged by union: they may come in any order, by
 * any way, and more than once.
 */

/** The hash of a document's terms, which is its name. */
export const documentId = text(128);
const signature = text(256);

export const MAX_TRACKS = 16;
/** Changes that one proposal can make together. */
export const MAX_CHANGES = 8;
/** Options of one ballot, and so places in an order of preference. */
export const MAX_OPTIONS = 16;
/** Of what one electorate says about one question: two of each operator, if it contradicts itself. */
const MAX_SAID = 2 * MAX_OPERATORS;

/**
 * A node that counts for an operator, and the boot in which it was chosen: in that one it knows that it has never counted before, and has
 * nothing to remember.
 */
const seatShape = record({ operator: peer, teller: peer, boot: integer });

/** The operators of a cluster decide for it. Other scopes are in `scopes.ts`. */
export const CLUSTER = 'cluster';

const charterTerms = {
  /** Whose decisions it is about. */
  scope: text(64),
  /** The hash of the genesis record of the cluster; '' for other scopes. */
  genesis: documentId,
  wallUs: integer,
  /** The node that counts for each operator. */
  tellers: list(seatShape, MAX_OPERATORS),
  tracks: list(trackShape, MAX_TRACKS),
};
export const charterTermsShape = record(charterTerms);
/** All operators of the genesis record, or else all that it names, agree to decide by tracks from now on. It is the beginning of the cluster's chain of decisions. */
export const charterShape = record({
  ...charterTerms,
  signatures: list(operatorSignatureShape, MAX_OPERATORS),
});
export type Charter = Readonly<Of<typeof charterShape>>;

export const MAX_TITLE_BYTES = 256;
const proposalTerms = {
  /** The charter that began the chain. */
  chain: documentId,
  author: peer,
  track: text(32),
  title: text(MAX_TITLE_BYTES),
  changes: list(changeShape, MAX_CHANGES),
  /** When discussion begins. */
  wallUs: integer,
};
export const proposalTermsShape = record(proposalTerms);
export const proposalShape = record({ ...proposalTerms, signature });
export type Proposal = Readonly<Of<typeof proposalShape>>;

export const NO = 0;
export const YES = 1;
/** `[YES]`, `[NO]`, nothing for an abstention; of an election the places of candidates, the most preferred first. */
const choice = list(upTo(MAX_OPTIONS - 1), MAX_OPTIONS);
const ballotTerms = { proposal: documentId, operator: peer, choice };
export const ballotTermsShape = record(ballotTerms);
/** R8.2-2: it has no date and cannot be changed. Two different ones of one operator count for nobody. */
export const ballotShape = record({ ...ballotTerms, signature });
export type Ballot = Readonly<Of<typeof ballotShape>>;

const delegationTerms = {
  chain: documentId,
  operator: peer,
  /** Who votes for the operator where it does not; null: nobody any more. */
  to: optional(peer),
  /** The highest holds. */
  version: integer,
};
export const delegationTermsShape = record(delegationTerms);
export const delegationShape = record({ ...delegationTerms, signature });
export type Delegation = Readonly<Of<typeof delegationShape>>;

const appointmentTerms = {
  chain: documentId,
  operator: peer,
  teller: peer,
  boot: integer,
  /** The highest holds. */
  version: integer,
};
export const appointmentTermsShape = record(appointmentTerms);
/** An operator lets another node count for it. It does from the next entry of the chain. */
export const appointmentShape = record({ ...appointmentTerms, signature });
export type Appointment = Readonly<Of<typeof appointmentShape>>;

const pollTerms = {
  proposal: documentId,
  /** For whom the teller counts. */
  operator: peer,
  /** It is signed before the end, to tell a late swing. */
  isEarly: flag,
  /** When the teller signed it, by its clock. */
  wallUs: integer,
  /** All of a ballot and of a delegation but what they share, and their signatures, which stand in the entry. */
  ballots: list(record({ operator: peer, choice }), MAX_SAID),
  delegations: list(record({ operator: peer, to: optional(peer), version: integer }), MAX_SAID),
};
export const pollTermsShape = record(pollTerms);
/** Which ballots and delegations a teller has at a ballot's end. */
export const pollShape = record({ ...pollTerms, signature });
export type Poll = Readonly<Of<typeof pollShape>>;

export const OUTCOMES = ['passed', 'rejected', 'no quorum', 'extended'] as const;
export const PASSED = 0;
export const REJECTED = 1;
export const NO_QUORUM = 2;
export const EXTENDED = 3;

export const countShape = record({
  outcome: upTo(OUTCOMES.length - 1),
  /** Of ballots, those of whoever delegated included. */
  yes: integer,
  no: integer,
  abstained: integer,
  electorate: integer,
});
export type Count = Readonly<Of<typeof countShape>>;

/** The next entry of a chain: a proposal with all that it takes to count it again, or new tellers and nothing else. */
export const entryShape = record({
  chain: documentId,
  /** The charter has height 0. */
  height: integer,
  /** The entry before, or the charter. */
  before: documentId,
  proposal: optional(proposalShape),
  polls: list(pollShape, 2 * MAX_OPERATORS),
  ballots: list(ballotShape, MAX_SAID),
  delegations: list(delegationShape, MAX_SAID),
  appointments: list(appointmentShape, MAX_OPERATORS),
  count: optional(countShape),
  /** The median of the dates of its polls, or of what was appointed before. */
  wallUs: integer,
});
export type Entry = Readonly<Of<typeof entryShape>>;

/** How tellers agree on an entry, see closing.ts. Rounds begin with 0. */
const offerTerms = {
  chain: documentId,
  height: integer,
  round: integer,
  /** For whom its teller counts. */
  operator: peer,
  /** The round in which a quorum has prevoted for it; null: it is new. */
  validRound: optional(integer),
  entry: documentId,
};
export const offerTermsShape = record(offerTerms);
/** With the entry itself, of which `entry` is the name. */
export const offerShape = record({ ...offerTerms, content: entryShape, signature });
export type Offer = Readonly<Of<typeof offerShape>>;

const voteTerms = {
  chain: documentId,
  height: integer,
  round: integer,
  operator: peer,
  isPrecommit: flag,
  /** '': for none. */
  entry: text(128),
};
export const voteTermsShape = record(voteTerms);
export const voteShape = record({ ...voteTerms, signature });
export type Vote = Readonly<Of<typeof voteShape>>;

/** An entry, and the precommits of a quorum of tellers in one round: anybody can check it who knows the entry before. */
export const decisionShape = record({ entry: entryShape, votes: list(voteShape, MAX_OPERATORS) });
export type Decision = Readonly<Of<typeof decisionShape>>;

const resolutionTerms = { chain: documentId, height: integer, entry: documentId, operator: peer };
export const resolutionTermsShape = record(resolutionTerms);
/** R8.2-5: of two entries after one, an operator says which is to stand. */
export const resolutionShape = record({ ...resolutionTerms, signature });
export type Resolution = Readonly<Of<typeof resolutionShape>>;

/** Offers and votes that one height can have in sight. */
export const MAX_IN_SIGHT = 1_024;
const positionTerms = {
  chain: documentId,
  height: integer,
  operator: peer,
  /** The highest holds. */
  version: integer,
  /** The teller may have forgotten something, and asks the others where they are; or it answers, and all that follows is said. */
  isQuestion: flag,
  /** That of its node. */
  boot: integer,
  /** Where it is at that height, as its disk has it; names of all offers and votes that it has; and whose questions it has heard. */
  round: integer,
  has: list(documentId, MAX_IN_SIGHT),
  heard: list(record({ operator: peer, boot: integer, version: integer }), MAX_OPERATORS),
};
export const positionTermsShape = record(positionTerms);
/** What tellers ask one another: those in different clusters meet in documents only. */
export const positionShape = record({ ...positionTerms, signature });
export type Position = Readonly<Of<typeof positionShape>>;

/** What one can say at once about a proposal. */
export const MAX_COMMENT_BYTES = 1_000;
const commentTerms = { proposal: documentId, operator: peer, wallUs: integer, text: text(MAX_COMMENT_BYTES) };
export const commentTermsShape = record(commentTerms);
/** It counts for nothing: operators discuss a proposal before they vote, and after. */
export const commentShape = record({ ...commentTerms, signature });
export type Comment = Readonly<Of<typeof commentShape>>;

/** One of them. */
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
  position: added(positionShape),
  comment: added(commentShape),
} satisfies Record<string, Shape>);
export type GovernanceDocument = Readonly<Of<typeof documentShape>>;
