import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { diffValues } from '../kernel/snapshot.ts';
import { NEVER_US } from '../kernel/time.ts';
import { documentOf, sortedOpenDocuments, openDocumentsOf, type Archive } from './log/archive.ts';
import { isCounted, scheduleOf, trackOf, type Chain } from './log/chain.ts';
import {
  advanceHeight,
  beginHeight,
  consensusShape,
  trustsDisk,
  type ConsensusState,
  type ConsensusInput,
} from './consensus/consensus.ts';
import { rivalsOf } from './log/decisions.ts';
import { extensionEndWallUs, minOpenUs } from './log/validation.ts';
import type { Entry, Offer, Poll, Proposal, Vote } from './documents/documents.ts';
import { selectAppointments } from './log/appointments.ts';
import { isValidEntry, makeEntry, makeRoster, type EntryEvidence } from './log/entries.ts';
import { hasEvidence } from './log/evidence.ts';
import {
  governanceRecordOf,
  logKeyOf,
  sign,
  ingestDocument,
  isSelfRemoved,
  type Governance,
  type GovernanceStep,
} from './state.ts';
import { nameOf } from './documents/hashes.ts';
import { requestRecovery, exchangePositions } from './recovery.ts';
import type { Seat } from './rules/rules.ts';
import { isOfCluster } from './rules/scopes.ts';
import { isElectionProven, isSeating } from './councils/seating.ts';
import { isCertainToPass } from './voting/tally.ts';
import type { Track } from './documents/tracks.ts';
import { askForLogs } from './gossip.ts';
import { awaitedMembersOf, isRecoveringAlone, lacksWitness } from './sole-validator.ts';
import { isContinuedBy } from './log/continuation.ts';

/** The duties of a validator: the node that counts ballots and runs consensus for one operator. */

/** Step timeout in the first round. It grows by GROWTH_US each round. */
const WAIT_US = 2_000_000;
const GROWTH_US = 1_000_000;
/** Longest sleep while waiting for a wall-clock time, because the clock may jump. */
const MAX_SLEEP_US = 30_000_000;
/** Interval between recovery questions within a cluster. */
const ASK_US = 2_000_000;
/** Interval between recovery questions across clusters. */
const ASK_REMOTE_US = 10_000_000;
/** A ballot listed in a validator's poll is presumed lost or fabricated if it has not arrived after this long. */
const LOST_US = 20_000_000;
/** Retry delay after a failed write, and while this node is removed. */
const RETRY_US = 1_000_000;

/** Signs polls for finished ballots and runs consensus on the next entry. Returns the next wake-up time. */
export function runValidator(step: GovernanceStep, state: Governance): number {
  const { chain } = state.archive;
  const seat = chain.electorate.find(({ validator }) => validator === step.node.self);
  if (seat === undefined || rivalsOf(state.archive).length > 0) return NEVER_US;
  // Members refuse a removed node. A sole validator is a quorum by itself, so it would make decisions that only it applies.
  if (isSelfRemoved(step)) return step.now.monoUs + RETRY_US;
  // Operators may still resubmit decisions, with which a new entry would conflict (R6.1-14).
  if (step.node.config.isClosed === true) return step.now.monoUs + RETRY_US;
  if (state.consensus === null)
    storeConsensus(step, state, beginHeight(chain.height + 1, hasNeverVoted(step, state, seat) ? 0 : null));
  if (state.consensus!.wholeFrom !== 0 && isContinuedBy(state.archive, step.node.self, step.node.bootCount))
    storeConsensus(step, state, beginHeight(chain.height + 1, 0));
  leaveDiscardedBranch(step, state);
  exchangePositions(step, state, seat.operator);
  const lookUs = signPolls(step, state, seat.operator);
  return Math.min(lookUs, waitForLogs(step, state) ?? runConsensus(step, state, seat.operator));
}

/** Asks the members for the decisions that a sole validator may have lost. Returns when to ask again, or null if it may vote. */
function waitForLogs(step: GovernanceStep, state: Governance): number | null {
  if (!isRecoveringAlone(step.node, state)) return null;
  const members = awaitedMembersOf(step.node, state, step.now.wallUs);
  // The list of members may be lost too, so wait for one interval, in which the node's owner supplies the board.
  const hasWaited = state.nextAskUs > 0 && step.now.monoUs >= state.nextAskUs;
  if (members.length === 0 && hasWaited && !lacksWitness(step.node, state)) return null;
  if (step.now.monoUs >= state.nextAskUs) {
    state.nextAskUs = step.now.monoUs + ASK_US;
    askForLogs(step, state, members);
  }
  return state.nextAskUs;
}

/**
 * Returns true if this validator cannot have cast a forgotten vote: either it was appointed in this boot, or it trusts
 * its disk and has had that disk since its appointment.
 */
function hasNeverVoted({ node }: GovernanceStep, state: Governance, { boot }: Seat): boolean {
  if (boot === node.bootCount) return true;
  const { epoch, sinceBoot, archive } = state;
  const isOldEnough = epoch === node.epoch && sinceBoot !== null && sinceBoot <= boot;
  return isOldEnough && trustsDisk(archive.chain.electorate.length);
}

/** Signs a poll (the list of ballots received) shortly before the end of each vote, and again at the end. */
function signPolls(step: GovernanceStep, state: Governance, operator: Peer): number {
  const { now } = step;
  const { archive } = state;
  const { chain } = archive;
  const allBallots = openDocumentsOf(archive, 'ballot');
  const signing = [...state.signing.values()].flatMap(({ poll }) => poll ?? []);
  const polls = [
    ...openDocumentsOf(archive, 'poll').filter((poll) => poll.operator === operator),
    ...signing,
  ];
  const electorate = chain.electorate.map((seat) => seat.operator);

  let nextWallUs = NEVER_US;
  for (const [id, { proposal }] of sortedOpenDocuments(archive, 'proposal')) {
    const track = proposal === null ? undefined : trackOf(chain, proposal);
    if (proposal === null || track === undefined || isCounted(chain, id) || isSeating(chain, proposal))
      continue;
    const { earlyWallUs, closesWallUs } = scheduleOf(chain, id, proposal, track);
    const ballots = allBallots.filter((ballot) => ballot.proposal === id);
    const endsWallUs = endOf(archive, id, proposal, track);
    const isOver = now.wallUs >= endsWallUs || isCertainToPass(track, electorate, ballots);
    const isEarly = !isOver && earlyWallUs !== null && now.wallUs >= earlyWallUs;
    // A poll signed early, when the outcome seemed certain, may not settle the vote. Sign another when voting ends.
    const hasEnded = now.wallUs >= endsWallUs;
    const lostWallUs = endsWallUs + LOST_US;
    // Also sign a new poll if a ballot that the old one lists was lost with the disk, or a quorum may never form.
    const isLost = (poll: Poll): boolean =>
      now.wallUs >= lostWallUs &&
      now.wallUs > poll.wallUs &&
      !hasEvidence(poll, electorate, { ballots, delegations: openDocumentsOf(archive, 'delegation') });
    const isPollSigned = polls.some(
      (poll) =>
        poll.proposal === id &&
        poll.isEarly === isEarly &&
        (!hasEnded || (poll.wallUs >= closesWallUs && !isLost(poll))),
    );
    const isBeforeEarly = !isOver && earlyWallUs !== null && now.wallUs < earlyWallUs;
    if (!hasEnded) nextWallUs = Math.min(nextWallUs, isBeforeEarly ? earlyWallUs : endsWallUs);
    else if (now.wallUs < lostWallUs) nextWallUs = Math.min(nextWallUs, lostWallUs);
    // Rebuild the next entry, now without the ballots that never arrived.
    else if (mark('vote-overdue', state.next === null)) state.next = undefined;
    if (isPollSigned || !(isOver || isEarly)) continue;
    const poll: Poll = {
      proposal: id,
      operator,
      isEarly,
      wallUs: now.wallUs,
      signature: '',
      ballots: ballots.map((ballot) => ({ operator: ballot.operator, choice: ballot.choice })),
      delegations: openDocumentsOf(state.archive, 'delegation').map((one) => ({
        operator: one.operator,
        to: one.to,
        version: one.version,
      })),
    };
    sign(step, state, { poll });
  }

  return nextWallUs === NEVER_US
    ? NEVER_US
    : now.monoUs + Math.min(MAX_SLEEP_US, Math.max(0, nextWallUs - now.wallUs));
}

/** Returns the wall time at which this node considers the voting period over. */
function endOf({ chain, heard: received }: Archive, id: string, proposal: Proposal, track: Track): number {
  const { discussionUs, ballotUs, extensionUs } = track;
  const wholeUs = chain.extended.has(id) ? extensionUs : discussionUs + ballotUs;
  const { closesWallUs } = scheduleOf(chain, id, proposal, track);
  return Math.max(closesWallUs, received.get(id)! + minOpenUs(wholeUs), extensionEndWallUs(chain, id, track));
}

/** Returns the entry that this validator would offer next, or null if there is nothing to decide. */
function findNext(step: GovernanceStep, state: Governance): Entry | null {
  if (state.next === undefined) state.next = makeNext(step, state);
  return state.next;
}

function makeNext(step: GovernanceStep, state: Governance): Entry | null {
  const { pure } = step.node;
  const { chain } = state.archive;
  const evidence = {
    polls: openDocumentsOf(state.archive, 'poll'),
    ballots: openDocumentsOf(state.archive, 'ballot'),
    delegations: openDocumentsOf(state.archive, 'delegation'),
  };
  const inOrder = (left: Proposal, right: Proposal): number => left.wallUs - right.wallUs;
  for (const proposal of openDocumentsOf(state.archive, 'proposal').toSorted(inOrder)) {
    if (!isElectionProven(step.state!, chain, proposal)) continue;
    const entry = makeEntry(pure, chain, proposal, evidence) ?? makeLate(step, state, proposal, evidence);
    if (entry !== null) return entry;
  }
  return makeRoster(chain, selectAppointments(chain, openDocumentsOf(state.archive, 'appointment')));
}

/** Once LOST_US has passed after the vote, builds an entry without the polls that list missing ballots. */
function makeLate(
  step: GovernanceStep,
  state: Governance,
  proposal: Proposal,
  evidence: EntryEvidence,
): Entry | null {
  const { archive } = state;
  const { chain } = archive;
  const { pure } = step.node;
  const track = trackOf(chain, proposal);
  if (track === undefined) return null;
  const id = nameOf(pure, 'proposal', proposal);
  if (step.now.wallUs < endOf(archive, id, proposal, track) + LOST_US) return null;
  const operators = chain.electorate.map(({ operator }) => operator);
  const ballots = evidence.ballots.filter((one) => one.proposal === id);
  const isFound = (poll: Poll): boolean => hasEvidence(poll, operators, { ...evidence, ballots });
  return makeEntry(pure, chain, proposal, {
    ...evidence,
    polls: evidence.polls.filter((poll) => poll.proposal === id && isFound(poll)),
  });
}

function runConsensus(step: GovernanceStep, state: Governance, self: Peer): number {
  const { node, now } = step;
  const { pure } = node;
  const { chain } = state.archive;
  const height = chain.height + 1;
  const offers = openDocumentsOf(state.archive, 'offer');
  const next = findNext(step, state);
  const before = atHeight(state.consensus!, height);
  const isIdle = next === null && offers.length === 0 && openDocumentsOf(state.archive, 'vote').length === 0;
  if (isIdle && before.isWhole) return NEVER_US;

  const input: ConsensusInput = {
    chain: chain.id,
    operators: byRank(step, chain),
    self,
    offers,
    votes: openDocumentsOf(state.archive, 'vote'),
    entry: next === null ? null : nameOf(pure, 'entry', next),
    isValid: (entry) => checkOfferedEntry(step, state, offers, entry),
    waitUs: WAIT_US,
    growthUs: GROWTH_US,
  };
  const { consensus, decided, ask: silent, wakeAtUs } = advanceHeight(before, input, now.monoUs);
  if (decided !== null) {
    const { content } = offers.find(({ entry }) => entry === decided.entry)!;
    ingestDocument(step, state, documentOf({ decision: { entry: content, votes: [...decided.votes] } }));
    return now.monoUs;
  }

  const operatorsToAsk = silent.filter((operator) => isWorthAsking(consensus, input.votes, operator));
  if (operatorsToAsk.length > 0 && now.monoUs >= state.nextAskUs) {
    state.nextAskUs = now.monoUs + (isOfCluster(chain.charter) ? ASK_US : ASK_REMOTE_US);
    requestRecovery(step, state, self);
  }

  storeConsensus(step, state, consensus);
  if (state.storing === null) signVotes(step, state, next);
  return operatorsToAsk.length === 0 ? wakeAtUs : Math.min(wakeAtUs, state.nextAskUs);
}

/** Recovery questions are gossiped to all nodes, so ask again only once the operator has reached `entriesFrom`. */
function isWorthAsking({ entriesFrom }: ConsensusState, votes: readonly Vote[], operator: Peer): boolean {
  if (entriesFrom === null) return true;
  return votes.some((vote) => vote.operator === operator && vote.round >= entriesFrom);
}

function atHeight(consensus: ConsensusState, height: number): ConsensusState {
  return consensus.height === height ? consensus : beginHeight(height, consensus.wholeFrom);
}

/**
 * Restarts the height if the operators have discarded the branch on which this validator began it. Its votes there are
 * for entries that can never be decided, so they bind nothing, and a lock would block this height permanently.
 */
function leaveDiscardedBranch(step: GovernanceStep, state: Governance): void {
  const { chain, open } = state.archive;
  const { height, locked, wholeFrom } = state.consensus!;
  // The stored state may lack the parent.
  const parent = state.consensusAfter ?? open.get(locked?.entry ?? '')?.decision?.entry.before ?? chain.head;
  if (mark('lock-discarded', height === chain.height + 1 && parent !== chain.head))
    storeConsensus(step, state, beginHeight(height, wholeFrom));
}

/** Returns the operators in the order that all validators share. */
function byRank({ node }: GovernanceStep, { electorate }: Chain): Peer[] {
  return electorate
    .map(({ operator }) => operator)
    .sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

function checkOfferedEntry(
  step: GovernanceStep,
  state: Governance,
  offers: readonly Offer[],
  entry: string,
): boolean | null {
  const known = state.verdicts.get(entry);
  if (known !== undefined) return known;
  const offer = offers.find((one) => one.entry === entry);
  if (offer === undefined || !isElectionProven(step.state!, state.archive.chain, offer.content.proposal))
    return null;
  const { chain } = state.archive;
  const { appointments } = offer.content;
  const verdict =
    isValidEntry(step.node.pure, chain, offer.content) &&
    selectAppointments(chain, appointments).length === appointments.length;
  state.verdicts = new Map(state.verdicts).set(entry, verdict);
  return verdict;
}

/** Value of `storing` after a failed write of consensus state. The write must be retried. */
export const WRITE_FAILED = 0;

/** Stores the consensus state. Nothing derived from it may be signed until the write completes. */
function storeConsensus(step: GovernanceStep, state: Governance, consensus: ConsensusState): void {
  const isSame = state.consensus !== null && isEqual(state.consensus, consensus);
  state.consensus = consensus;
  state.consensusAfter = state.archive.chain.head;
  if (!isSame || state.storing === WRITE_FAILED)
    state.storing = step.keep(
      `${logKeyOf(state.archive)}/closing`,
      governanceRecordOf({ consensus, consensusAfter: state.consensusAfter, epoch: step.node.epoch }),
    );
}

/** Compares two consensus states, ignoring timeouts, which are valid for one boot only and so need no write. */
function isEqual(left: ConsensusState, right: ConsensusState): boolean {
  const timeless = { stepEndsUs: null, roundEndsUs: null };
  return diffValues(consensusShape, { ...left, ...timeless }, { ...right, ...timeless }, 1).length === 0;
}

export function onConsensusStored(state: Governance, n: number, isKept: boolean, nowUs: number): void {
  if (n !== state.storing) return;
  state.storing = isKept ? null : WRITE_FAILED;
  state.nextLookUs = isKept ? nowUs : nowUs + RETRY_US;
}

function signVotes(step: GovernanceStep, state: Governance, next: Entry | null): void {
  const { offers, votes } = state.consensus!;
  const known = openDocumentsOf(state.archive, 'offer').map(({ content }) => content);
  for (const terms of offers) {
    const content = [...known, ...(next === null ? [] : [next])].find(
      (entry) => nameOf(step.node.pure, 'entry', entry) === terms.entry,
    );
    if (content !== undefined) sign(step, state, { offer: { ...terms, content, signature: '' } });
  }
  for (const terms of votes) sign(step, state, { vote: { ...terms, signature: '' } });
}

/** Adds a newly signed document to the archive, which gossips it. */
export function onSigned(step: GovernanceStep, state: Governance, n: number, signature: string): void {
  const document = state.signing.get(n);
  if (document === undefined) return;
  state.signing.delete(n);
  const { proposal, poll, offer, vote, position } = document;
  if (proposal !== null) ingestDocument(step, state, documentOf({ proposal: { ...proposal, signature } }));
  if (poll !== null) ingestDocument(step, state, documentOf({ poll: { ...poll, signature } }));
  if (offer !== null) ingestDocument(step, state, documentOf({ offer: { ...offer, signature } }));
  if (vote !== null) ingestDocument(step, state, documentOf({ vote: { ...vote, signature } }));
  if (position !== null) ingestDocument(step, state, documentOf({ position: { ...position, signature } }));
}
