import type { Membership } from '../../../core/membership/membership-state.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { ALIVE, LATE_US, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';
import { SURELY_UNEXPIRED } from '../support/constants.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** Relays for indirect probes are sampled randomly, so a node occasionally finds too few. */
const MOST_MISSED = 8;
const MOST_MISSED_SHARE = 0.1;

interface Round {
  readonly membership: Membership;
  /** The current probe: its target, sequence number, start time and period. */
  target: number;
  n: number;
  sentUs: number;
  lastsUs: number;
  /** The last time that the node had no member to probe or was reported as late. */
  idleUs: number;
  isAnswered: boolean;
  /** Number of relays asked. `nacks` counts those that got no answer either. */
  relays: number;
  nacks: number;
  /** Number of live members when the relays were asked, or else when the probe began. */
  live: number;
  /** The expected Lifeguard health score (0 is healthy). A probe reply in `answerEvent` lowers it once that event is complete. */
  score: number;
  answerEvent: number;
  /** Number of probes started. `lastTurns` has the turn in which each member was last probed. */
  turn: number;
  readonly lastTurns: Map<number, number>;
}

interface Due {
  readonly event: number;
  readonly node: number;
  readonly membership: Membership;
  readonly kind: number;
  readonly to: number;
  readonly n: number;
}

/** Checks SWIM with the Lifeguard extensions against the messages that members send (R5.2-2). */
export class ProbingCheck extends InternalCheck {
  readonly name = 'member-probing';
  readonly holds = onceSettled();
  readonly promise =
    'members probe each other in turn, answer probes immediately, probe an unresponsive member through relays, and suspect it if that fails';
  readonly watches = {
    handled: [kinds.PING, kinds.ACK, kinds.NACK, kinds.PING_REQ],
    sent: [kinds.PING, kinds.ACK, kinds.NACK, kinds.PING_REQ],
    notes: [kinds.NOTE_REFUTED, kinds.NOTE_DEAD, kinds.NOTE_LEFT, kinds.NOTE_EXPIRED],
    ticks: true,
  } as const;
  private readonly rounds: (Round | undefined)[] = [];
  private due: Due | null = null;
  /** Indirect probes that the relay has not answered yet. */
  private readonly indirectProbes = new Map<
    string,
    { readonly node: number; readonly membership: Membership; atUs: number }
  >();
  /** Number of indirect probe rounds. `missed` counts those with too few relays. */
  private asked = 0;
  private missed = 0;

  override onHandled(world: World, envelope: Handled<ProbingCheck>): void {
    this.settle(world);
    const { kind, from, to, origin, originBoot, n } = envelope;
    const machine = world.machines[to];
    const { membership, bootCount } = machine.node;
    const { probeUs } = machine.node.config.parameters;
    if (machine.adversary !== null || membership === null || from >= world.machines.length) return;
    const { events: event } = world;
    if (kind === kinds.PING) this.due = { event, node: to, membership, kind: kinds.ACK, to: from, n };
    else if (kind === kinds.PING_REQ) {
      const { target } = envelope.body;
      if (origin !== from) return;
      this.indirectProbes.set(keyOf(to, origin, originBoot, n), { node: to, membership, atUs: world.nowUs });
      if (isMember(world, machine, membership, target))
        this.due = { event, node: to, membership, kind: kinds.PING, to: target, n };
    } else if (origin !== to) {
      const asked = this.indirectProbes.get(keyOf(to, origin, originBoot, n));
      // After a probe period, both the requester and the relay have given up.
      const isAwaited =
        asked?.membership === membership &&
        countedSinceUs(world, machine, asked.atUs) < SURELY_UNEXPIRED * probeUs;
      // An answer from a node that has left since the probe is ignored.
      if (kind === kinds.ACK && isAwaited && isMember(world, machine, membership, from))
        this.due = { event, node: to, membership, kind: kinds.ACK, to: origin, n };
    } else {
      const round = this.rounds[to];
      if (round?.membership !== membership || round.n !== n || originBoot !== bootCount) return;
      if (kind === kinds.NACK) round.nacks = Math.min(round.relays, round.nacks + 1);
      else if (
        !round.isAnswered &&
        isMember(world, machine, membership, from) &&
        (round.target === from || isMember(world, machine, membership, round.target))
      ) {
        round.isAnswered = true;
        round.answerEvent = world.events;
      }
    }
  }

  override onSent(world: World, { kind, from, to, origin, originBoot, n }: Envelope): void {
    const { due } = this;
    if (due?.kind === kind && due.node === from && due.to === to && due.n === n) this.due = null;
    if (kind === kinds.ACK || kind === kinds.NACK) {
      if (origin !== from && this.indirectProbes.size > 0)
        this.indirectProbes.delete(keyOf(from, origin, originBoot, n));
      return;
    }
    const machine = world.machines[from];
    const { membership } = machine.node;
    if (origin !== from || machine.adversary !== null || membership === null) return;
    const round = this.rounds[from];
    const isOfRound = round?.membership === membership && round.n === n;
    if (kind === kinds.PING_REQ) {
      if (!isOfRound) return;
      round.relays++;
      round.live = membership.table.liveCount;
    } else if (membership.probe.n === n && !isOfRound) this.begin(world, machine, membership, to);
  }

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const round = this.rounds[from];
    if (round === undefined || round.membership !== world.machines[from].node.membership) return;
    const { note, chosen } = body;
    // A member that returns after expiry counts as new.
    if (note === kinds.NOTE_EXPIRED) round.lastTurns.delete(chosen);
    if (note !== kinds.NOTE_REFUTED) {
      // A node that is briefly alone when its probe is due waits for the next period.
      if (round.membership.table.liveCount < 2) round.idleUs = world.nowUs;
      return;
    }
    // Refuting a suspicion worsens the health score.
    if (round.answerEvent < world.events) recover(round);
    round.score = Math.min(world.machines[from].node.config.parameters.healthMax, round.score + 1);
  }

  override onTick(world: World): void {
    this.settle(world);
    for (const [key, { node, membership, atUs }] of this.indirectProbes) {
      const { nacks, probeUs } = world.machines[node].node.config.parameters;
      if (world.nowUs - atUs < probeUs + LATE_US) continue;
      this.indirectProbes.delete(key);
      const machine = world.machines[node];
      if (machine.node.membership === membership && nacks > 0 && healthyForUs(world, machine) > LATE_US)
        this.violate(world, `${machine.spec.name} has not reported the result of an indirect probe`);
    }
    for (const machine of world.machines) {
      const round = this.rounds[machine.index];
      if (round === undefined || round.membership !== machine.node.membership) continue;
      const { membership, sentUs, idleUs, lastsUs } = round;
      const isAlone = membership.isLeaving || membership.table.liveCount < 2;
      if (isAlone) round.idleUs = world.nowUs;
      // A node that was alone waits according to its current health score.
      const waitsUs = Math.max(lastsUs, machine.node.config.parameters.probeUs * (membership.score + 1));
      const isLate = world.nowUs > Math.max(sentUs, idleUs) + waitsUs + LATE_US;
      if (isAlone || !isLate || healthyForUs(world, machine) <= LATE_US) continue;
      round.idleUs = world.nowUs;
      this.violate(world, `${machine.spec.name} has stopped probing`);
    }
  }

  /** Reports a message that the previous step should have sent. */
  private settle(world: World): void {
    const { due } = this;
    if (due === null || due.event === world.events) return;
    this.due = null;
    this.checked++;
    const { node, spec } = world.machines[due.node];
    // The node's own admission expired in that step, and it may have rejoined since.
    if (node.membership !== due.membership) return;
    const what = due.kind === kinds.PING ? 'does not probe' : 'does not answer';
    this.violate(world, `${spec.name} ${what} ${world.machines[due.to].spec.name} when it is asked to`);
  }

  /** Checks the outcome of the previous probe and the timing of the new probe. */
  private begin(world: World, machine: Machine, membership: Membership, target: number): void {
    let round = this.rounds[machine.index];
    if (round?.membership === membership) this.end(world, machine, round);
    else {
      round = {
        membership,
        target,
        n: 0,
        sentUs: 0,
        lastsUs: 0,
        idleUs: 0,
        isAnswered: true,
        relays: 0,
        nacks: 0,
        live: 0,
        score: membership.score,
        answerEvent: -1,
        turn: 0,
        lastTurns: new Map(),
      };
      this.rounds[machine.index] = round;
    }
    round.target = target;
    round.n = membership.probe.n;
    round.sentUs = world.nowUs;
    round.lastsUs = machine.node.config.parameters.probeUs * (round.score + 1);
    round.isAnswered = false;
    round.relays = 0;
    round.nacks = 0;
    round.live = membership.table.liveCount;
    this.checkTurn(world, machine, round);
  }

  private end(world: World, machine: Machine, round: Round): void {
    recover(round);
    const { membership, target, isAnswered, relays, nacks, sentUs, lastsUs } = round;
    const { healthMax, indirectProbes, nacks: areNacks } = machine.node.config.parameters;
    const tookUs = countedSinceUs(world, machine, sentUs);
    // A node that was frozen or alone, or whose clock jumped, starts its next probe late.
    const isPrompt = tookUs < lastsUs + lastsUs / 10;
    const { name } = machine.spec;
    const isUnresponsive = !isAnswered && isMember(world, machine, membership, target);
    if (isUnresponsive) {
      const change = areNacks > 0 && relays > 0 ? Math.max(0, relays - nacks) : 1;
      round.score = Math.min(healthMax, round.score + change);
      const others = Math.min(round.live, membership.table.liveCount) - 2;
      if (isPrompt && others > 0) this.noteAsking(world, name, relays < Math.min(indirectProbes, others));
    }
    this.checked++;
    if (!isPrompt) {
      round.score = membership.score;
      return;
    }
    const { table } = membership;
    if (tookUs < lastsUs - 2 - (lastsUs * MAX_DRIFT_PPM) / 1_000_000)
      this.violate(world, `${name} probes the next member after ${tookUs} µs instead of ${lastsUs} µs`);
    else if (isUnresponsive && table.stateAt(table.find(ownPeerOf(world, machine, target))) === ALIVE)
      this.violate(
        world,
        `${name} does not suspect ${world.machines[target].spec.name}, which has not answered`,
      );
    else if (round.score !== membership.score)
      this.violate(world, `${name} has health score ${membership.score} instead of ${round.score}`);
    round.score = membership.score;
  }

  private noteAsking(world: World, name: string, isMissing: boolean): void {
    this.asked++;
    if (isMissing) this.missed++;
    if (this.missed <= MOST_MISSED || this.missed < this.asked * MOST_MISSED_SHARE) return;
    this.violate(world, `${name} and other members too often use too few relays for indirect probes`);
    this.asked = 0;
    this.missed = 0;
  }

  /** Checks one member per probe: it must have been probed within the last five rounds, unless it is new. */
  private checkTurn(world: World, machine: Machine, round: Round): void {
    const { membership, lastTurns, target } = round;
    const { table } = membership;
    const turn = ++round.turn;
    lastTurns.set(target, turn);
    const others = table.count - 1;
    // A member that was forgotten and returns starts afresh.
    if (lastTurns.size > others)
      for (const peer of lastTurns.keys())
        if (table.find(ownPeerOf(world, machine, peer)) < 0) lastTurns.delete(peer);
    const row = 1 + (turn % others);
    const peer = worldPeerOf(world, machine, table.peerAt(row));
    const last = lastTurns.get(peer);
    if (last === undefined || !table.isLiveAt(row)) lastTurns.set(peer, turn);
    else if (turn - last > 5 * (others + 1)) {
      this.violate(world, `${machine.spec.name} skips ${world.machines[peer].spec.name} when probing`);
      lastTurns.set(peer, turn);
    }
  }
}

function recover(round: Round): void {
  if (round.answerEvent >= 0) round.score = Math.max(0, round.score - 1);
  round.answerEvent = -1;
}

function isMember(world: World, machine: Machine, { table }: Membership, peer: number): boolean {
  const row = table.find(ownPeerOf(world, machine, peer));
  // A node removes members with expired admissions before it does anything else.
  return row >= 0 && world.stepper.clockOf(machine).wallUs < table.untilWallUsAt(row);
}

/** Identifies an indirect probe at a relay. The key includes the boot because sequence numbers restart at each boot. */
function keyOf(node: number, origin: number, originBoot: number, n: number): string {
  return `${node} ${origin} ${originBoot} ${n}`;
}
