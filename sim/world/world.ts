import { assert } from '../../core/kernel/assert.ts';
import { PIECE } from '../../core/schema/kinds.ts';
import { Digest } from '../../core/kernel/digest.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { foldNode } from '../../core/node/node-state.ts';
import { createMachines } from './create-machines.ts';
import { Checkpoint } from './checkpoint.ts';
import { placeOnComputers } from './computer.ts';
import { DeprecatedWorldMembers } from './deprecated-members.ts';
import { ConsentFlows } from '../people/consent-flows.ts';
import { Faults } from '../faults/faults.ts';
import { Identities } from '../base/identities.ts';
import { Rows, sumChains, type Machine } from './machine.ts';
import { Adversary } from '../malice/adversary.ts';
import { ModelCatalogue, PUBLISHER } from '../base/model-catalogue.ts';
import { Network } from './network.ts';
import type { Part } from './partition.ts';
import { ReadAhead } from './read-ahead.ts';
import { BudgetExceeded } from '../base/run-limits.ts';
import { Schedule } from '../engine/schedule.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { createRoots, drawKeyed, keyOfName, type Roots } from '../engine/seeds.ts';
import { stockDisk } from '../devices/disk.ts';
import { ALARM, SERVE, Stepper } from './stepper.ts';
import { Operators } from '../people/operators.ts';
import { Orders } from '../people/orders.ts';
import { Owners } from '../people/owners.ts';
import { Payers } from '../people/payers.ts';
import { Peerings } from '../base/peerings.ts';
import { Creditors } from '../people/creditors.ts';
import { Client } from '../people/client.ts';
import { POPULATIONS, type Actor, type Population } from '../people/population.ts';
import { PodOwners } from '../people/pod-owners.ts';
import { createScopes, type Scope } from '../people/scopes.ts';
import { Settlements } from '../people/expected-settings.ts';
import { Rollouts } from '../people/rollouts.ts';
import { Treasurers } from '../people/treasurers.ts';
import { Users } from '../people/users.ts';
import { reverseMaps } from '../base/wire.ts';
import { createTally, type Census, type Tally } from '../base/tally.ts';
import { ARRIVE, ENTER, Transport } from './transport.ts';
import { SealedContents } from '../base/sealed-contents.ts';
import type { Fate, Watcher } from './watcher.ts';
import type { WorldEvent } from '../base/world-events.ts';

export type { Fate, Watcher } from './watcher.ts';

/** Kinds of events in the schedule, besides those of the transport and of the stepper. */
const FAULT = 3;
const TICK = 5;
const ADVERSARY = 7;
const BOOT = 13;
/** Of the first actor; the others follow. */
const PLAN = 16;

/** Faults act before all else at their time; ticks of the world's own bookkeeping after all else. */
const FAULT_SOURCE = -1;
const TICK_SOURCE = 0x7fffffff;

/**
 * Below this number of machines all data fit into the processor's cache, and reading ahead would cost a tenth of a run
 * for nothing (`bench heartbeats`).
 */
const FAR_MACHINES = 5_000;

/** In a scenario that begins settled, nodes have been up for so long when it does: shipped ones have found one another after 1 s. */
export const SETTLING_US = 10_000_000;

/** Between two canonical hashes of the state of every node. */
export const WINDOW_US = 10_000_000;

/** Nodes, network, users and faults in one event loop with virtual time. */
export class World extends DeprecatedWorldMembers {
  readonly scenario: ResolvedScenario;
  readonly roots: Roots;
  readonly identities: Identities;
  readonly machines: readonly Machine[];
  /** Those that run here: all of them, unless this is a part of a world. */
  readonly own: readonly Machine[];
  readonly network: Network;
  /** Who decides together. */
  readonly scopes: readonly Scope[];
  readonly settlements: Settlements;
  readonly operators: Operators;
  /** The published models as they truly are; null: there are none. */
  readonly library: ModelCatalogue | null;
  readonly rollouts: Rollouts;
  readonly client: Client;
  /** All who are no nodes, in the order of their numbers. */
  readonly populations: readonly Population[];
  readonly users: Users;
  readonly owners: Owners;
  readonly podOwners: PodOwners;
  /** What has been sealed. */
  readonly sealedContents = new SealedContents();
  readonly consentFlows: ConsentFlows;
  readonly orders: Orders;
  /** Where people pay: who keeps the money, and who has it. */
  readonly treasurers: Treasurers;
  readonly payers: Payers;
  /** Where clusters pay one another: who sees to it. */
  readonly creditors: Creditors;
  /** All who act of their own accord, in the order in which they start. */
  readonly actors: readonly Actor[];
  /** What clusters have agreed on. */
  readonly peerings: Peerings;
  readonly faults: Faults;
  readonly adversaries: readonly Adversary[];
  readonly tally: Tally;
  /** The digest of the run at the end of each window. */
  readonly windows: string[] = [];
  readonly schedule = new Schedule();
  readonly transport: Transport;
  readonly stepper = new Stepper(this);
  /** Below 0 while nodes settle before the scenario begins. */
  nowUs: number;
  events = 0;
  /** With more events than this a run counts as one without an end. */
  mostEvents = Infinity;
  /** The schedule begins at 0, and so long before the scenario. */
  private readonly leadUs: number;
  private readonly rows: Rows;
  /** Of those who are no nodes: the counters of their events, and what stands for them in draws. */
  private readonly counters: number[] = [];
  private readonly keys: number[] = [];
  private readonly part: Part | null;
  /** Whoever sees what happens. */
  watcher: Watcher | null;
  private readonly regionIndex: Map<string, number>;

  /**
   * @param isChecking each node has numbers of its own for its peers, every envelope crosses as bytes and arrives
   * frozen, and maps are turned around every window: slower, and the digest must be the same
   * @param part what of the world runs here, if not all of it
   */
  constructor(
    scenario: ResolvedScenario,
    watcher: Watcher | null = null,
    isChecking = false,
    part: Part | null = null,
  ) {
    super();
    this.scenario = scenario;
    this.leadUs = scenario.start === 'settled' ? SETTLING_US : 0;
    this.nowUs = 0 - this.leadUs;
    this.watcher = watcher;
    this.part = part;
    this.transport = new Transport(this, part);
    this.roots = createRoots(scenario.seed);
    this.identities = new Identities(this.roots.keys);
    this.regionIndex = new Map(scenario.regions.map(({ path }, i) => [path, i]));
    this.tally = createTally(scenario);
    this.network = new Network(scenario.network, scenario.clusters.length, this.roots.network);
    this.rows = new Rows(scenario.nodes.length);
    const addPeer = (name: string): Peer => this.addPeer(name);
    this.machines = createMachines(scenario, this.identities, addPeer, this.rows, isChecking);
    this.own = this.machines.filter((machine) => this.owns(machine));
    this.scopes = createScopes(scenario, this.identities);
    this.settlements = new Settlements(scenario, this.scopes, this.machines);
    if (scenario.computers !== undefined) placeOnComputers(this.machines, scenario.computers);
    this.library = this.openLibrary();
    this.rollouts = new Rollouts(this);
    this.client = new Client(this);
    this.operators = new Operators(this);
    this.users = new Users(this);
    this.owners = new Owners(this);
    this.podOwners = new PodOwners(this);
    const others = POPULATIONS.map((create) => create(this));
    this.populations = [this.operators, this.users, this.owners, this.podOwners, ...others];
    this.consentFlows = new ConsentFlows(this);
    this.peerings = new Peerings(scenario);
    this.orders = new Orders(this);
    this.payers = new Payers(this);
    this.treasurers = new Treasurers(this);
    this.creditors = new Creditors(this);
    this.actors = [...this.populations, this.consentFlows, this.orders, this.treasurers, this.creditors];
    this.faults = new Faults(this);
    this.adversaries = (scenario.malice ?? []).map((role) => {
      const machine = this.machines.find(({ spec }) => spec.name === role.node)!;
      return (machine.adversary = new Adversary(this, machine, role));
    });
  }

  /** Goes on from a checkpoint, as often as wanted. Nobody watches but `watcher`. */
  static restore(checkpoint: Checkpoint, watcher: Watcher | null = null): World {
    const world = checkpoint.copy();
    world.watcher = watcher;
    return world;
  }

  /** The world as it stands between two calls of `run`. */
  checkpoint(): Checkpoint {
    assert(this.part === null, 'a part of a world has no checkpoint of its own');
    return new Checkpoint(this, this.watcher);
  }

  /** The models that move, and their first versions on the disks of those that have them from the start. */
  private openLibrary(): ModelCatalogue | null {
    const { identities } = this;
    const publisher = identities.find(PUBLISHER);
    if (publisher === undefined) return null;
    const library = new ModelCatalogue(this.scenario, publisher, identities, (hash) =>
      identities.mint(publisher, hash),
    );
    for (const machine of this.own) stockDisk(machine, library);
    return library;
  }

  /** Whether what happens to it happens here. */
  owns({ cluster }: { readonly cluster: number }): boolean {
    return this.part === null || this.part.owns(cluster);
  }

  /** A peer of the world, nodes first: its source number orders the events it makes. */
  addPeer(name: string): Peer {
    const peer = this.identities.add(name);
    if (peer < this.scenario.nodes.length) return peer;
    this.counters.push(0);
    this.keys.push(keyOfName(name));
    return peer;
  }

  keyOf(peer: Peer): number {
    const { machines } = this;
    return peer < machines.length ? machines[peer].key : this.keys[peer - machines.length];
  }

  regionOf(path: string): number {
    return this.regionIndex.get(path)!;
  }

  /** Everything that happens up to `untilUs`, or so many events of it. */
  run(untilUs: number, most = Infinity): void {
    const { schedule, leadUs } = this;
    const last = this.events + most;
    if (schedule.onUpcoming === null && this.machines.length >= FAR_MACHINES) {
      const ahead = new ReadAhead(this.machines, this.rows, this.transport.pool, this.identities);
      schedule.onUpcoming = (slots, count, kinds) => ahead.look(slots, count, kinds);
    }
    while (schedule.peekTime() <= untilUs + leadUs) {
      if (this.events >= last) return;
      schedule.pop();
      this.nowUs = schedule.time - leadUs;
      if (++this.events > this.mostEvents)
        throw new BudgetExceeded(`more than ${this.mostEvents} events: ${this.whereabouts()}`);
      this.handle(schedule.kind, schedule.slot);
    }
    this.nowUs = untilUs;
  }

  /** When the next event is due, µs; Infinity if none is. */
  get nextUs(): number {
    return this.schedule.peekTime() - this.leadUs;
  }

  get pending(): number {
    return this.schedule.size;
  }

  /**
   * Where the envelopes are that have not come to an end: see `countMissing`. Between two events, and of a whole world: in
   * parts of one some are on their way from part to part.
   */
  census(): Census {
    return this.transport.census(this.schedule);
  }

  /** The digest of the run so far: the chains of the nodes and of the users, mixed with who they are. */
  digest(): string {
    return sumChains(this.own, this.users.digest);
  }

  scheduleFault(atUs: number, slot: number): void {
    this.push(atUs, FAULT_SOURCE, slot, FAULT, slot);
  }

  /** Has `act` of an actor called at a time; `source` is who of its people does it. */
  schedulePlan(actor: Actor, atUs: number, source: Peer, slot: number): void {
    this.pushFrom(source, atUs, PLAN + this.actors.indexOf(actor), slot);
  }

  /** Those to whom somebody belongs who is no node. */
  people(peer: Peer): Population {
    const { populations } = this;
    let i = populations.length - 1;
    while (i > 0 && peer < populations[i].firstPeer) i--;
    return populations[i];
  }

  /** Counts an envelope that a node or a user sends. */
  noteSent(envelope: Envelope): void {
    this.tally.sent[envelope.kind]++;
    this.watcher?.onSent?.(this, envelope);
  }

  /** Sends what a malicious role says; of what bears another's name only the count arrives. */
  sendFromVillain(machine: Machine, envelope: Envelope): void {
    if (envelope.from === machine.peer) {
      this.transport.sendFromNode(machine, envelope, this.nowUs);
      return;
    }
    this.tally.sent[envelope.kind]++;
    this.countDrop(envelope, 'forged');
  }

  /** Says that something has happened, to whom it may concern: faults that wait for it, and whoever watches. */
  announce(event: WorldEvent, subject: string): void {
    // Faults do not react to what nodes do while they settle.
    if (this.nowUs >= 0) this.faults.onAnnounced(event, subject);
    if (event === 'node.ready') this.operators.onReady(subject);
    this.watcher?.onAnnounced?.(this, event, subject);
  }

  /** How this run can be seen again up to where it stands, for a failure's message. */
  whereabouts(): string {
    return `scenario ${this.scenario.name}, seed ${this.scenario.seed}, event ${this.events}, ${this.nowUs} µs`;
  }

  /** Boots everything and lays the first events. */
  start(): void {
    this.bootAll();
    for (const actor of this.actors) actor.start?.();
    this.faults.start();
    for (const machine of this.own) this.scheduleTick(machine);
    this.push(WINDOW_US, TICK_SOURCE, 0, TICK, 0);
  }

  /** At once, or one after another in an order of chance. */
  private bootAll(): void {
    const { startsWithinUs = 0 } = this.scenario;
    for (const machine of this.own) {
      const afterUs = Math.floor((drawKeyed(this.roots.nodes, machine.key, 0) * startsWithinUs) / 4294967296);
      if (startsWithinUs === 0) this.stepper.boot(machine);
      else this.pushFrom(machine.peer, this.nowUs + afterUs, BOOT, machine.index);
    }
  }

  /** The first boot of a node, unless a fault has kept it off or booted it before. */
  private bootFirst(machine: Machine): void {
    if (machine.lives === 0 && (!machine.isOdd || machine.offBy.size === 0)) this.stepper.boot(machine);
  }

  private handle(kind: number, slot: number): void {
    if (kind >= PLAN) {
      this.actors[kind - PLAN].act(slot);
      return;
    }
    switch (kind) {
      case ARRIVE:
        this.arrive(slot);
        return;
      case ALARM:
        this.stepper.wake(this.machines[slot]);
        return;
      case SERVE:
        this.stepper.serve(this.machines[slot]);
        return;
      case FAULT:
        this.faults.act(slot);
        return;
      case TICK:
        this.closeWindow();
        return;
      case ADVERSARY:
        this.machines[slot].adversary!.tick();
        this.scheduleTick(this.machines[slot]);
        return;
      case BOOT:
        this.bootFirst(this.machines[slot]);
        return;
      case ENTER:
        this.transport.enter(slot);
        return;
    }
  }

  private arrive(slot: number): void {
    const envelope = this.transport.pool.at(slot);
    if (envelope.to < this.machines.length) {
      this.stepper.arrive(this.machines[envelope.to], slot);
      return;
    }
    this.noteHandled(envelope, slot);
    this.people(envelope.to).receive(envelope);
    this.transport.pool.release(slot);
  }

  private scheduleTick(machine: Machine): void {
    const tickUs = machine.adversary?.tickUs ?? 0;
    if (tickUs > 0) this.pushFrom(machine.peer, this.nowUs + tickUs, ADVERSARY, machine.index);
  }

  /** The source's next counter, for an event that another part schedules. */
  nextCount(source: Peer): number {
    const { length } = this.machines;
    return source < length ? this.rows.takeCount(source) : this.counters[source - length]++;
  }

  /** Schedules an event under the counter that its source has given it. */
  push(atUs: number, source: Peer, counter: number, kind: number, slot: number): void {
    this.schedule.push(atUs + this.leadUs, source, counter, kind, slot);
  }

  /** Schedules an event of a source, after all that the source has scheduled for then already. */
  pushFrom(source: Peer, atUs: number, kind: number, slot: number): void {
    this.push(atUs, source, this.nextCount(source), kind, slot);
  }

  /** Counts an envelope that a node or a user takes in. */
  noteHandled(envelope: Envelope, slot: number): void {
    // A piece from an accelerator is not network traffic, although it has the kind of a message.
    if (envelope.kind !== PIECE || envelope.from >= 0) this.tally.handled[envelope.kind]++;
    this.watcher?.onHandled?.(this, envelope, this.events, this.transport.pool.causeOf(slot));
  }

  /** Ends an envelope that nobody will handle. */
  drop(slot: number, fate: Fate): void {
    this.countDrop(this.transport.pool.at(slot), fate);
    this.transport.pool.release(slot);
  }

  /** Counts an envelope that nobody will handle. */
  countDrop(envelope: Envelope, fate: Fate): void {
    if (envelope.from >= 0) this.tally.dropped[fate]++;
    this.watcher?.onDropped?.(this, envelope, fate);
  }

  private closeWindow(): void {
    const chain = new Digest();
    for (const machine of this.own) {
      const ranking = machine.wire === null ? this.identities.ranking : undefined;
      const state = foldNode(machine.node, ranking);
      machine.keepChain(machine.copyChain(chain).word(state.high).word(state.low));
      if (machine.wire !== null) reverseMaps(machine.node);
    }
    this.windows.push(this.digest());
    this.push(this.nowUs + WINDOW_US, TICK_SOURCE, 0, TICK, 0);
  }
}
