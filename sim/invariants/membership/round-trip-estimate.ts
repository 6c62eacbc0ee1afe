import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ACK, CROSS, PING, RUN, SESSION, WORKING } from '../../../core/schema/kinds.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck, type Sent, type Handled } from '../support/invariant.ts';
import { callsIn } from '../support/open-work.ts';
import { jumpsSinceUs, timerUs } from '../fault-model/clock-jumps.ts';

/** Tolerance for rounded averages and for clock drift while the peer holds a message. */
const SLACK_US = 5_000;

/** Maximum number of in-flight messages tracked. Behind a slow link, a heartbeat can take minutes. */
const MAX_UNDER_WAY = 50_000;

/** Round trips of one kind: requests, probes or sessions. */
interface Measure {
  readonly name: string;
  /** Indexed by the measuring node. */
  readonly measured: (Measured | undefined)[];
}

interface Span {
  leastUs: number;
  mostUs: number;
}

/** The round trips that a node observed in one boot, by peer. */
interface Measured {
  readonly startCount: number;
  readonly spans: Map<Peer, Span>;
}

/** Numbers per heartbeat: sender's clock, true time, sender's boot, and the duration and boot of the last reverse trip. */
const WIDTH = 5;

/** Recent session heartbeats from one bridge to another, in a typed ring buffer because there are very many. */
class Line {
  /** Capacity, a power of two. */
  room = 4;
  rows = new Float64Array(this.room * WIDTH);
  count = 0;
  /** The last delivered heartbeat: its duration, the sender's boot and the receiver's boot. 0 if there is none yet. */
  tripUs = 0;
  tripStartCount = 0;
  receivedIn = 0;

  /** Doubles the capacity. Must be called before the ring first wraps. */
  grow(): void {
    const { rows } = this;
    this.room *= 2;
    this.rows = new Float64Array(this.room * WIDTH);
    this.rows.set(rows);
  }

  /** @param back the reverse direction, whose last trip in this boot completes the round trip */
  add(sentUs: number, atUs: number, startCount: number, back: Line | undefined): void {
    const { rows } = this;
    const at = (this.count++ & (this.room - 1)) * WIDTH;
    const isReceived = back?.receivedIn === startCount;
    rows[at] = sentUs;
    rows[at + 1] = atUs;
    rows[at + 2] = startCount;
    rows[at + 3] = isReceived ? back.tripUs : 0;
    rows[at + 4] = isReceived ? back.tripStartCount : 0;
  }

  /** Returns the offset in `rows` of the latest heartbeat with this send time, or -1. */
  find(sentUs: number): number {
    const { rows, room, count } = this;
    for (let i = count - 1; i >= 0 && i >= count - room; i--) {
      const at = (i & (room - 1)) * WIDTH;
      if (rows[at] === sentUs) return at;
    }
    return -1;
  }
}

/** Checks round-trip estimates, which affect routing because nearby nodes are tried first (R3-4, R5.2-4). */
export class RoundTripEstimateCheck extends InternalCheck {
  readonly name = 'round-trips-true';
  readonly holds = ALWAYS;
  readonly promise =
    'a node’s round-trip estimate for a peer lies between the shortest and longest actual round trips';
  readonly watches = {
    handled: [WORKING, ACK, SESSION],
    sent: [RUN, CROSS, PING, SESSION],
    ticks: true,
  } as const;
  private readonly requests: Measure = { name: 'request', measured: [] };
  private readonly probes: Measure = { name: 'probe', measured: [] };
  private readonly sessions: Measure = { name: 'session', measured: [] };
  /** Send times by request. `probed` has each node's last probe. */
  private readonly asked = new Map<string, number>();
  private readonly probed: ({ to: Peer; n: number; atUs: number } | undefined)[] = [];
  /** Indexed by sender, then by receiver. */
  private readonly lines: (Map<Peer, Line> | undefined)[] = [];
  /** Total capacity of all ring buffers. */
  private room = 0;

  override onSent(
    world: World,
    { kind, from, to, origin, originBoot, n, attempt, body }: Sent<RoundTripEstimateCheck>,
  ): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null) return;
    const nowUs = timerUs(world, machine);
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
      line.add(body.sentUs, world.nowUs, machine.startCount, this.lines[to]?.get(from));
    } else this.asked.set(`${from} ${to} ${origin} ${originBoot} ${n} ${attempt}`, nowUs);
  }

  override onHandled(world: World, envelope: Handled<RoundTripEstimateCheck>): void {
    const { kind, from, to, origin, n } = envelope;
    const machine = world.machines[to];
    if (machine === undefined || machine.wire !== null || from < 0) return;
    const nowUs = timerUs(world, machine);
    if (kind === WORKING) {
      // Only the first reply measures a round trip. Later ones are keep-alives.
      if (this.asked.size === 0) return;
      for (const call of callsIn(envelope)) {
        const key = `${to} ${from} ${call.origin} ${call.originBoot} ${call.n} ${call.attempt}`;
        const atUs = this.asked.get(key);
        if (atUs === undefined) continue;
        this.asked.delete(key);
        this.note(this.requests, machine, from, nowUs - atUs);
      }
    } else if (kind === ACK) {
      const probe = this.probed[to];
      if (origin === to && probe?.to === from && probe.n === n)
        this.note(this.probes, machine, from, nowUs - probe.atUs);
    } else this.hearSession(world, machine, envelope);
  }

  private hearSession(world: World, machine: Machine, { from, to, body }: Envelope<typeof SESSION>): void {
    const { sentUs, echoUs, heldUs } = body;
    const line = this.lines[from]?.get(to);
    const at = line?.find(sentUs) ?? -1;
    if (line === undefined || at < 0) {
      this.acceptAnyEstimate(machine, from);
      return;
    }
    const { rows } = line;
    const us = world.nowUs - rows[at + 1];
    line.tripUs = us;
    line.tripStartCount = rows[at + 2];
    line.receivedIn = machine.startCount;
    const backStartCount = rows[at + 4];
    if (backStartCount === 0) return;
    if (backStartCount === machine.startCount) {
      // A jump of this clock lengthens the measurement. One of the peer's lengthens the time that is subtracted from it.
      const tookUs = us + rows[at + 3];
      const sinceUs = world.nowUs - tookUs - heldUs - SLACK_US;
      const ownUs = jumpsSinceUs(world, (one) => one === machine, sinceUs);
      const peersUs = jumpsSinceUs(world, (one) => one.peer === from, sinceUs);
      this.note(this.sessions, machine, from, tookUs + ownUs);
      this.note(this.sessions, machine, from, tookUs - peersUs);
    }
    // A node recognises an echoed timestamp as predating its restart only if the timestamp is in its future.
    else if (world.stepper.clockOf(machine).monoUs > echoUs + heldUs) this.acceptAnyEstimate(machine, from);
  }

  /** Accepts any estimate, because the true round trip is no longer known. */
  private acceptAnyEstimate(machine: Machine, from: Peer): void {
    for (const anyUs of [0, Infinity]) this.note(this.sessions, machine, from, anyUs);
  }

  override onTick(world: World): void {
    this.forgetOldest();
    for (const machine of world.machines) {
      const { isUp, adversary, wire, node } = machine;
      if (!isUp || adversary !== null || wire !== null) continue;
      const { gateway, bridge, membership } = node;
      if (gateway !== null) this.checkTargets(world, machine, gateway.searcher);
      if (bridge !== null) this.checkTargets(world, machine, bridge.outward);
      if (bridge !== null) this.checkTargets(world, machine, bridge.inward);
      for (const { peer, rttUs } of bridge?.sessions.sessions ?? [])
        this.check(world, machine, this.sessions, peer, rttUs);
      if (membership === null || membership.table.count < 2) continue;
      const row = 1 + (Math.floor(world.nowUs / 1_000_000) % (membership.table.count - 1));
      this.check(world, machine, this.probes, membership.table.peerAt(row), membership.table.rttUsAt(row));
    }
  }

  private checkTargets(world: World, machine: Machine, { targets }: Searcher): void {
    for (const [peer, { rttUs }] of targets) this.check(world, machine, this.requests, peer, rttUs);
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

  private note(what: Measure, { index, startCount }: Machine, peer: Peer, tookUs: number): void {
    let measured = what.measured[index];
    if (measured?.startCount !== startCount)
      measured = what.measured[index] = { startCount, spans: new Map() };
    const span = measured.spans.get(peer);
    if (span === undefined) measured.spans.set(peer, { leastUs: tookUs, mostUs: tookUs });
    else {
      span.leastUs = Math.min(span.leastUs, tookUs);
      span.mostUs = Math.max(span.mostUs, tookUs);
    }
  }

  private check(world: World, machine: Machine, what: Measure, peer: Peer, rttUs: number): void {
    if (rttUs === 0) return;
    const measured = what.measured[machine.index];
    const span = measured?.startCount === machine.startCount ? measured.spans.get(peer) : undefined;
    // An adversary may replay old messages.
    if (span === undefined || world.machines[peer].adversary !== null) return;
    this.checked++;
    if (rttUs >= span.leastUs - SLACK_US && rttUs <= span.mostUs + SLACK_US) return;
    const name = machine.spec.name;
    const other = world.machines[peer].spec.name;
    this.violate(
      world,
      `${name} estimates a ${what.name} round trip of ${rttUs} µs to ${other}, but actual trips took ${span.leastUs} to ${span.mostUs} µs`,
    );
  }

  private forgetOldest(): void {
    for (const key of this.asked.keys()) {
      if (this.asked.size <= MAX_UNDER_WAY) return;
      this.asked.delete(key);
    }
  }
}
