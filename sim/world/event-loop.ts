/** The virtual clock, and the order of events: by time, then by source, then by the source's counter. */
import type { Peer } from '../../core/kernel/peers.ts';
import type { Identities } from '../base/identities.ts';
import { MachineRows, type Machine } from './machine.ts';
import { ReadAhead } from './read-ahead.ts';
import { BudgetExceeded } from '../base/run-limits.ts';
import { Schedule } from '../engine/schedule.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { keyOfName } from '../engine/seeds.ts';
import type { Transport } from './transport.ts';

/** Prefetching starts at this many machines. Below it, the data fits in the CPU cache and prefetching costs about 10 %. */
const PREFETCH_THRESHOLD = 5_000;

/** Warm-up before a scenario with `start: settled`. The bundled scenarios converge in about 1 s. */
export const SETTLING_US = 10_000_000;

export abstract class EventLoop {
  /** @internal */
  abstract readonly scenario: ResolvedScenario;
  /** @internal */
  abstract readonly identities: Identities;
  /** @internal */
  abstract readonly machines: readonly Machine[];
  /** @internal */
  abstract readonly transport: Transport;
  /** @internal */
  readonly schedule = new Schedule();
  /** The current simulated time. Negative during the warm-up of a scenario with `start: settled`. */
  nowUs: number;
  /** Number of events processed so far. */
  events = 0;
  /** Event budget. `run` throws if it is exceeded. */
  mostEvents = Infinity;
  /** Length of the warm-up. Schedule time is world time plus this offset. */
  private readonly leadUs: number;
  protected readonly rows: MachineRows;
  /** Event counters and random keys of the peers that are not nodes. */
  private readonly counters: number[] = [];
  private readonly keys: number[] = [];

  /** @internal */
  constructor(scenario: ResolvedScenario) {
    this.leadUs = scenario.start === 'settled' ? SETTLING_US : 0;
    this.nowUs = 0 - this.leadUs;
    this.rows = new MachineRows(scenario.nodes.length);
  }

  protected abstract handle(kind: number, slot: number): void;

  /** Processes all events up to and including `untilUs`, but stops early after `most` events. */
  run(untilUs: number, most = Infinity): void {
    const { schedule, leadUs } = this;
    const last = this.events + most;
    if (schedule.onUpcoming === null && this.machines.length >= PREFETCH_THRESHOLD) {
      const ahead = new ReadAhead(this.machines, this.rows, this.transport.pool, this.identities);
      schedule.onUpcoming = (slots, count, kinds) => ahead.look(slots, count, kinds);
    }
    // No statement may follow this loop, or V8 leaves its optimised code at the end of every call.
    while (this.events < last || this.nextUs > untilUs) {
      const nextUs = schedule.peekTime() - leadUs;
      this.nowUs = Math.min(nextUs, untilUs);
      if (nextUs > untilUs || !schedule.pop()) return;
      if (++this.events > this.mostEvents)
        throw new BudgetExceeded(`more than ${this.mostEvents} events: ${this.whereabouts()}`);
      this.handle(schedule.kind, schedule.slot);
    }
  }

  /** The time of the next event, or Infinity if there is none. */
  get nextUs(): number {
    return this.schedule.peekTime() - this.leadUs;
  }

  /** Number of scheduled events. */
  get pending(): number {
    return this.schedule.size;
  }

  /** Describes the current position (scenario, seed, event and time), so that a failure can be reproduced. */
  whereabouts(): string {
    return `scenario ${this.scenario.name}, seed ${this.scenario.seed}, event ${this.events}, ${this.nowUs} µs`;
  }

  /** @internal Registers a peer and returns its number, which also orders its simultaneous events. Nodes are registered first. */
  addPeer(name: string): Peer {
    const peer = this.identities.add(name);
    if (peer < this.scenario.nodes.length) return peer;
    this.counters.push(0);
    this.keys.push(keyOfName(name));
    return peer;
  }

  /** @internal */
  keyOf(peer: Peer): number {
    const { machines } = this;
    return peer < machines.length ? machines[peer].key : this.keys[peer - machines.length];
  }

  /** @internal Takes the next event counter of a source. */
  nextCount(source: Peer): number {
    const { length } = this.machines;
    return source < length ? this.rows.takeCount(source) : this.counters[source - length]++;
  }

  /** @internal Schedules an event with an explicit counter. */
  push(atUs: number, source: Peer, counter: number, kind: number, slot: number): void {
    this.schedule.push(atUs + this.leadUs, source, counter, kind, slot);
  }

  /** @internal Schedules an event after the source's other events for the same time. */
  pushFrom(source: Peer, atUs: number, kind: number, slot: number): void {
    this.push(atUs, source, this.nextCount(source), kind, slot);
  }
}
