import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, optional, peer, record, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { documentId, offerTermsShape, voteTermsShape, type Vote } from '../documents/documents.ts';
import { liarsAmong } from './quorum.ts';
import { NONE, VoteGroups, type OfferTerms } from './vote-groups.ts';

/**
 * R8.2-5: tellers agree on the entry of one height of a chain, by the rules of Tendermint (Buchman, Kwon, Milosevic: The latest gossip on
 * BFT consensus, arXiv 1807.04938, algorithm 1).
 *
 * Why no two entries are decided: a quorum has precommitted A in round r. Take the first later round in which a quorum prevotes for another
 * entry B. The two quorums share a teller that is true. When it precommitted A it locked A, and a lock gives way only to a quorum of
 * prevotes for something else in a round after r, of which there is none yet. So it has not prevoted for B.
 *
 * What if it has forgotten its lock? A teller without its memory signs votes for no entry only. They help rounds to pass, and no entry, so
 * they contradict nothing. First it hears what a quorum (itself included) knows. One of these was in the round before any in which it
 * can have voted for an entry, so the second round from there is new to it. Then it hears a quorum again, all of them in that round or
 * later: nobody among them will precommit anything in the rounds before. If A can still be decided with its old precommit, one of them has
 * precommitted A by now and shows it the prevotes, and it locks A again. This holds while, at any time, those who lie and those who
 * have yet to recover are together fewer than a third; of up to three operators: while nobody lies and one at a time forgets.
 *
 * Unlike the paper: votes name an entry by its hash, and suffice without the offer; the valid value is looked up among the votes, so late
 * ones count; the proposer, too, stops waiting, as it may have nothing to offer; and who has signed in later rounds need not be in the same.
 */

export const OFFER = 0;
export const PREVOTE = 1;
export const PRECOMMIT = 2;

const answerShape = record({ operator: peer, round: integer });

/** What a teller remembers of the height that it is at. */
export const closingShape = record({
  height: integer,
  round: integer,
  /** What it has signed last in this round. */
  step: upTo(PRECOMMIT),
  /** The entry that it has precommitted last, and when. */
  locked: optional(record({ entry: documentId, round: integer })),
  /** Until when it waits for others in this step, and in this round, by the clock of this boot. */
  stepEndsUs: optional(integer),
  roundEndsUs: optional(integer),
  /** To be signed and said as soon as this is on disk: what is not yet among the documents of this height. */
  offers: list(offerTermsShape, 2),
  votes: list(voteTermsShape, 4),
  /** Whether it knows all that its earlier votes at this height bind it to. */
  isWhole: flag,
  /** The first round in which it votes for entries, and the first height at which it cannot have voted before; null: not known yet. */
  entriesFrom: optional(integer),
  wholeFrom: optional(integer),
  /** While it is not whole: who has shown it all documents of this height since it started, and in which round they were then. */
  answers: list(answerShape, MAX_OPERATORS),
});
export type Closing = Readonly<Of<typeof closingShape>>;
type Draft = Of<typeof closingShape>;

/** What a teller goes by. Offers and votes are those of this height, rightly signed, and on disk. */
export interface Sight {
  readonly chain: string;
  /** In the order of their ranks: all tellers have the same. */
  readonly operators: readonly Peer[];
  /** For whom it counts. */
  readonly self: Peer;
  readonly offers: readonly OfferTerms[];
  readonly votes: readonly Vote[];
  /** What it would offer itself. */
  readonly entry: string | null;
  /** Null: that entry has not come yet. */
  isValid(entry: string): boolean | null;
  /** How long it waits for others in a step of round 0, and how much longer in each later round. */
  readonly waitUs: number;
  readonly growthUs: number;
}

export interface Progress {
  readonly closing: Closing;
  /** The entry of this height, and the precommits that prove it. */
  readonly decided: { readonly entry: string; readonly votes: readonly Vote[] } | null;
  /** Who is to be asked, now and then, for all documents of this height and for its round: some have to come further before it helps. */
  readonly ask: readonly Peer[];
  readonly wakeAtUs: number;
}

/** `wholeFrom`: of the height before; null for a teller that starts without memory, 0 for one that cannot have voted ever. */
export function beginHeight(height: number, wholeFrom: number | null): Closing {
  const isWhole = wholeFrom !== null && height >= wholeFrom;
  return {
    height,
    round: 0,
    step: OFFER,
    locked: null,
    stepEndsUs: null,
    roundEndsUs: null,
    offers: [],
    votes: [],
    isWhole,
    entriesFrom: isWhole ? 0 : null,
    wholeFrom,
    answers: [],
  };
}

/**
 * A disk may hold an older copy. With four operators or more a teller that starts again asks the others, as if it had forgotten something.
 * With fewer it would have to wait for all of them each time, and trusts its disk.
 */
export function trustsDisk(operators: number): boolean {
  return operators <= 3;
}

/** What a teller that starts again reads from its disk. */
export function resumeHeight(closing: Closing, operators: number): Closing {
  const awake = { ...closing, stepEndsUs: null, roundEndsUs: null };
  if (trustsDisk(operators) && closing.isWhole) return awake;
  return { ...awake, isWhole: false, entriesFrom: null, wholeFrom: null, answers: [] };
}

/**
 * An operator's teller has sent all documents that it has of this height, and they are in sight. `round` is where it was then, by its disk;
 * 0 if it has not come to this height.
 */
export function hearAnswer(closing: Closing, operator: Peer, round: number): Closing {
  if (closing.isWhole) return closing;
  const others = closing.answers.filter((answer) => answer.operator !== operator);
  return { ...closing, answers: [...others, { operator, round }] };
}

/** Does what is due. The new state is to be on disk before its offers and votes are signed, and before others are told of its round. */
export function advanceHeight(before: Closing, sight: Sight, nowUs: number): Progress {
  const groups = new VoteGroups(sight.operators, sight.offers, sight.votes);
  const carried = groups.carried(true).find(({ entry }) => sight.isValid(entry) === true);
  if (carried !== undefined) {
    const decided = { entry: carried.entry, votes: groups.proofOf(carried.round, carried.entry) };
    return { closing: before, decided, ask: [], wakeAtUs: NEVER_US };
  }
  const closing: Draft = { ...before };
  recover(closing, sight, groups);
  const isDeciding = isAnythingToDecide(sight);
  if (isDeciding) {
    passRounds(closing, sight, groups, nowUs);
    if (closing.step === OFFER) offerAndPrevote(closing, sight, groups, nowUs);
    if (closing.step === PREVOTE) precommit(closing, sight, groups, nowUs);
  }
  dropSaid(closing, sight);
  const { stepEndsUs, roundEndsUs } = closing;
  const wakeAtUs = isDeciding ? Math.min(stepEndsUs ?? NEVER_US, roundEndsUs ?? NEVER_US) : NEVER_US;
  return { closing, decided: null, ask: whomToAsk(closing, sight, groups), wakeAtUs };
}

/** Else a single false vote would keep all tellers busy for ever. Whoever has an entry to offer spreads what others need to have one. */
function isAnythingToDecide({ entry, offers, isValid }: Sight): boolean {
  return entry !== null || offers.some((offer) => isValid(offer.entry) === true);
}

/** How many others a teller without memory must hear: with it they are a quorum; of up to three operators, all. */
function othersToHear({ operators }: Sight): number {
  return operators.length - 1 - liarsAmong(operators.length);
}

function recover(closing: Draft, sight: Sight, groups: VoteGroups): void {
  if (closing.isWhole) return;
  const needed = othersToHear(sight);
  const answers = closing.answers.filter(({ operator }) => isOther(sight, operator));
  if (closing.entriesFrom === null) {
    if (answers.length < needed) return;
    const shared = groups.sharedRound();
    const latest = groups.isQuorum(shared, true) ? shared + 1 : shared;
    closing.entriesFrom = Math.max(closing.round, latest) + 2;
    // The others may be one height behind where it was.
    closing.wholeFrom ??= closing.height + 2;
  }
  const { entriesFrom } = closing;
  if (answers.filter(({ round }) => round >= entriesFrom).length < needed) return;
  closing.isWhole = true;
  closing.answers = [];
  const [latest] = groups.carried(false);
  if (latest !== undefined && latest.round >= (closing.locked?.round ?? 0)) closing.locked = latest;
}

function isOther({ operators, self }: Sight, operator: Peer): boolean {
  return operator !== self && operators.includes(operator);
}

/** Whoever has not answered yet, or has since come to a round that counts. */
function whomToAsk(closing: Draft, sight: Sight, { latest }: VoteGroups): Peer[] {
  if (closing.isWhole) return [];
  const from = closing.entriesFrom;
  return sight.operators.filter((operator) => {
    if (operator === sight.self) return false;
    const answer = closing.answers.find((one) => one.operator === operator);
    if (answer === undefined) return true;
    return from !== null && answer.round < from && (latest.get(operator) ?? 0) >= from;
  });
}

function passRounds(closing: Draft, sight: Sight, groups: VoteGroups, nowUs: number): void {
  const shared = groups.sharedRound();
  if (shared > closing.round) beginRound(closing, shared);
  if (!groups.isQuorum(closing.round, true)) return;
  closing.roundEndsUs ??= nowUs + waitOf(closing, sight);
  if (nowUs >= closing.roundEndsUs) beginRound(closing, closing.round + 1);
}

function beginRound(closing: Draft, round: number): void {
  closing.round = round;
  closing.step = OFFER;
  closing.stepEndsUs = null;
  closing.roundEndsUs = null;
}

function waitOf({ round }: Draft, { waitUs, growthUs }: Sight): number {
  return waitUs + round * growthUs;
}

function offerAndPrevote(closing: Draft, sight: Sight, groups: VoteGroups, nowUs: number): void {
  closing.stepEndsUs ??= nowUs + waitOf(closing, sight);
  if (!votesForEntries(closing)) return vote(closing, sight, PREVOTE, NONE);
  if (proposerOf(closing, sight) === sight.self) offer(closing, sight, groups);
  const choice = choose(closing, sight, groups);
  if (choice !== null) vote(closing, sight, PREVOTE, choice);
  else if (nowUs >= closing.stepEndsUs) vote(closing, sight, PREVOTE, NONE);
}

function votesForEntries({ isWhole, entriesFrom, round }: Draft): boolean {
  return isWhole && entriesFrom !== null && round >= entriesFrom;
}

function proposerOf({ height, round }: Draft, { operators }: Sight): Peer {
  return operators[(height + round) % operators.length];
}

function offer(closing: Draft, sight: Sight, groups: VoteGroups): void {
  const { chain, self } = sight;
  const { height, round } = closing;
  const isOwn = (one: OfferTerms): boolean => one.operator === self && one.round === round;
  if (closing.offers.some(isOwn) || sight.offers.some(isOwn)) return;
  const valid = groups.carried(false).find((one) => one.round < round && sight.isValid(one.entry) === true);
  const entry = valid?.entry ?? sight.entry;
  if (entry === null) return;
  const terms = { chain, height, round, operator: self, validRound: valid?.round ?? null, entry };
  closing.offers = [...closing.offers, terms];
}

/** The entry to prevote for, NONE if what is offered will not do, null while that is open. */
function choose(closing: Draft, sight: Sight, groups: VoteGroups): string | null {
  const proposer = proposerOf(closing, sight);
  const offers = sight.offers.filter((one) => one.round === closing.round && one.operator === proposer);
  const verdicts = offers.map((one) => judge(one, closing, sight, groups));
  const good = offers.filter((_, i) => verdicts[i] === true).map(({ entry }) => entry);
  // Of two that a false proposer has made, any; but the same in whatever order they came.
  if (good.length > 0) return good.reduce((least, entry) => (entry < least ? entry : least));
  return offers.length === 0 || verdicts.includes(null) ? null : NONE;
}

function judge(
  { entry, validRound, round }: OfferTerms,
  { locked }: Draft,
  { isValid }: Sight,
  groups: VoteGroups,
): boolean | null {
  const isSound = isValid(entry);
  if (isSound !== true) return isSound;
  if (validRound === null) return locked === null || locked.entry === entry;
  if (validRound >= round) return false;
  if (!groups.isQuorum(validRound, false, entry)) return null;
  return locked === null || locked.entry === entry || locked.round <= validRound;
}

function precommit(closing: Draft, sight: Sight, groups: VoteGroups, nowUs: number): void {
  const { round } = closing;
  const carried = groups
    .carried(false)
    .find((one) => one.round === round && sight.isValid(one.entry) === true);
  if (carried !== undefined && votesForEntries(closing)) {
    closing.locked = carried;
    return vote(closing, sight, PRECOMMIT, carried.entry);
  }
  if (groups.isQuorum(round, false, NONE)) return vote(closing, sight, PRECOMMIT, NONE);
  if (!groups.isQuorum(round, false)) return;
  closing.stepEndsUs ??= nowUs + waitOf(closing, sight);
  if (nowUs >= closing.stepEndsUs) vote(closing, sight, PRECOMMIT, NONE);
}

function vote(closing: Draft, { chain, self }: Sight, step: number, entry: string): void {
  const { height, round } = closing;
  const terms = { chain, height, round, operator: self, isPrecommit: step === PRECOMMIT, entry };
  closing.votes = [...closing.votes, terms];
  closing.step = step;
  closing.stepEndsUs = null;
}

/** What is among the documents need not be signed again, and nobody waits for what is older than the round before. */
function dropSaid(closing: Draft, { offers, votes, self }: Sight): void {
  const isRecent = ({ round }: { readonly round: number }): boolean => round >= closing.round - 1;
  closing.offers = closing.offers.filter(
    (own) => isRecent(own) && !offers.some((one) => one.operator === self && one.round === own.round),
  );
  closing.votes = closing.votes.filter(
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
