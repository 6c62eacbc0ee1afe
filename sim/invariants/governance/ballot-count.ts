import type { Ballot, Decision, Entry, Proposal } from '../../../core/governance/documents/documents.ts';
import type { Told } from '../../../core/governance/documents/gossip.ts';
import type { Track } from '../../../core/governance/rules/tracks.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Ids, Peer } from '../../../core/kernel/peers.ts';
import type { World } from '../../world/world.ts';
import {
  BROUGHT,
  CONFIRMED,
  DECLARED,
  decidingNodes,
  ELECTED,
  EXPORTED,
  EXTENDED,
  PASSED,
  PEERED,
  RELEASED,
  SEATED,
  UNSEATED,
  type Holding,
} from './decision-logs.ts';
import { Invariant } from '../invariant.ts';
import { findUnsigned, isQuorum, outcomeOf, recount } from './recount.ts';

const MILLION = 1_000_000;
const REVIEWERS = 5;

/** R8.2-1, R8.2-2, R8.2-5, R8.2-8, R8.2-9: counted again by hand, from what operators have truly said. */
export class BallotsCounted extends Invariant {
  readonly name = 'ballots-counted';
  readonly tier = 'guarantee';
  override readonly subject = 'decisions';
  readonly promise =
    'a decision follows from the ballots that operators have cast, each once, in their time, as a quorum has heard them, holds them all, and has the middle date of those who count';
  readonly watches = { sent: [BROUGHT], ticks: true } as const;
  private readonly cast = new Set<string>();
  /** How many entries of each chain have been counted. */
  private readonly heights = new Map<string, number>();

  override onSent({ identities }: World, { body }: Envelope): void {
    for (const { ballot } of (body as Told).documents)
      if (ballot !== null) this.cast.add(describe(identities, ballot));
  }

  override onTick(world: World): void {
    for (const holding of decidingNodes(world)) {
      const { name } = holding.scope;
      const { decisions } = holding.held.archive;
      for (let at = this.heights.get(name) ?? 0; at < decisions.length; at++) {
        this.heights.set(name, at + 1);
        this.judge(world, holding, decisions[at]);
      }
    }
  }

  private judge(world: World, holding: Holding, { entry, votes }: Decision): void {
    const { proposal, height } = entry;
    this.checked++;
    const { scope, machine, held } = holding;
    const { pure } = machine.node;
    const say = (what: string): void =>
      this.violate(world, `${scope.name}, “${proposal?.title ?? 'who counts'}”: ${what}`);
    const voters = world.settlements.votersOn(machine, scope, height).map((one) => ({
      operator: pure.peerOf(one.whom),
      region: one.place.split('.')[0],
    }));
    const operators = voters.map(({ operator }) => operator);
    const signers = new Set(votes.map(({ operator }) => operator));
    if (!isQuorum(operators.filter((one) => signers.has(one)).length, operators.length))
      say(`${signers.size} tellers of ${operators.length} have agreed on it`);
    const { charter, decisions } = held.archive;
    if (entry.wallUs !== dateOf(entry, decisions[height - 2]?.entry ?? charter))
      say('has another date than the middle one of the lists that were counted');
    if (proposal === null || entry.count === null) return;
    // Regions have decided on it, or somebody has done it: nobody votes.
    const unvoted = [SEATED, UNSEATED, ...DECLARED];
    if (scope.name === 'council' && proposal.changes.every(({ what }) => unvoted.includes(what))) return;
    if (entry.ballots.some((ballot) => !this.cast.has(describe(pure, ballot))))
      say('counts a ballot that no operator has cast');
    const unsigned = findUnsigned(entry, operators).length;
    if (unsigned > 0) say(`${unsigned} of the ballots that it counts are not in it`);
    const track = world.settlements.trackOn(machine, scope, proposal.track, height);
    if (track === undefined) return;
    const wasExtended = isExtended(holding, proposal, height);
    const early = findHaste(entry, operators, track, wasExtended);
    if (early !== null) say(early);
    const isOf = (what: number): boolean => proposal.changes.some((change) => change.what === what);
    const regions = isSovereign(holding, proposal, track) ? new Set(voters.map(({ region }) => region)) : [];
    const vetoing = [...regions].map((region) =>
      voters.filter((one) => one.region === region).map(({ operator }) => operator),
    );
    const fault = isOf(RELEASED)
      ? findMisreview(entry, operators, track)
      : findMiscount(
          entry,
          recount(entry, { voters: operators, track, wasExtended, vetoing }, isOf(ELECTED)),
        );
    if (fault !== null) say(fault);
  }
}

/** R8.2-7: that of the middle one of the last lists, so that no clock alone delays what was decided; and entries are in the order of their dates. */
function dateOf({ polls }: Entry, before: { readonly wallUs: number }): number {
  const dates = polls.flatMap((poll) => (poll.isEarly ? [] : [poll.wallUs]));
  const middle = dates.sort((left, right) => left - right)[Math.ceil(dates.length / 2) - 1] ?? 0;
  return Math.max(before.wallUs, middle);
}

function isExtended({ held }: Holding, { signature }: Proposal, height: number): boolean {
  return held.archive.decisions
    .slice(0, height - 1)
    .some(({ entry }) => entry.proposal?.signature === signature && entry.count?.outcome === EXTENDED);
}

/** With whom clusters deal, and what they let out: most of a region can stop a council that decides on that, but in an emergency. */
function isSovereign({ scope, held }: Holding, { changes }: Proposal, track: Track): boolean {
  if (scope.name !== 'council' || track.endsEarly) return false;
  const isTouched = ({ what }: { readonly what: number }): boolean => what === EXPORTED || what === PEERED;
  return changes.some((change) => {
    if (change.what !== CONFIRMED) return isTouched(change);
    const { names } = held.archive.chain;
    const confirmed = held.archive.decisions[names.indexOf(change.name) - 1]?.entry.proposal;
    return confirmed?.changes.some(isTouched) === true;
  });
}

/** Why a ballot was not over yet, or null: by the dates of the lists that were counted. */
function findHaste(
  { proposal, polls, ballots }: Entry,
  operators: readonly Peer[],
  track: Track,
  wasExtended: boolean,
): string | null {
  const last = polls.filter(({ isEarly }) => !isEarly);
  const tellers = operators.filter((one) => last.some(({ operator }) => operator === one));
  if (!isQuorum(tellers.length, operators.length))
    return `only ${tellers.length} of ${operators.length} tellers have said which ballots they have`;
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
  return isSettled ? null : 'is counted before its ballot is over';
}

/** What a count says that does not follow from what stands in the entry, or null. */
function findMiscount({ count }: Entry, right: NonNullable<Entry['count']>): string | null {
  const { yes, no, abstained, electorate, outcome } = count!;
  if (electorate !== right.electorate)
    return `${electorate} operators could vote, and not ${right.electorate}`;
  if (yes !== right.yes || no !== right.no || abstained !== right.abstained)
    return `counts ${yes} yes, ${no} no and ${abstained} abstained, and not ${right.yes}, ${right.no} and ${right.abstained}`;
  return outcome === right.outcome
    ? null
    : `ends in ${OUTCOMES[outcome]}, and not in ${OUTCOMES[right.outcome]}`;
}
const OUTCOMES = ['yes', 'no', 'no quorum', 'another round'];

/** The same where a few are drawn to decide. */
function findMisreview(
  { proposal, count, ballots, delegations }: Entry,
  operators: readonly Peer[],
  track: Track,
): string | null {
  const able = operators.filter((one) => one !== proposal!.author);
  const { yes, no, electorate, outcome } = count!;
  if (electorate !== Math.min(REVIEWERS, able.length)) return `${electorate} operators were to review it`;
  const countOf = (choice: string): number =>
    ballots.filter((one) => able.includes(one.operator) && one.choice.join() === choice).length;
  if (delegations.length === 0 && (yes > countOf('1') || no > countOf('0')))
    return `counts ${yes} yes and ${no} no`;
  return outcome === EXTENDED || (outcome === PASSED) === (outcomeOf(track, count!) === PASSED)
    ? null
    : `ends in ${OUTCOMES[outcome]} with ${yes} yes and ${no} no`;
}

/** The same whatever numbers somebody has for operators. */
function describe(ids: Ids, { proposal, operator, choice }: Ballot): string {
  return `${proposal} ${ids.idOf(operator)} ${choice.join()}`;
}
