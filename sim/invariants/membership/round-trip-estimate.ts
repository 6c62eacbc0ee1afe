import type { Peer } from '../../../core/kernel/peers.ts';
import type { Session } from '../../../core/schema/border-bodies.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ACK, CROSS, PING, RUN, SESSION, WORKING } from '../../../core/schema/kinds.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { Invariant } from '../invariant.ts';

/** Averages are rounded, and the clocks of both run a little fast or slow while one holds what it is asked. */
const SLACK_US = 5_000;

/** What is remembered on its way at most: behind a narrow link a heartbeat takes minutes. */
const MAX_UNDER_WAY = 50_000;

/** By what a node measures how far another is. */
interface Measure {
  readonly name: string;
  /** By who measured. */
  readonly measured: (Measured | undefined)[];
}

/** The shortest and the longest that there was. */
interface Span {
  leastUs: number;
  mostUs: number;
}

/** What a node has measured in one of its lives, by whom it measured. */
interface Measured {
  readonly life: number;
  readonly spans: Map<Peer, Span>;
}

/** Numbers that are kept of a heartbeat: what its sender's clock showed, when that was, in which life, and the trip before. */
const WIDTH = 5;

/** From one bridge to another: the last heartbeats of a session, in a ring of numbers, for there are very many. */
class Line {
  /** For how many there is room: a power of two. */
  room = 4;
  rows = new Float64Array(this.room * WIDTH);
  /** How many there were ever. */
  count = 0;
  /** How long the last that was heard took, in which life its sender sent it, and in which its receiver heard it; 0: none yet. */
  tripUs = 0;
  tripLife = 0;
  heardIn = 0;

  /** Twice as many have room from now on: to be called before the first is forgotten. */
  grow(): void {
    const { rows } = this;
    this.room *= 2;
    this.rows = new Float64Array(this.room * WIDTH);
    this.rows.set(rows);
  }

  /** @param back the line the other way: what the sender has heard in this life says how long a whole round takes */
  add(sentUs: number, atUs: number, life: number, back: Line | undefined): void {
    const { rows } = this;
    const at = (this.count++ & (this.room - 1)) * WIDTH;
    const isHeard = back?.heardIn === life;
    rows[at] = sentUs;
    rows[at + 1] = atUs;
    rows[at + 2] = life;
    rows[at + 3] = isHeard ? back.tripUs : 0;
    rows[at + 4] = isHeard ? back.tripLife : 0;
  }

  /** Where the latest heartbeat of this time lies in `rows`, or −1. */
  find(sentUs: number): number {
    const { rows, room, count } = this;
    for (let i = count - 1; i >= 0 && i >= count - room; i--) {
      const at = (i & (room - 1)) * WIDTH;
      if (rows[at] === sentUs) return at;
    }
    return -1;
  }
}

/** R3-4, R5.2-4: who is near is asked first, so it matters how near it is taken to be. */
export class RoundTripsTrue extends Invariant {
  readonly name = 'round-trips-true';
  readonly tier = 'internal';
  readonly promise =
    'how far a node takes another to be lies between the shortest and the longest round trip that there was';
  readonly watches = {
    handled: [WORKING, ACK, SESSION],
    sent: [RUN, CROSS, PING, SESSION],
    ticks: true,
  } as const;
  private readonly requests: Measure = { name: 'request', measured: [] };
  private readonly probes: Measure = { name: 'probe', measured: [] };
  private readonly sessions: Measure = { name: 'session', measured: [] };
  /** When a node asked, by request, or probed last. */
  private readonly asked = new Map<string, number>();
  private readonly probed: ({ to: Peer; n: number; atUs: number } | undefined)[] = [];
  /** By sender, then by receiver. */
  private readonly lines: (Map<Peer, Line> | undefined)[] = [];
  /** How many heartbeats all lines have room for. */
  private room = 0;

  override onSent(world: World, { kind, from, to, origin, originBoot, n, attempt, body }: Envelope): void {
    const machine = world.machines[from];
    const { nowUs } = world;
    if (machine === undefined || machine.wire !== null) return;
    if (kind === PING) {
      if (machine.node.membership?.probe.n !== n || origin !== from) return;
      const probe = this.probed[from];
      if (probe === undefined) this.probed[from] = { to, n, atUs: nowUs };
      else {
        probe.to = to;
        probe.n = n;
        probe.atUs = nowUs;
      }
    } else if (kind === SESSION) {
      const line = this.lineOf(from, to);
      if (line.count === line.room && this.room + line.room <= MAX_UNDER_WAY) {
        this.room += line.room;
        line.grow();
      }
      line.add((body as Session).sentUs, nowUs, machine.lives, this.lines[to]?.get(from));
    } else this.asked.set(`${from} ${to} ${origin} ${originBoot} ${n} ${attempt}`, nowUs);
  }

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, origin, originBoot, n, attempt } = envelope;
    const machine = world.machines[to];
    const { nowUs } = world;
    if (machine === undefined || machine.wire !== null || from < 0) return;
    if (kind === WORKING) {
      // What is said first counts: after that it is a sign of life.
      const key = `${to} ${from} ${origin} ${originBoot} ${n} ${attempt}`;
      const atUs = this.asked.get(key);
      if (this.asked.delete(key)) this.note(this.requests, machine, from, nowUs - atUs!);
    } else if (kind === ACK) {
      const probe = this.probed[to];
      if (origin === to && probe?.to === from && probe.n === n)
        this.note(this.probes, machine, from, nowUs - probe.atUs);
    } else this.hearSession(world, machine, envelope);
  }

  private hearSession(world: World, machine: Machine, { from, to, body }: Envelope): void {
    const { sentUs, echoUs, heldUs } = body as Session;
    const line = this.lines[from]?.get(to);
    const at = line?.find(sentUs) ?? -1;
    if (line === undefined || at < 0) {
      this.believeAny(machine, from);
      return;
    }
    const { rows } = line;
    const us = world.nowUs - rows[at + 1];
    line.tripUs = us;
    line.tripLife = rows[at + 2];
    line.heardIn = machine.lives;
    const backLife = rows[at + 4];
    if (backLife === 0) return;
    if (backLife === machine.lives) this.note(this.sessions, machine, from, us + rows[at + 3]);
    // A node tells what it said before a restart from what it has said since by its lying in the future.
    else if (world.stepper.clockOf(machine).monoUs > echoUs + heldUs) this.believeAny(machine, from);
  }

  /** How long a session's round trip took is not known any more. */
  private believeAny(machine: Machine, from: Peer): void {
    for (const anyUs of [0, Infinity]) this.note(this.sessions, machine, from, anyUs);
  }

  override onTick(world: World): void {
    this.forgetOldest();
    for (const machine of world.machines) {
      const { isUp, adversary, wire, node } = machine;
      if (!isUp || adversary !== null || wire !== null) continue;
      const { gateway, bridge, membership } = node;
      if (gateway !== null) this.judgeTargets(world, machine, gateway.searcher);
      if (bridge !== null) this.judgeTargets(world, machine, bridge.outward);
      if (bridge !== null) this.judgeTargets(world, machine, bridge.inward);
      for (const { peer, rttUs } of bridge?.sessions.sessions ?? [])
        this.judge(world, machine, this.sessions, peer, rttUs);
      if (membership === null || membership.table.count < 2) continue;
      const row = 1 + (Math.floor(world.nowUs / 1_000_000) % (membership.table.count - 1));
      this.judge(world, machine, this.probes, membership.table.peerAt(row), membership.table.rttUsAt(row));
    }
  }

  private judgeTargets(world: World, machine: Machine, { targets }: Searcher): void {
    for (const [peer, { rttUs }] of targets) this.judge(world, machine, this.requests, peer, rttUs);
  }

  private lineOf(from: Peer, to: Peer): Line {
    const of = (this.lines[from] ??= new Map<Peer, Line>());
    let line = of.get(to);
    if (line === undefined) {
      of.set(to, (line = new Line()));
      this.room += line.room;
    }
    return line;
  }

  private note(what: Measure, { index, lives }: Machine, peer: Peer, tookUs: number): void {
    let measured = what.measured[index];
    if (measured?.life !== lives) measured = what.measured[index] = { life: lives, spans: new Map() };
    const span = measured.spans.get(peer);
    if (span === undefined) measured.spans.set(peer, { leastUs: tookUs, mostUs: tookUs });
    else {
      span.leastUs = Math.min(span.leastUs, tookUs);
      span.mostUs = Math.max(span.mostUs, tookUs);
    }
  }

  private judge(world: World, machine: Machine, what: Measure, peer: Peer, rttUs: number): void {
    if (rttUs === 0) return;
    const measured = what.measured[machine.index];
    const span = measured?.life === machine.lives ? measured.spans.get(peer) : undefined;
    // Who is no honest node may say again what others have said long ago.
    if (span === undefined || world.machines[peer].adversary !== null) return;
    this.checked++;
    if (rttUs >= span.leastUs - SLACK_US && rttUs <= span.mostUs + SLACK_US) return;
    const [name, other] = [machine.spec.name, world.machines[peer].spec.name];
    this.violate(
      world,
      `${name} takes ${other} to be ${rttUs} µs away by each ${what.name}, and it was ${span.leastUs} to ${span.mostUs} µs`,
    );
  }

  private forgetOldest(): void {
    for (const key of this.asked.keys()) {
      if (this.asked.size <= MAX_UNDER_WAY) return;
      this.asked.delete(key);
    }
  }
}
