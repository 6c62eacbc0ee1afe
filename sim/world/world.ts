/**
 * The simulator's event loop. `World` pops events from the `Schedule`, `Stepper` runs nodes on their `Machine`s,
 * `Transport` and `Network` carry envelopes, and a `Watcher` observes.
 */
import { assert } from '../../core/kernel/assert.ts';
import { PIECE } from '../../core/schema/kinds.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { createMachines } from './create-machines.ts';
import { Checkpoint } from './checkpoint.ts';
import { placeOnComputers } from './computer.ts';
import { DeprecatedWorldMembers } from './deprecated-members.ts';
import { ConsentFlows } from '../people/consent/consent-flows.ts';
import { Faults } from '../faults/faults.ts';
import { Identities } from '../base/identities.ts';
import { MachineRows, sumChains, type Machine } from './machine.ts';
import { Adversary } from '../malice/adversary.ts';
import { ModelCatalogue, PUBLISHER } from '../base/model-catalogue.ts';
import { Network } from './network.ts';
import type { Part } from './partition.ts';
import { ReadAhead } from './read-ahead.ts';
import { BudgetExceeded } from '../base/run-limits.ts';
import { Schedule } from '../engine/schedule.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { createRoots, drawKeyed, keyOfName, type RootSeeds } from '../engine/seeds.ts';
import { BATCH } from './batched-accelerators.ts';
import { preinstallModels } from '../devices/disk.ts';
import { ServingMeter } from '../devices/serving-meter.ts';
import { ALARM, SERVE, Stepper } from './stepper.ts';
import { Operators } from '../people/operators/operators.ts';
import { Orders } from '../people/operators/orders.ts';
import { Owners } from '../people/agents/owners.ts';
import { Payers } from '../people/economy/payers.ts';
import { Peerings } from '../base/peerings.ts';
import { Creditors } from '../people/economy/creditors.ts';
import { Client } from '../people/client.ts';
import { POPULATIONS, type Actor, type Population } from '../people/population.ts';
import { PodOwners } from '../people/pods/pod-owners.ts';
import { createScopes, type Scope } from '../people/governance/scopes.ts';
import { DecidedSettings } from '../people/governance/expected-settings.ts';
import { Rollouts } from '../people/operators/rollouts.ts';
import { Treasurers } from '../people/economy/treasurers.ts';
import { Users } from '../people/users/users.ts';
import { hashStates } from './hash-states.ts';
import { createEnvelopeCounts, type PendingCounts, type EnvelopeCounts } from '../base/tally.ts';
import { ARRIVE, ENTER, Transport } from './transport.ts';
import { SimulatedEncryption } from '../base/sealed-contents.ts';
import type { Fate, Watcher } from './watcher.ts';
import type { WorldEvent } from '../base/world-events.ts';
import { withFreshExtensions } from '../extensions/registry.ts';
import { upgradeScenario } from '../scenario/upgrade.ts';
import { Boards } from '../people/boards/boards.ts';
import { Pace } from './pace.ts';
import { Autoscaler } from '../people/operators/autoscaler.ts';
import { Retries } from '../people/users/retries.ts';

export type { Fate, Watcher } from './watcher.ts';

/** Event kinds. The transport, the stepper and the batched accelerators define the others. */
const FAULT = 3;
const TICK = 5;
const ADVERSARY = 7;
const BOOT = 13;
/** Event kind of the first actor. Actor `i` uses `PLAN + i`. */
const PLAN = 16;

/** Among simultaneous events, faults run first and the world's ticks run last. */
const FAULT_SOURCE = -1;
const TICK_SOURCE = 0x7fffffff;

/** Prefetching starts at this many machines. Below it, the data fits in the CPU cache and prefetching costs about 10 %. */
const PREFETCH_THRESHOLD = 5_000;

/** Warm-up before a scenario with `start: settled`. The bundled scenarios converge in about 1 s. */
export const SETTLING_US = 10_000_000;

/** Interval at which every node's state is hashed into the digest. */
export const WINDOW_US = 10_000_000;

/**
 * A simulated federation: nodes, network, users and faults in one deterministic event loop with virtual time.
 *
 * Call `start` once, then `run` to advance the clock. A world does not check or record itself; use `Simulation` to get
 * a verdict. Times are in µs since the start of the scenario.
 */
export class World extends DeprecatedWorldMembers {
  readonly scenario: ResolvedScenario;
  readonly roots: RootSeeds;
  readonly identities: Identities;
  /** One machine per node, in scenario order. */
  readonly machines: readonly Machine[];
  /** The machines that this world runs: all of them, unless it is a part of a `PartitionedWorld`. */
  readonly own: readonly Machine[];
  readonly network: Network;
  /** The bodies that vote on proposals: clusters, regions and the council. */
  readonly scopes: readonly Scope[];
  readonly settlements: DecidedSettings;
  readonly operators: Operators;
  /** The published model versions, or null if the scenario has none. */
  readonly library: ModelCatalogue | null;
  readonly rollouts: Rollouts;
  readonly client: Client;
  /** All groups of peers that are not nodes, in order of peer number. */
  readonly populations: readonly Population[];
  /** The inference workload. `users.requests` lists every request and its outcome. */
  readonly users: Users;
  /** Applies the users' retry policies. */
  readonly retries: Retries;
  /** Applies the clusters' scaling policies. */
  readonly autoscaler: Autoscaler = new Autoscaler(this);
  readonly owners: Owners;
  readonly podOwners: PodOwners;
  /** Records the simulated encryption of contents and keys. */
  readonly sealedContents = new SimulatedEncryption();
  readonly consentFlows: ConsentFlows;
  readonly orders: Orders;
  /** The operators who manage each cluster's billing. */
  readonly treasurers: Treasurers;
  readonly payers: Payers;
  /** The operators who make payments between clusters. */
  readonly creditors: Creditors;
  /** The nodes' boards, or null unless the scenario has `boards: true`. */
  readonly boards: Boards | null;
  /** Everything outside the nodes that schedules its own actions, in start order. */
  readonly actors: readonly Actor[];
  /** All peerings between clusters. */
  readonly peerings: Peerings;
  readonly faults: Faults;
  readonly adversaries: readonly Adversary[];
  /** Counts of the envelopes sent, handled and dropped. */
  readonly tally: EnvelopeCounts;
  /** The running totals behind the serving metrics. */
  readonly serving: ServingMeter;
  /** The digest at the end of each 10-second window. Compare these to find where two runs diverge. */
  readonly windows: string[] = [];
  readonly schedule = new Schedule();
  readonly transport: Transport;
  /** The timers that fast mode changes. */
  readonly pace: Pace;
  readonly stepper = new Stepper(this);
  /** The current simulated time. Negative during the warm-up of a scenario with `start: settled`. */
  nowUs: number;
  /** Number of events processed so far. */
  events = 0;
  /** Event budget. `run` throws if it is exceeded. */
  mostEvents = Infinity;
  /** Length of the warm-up. Schedule time is world time plus this offset. */
  private readonly leadUs: number;
  private readonly rows: MachineRows;
  /** Event counters and random keys of the peers that are not nodes. */
  private readonly counters: number[] = [];
  private readonly keys: number[] = [];
  private readonly part: Part | null;
  /** The observer of this run, if any. */
  watcher: Watcher | null;
  private readonly regionIndex: Map<string, number>;

  /**
   * Creates a world whose nodes have not booted yet.
   * @param isChecking enables slower determinism checks, which must not change the digest: each node gets its own peer
   * numbers, envelopes are serialized and frozen, and map order is reversed in every window
   * @param part restricts the world to some clusters; used by `PartitionedWorld`
   */
  constructor(
    scenario: ResolvedScenario,
    watcher: Watcher | null = null,
    isChecking = false,
    part: Part | null = null,
  ) {
    super();
    if (scenario.aggregate !== undefined)
      throw new Error(`${scenario.name} has "fidelity: aggregate"; run it with simulateAggregate()`);
    this.scenario = scenario = withFreshExtensions(upgradeScenario(scenario));
    this.leadUs = scenario.start === 'settled' ? SETTLING_US : 0;
    this.nowUs = 0 - this.leadUs;
    this.watcher = watcher;
    this.part = part;
    this.pace = new Pace(scenario);
    this.transport = new Transport(this, part);
    this.roots = createRoots(scenario.seed);
    this.identities = new Identities(this.roots.keys);
    this.regionIndex = new Map(scenario.regions.map(({ path }, i) => [path, i]));
    this.tally = createEnvelopeCounts(scenario);
    this.serving = new ServingMeter(this);
    this.network = new Network(scenario.network, scenario.clusters.length, this.roots.network);
    this.rows = new MachineRows(scenario.nodes.length);
    const addPeer = (name: string): Peer => this.addPeer(name);
    this.machines = createMachines(scenario, this.identities, addPeer, this.rows, isChecking, this);
    this.own = this.machines.filter((machine) => this.owns(machine));
    this.scopes = createScopes(scenario, this.identities);
    this.settlements = new DecidedSettings(scenario, this.scopes, this.machines);
    if (scenario.computers !== undefined) placeOnComputers(this.machines, scenario.computers);
    this.library = this.createCatalogue();
    this.rollouts = new Rollouts(this);
    this.client = new Client(this);
    this.operators = new Operators(this);
    this.users = new Users(this);
    this.retries = new Retries(this);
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
    this.boards = scenario.hasBoards === true ? new Boards(this) : null;
    const ofBoards = this.boards === null ? [] : [this.boards, this.boards.calls, this.boards.signers];
    this.actors = [
      ...this.populations,
      this.consentFlows,
      this.orders,
      this.treasurers,
      this.creditors,
      ...ofBoards,
      this.retries,
      this.autoscaler,
    ];
    this.faults = new Faults(this);
    this.adversaries = (scenario.malice ?? []).map((role) => {
      const machine = this.machines.find(({ spec }) => spec.name === role.node)!;
      return (machine.adversary = new Adversary(this, machine, role));
    });
  }

  /** Creates a new world from a checkpoint, which can be reused. The original watcher is not carried over. */
  static restore(checkpoint: Checkpoint, watcher: Watcher | null = null): World {
    const world = checkpoint.copy();
    world.watcher = watcher;
    return world;
  }

  /** Takes an in-memory snapshot for `World.restore`. Call it only between calls of `run`. */
  checkpoint(): Checkpoint {
    assert(this.part === null, 'a part of a world has no checkpoint of its own');
    return new Checkpoint(this, this.watcher);
  }

  /** Creates the model catalogue and writes the initially installed versions to disk. */
  private createCatalogue(): ModelCatalogue | null {
    const { identities } = this;
    const publisher = identities.find(PUBLISHER);
    if (publisher === undefined) return null;
    const library = new ModelCatalogue(this.scenario, publisher, identities, (hash) =>
      identities.mint(publisher, hash),
    );
    for (const machine of this.own) preinstallModels(machine, library);
    return library;
  }

  /** Returns true if this world simulates the cluster of the given machine or user. */
  owns({ cluster }: { readonly cluster: number }): boolean {
    return this.part === null || this.part.owns(cluster);
  }

  /** Registers a peer and returns its number, which also orders its simultaneous events. Nodes are registered first. */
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

  /** Counts the envelopes in transit, held by faults or in inboxes. Valid only between events, in an unpartitioned world. */
  census(): PendingCounts {
    return this.transport.census(this.schedule);
  }

  /** Returns a hash of the run so far. The same version, scenario and seed always give the same digest. */
  digest(): string {
    return sumChains(this.own, this.users.digest);
  }

  scheduleFault(atUs: number, slot: number): void {
    this.push(atUs, FAULT_SOURCE, slot, FAULT, slot);
  }

  /** Schedules a call of `actor.act(slot)` on behalf of the peer `source`. */
  schedulePlan(actor: Actor, atUs: number, source: Peer, slot: number): void {
    this.pushFrom(source, atUs, PLAN + this.actors.indexOf(actor), slot);
  }

  /** Returns the population that a non-node peer belongs to. */
  people(peer: Peer): Population {
    const { populations } = this;
    let i = populations.length - 1;
    while (i > 0 && peer < populations[i].firstPeer) i--;
    return populations[i];
  }

  /** Counts a sent envelope and notifies the watcher. */
  noteSent(envelope: Envelope): void {
    this.tally.sent[envelope.kind]++;
    this.watcher?.onSent?.(this, envelope);
  }

  /** Sends an envelope for a Byzantine node. An envelope with a forged sender is counted and dropped. */
  sendFromVillain(machine: Machine, envelope: Envelope): void {
    if (envelope.from === machine.peer) {
      this.transport.sendFromNode(machine, envelope, this.nowUs);
      return;
    }
    this.tally.sent[envelope.kind]++;
    this.countDrop(envelope, 'forged');
  }

  /** Publishes an event to the watcher and to the faults that wait for it. */
  announce(event: WorldEvent, subject: string): void {
    // Events during the warm-up do not trigger faults.
    if (this.nowUs >= 0) this.faults.onAnnounced(event, subject);
    if (event === 'node.ready') this.operators.onReady(subject);
    this.watcher?.onAnnounced?.(this, event, subject);
  }

  /** Describes the current position (scenario, seed, event and time), so that a failure can be reproduced. */
  whereabouts(): string {
    return `scenario ${this.scenario.name}, seed ${this.scenario.seed}, event ${this.events}, ${this.nowUs} µs`;
  }

  /** Boots the nodes and schedules the initial events. Call it once, before `run`. */
  start(): void {
    this.autoscaler.prepare();
    this.bootAll();
    for (const actor of this.actors) actor.start?.();
    this.faults.start();
    for (const machine of this.own) this.scheduleTick(machine);
    this.push(WINDOW_US, TICK_SOURCE, 0, TICK, 0);
  }

  /** Boots all nodes now, or at random times within `startsWithinUs`. */
  private bootAll(): void {
    const { startsWithinUs = 0 } = this.scenario;
    for (const machine of this.own) {
      if (this.autoscaler.keepsOff(machine)) continue;
      const afterUs = Math.floor((drawKeyed(this.roots.nodes, machine.key, 0) * startsWithinUs) / 4294967296);
      if (startsWithinUs === 0) this.stepper.boot(machine);
      else this.pushFrom(machine.peer, this.nowUs + afterUs, BOOT, machine.index);
    }
  }

  /** Boots a node unless a fault keeps it off or has already booted it. */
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
      case BATCH:
        this.stepper.batches.wake(this.machines[slot]);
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

  /** Takes the next event counter of a source. */
  nextCount(source: Peer): number {
    const { length } = this.machines;
    return source < length ? this.rows.takeCount(source) : this.counters[source - length]++;
  }

  /** Schedules an event with an explicit counter. */
  push(atUs: number, source: Peer, counter: number, kind: number, slot: number): void {
    this.schedule.push(atUs + this.leadUs, source, counter, kind, slot);
  }

  /** Schedules an event after the source's other events for the same time. */
  pushFrom(source: Peer, atUs: number, kind: number, slot: number): void {
    this.push(atUs, source, this.nextCount(source), kind, slot);
  }

  /** Counts a handled envelope and notifies the watcher. */
  noteHandled(envelope: Envelope, slot: number): void {
    // A piece from an accelerator is not network traffic, although it has the kind of a message.
    if (envelope.kind !== PIECE || envelope.from >= 0) this.tally.handled[envelope.kind]++;
    this.watcher?.onHandled?.(this, envelope, this.events, this.transport.pool.causeOf(slot));
  }

  /** Drops a pooled envelope and frees its slot. */
  drop(slot: number, fate: Fate): void {
    this.countDrop(this.transport.pool.at(slot), fate, this.transport.pool.causeOf(slot));
    this.transport.pool.release(slot);
  }

  /** Counts a dropped envelope and notifies the watcher. */
  countDrop(envelope: Envelope, fate: Fate, sentEvent = this.events): void {
    if (envelope.from >= 0) this.tally.dropped[fate]++;
    this.watcher?.onDropped?.(this, envelope, fate, sentEvent);
  }

  private closeWindow(): void {
    if (this.scenario.isFast === true) this.pace.update(this.own, this.nowUs, this.nowUs + WINDOW_US);
    else hashStates(this.own, this.identities);
    this.windows.push(this.digest());
    this.push(this.nowUs + WINDOW_US, TICK_SOURCE, 0, TICK, 0);
  }
}
