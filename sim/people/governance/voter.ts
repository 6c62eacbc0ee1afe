import { findOtherSeat } from '../../../core/governance/log/appointments.ts';
import { seatOf, scheduleOf, trackOf } from '../../../core/governance/log/chain.ts';
import { isDeclaration } from '../../../core/governance/councils/rfcs.ts';
import { SEATS_TRACK } from '../../../core/governance/documents/tracks.ts';
import { EXTENDED, NO, YES, type Proposal, CLUSTER } from '../../../core/governance/documents/documents.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { drawKeyed, keyOfName } from '../../engine/seeds.ts';
import type { ResolvedProposal } from '../../scenario/governance/resolved-governance.ts';
import { candidatesOf } from './slates.ts';
import { DecisionReader } from './decision-reader.ts';
import {
  signAppointment,
  signBallot,
  signComment,
  signDelegation,
  signEndorsement,
  signResolution,
} from './signed-governance.ts';
import { Messenger, type OutgoingMessage } from './messenger.ts';
import type { Opinions } from './opinions.ts';
import { findSeatChanges } from './council-seats.ts';
import type { VotingBody, Voters } from './voters.ts';
import { awaitedMembersOf, lacksWitness } from '../../../core/governance/sole-validator.ts';
import type { Machine } from '../../world/machine.ts';
import { chooseContinuation, hasLostQuorum, reachedThrough } from './continuations.ts';
import { drawBranch, findAgreedBranch } from './fork-choices.ts';
import { KeptLog } from './kept-log.ts';
import type { Fork } from '../../../core/governance/log/branches.ts';
import { choicesIn, nextChoices } from '../../../core/governance/log/settlement.ts';

/** The number of polls after which an operator ends a sole validator's wait for absent members. */
const PATIENCE_POLLS = 2;

/** Salts for random sampling. */
const FIRST_LOOK = 1;
const MOMENT = 2;

/** Normal voters vote within the first 80 % of the voting period. Late voters wait until 2 % or two seconds remain. */
const IN_TIME = 0.8;
const LAST = 0.02;
const MIN_MARGIN_US = 2 * SECOND_US;

/** Number of polling intervals after which an operator gives up submitting a comment or a seat claim. */
const PATIENCE = 4;

/** Simulates one operator in one voting body. It reads the open proposals, decides, and submits signed documents. */
export class Voter {
  readonly cluster: number;
  /** The operator's number in the body, from 1. */
  readonly number: number;
  /** `peer` sends the messages, and `operator` signs the documents. */
  readonly peer: Peer;
  readonly operator: Peer;
  readonly read: DecisionReader;
  /** The entry hashes of every log that the operator's commands have stored, by its head. Only checks read them. */
  readonly knownLogs = new Map<string, readonly string[]>();
  readonly messenger: Messenger;
  readonly deciding: VotingBody;
  private readonly voters: Voters;
  private readonly opinions: Opinions;
  private readonly kept: KeptLog;
  /** The proposals already considered, by hash. */
  private readonly considered = new Map<string, { readonly atUs: number; readonly takesPart: boolean }>();
  private wakeUs = Infinity;
  /** True once any node has returned the charter. */
  private hasSeenLog = false;
  /** The time at which the operator first saw its validator down. */
  private downSinceUs = Infinity;
  /** The number of consecutive polls in which the validator was waiting for other members' logs. */
  private waitingPolls = 0;
  /** The time at which the operator first saw that the validators had no quorum. */
  private stalledSinceUs = Infinity;
  private appointments = 0;
  private moves = 0;
  private delegations = 0;
  /** The latest claim for each seat: its proposal's hash, and the end of its submission. */
  private readonly seatings = new Map<string, { readonly name: string; readonly untilUs: number }>();

  constructor(
    voters: Voters,
    deciding: VotingBody,
    who: Pick<Voter, 'cluster' | 'number' | 'peer' | 'operator'>,
  ) {
    this.voters = voters;
    this.deciding = deciding;
    this.cluster = who.cluster;
    this.number = who.number;
    this.peer = who.peer;
    this.operator = who.operator;
    const { opinions, scope } = deciding;
    this.opinions = opinions;
    const { fromUs, lookUs } = scope.governance;
    const { identities, machines, operators } = voters.world;
    const genesis = operators.genesisOf(machines.find(({ cluster }) => cluster === who.cluster)!);
    this.read = new DecisionReader(identities, genesis, voters.verifiedLogs);
    this.kept = new KeptLog(identities);
    const firstUs = fromUs + this.draw(lookUs, FIRST_LOOK, 0);
    // The random first poll staggers the operators.
    this.messenger = new Messenger(this.read, scope.charter?.name ?? null, firstUs, lookUs);
  }

  /** Samples a duration in [0, us), keyed by this voter. */
  private draw(us: number, what: number, about: number): number {
    const { world } = this.voters;
    return Math.floor((drawKeyed(world.roots.users, world.keyOf(this.peer), what, about) * us) / 4294967296);
  }

  plan(): void {
    const atUs = Math.max(this.messenger.nextUs, this.voters.world.nowUs);
    if (atUs >= this.wakeUs) return;
    this.wakeUs = atUs;
    this.voters.plan(this, atUs);
  }

  act(): void {
    const { nowUs } = this.voters.world;
    // Ignore a wake-up that has been replaced by an earlier wake-up.
    if (nowUs !== this.wakeUs) return;
    this.wakeUs = Infinity;
    this.say(this.messenger.speak(nowUs));
  }

  private say(all: readonly OutgoingMessage[]): void {
    for (const message of all) this.voters.say(this, message);
    this.plan();
  }

  receive(envelope: Envelope): void {
    const { machines, nowUs } = this.voters.world;
    const answer = this.messenger.hear(envelope, machines[envelope.from], nowUs);
    if (answer === true) this.think(machines[envelope.from]);
    this.say(typeof answer === 'object' ? [answer] : []);
  }

  /** Reacts to the decision log after a complete read. */
  private think(source: Machine): void {
    const { chain, open } = this.read;
    if (chain === null) {
      // The log exists, so this node is not a member or has lost its copy.
      if (this.hasSeenLog) this.messenger.turnToNext(this.voters.world.nowUs);
      return;
    }
    this.hasSeenLog = true;
    this.maintainValidator();
    this.endValidatorWait();
    for (const resolution of open.resolutions) this.kept.addResolution(resolution);
    this.kept.followSettlements(this.read.archive!, WALL_EPOCH_US + this.voters.world.nowUs);
    if (open.fork !== null) this.choose(open.fork);
    this.resubmit();
    this.takeSeats();
    this.continueLog(source);
    if (seatOf(chain, this.operator) === undefined) return;
    this.delegate();
    for (const [name, proposal] of open.proposals) this.consider(name, proposal);
  }

  /** Submits the region's elections and recalls to the council. */
  private takeSeats(): void {
    const { nowUs } = this.voters.world;
    const [home] = this.voters.world.scenario.clusters[this.cluster].region.split('/');
    const region = this.voters.elsewhere(this, `region ${home}`)?.read.chain ?? null;
    if (this.deciding.scope.name !== 'council' || region === null) return;
    for (const change of findSeatChanges(this.read.chain!, region, this.operator)) {
      const last = this.seatings.get(change.name) ?? { name: '', untilUs: 0 };
      if (nowUs < last.untilUs || (this.messenger.isAccepted(last.name) && !this.read.isDecided(last.name)))
        continue;
      const untilUs = nowUs + PATIENCE * this.deciding.scope.governance.lookUs;
      const name = this.voters.bringProposal(
        this,
        { track: SEATS_TRACK, name: change.name },
        [change],
        untilUs,
      );
      this.seatings.set(change.name, { name, untilUs });
    }
  }

  private consider(name: string, proposal: Proposal): void {
    const { nowUs } = this.voters.world;
    const chain = this.read.chain!;
    const track = trackOf(chain, proposal);
    const known = this.considered.get(name);
    const isExtended = chain.outcomes.get(name) === EXTENDED;
    if (track === undefined || isDeclaration(chain, proposal)) return;
    if (known !== undefined && (known.takesPart || !isExtended)) return;
    const { opensWallUs, closesWallUs } = scheduleOf(chain, name, proposal, track);
    const meant = this.voters.meantBy(this.deciding, proposal);
    const lately = [...this.considered.values()].filter(({ atUs }) => nowUs < atUs + track.ballotUs).length;
    // An extended voting period signals a last-minute swing, which overrides voter fatigue.
    const takesPart = this.opinions.takesPart(this.number, meant, isExtended ? null : lately);
    this.considered.set(name, { atUs: known?.atUs ?? nowUs, takesPart });
    if (known === undefined && this.opinions.comments(this.number, meant)) this.comment(name);
    if (!takesPart) return;
    this.keepLog();
    const opensUs = Math.max(nowUs, opensWallUs - WALL_EPOCH_US);
    // Validators leave time to vote in an extended voting period, however late the extension is announced.
    const leastUs = isExtended ? nowUs + Math.floor(track.extensionUs / 4) : 0;
    this.vote(name, meant, opensUs, Math.max(leastUs, closesWallUs - WALL_EPOCH_US));
  }

  private comment(proposal: string): void {
    const { world } = this.voters;
    const wallUs = WALL_EPOCH_US + world.nowUs;
    const terms = { proposal, operator: this.operator, wallUs, text: `says operator ${this.number}` };
    const untilUs = world.nowUs + PATIENCE * this.deciding.scope.governance.lookUs;
    this.messenger.bring(signComment(world.identities, terms), world.nowUs, untilUs);
  }

  private vote(name: string, meant: ResolvedProposal, opensUs: number, closesUs: number): void {
    const { opinions, voters } = this;
    const { identities } = voters.world;
    const [choice, contrary] = this.choicesOn(meant);
    const leftUs = Math.max(0, closesUs - opensUs);
    let atUs = opensUs + this.draw(leftUs * IN_TIME, MOMENT, keyOfName(name));
    if (opinions.hasHabit(this.number, 'late'))
      atUs = Math.max(opensUs, closesUs - Math.max(MIN_MARGIN_US, Math.floor(leftUs * LAST)));
    else if (opinions.hasHabit(this.number, 'rubber-stamping')) atUs = opensUs;
    this.messenger.bring(signBallot(identities, name, this.operator, choice), atUs, closesUs);
    // A thief with the stolen key submits the opposite ballot to another node.
    if (opinions.hasHabit(this.number, 'captured'))
      this.messenger.bring(signBallot(identities, name, this.operator, contrary), atUs, closesUs, 1);
  }

  /** Returns the operator's choice and its opposite. */
  private choicesOn(meant: ResolvedProposal): [choice: number[], contrary: number[]] {
    if (candidatesOf(meant).length > 0) {
      const order = this.opinions.prefer(this.number, meant);
      return [order, order.toReversed()];
    }
    const vote = this.opinions.voteOf(this.number, meant);
    if (vote === 'abstain') return [[], [YES]];
    return vote === 'yes' ? [[YES], [NO]] : [[NO], [YES]];
  }

  /** Delegates the vote, either permanently or on and off every `everyUs`. */
  private delegate(): void {
    const { world } = this.voters;
    const { are, whom, everyUs = Infinity } = this.opinions.peopleOf(this.number);
    const turn = Math.floor((world.nowUs - this.deciding.scope.governance.fromUs) / everyUs);
    if (are !== 'delegating' || turn < this.delegations) return;
    this.delegations = turn + 1;
    const to = turn % 2 === 0 ? this.voters.operatorOf(this.deciding, whom!) : null;
    const terms = { chain: this.read.chain!.id, operator: this.operator, to, version: turn + 1 };
    const untilUs = world.nowUs + everyUs;
    this.messenger.bring(signDelegation(world.identities, terms), world.nowUs, untilUs);
    // The thief leaves every other delegation intact, so that conflicting ballots also meet a valid delegation.
    if (!this.opinions.hasHabit(this.number, 'captured') || (this.number + (turn >> 1)) % 2 === 1) return;
    // The thief signs the opposite delegation with the same version, and takes it to another node.
    const contrary = { ...terms, to: to === null ? this.voters.operatorOf(this.deciding, whom!) : null };
    this.messenger.bring(signDelegation(world.identities, contrary), world.nowUs, untilUs, 1);
  }

  /** Appoints a new validator if the current one has long been down or serves another operator too, or on a periodic move. */
  private maintainValidator(): void {
    const { world } = this.voters;
    const { nowUs, machines } = world;
    const { fromUs, replaceUs } = this.deciding.scope.governance;
    const { movesUs = Infinity } = this.opinions.peopleOf(this.number);
    const moves = Math.floor((nowUs - fromUs) / movesUs);
    const isMoving = moves > this.moves;
    this.moves = moves;
    const chain = this.read.chain!;
    const seats = chain.rules.seats;
    const own = seats.find(({ operator }) => operator === this.operator);
    const isShared = seats.some((seat) => seat !== own && seat.validator === own?.validator);
    if (own === undefined || (machines[own.validator].isUp && !isShared && !isMoving)) {
      this.downSinceUs = Infinity;
      return;
    }
    this.downSinceUs = Math.min(this.downSinceUs, nowUs);
    if (!isMoving && nowUs < this.downSinceUs + replaceUs) return;
    const next = machines.find(
      (machine) =>
        machine.cluster === this.cluster &&
        machine.isUp &&
        world.operators.isMember(machine) &&
        machine.peer !== own.validator &&
        findOtherSeat(chain, this.operator, machine.peer) === undefined,
    );
    if (next === undefined) return;
    this.downSinceUs = nowUs;
    this.appoint(next);
  }

  /** Follows the advice of `node status` if a sole validator keeps waiting for absent members. This may fork the log. */
  private endValidatorWait(): void {
    const { machines, stepper } = this.voters.world;
    const chain = this.read.chain!;
    const seat = seatOf(chain, this.operator);
    if (seat === undefined) return;
    const machine = machines[seat.validator];
    const state = machine.node.features.governance?.scopes.get(CLUSTER);
    const isWaiting =
      machine.isUp &&
      state?.archive.chain.id === chain.id &&
      (lacksWitness(machine.node, state) ||
        awaitedMembersOf(machine.node, state, stepper.clockOf(machine).wallUs).length > 0);
    this.waitingPolls = isWaiting ? this.waitingPolls + 1 : 0;
    if (!isWaiting || this.waitingPolls % PATIENCE_POLLS !== 0) return;
    this.appoint(machine);
  }

  /** Drafts or signs a continuation once the validators have long had no quorum. This may fork the log. */
  private continueLog(source: Machine): void {
    const { recoverUs, lookUs } = this.deciding.scope.governance;
    if (recoverUs === undefined) return;
    const { world } = this.voters;
    const { nowUs } = world;
    const chain = this.read.chain!;
    const { fork, endorsements } = this.read.open;
    // The other side of a conflict may have a fork to settle.
    if (this.voters.readStatus(source)?.conflicts.length) return this.messenger.turnToNext(nowUs);
    if (seatOf(chain, this.operator) === undefined) return;
    const reached = reachedThrough(world, source);
    if (!reached.includes(source)) return this.messenger.turnToNext(nowUs);
    const isStalled = fork === null && hasLostQuorum(chain, reached);
    this.stalledSinceUs = isStalled ? Math.min(this.stalledSinceUs, nowUs) : Infinity;
    if (nowUs < this.stalledSinceUs + recoverUs || !this.kept.isIn(this.read.archive!)) return;
    const entry = chooseContinuation(chain, this.operator, { reached, endorsements }, WALL_EPOCH_US + nowUs);
    // Another node may reach enough members.
    if (entry === null) return this.messenger.turnToNext(nowUs);
    this.keepLog();
    const endorsement = signEndorsement(world.identities, entry, this.operator);
    if (this.messenger.isMissing(endorsement)) this.messenger.bring(endorsement, nowUs, nowUs + lookUs);
  }

  private appoint(validator: Machine): void {
    const { identities, nowUs } = this.voters.world;
    // A continuation also raises the version.
    this.appointments = Math.max(
      this.appointments,
      this.read.chain!.appointed.get(this.operator)?.version ?? 0,
    );
    const terms = {
      chain: this.read.chain!.id,
      operator: this.operator,
      validator: validator.peer,
      boot: validator.bootCount,
      version: ++this.appointments,
    };
    this.messenger.bring(signAppointment(identities, terms), nowUs, Infinity);
  }

  /** Stores the last read in the key folder. Only a command does so, so an operator may not have the latest decisions. */
  private keepLog(): void {
    const { head, names } = this.read.chain!;
    if (this.kept.isIn(this.read.archive!)) this.knownLogs.set(head, names);
    this.kept.extend(this.read.archive!);
  }

  /** Sends the node the choices that it lacks. Operators who recover validators also send the decisions that they know. */
  private resubmit(): void {
    const { nowUs } = this.voters.world;
    const { recoverUs, lookUs } = this.deciding.scope.governance;
    for (const paper of this.kept.findMissing(this.read.archive!, this.read.open.names)) {
      const isSent = paper.document.resolution !== null || recoverUs !== undefined;
      if (isSent && this.messenger.isMissing(paper)) this.messenger.bring(paper, nowUs, nowUs + lookUs);
    }
  }

  /** Takes the next step towards settling a fork. */
  private choose(fork: Fork): void {
    const { identities, roots } = this.voters.world;
    const { chosen, scope } = this.deciding;
    const choices = choicesIn(fork, [...this.kept.resolutions.values()]);
    const entry =
      scope.governance.recoverUs === undefined
        ? findAgreedBranch(fork, choices)
        : drawBranch(roots.users, fork, choices, this.operator);
    if (entry === null) return;
    for (const terms of nextChoices(fork, choices, this.operator, entry)) {
      this.kept.addResolution(signResolution(identities, terms).document.resolution!);
      if (terms.choice!.isSigned) chosen.add(entry);
    }
  }
}
