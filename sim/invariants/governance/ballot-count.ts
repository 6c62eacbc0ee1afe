import type { Ballot, Decision, Entry, Proposal } from '../../../core/governance/documents/documents.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { Ids, Peer } from '../../../core/kernel/peers.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import {
  GOVERNANCE_SUBMIT,
  CONFIRMED,
  DECLARED,
  writtenLogs,
  ELECTED,
  EXPORTED,
  EXTENDED,
  PASSED,
  PEERED,
  RELEASED,
  SEATED,
  UNSEATED,
  type WrittenLog,
} from './decision-logs.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';
import { findUnsigned, isQuorum, outcomeOf, recount } from './recount.ts';
import { MILLION } from '../support/constants.ts';

const REVIEWERS = 5;

/** Recounts each decision from the ballots that operators really cast (R8.2-1, R8.2-2, R8.2-5, R8.2-8, R8.2-9). */
export class BallotCountCheck extends Guarantee {
  readonly name = 'ballots-counted';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'a decision counts each ballot that a quorum of validators received in time exactly once, includes those ballots, and carries the validators’ median date';
  readonly watches = { sent: [GOVERNANCE_SUBMIT], ticks: true } as const;
  private readonly cast = new Set<string>();
  /** Number of entries checked, by decision log. */
  private readonly heights = new Map<string, number>();

  override onSent({ identities }: World, { body }: Sent<BallotCountCheck>): void {
    for (const { ballot } of body.documents) if (ballot !== null) this.cast.add(describe(identities, ballot));
  }

  override onTick(world: World): void {
    for (const written of writtenLogs(world)) {
      const { name } = written.scope;
      const { decisions } = written.log;
      for (let at = this.heights.get(name) ?? 0; at < decisions.length; at++) {
        this.heights.set(name, at + 1);
        this.check(world, written, decisions[at]);
      }
    }
  }

  private check(world: World, written: WrittenLog, { entry, votes }: Decision): void {
    const { proposal, height } = entry;
    this.checked++;
    const { scope, machine, log } = written;
    const { pure } = machine.node;
    const say = (what: string): void =>
      this.violate(world, `${scope.name}, “${proposal?.title ?? 'validator appointment'}”: ${what}`);
    const voters = world.writtenDecisions.votersOn(machine, scope, height).map((one) => ({
      operator: pure.peerOf(one.whom),
      region: one.place.split('.')[0],
    }));
    const operators = voters.map(({ operator }) => operator);
    const signers = new Set(votes.map(({ operator }) => operator));
    if (!isQuorum(operators.filter((one) => signers.has(one)).length, operators.length))
      say(`only ${signers.size} of ${operators.length} validators agreed on it`);
    const { charter, decisions } = log;
    if (entry.wallUs !== dateOf(entry, decisions[height - 2]?.entry ?? charter))
      say('its date is not the median date of the ballot lists');
    if (proposal === null || entry.count === null) return;
    // The council does not vote on seats that regions have filled, or on declarations.
    const unvoted = [SEATED, UNSEATED, ...DECLARED];
    if (scope.name === 'council' && proposal.changes.every(({ what }) => unvoted.includes(what))) return;
    if (entry.ballots.some((ballot) => !this.cast.has(describe(pure, ballot))))
      say('counts a ballot that no operator has cast');
    const unsigned = findUnsigned(entry, operators).length;
    if (unsigned > 0) say(`${unsigned} of the counted ballots are missing from the entry`);
    const track = world.writtenDecisions.trackOn(machine, scope, proposal.track, height);
    if (track === undefined) return;
    const wasExtended = isExtended(written, proposal, height);
    const early = findEarlyCount(entry, operators, track, wasExtended);
    if (early !== null) say(early);
    const isOf = (what: number): boolean => proposal.changes.some((change) => change.what === what);
    const regions = isSovereign(written, proposal, track) ? new Set(voters.map(({ region }) => region)) : [];
    const vetoing = [...regions].map((region) =>
      voters.filter((one) => one.region === region).map(({ operator }) => operator),
    );
    const error = isOf(RELEASED)
      ? findMisreview(entry, operators, track, charter.council?.reviewers ?? REVIEWERS)
      : findMiscount(
          entry,
          recount(entry, { voters: operators, track, wasExtended, vetoing }, isOf(ELECTED)),
        );
    if (error !== null) say(error);
  }
}

/**
 * Returns an entry's date: the median date of the final ballot lists, so that no single clock can delay a decision, but
 * never earlier than the previous entry (R8.2-7).
 */
function dateOf({ polls }: Entry, before: { readonly wallUs: number }): number {
  const dates = polls.flatMap((poll) => (poll.isEarly ? [] : [poll.wallUs]));
  const middle = dates.sort((left, right) => left - right)[Math.ceil(dates.length / 2) - 1] ?? 0;
  return Math.max(before.wallUs, middle);
}

function isExtended({ log }: WrittenLog, { signature }: Proposal, height: number): boolean {
  return log.decisions
    .slice(0, height - 1)
    .some(({ entry }) => entry.proposal?.signature === signature && entry.count?.outcome === EXTENDED);
}

/** Returns true if a region's majority has a veto, as it does in non-emergency council votes on exports and peerings. */
function isSovereign({ scope, log }: WrittenLog, { changes }: Proposal, track: Track): boolean {
  if (scope.name !== 'council' || track.endsEarly || log.charter.council !== null) return false;
  const isTouched = ({ what }: { readonly what: number }): boolean => what === EXPORTED || what === PEERED;
  return changes.some((change) => {
    if (change.what !== CONFIRMED) return isTouched(change);
    const { names } = log.chain;
    const confirmed = log.decisions[names.indexOf(change.name) - 1]?.entry.proposal;
    return confirmed?.changes.some(isTouched) === true;
  });
}

/** Returns a description if the ballot lists' dates show that the vote was counted too early, or else null. */
function findEarlyCount(
  { proposal, polls, ballots }: Entry,
  operators: readonly Peer[],
  track: Track,
  wasExtended: boolean,
): string | null {
  const last = polls.filter(({ isEarly }) => !isEarly);
  const validators = operators.filter((one) => last.some(({ operator }) => operator === one));
  if (!isQuorum(validators.length, operators.length))
    return `only ${validators.length} of ${operators.length} validators have listed their ballots`;
  const { discussionUs, ballotUs, extensionUs } = track;
  const overUs = proposal!.wallUs + discussionUs + ballotUs + (wasExtended ? extensionUs : 0);
  if (last.every(({ wallUs }) => wallUs >= overUs)) return null;
  const yes = new Set(
    ballots
      .filter(({ choice, operator }) => choice.join() === '1' && operators.includes(operator))
      .map(({ operator }) => operator),
  ).size;
  const share = Math.max(track.quorumPpm, track.yesPpm, track.passPpm, track.passUnheardPpm);
  const isSettled = track.endsEarly && yes * MILLION >= share * operators.length;
  return isSettled ? null : 'it was counted before voting closed';
}

/** Describes how the entry's count differs from the recount, or returns null. */
function findMiscount({ count }: Entry, right: NonNullable<Entry['count']>): string | null {
  const { yes, no, abstained, electorate, outcome } = count!;
  if (electorate !== right.electorate)
    return `the electorate is ${electorate} instead of ${right.electorate}`;
  if (yes !== right.yes || no !== right.no || abstained !== right.abstained)
    return `counts ${yes} yes, ${no} no and ${abstained} abstained instead of ${right.yes}, ${right.no} and ${right.abstained}`;
  return outcome === right.outcome
    ? null
    : `the outcome is ${OUTCOMES[outcome]} instead of ${OUTCOMES[right.outcome]}`;
}
const OUTCOMES = ['yes', 'no', 'no quorum', 'another round'];

/** Like `findMiscount`, for a vote by a randomly chosen review panel. */
function findMisreview(
  { proposal, count, ballots, delegations }: Entry,
  operators: readonly Peer[],
  track: Track,
  reviewers: number,
): string | null {
  const able = operators.filter((one) => one !== proposal!.author);
  const { yes, no, electorate, outcome } = count!;
  if (electorate !== Math.min(reviewers, able.length))
    return `the review panel has the wrong size, ${electorate}`;
  const countOf = (choice: string): number =>
    ballots.filter((one) => able.includes(one.operator) && one.choice.join() === choice).length;
  if (delegations.length === 0 && (yes > countOf('1') || no > countOf('0')))
    return `counts ${yes} yes and ${no} no, more than were cast`;
  return outcome === EXTENDED || (outcome === PASSED) === (outcomeOf(track, count!) === PASSED)
    ? null
    : `the outcome is ${OUTCOMES[outcome]} with ${yes} yes and ${no} no`;
}

/** Returns a key for a ballot that does not depend on a node's local peer numbers. */
function describe(ids: Ids, { proposal, operator, choice }: Ballot): string {
  return `${proposal} ${ids.idOf(operator)} ${choice.join()}`;
}
