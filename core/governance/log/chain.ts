import { check } from '../../kernel/check.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { countSigners } from '../../trust/signatures.ts';
import { findChangeError } from './change-validation.ts';
import { wouldBeConfirmed } from './permanence.ts';
import { withThreshold } from '../rules/threshold.ts';
import { CHANGES, isRemoval, type Change } from '../documents/changes.ts';
import {
  EXTENDED,
  PASSED,
  type Charter,
  type Decision,
  type Proposal,
  type Entry,
} from '../documents/documents.ts';
import {
  fillSeats,
  isElection,
  readElection,
  withdraw,
  type ElectionBallots,
} from '../councils/elections.ts';
import { findConflicting } from './evidence.ts';
import { nameOf } from '../documents/hashes.ts';
import { quorumOf } from '../consensus/quorum.ts';
import { endTrials, releaseEffects } from '../councils/model-reviews.ts';
import { declare, declaredFromWallUs, enact, isDeclaration, signOff, type Rfcs } from '../councils/rfcs.ts';
import {
  electorateOf,
  sortEffects,
  keyOf,
  rulesAt,
  type Effect,
  type Founding,
  type Rules,
  type Seat,
} from '../rules/rules.ts';
import { findScopeError, isOfCluster, isOfCouncil, SEATS_OF_REGION } from '../rules/scopes.ts';
import { isSeating } from '../councils/seating.ts';
import { findTrackError, type Track } from '../documents/tracks.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { findCouncilError } from '../rules/appointed-council.ts';

/** The immutable state derived from one scope's decision log (R8.2-5). */
export interface Chain extends Founding {
  /** Hash of the charter. */
  readonly id: string;
  readonly height: number;
  /** Hashes of the charter and all entries. `head` and `wallUs` describe the last one. */
  readonly names: readonly string[];
  readonly head: string;
  readonly wallUs: number;
  readonly effects: readonly Effect[];
  /** The outcome of each counted proposal, as an index into OUTCOMES. */
  readonly outcomes: ReadonlyMap<string, number>;
  /** For each extended vote, the time of the entry that extended it. */
  readonly extended: ReadonlyMap<string, number>;
  /** For a region, the ballots of its last council election. */
  readonly returns: ElectionBallots | null;
  /** For a council, the protocol changes that it has signed off, by name. */
  readonly rfcs: Rfcs;
  /** The rules and voters as of `wallUs`. The next entry is validated against them. */
  readonly rules: Rules;
  readonly electorate: readonly Seat[];
}

/** Validates a charter, and returns the error or null. Outside a cluster, the charter itself names the operators. */
export function findCharterError(pure: Pure, genesis: Genesis, charter: Charter): Reason | null {
  const { scope, validators, tracks, signatures } = charter;
  const isOwn = isOfCluster(charter);
  const operators = isOwn ? genesis.operators : [...new Set(validators.map(({ operator }) => operator))];
  if (!isOwn || charter.council !== null) {
    const { length } = operators;
    const error =
      charter.council === null ? findScopeError(scope, length) : findCouncilError(charter, length);
    if (error !== null) return error;
  }
  if (charter.genesis !== (isOwn ? genesisHash(pure, genesis) : '')) return because('charter-other-cluster');
  const isComplete =
    validators.length === operators.length && operators.every((one) => hasValidator(charter, one));
  const isShared = new Set(validators.map(({ validator }) => validator)).size < validators.length;
  if (operators.length === 0 || !isComplete || isShared) return because('validator-shared');
  if (tracks.length === 0) return because('no-tracks');
  for (const track of tracks) {
    const error = findTrackError(track);
    if (error !== null) return error;
  }
  if (new Set(tracks.map(({ name }) => name)).size < tracks.length) return because('duplicate-track');
  const signers = countSigners(pure, { ...genesis, operators }, nameOf(pure, 'charter', charter), signatures);
  return signers === operators.length ? null : because('charter-signatures', signers, operators.length);
}

function hasValidator({ validators }: Charter, one: Peer): boolean {
  return validators.some(({ operator }) => operator === one);
}

export function beginChain(pure: Pure, { threshold }: Pick<Genesis, 'threshold'>, charter: Charter): Chain {
  const id = nameOf(pure, 'charter', charter);
  const begun = { id, charter, threshold, height: 0, head: id };
  const at = { names: [id], wallUs: charter.wallUs };
  return withRules({
    ...begun,
    ...at,
    appointed: new Map(),
    effects: [],
    outcomes: new Map(),
    extended: new Map(),
    returns: null,
    rfcs: new Map(),
  });
}

function withRules(chain: Omit<Chain, 'rules' | 'electorate'>): Chain {
  const rules = rulesAt(chain, chain.effects, chain.wallUs);
  return { ...chain, rules, electorate: electorateOf(rules, chain.wallUs) };
}

/** Applies one more entry, which must have passed `isValidDecision`. */
export function extendChain(pure: Pure, chain: Chain, { entry }: Decision): Chain {
  check?.('state-consistent', entry.height === chain.height + 1, 'the decision log has a gap');
  const { proposal, polls, count, appointments, wallUs, height } = entry;
  const head = nameOf(pure, 'entry', entry);
  const appointed = new Map(chain.appointed);
  let order = Math.max(0, ...[...appointed.values()].map((one) => one.order));
  for (const one of appointments) appointed.set(one.operator, { ...one, order: ++order });
  const outcomes = new Map(chain.outcomes);
  if (proposal !== null) outcomes.set(nameOf(pure, 'proposal', proposal), count!.outcome);
  const names = [...chain.names, head];
  const extended =
    count?.outcome === EXTENDED
      ? new Map(chain.extended).set(nameOf(pure, 'proposal', proposal!), wallUs)
      : chain.extended;
  const next = { ...chain, height, names, head, wallUs, appointed, outcomes, extended };
  if (proposal === null || count!.outcome !== PASSED) return withRules(next);
  const operators = chain.electorate.map(({ operator }) => operator);
  const returns = isElection(proposal)
    ? readElection(chain, proposal, polls, findConflicting(entry, operators))
    : chain.returns;
  const decided = withRules({ ...next, ...decide(pure, { ...chain, returns }, head, entry, proposal) });
  const enacted = enact(decided);
  return enacted === null ? decided : withRules({ ...decided, ...enacted });
}

function decide(
  pure: Pure,
  chain: Chain,
  decision: string,
  entry: Entry,
  proposal: Proposal,
): Partial<Pick<Chain, 'effects' | 'returns' | 'rfcs'>> {
  const { height, wallUs } = entry;
  if (isDeclaration(chain, proposal)) return { rfcs: declare(chain, proposal, wallUs) };
  const { rules } = chain;
  const track = trackOf(chain, proposal)!;
  const { timelockUs, lastsUs, probationUs } = track;
  const fromWallUs = wallUs + timelockUs;
  const terms = { decision, height, fromWallUs, votesFromWallUs: fromWallUs + probationUs };
  if (isElection(proposal)) return electTo(pure, chain, terms, lastsUs);

  // Skip changes that an intervening decision has made invalid.
  const changes = proposal.changes.filter((change) => findChangeError(change, track, rules) === null);
  const untilWallUs = lastsUs === NEVER_US ? NEVER_US : fromWallUs + lastsUs;
  const confirmed = changes.filter(({ what }) => CHANGES[what] === 'confirm').map(({ name }) => name);
  const kept = endTrials(chain.effects, changes, wallUs).map((one) =>
    // A confirmation does not revive an effect that has already expired.
    confirmed.includes(one.decision) && one.untilWallUs > fromWallUs
      ? { ...one, untilWallUs: NEVER_US }
      : one,
  );
  const isPermanent = (change: Change): boolean =>
    change.isLasting === true && isRemoval(change) && wouldBeConfirmed(chain, entry, changes, track);
  const made = changes.flatMap((change) => {
    // A tariff lasts until the next one, because usage would suddenly become free if it expired.
    const isLasting = CHANGES[change.what] === 'tariff' || isPermanent(change);
    const effect = { ...terms, change, untilWallUs: isLasting ? NEVER_US : untilWallUs };
    // Registering a cluster needs no timelock. A protocol change takes effect through `enact` instead.
    if (CHANGES[change.what] === 'cluster') return [{ ...effect, fromWallUs: wallUs }];
    if (CHANGES[change.what] === 'protocol' && change.value === 1) return [];
    return CHANGES[change.what] === 'release' ? releaseEffects(effect, wallUs) : [effect];
  });

  const recalls = made.filter(({ change }) => CHANGES[change.what] === 'recall');
  if (recalls.length > 0 && !isOfCouncil(chain.charter)) return recall(pure, chain, recalls);
  const rfcs = signOff(chain, nameOf(pure, 'proposal', proposal), changes, terms, wallUs, timelockUs);
  return { effects: withThreshold(chain, sortEffects([...kept, ...made]), made), rfcs };
}

type Terms = Omit<Effect, 'change' | 'untilWallUs'>;

/** Applies an election. Seats filled together get staggered terms, so later elections fill one seat at a time. */
function electTo(
  pure: Pure,
  chain: Chain,
  terms: Terms,
  lastsUs: number,
): Pick<Chain, 'effects' | 'returns'> {
  const { effects, returns } = chain;
  const endOf = (order: number): number =>
    lastsUs === NEVER_US
      ? NEVER_US
      : terms.fromWallUs + Math.floor((lastsUs * (SEATS_OF_REGION - order)) / SEATS_OF_REGION);
  const rules = rulesAt(chain, effects, terms.fromWallUs);
  return {
    effects: sortEffects([...effects, ...fillSeats(pure, chain, rules, returns!, terms, endOf)]),
    returns,
  };
}

/** Removes recalled council members. The runner-up of the last election serves the rest of each term. */
function recall(pure: Pure, chain: Chain, recalls: readonly Effect[]): Pick<Chain, 'effects' | 'returns'> {
  let { effects, returns } = chain;
  for (const one of recalls) {
    const { change, height, fromWallUs } = one;
    const before = rulesAt(chain, effects, fromWallUs).effects.get(keyOf(change));
    if (before === undefined || returns === null) continue;
    returns = withdraw(returns, before.change.subject);
    const named = { ...one, change: { ...change, name: `${change.name}@${height}` }, untilWallUs: NEVER_US };
    effects = sortEffects([...effects, named]);
    const rules = rulesAt(chain, effects, fromWallUs);
    effects = sortEffects([
      ...effects,
      ...fillSeats(pure, chain, rules, returns, one, () => before.untilWallUs),
    ]);
  }
  return { effects, returns };
}

export function trackOf(chain: Chain, proposal: Proposal): Track | undefined {
  const track = chain.rules.tracks.find(({ name }) => name === proposal.track);
  const isUnvoted = isDeclaration(chain, proposal) || isSeating(chain, proposal);
  return track !== undefined && isUnvoted ? { ...track, ...AT_ONCE } : track;
}

/** Overrides a track's timing for proposals that need no vote, so validators sign their polls on receipt. */
const AT_ONCE: Partial<Track> = { discussionUs: 0, ballotUs: 0, swingUs: 0, endsEarly: false, timelockUs: 0 };

/** A vote's schedule. `earlyWallUs` is when the early poll is due, or null if late changes of the lead are ignored. */
export interface VoteSchedule {
  readonly opensWallUs: number;
  readonly earlyWallUs: number | null;
  readonly closesWallUs: number;
}

export function scheduleOf(chain: Chain, id: string, proposal: Proposal, track: Track): VoteSchedule {
  const { discussionUs, ballotUs, swingUs, extensionUs } = track;
  const wasExtended = chain.outcomes.get(id) === EXTENDED;
  const fromWallUs = isDeclaration(chain, proposal) ? declaredFromWallUs(chain, proposal) : proposal.wallUs;
  const opensWallUs = fromWallUs + discussionUs;
  const closesWallUs = opensWallUs + ballotUs + (wasExtended ? extensionUs : 0);
  const isWatched = swingUs > 0 && !wasExtended;
  return { opensWallUs, closesWallUs, earlyWallUs: isWatched ? closesWallUs - swingUs : null };
}

/** Returns true if a proposal has a final outcome. */
export function isCounted({ outcomes }: Chain, id: string): boolean {
  const outcome = outcomes.get(id);
  return outcome !== undefined && outcome !== EXTENDED;
}

export function quorumOfChain({ electorate }: Chain): number {
  return quorumOf(electorate.length);
}

export function seatOf({ electorate }: Chain, operator: Peer): Seat | undefined {
  return electorate.find((seat) => seat.operator === operator);
}

/** Returns a next entry that holds only these appointments, and keeps the log's date. */
export function rosterOf(chain: Chain, appointments: Entry['appointments']): Entry {
  return {
    chain: chain.id,
    height: chain.height + 1,
    before: chain.head,
    proposal: null,
    polls: [],
    ballots: [],
    delegations: [],
    appointments,
    count: null,
    wallUs: chain.wallUs,
    continuedWallUs: null,
  };
}
