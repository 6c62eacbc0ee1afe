import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, optional, peer, record, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { documentId, offerTermsShape, voteTermsShape, type Vote } from '../documents/documents.ts';
import { maxByzantine } from './quorum.ts';
import { NONE, VoteGroups, type OfferTerms } from './vote-groups.ts';

/**
 * Tendermint consensus on one height of the decision log (R8.2-5). See Buchman, Kwon and Milosevic, "The latest gossip
 * on BFT consensus", arXiv 1807.04938, algorithm 1. Documents call a validator a teller, and a Tendermint proposal an
 * offer.
 *
 * Safety: suppose that a quorum precommits entry A in round r, and take the first later round in which a quorum
 * prevotes another entry B. The two quorums share a correct validator, which locked A when it precommitted. Only a
 * quorum of prevotes for another entry after round r releases that lock, and no such quorum exists yet. So that
 * validator cannot have prevoted B, which is a contradiction.
 *
 * Recovery: a validator V that may have lost its lock signs only nil votes, which advance rounds but contradict
 * nothing. V first collects the state of a quorum, counting itself. If V ever voted for an entry in round r, some
 * member of that quorum has reached at least round r - 1. So V cannot have voted in round `entriesFrom`, two after the
 * latest round reported. V then collects the state of a quorum that has reached `entriesFrom`, whose members will never
 * precommit in an earlier round. If V's old precommit could still help to decide A, one of those members has
 * precommitted A and sends the prevotes, so V locks A again.
 *
 * Recovery is safe while Byzantine and recovering validators together are fewer than a third. With up to three
 * operators, it is safe if no validator is Byzantine and only one at a time loses its state.
 *
 * Differences from the paper: votes name an entry by hash and count without the offer. The valid value is derived from
 * the votes, so late votes count. The proposer also times out, because it may have nothing to offer. To skip rounds,
 * the validators that are ahead need not all be in the same round.
 */

export const OFFER = 0;
const PREVOTE = 1;
export const PRECOMMIT = 2;

const answerShape = record({ operator: peer, round: integer });

/** A validator's consensus state for its current height. */
export const consensusShape = record({
  height: integer,
  round: integer,
  /** The last step that the validator took in this round. */
  step: upTo(PRECOMMIT),
  /** The last entry that the validator precommitted, and in which round. */
  locked: optional(record({ entry: documentId, round: integer })),
  /** Step and round timeouts, by the monotonic clock. */
  stepEndsUs: optional(integer),
  roundEndsUs: optional(integer),
  /** Offers and votes to sign and send once this state is on disk. They are removed once they are in the archive. */
  offers: list(offerTermsShape, 2),
  votes: list(voteTermsShape, 4),
  /** True if the validator knows every lock from its earlier votes at this height. False during recovery. */
  isWhole: flag,
  /** The first round in which the validator may vote for entries, and the first height that is new to it. Null if unknown. */
  entriesFrom: optional(integer),
  wholeFrom: optional(integer),
  /** During recovery: the operators that have sent all their documents since this boot, and their rounds. */
  answers: list(answerShape, MAX_OPERATORS),
});
export type ConsensusState = Readonly<Of<typeof consensusShape>>;
type Draft = Of<typeof consensusShape>;

/** The input to consensus. Offers and votes belong to this height and are verified, but a restart may lose them. */
export interface ConsensusInput {
  readonly chain: string;
  /** Sorted by rank, so all validators have the same order. */
  readonly operators: readonly Peer[];
  /** The operator that this validator represents. */
  readonly self: Peer;
  readonly offers: readonly OfferTerms[];
  readonly votes: readonly Vote[];
  /** Hash of the entry that this validator would offer. */
  readonly entry: string | null;
  /** Returns null if the entry has not arrived yet. */
  isValid(entry: string): boolean | null;
  /** Step timeout in round 0. It grows by `growthUs` each round. */
  readonly waitUs: number;
  readonly growthUs: number;
}

export interface Progress {
  readonly consensus: ConsensusState;
  /** The decided entry and the precommits that prove it. */
  readonly decided: { readonly entry: string; readonly votes: readonly Vote[] } | null;
  /** The operators to ask for their round and documents during recovery. */
  readonly ask: readonly Peer[];
  readonly wakeAtUs: number;
}

/** Starts a height. `wholeFrom` is the previous height's value, null after state loss, or 0 for a new validator. */
export function beginHeight(height: number, wholeFrom: number | null): ConsensusState {
  const hasRecovered = wholeFrom !== null && height >= wholeFrom;
  return {
    height,
    round: 0,
    step: OFFER,
    locked: null,
    stepEndsUs: null,
    roundEndsUs: null,
    offers: [],
    votes: [],
    isWhole: hasRecovered,
    entriesFrom: hasRecovered ? 0 : null,
    wholeFrom,
    answers: [],
  };
}

/**
 * Returns true if a restarted validator trusts its possibly stale disk instead of running recovery. With fewer than
 * four operators it does, because recovery would have to wait for every other validator.
 */
export function trustsDisk(operators: number): boolean {
  return operators <= 3;
}

export function resumeHeight(consensus: ConsensusState, operators: number): ConsensusState {
  const awake = { ...consensus, stepEndsUs: null, roundEndsUs: null };
  if (trustsDisk(operators) && consensus.isWhole) return awake;
  return { ...awake, isWhole: false, entriesFrom: null, wholeFrom: null, answers: [] };
}

/** Records a recovery answer once all its documents have arrived. `round` is the sender's stored round, or 0. */
export function addRecoveryAnswer(consensus: ConsensusState, operator: Peer, round: number): ConsensusState {
  if (consensus.isWhole) return consensus;
  const others = consensus.answers.filter((answer) => answer.operator !== operator);
  return { ...consensus, answers: [...others, { operator, round }] };
}

/** Advances consensus. The caller must store the new state before it signs offers and votes or reveals the round. */
export function advanceHeight(before: ConsensusState, input: ConsensusInput, nowUs: number): Progress {
  const groups = new VoteGroups(input.operators, input.offers, input.votes);
  const carried = groups.carried(true).find(({ entry }) => input.isValid(entry) === true);
  if (carried !== undefined) {
    const decided = { entry: carried.entry, votes: groups.proofOf(carried.round, carried.entry) };
    return { consensus: before, decided, ask: [], wakeAtUs: NEVER_US };
  }
  const consensus: Draft = { ...before };
  recover(consensus, input, groups);
  const isDeciding = isAnythingToDecide(input);
  if (isDeciding) {
    advanceRounds(consensus, input, groups, nowUs);
    replaceLostVotes(consensus, input);
    if (consensus.step === OFFER) offerAndPrevote(consensus, input, groups, nowUs);
    if (consensus.step === PREVOTE) precommit(consensus, input, groups, nowUs);
  }
  dropSigned(consensus, input);
  const { stepEndsUs, roundEndsUs } = consensus;
  const wakeAtUs = isDeciding ? Math.min(stepEndsUs ?? NEVER_US, roundEndsUs ?? NEVER_US) : NEVER_US;
  return { consensus, decided: null, ask: operatorsToAsk(consensus, input, groups), wakeAtUs };
}

/** Rounds run only if a valid entry exists. Otherwise one Byzantine vote would keep all validators busy forever. */
function isAnythingToDecide({ entry, offers, isValid }: ConsensusInput): boolean {
  return entry !== null || offers.some((offer) => isValid(offer.entry) === true);
}

/** Returns the number of answers that recovery needs: a quorum minus one, or all others for up to three operators. */
function answersNeeded({ operators }: ConsensusInput): number {
  return operators.length - 1 - maxByzantine(operators.length);
}

function recover(consensus: Draft, input: ConsensusInput, groups: VoteGroups): void {
  if (consensus.isWhole) return;
  const needed = answersNeeded(input);
  const answers = consensus.answers.filter(({ operator }) => isOther(input, operator));
  if (consensus.entriesFrom === null) {
    if (answers.length < needed) return;
    const shared = groups.sharedRound();
    const latest = groups.isQuorum(shared, true) ? shared + 1 : shared;
    consensus.entriesFrom = Math.max(consensus.round, latest) + 2;
    // The other validators may be one height behind the height that this validator had reached before it lost its
    // state.
    consensus.wholeFrom ??= consensus.height + 2;
  }
  const { entriesFrom } = consensus;
  if (answers.filter(({ round }) => round >= entriesFrom).length < needed) return;
  consensus.isWhole = true;
  consensus.answers = [];
  const [latest] = groups.carried(false);
  if (latest !== undefined && latest.round >= (consensus.locked?.round ?? 0)) consensus.locked = latest;
}

function isOther({ operators, self }: ConsensusInput, operator: Peer): boolean {
  return operator !== self && operators.includes(operator);
}

/** Returns the operators that have not answered, or that have reached `entriesFrom` since they answered. */
function operatorsToAsk(consensus: Draft, input: ConsensusInput, { latest }: VoteGroups): Peer[] {
  if (consensus.isWhole) return [];
  const from = consensus.entriesFrom;
  return input.operators.filter((operator) => {
    if (operator === input.self) return false;
    const answer = consensus.answers.find((one) => one.operator === operator);
    if (answer === undefined) return true;
    return from !== null && answer.round < from && (latest.get(operator) ?? 0) >= from;
  });
}

function advanceRounds(consensus: Draft, input: ConsensusInput, groups: VoteGroups, nowUs: number): void {
  const shared = groups.sharedRound();
  if (shared > consensus.round) beginRound(consensus, shared);
  if (!groups.isQuorum(consensus.round, true)) return;
  consensus.roundEndsUs ??= nowUs + timeoutOf(consensus, input);
  if (nowUs >= consensus.roundEndsUs) beginRound(consensus, consensus.round + 1);
}

function beginRound(consensus: Draft, round: number): void {
  consensus.round = round;
  consensus.step = OFFER;
  consensus.stepEndsUs = null;
  consensus.roundEndsUs = null;
}

function timeoutOf({ round }: Draft, { waitUs, growthUs }: ConsensusInput): number {
  return waitUs + round * growthUs;
}

function offerAndPrevote(consensus: Draft, input: ConsensusInput, groups: VoteGroups, nowUs: number): void {
  consensus.stepEndsUs ??= nowUs + timeoutOf(consensus, input);
  if (!votesForEntries(consensus)) return vote(consensus, input, PREVOTE, NONE);
  if (proposerOf(consensus, input) === input.self) offer(consensus, input, groups);
  const choice = choose(consensus, input, groups);
  if (choice !== null) vote(consensus, input, PREVOTE, choice);
  else if (nowUs >= consensus.stepEndsUs) vote(consensus, input, PREVOTE, NONE);
}

function votesForEntries({ isWhole, entriesFrom, round }: Draft): boolean {
  return isWhole && entriesFrom !== null && round >= entriesFrom;
}

function proposerOf({ height, round }: Draft, { operators }: ConsensusInput): Peer {
  return operators[(height + round) % operators.length];
}

function offer(consensus: Draft, input: ConsensusInput, groups: VoteGroups): void {
  const { chain, self } = input;
  const { height, round } = consensus;
  const isOwn = (one: OfferTerms): boolean => one.operator === self && one.round === round;
  if (consensus.offers.some(isOwn) || input.offers.some(isOwn)) return;
  const valid = groups.carried(false).find((one) => one.round < round && input.isValid(one.entry) === true);
  const entry = valid?.entry ?? input.entry;
  if (entry === null) return;
  const terms = { chain, height, round, operator: self, validRound: valid?.round ?? null, entry };
  consensus.offers = [...consensus.offers, terms];
}

/** Returns the entry to prevote, NONE if no offer is acceptable, or null if the validator must wait for more input. */
function choose(consensus: Draft, input: ConsensusInput, groups: VoteGroups): string | null {
  const proposer = proposerOf(consensus, input);
  const offers = input.offers.filter((one) => one.round === consensus.round && one.operator === proposer);
  const verdicts = offers.map((one) => checkOffer(one, consensus, input, groups));
  const good = offers.filter((_, i) => verdicts[i] === true).map(({ entry }) => entry);
  // If a Byzantine proposer made several offers, choose one independently of arrival order.
  if (good.length > 0) return good.reduce((least, entry) => (entry < least ? entry : least));
  return offers.length === 0 || verdicts.includes(null) ? null : NONE;
}

function checkOffer(
  { entry, validRound, round }: OfferTerms,
  { locked }: Draft,
  { isValid }: ConsensusInput,
  groups: VoteGroups,
): boolean | null {
  const isEntryValid = isValid(entry);
  if (isEntryValid !== true) return isEntryValid;
  if (validRound === null) return locked === null || locked.entry === entry;
  if (validRound >= round) return false;
  if (!groups.isQuorum(validRound, false, entry)) return null;
  return locked === null || locked.entry === entry || locked.round <= validRound;
}

function precommit(consensus: Draft, input: ConsensusInput, groups: VoteGroups, nowUs: number): void {
  const { round } = consensus;
  const carried = groups
    .carried(false)
    .find((one) => one.round === round && input.isValid(one.entry) === true);
  if (carried !== undefined && votesForEntries(consensus)) {
    consensus.locked = carried;
    return vote(consensus, input, PRECOMMIT, carried.entry);
  }
  if (groups.isQuorum(round, false, NONE)) return vote(consensus, input, PRECOMMIT, NONE);
  if (!groups.isQuorum(round, false)) return;
  consensus.stepEndsUs ??= nowUs + timeoutOf(consensus, input);
  if (nowUs >= consensus.stepEndsUs) vote(consensus, input, PRECOMMIT, NONE);
}

function vote(consensus: Draft, { chain, self }: ConsensusInput, step: number, entry: string): void {
  const { height, round } = consensus;
  const terms = { chain, height, round, operator: self, isPrecommit: step === PRECOMMIT, entry };
  consensus.votes = [...consensus.votes, terms];
  consensus.step = step;
  consensus.stepEndsUs = null;
}

/**
 * Votes nil in each step of this round whose vote is lost. A full disk can refuse a signed vote and accept the next
 * consensus state. After a crash, nobody may have that vote, and a round that needs it for a quorum would never end.
 * A nil vote is safe whatever the lost vote was, as in recovery: it decides nothing and releases no lock.
 */
function replaceLostVotes(consensus: Draft, { chain, self, votes }: ConsensusInput): void {
  const { height, round } = consensus;
  for (let step = PREVOTE; step <= consensus.step; step++) {
    const isPrecommit = step === PRECOMMIT;
    const isOwn = (one: Draft['votes'][number]): boolean =>
      one.operator === self && one.round === round && one.isPrecommit === isPrecommit;
    if (consensus.votes.some(isOwn) || votes.some(isOwn)) continue;
    consensus.votes = [
      ...consensus.votes,
      { chain, height, round, operator: self, isPrecommit, entry: NONE },
    ];
  }
}

/** Drops pending offers and votes that are already in the archive or older than the previous round. */
function dropSigned(consensus: Draft, { offers, votes, self }: ConsensusInput): void {
  const isRecent = ({ round }: { readonly round: number }): boolean => round >= consensus.round - 1;
  consensus.offers = consensus.offers.filter(
    (own) => isRecent(own) && !offers.some((one) => one.operator === self && one.round === own.round),
  );
  consensus.votes = consensus.votes.filter(
    (own) =>
      isRecent(own) &&
      !votes.some(
        (one) =>
          one.operator === self &&
          one.round === own.round &&
          one.isPrecommit === own.isPrecommit &&
          one.entry === own.entry,
      ),
  );
}
