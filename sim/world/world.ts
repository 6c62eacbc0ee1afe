/**
 * Assembles a simulated federation. `EventLoop` pops events from the `Schedule`, `events.ts` dispatches them, `Stepper`
 * runs nodes on their `Machine`s, `Transport` and `Network` carry envelopes, and a `Watcher` observes.
 */
import { assert } from '../../core/kernel/assert.ts';
import { PIECE } from '../../core/schema/kinds.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { FaultModel } from '../invariants/fault-model/fault-model.ts';
import { createMachines } from './create-machines.ts';
import { EventLoop } from './event-loop.ts';
import { FAULT, FAULT_SOURCE, handleEvent, PLAN, scheduleFirstEvents } from './events.ts';
import { Checkpoint } from './checkpoint.ts';
import { placeOnComputers } from './computer.ts';
import { ConsentFlows } from '../people/consent/consent-flows.ts';
import { Faults } from '../faults/faults.ts';
import { Identities } from '../base/identities.ts';
import { sumChains, type Machine } from './machine.ts';
import { Adversary } from '../adversaries/adversary.ts';
import { ModelCatalogue, PUBLISHER } from '../base/model-catalogue.ts';
import { Network } from './network.ts';
import type { Part } from './partition.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { createRoots, type RootSeeds } from '../engine/seeds.ts';
import { preinstallModels } from '../devices/disk.ts';
import { ServingMeter } from '../devices/serving-meter.ts';
import { Stepper } from './stepper.ts';
import { Members } from '../people/members.ts';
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
import type { DecidedSettings } from '../people/governance/expected-settings.ts';
import { Rollouts } from '../people/operators/rollouts.ts';
import { Treasurers } from '../people/economy/treasurers.ts';
import { Users } from '../people/users/users.ts';
import { createEnvelopeCounts, type PendingCounts, type EnvelopeCounts } from '../base/tally.ts';
import { Transport } from './transport.ts';
import { SimulatedEncryption } from '../base/sealed-contents.ts';
import type { Fate, Watcher } from './watcher.ts';
import type { WorldEvent } from '../base/world-events.ts';
import { withFreshExtensions } from '../extensions/registry.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';
import { Boards } from '../people/boards/boards.ts';
import { Pace } from './pace.ts';
import { Autoscaler } from '../people/operators/autoscaler.ts';
import { BillReaders } from '../people/economy/bill-readers.ts';
import { FinalAudit } from '../people/final-audit.ts';
import { Retries } from '../people/users/retries.ts';
import { DecisionsInMemory, WrittenDecisions } from './decision-sources.ts';

export type { Fate, Watcher } from './watcher.ts';

/**
 * A simulated federation: nodes, network, users and faults in one deterministic event loop with virtual time.
 *
 * Call `start` once, then `run` to advance the clock. A world does not check or record itself; use `Simulation` to get
 * a verdict. Times are in µs since the start of the scenario.
 */
export class World extends EventLoop {
  readonly scenario: ResolvedScenario;
  /** @internal */
  readonly roots: RootSeeds;
  /** @internal */
  readonly identities: Identities;
  /** One machine per node, in scenario order. */
  readonly machines: readonly Machine[];
  /** @internal The machines that this world runs: all of them, unless it is a part of a `PartitionedWorld`. */
  readonly own: readonly Machine[];
  /** @internal */
  readonly network: Network;
  /** @internal The bodies that vote on proposals: clusters, regions and the council. */
  readonly scopes: readonly Scope[];
  /** @internal */
  readonly settlements: DecidedSettings;
  /** @internal Like `settlements`, from the decisions that a checker has seen pass between nodes and their disks. */
  readonly writtenDecisions: DecidedSettings;
  /** @internal */
  readonly operators: Operators;
  /** @internal The published model versions, or null if the scenario has none. */
  readonly library: ModelCatalogue | null;
  /** @internal */
  readonly rollouts: Rollouts;
  /** @internal */
  readonly client: Client;
  /** @internal All groups of peers that are not nodes, in order of peer number. */
  readonly populations: readonly Population[];
  /** @internal The inference workload. `users.requests` lists every request and its outcome. */
  readonly users: Users;
  /** @internal Applies the users' retry policies. */
  readonly retries: Retries;
  /** @internal Applies the clusters' scaling policies. */
  readonly autoscaler: Autoscaler = new Autoscaler(this);
  /** @internal The people of each cluster, across their roles. */
  readonly members = new Members(this);
  /** @internal */
  readonly owners: Owners;
  /** @internal */
  readonly podOwners: PodOwners;
  /** @internal Records the simulated encryption of contents and keys. */
  readonly sealedContents = new SimulatedEncryption();
  /** @internal */
  readonly consentFlows: ConsentFlows;
  /** @internal */
  readonly orders: Orders;
  /** @internal The operators who manage each cluster's billing. */
  readonly treasurers: Treasurers;
  /** @internal */
  readonly payers: Payers;
  /** @internal The operators who make payments between clusters. */
  readonly creditors: Creditors;
  /** @internal The nodes' boards, or null unless the scenario has `boards: true`. */
  readonly boards: Boards | null;
  /** @internal Acts as the subscribers who fetch their receipts during random faults. */
  readonly billReaders: BillReaders;
  /** @internal Acts as the users after a recovery phase that heals every node. */
  readonly finalAudit: FinalAudit;
  /** @internal Everything outside the nodes that schedules its own actions, in start order. */
  readonly actors: readonly Actor[];
  /** @internal All peerings between clusters. */
  readonly peerings: Peerings;
  /** @internal */
  readonly faults: Faults;
  /** @internal Says whether the faults so far are ones that the protocol must survive. */
  readonly faultModel: FaultModel = new FaultModel(this);
  /** @internal */
  readonly adversaries: readonly Adversary[];
  /** @internal Counts of the envelopes sent, handled and dropped. */
  readonly tally: EnvelopeCounts;
  /** @internal The running totals behind the serving metrics. */
  readonly serving: ServingMeter;
  /** @internal The digest at the end of each 10-second window. Compare these to find where two runs diverge. */
  readonly windows: string[] = [];
  /** @internal */
  readonly transport: Transport;
  /** @internal The timers that fast mode changes. */
  readonly pace: Pace;
  /** @internal */
  readonly stepper = new Stepper(this);
  private readonly part: Part | null;
  /** @internal The observer of this run, if any. */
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
    super(scenario);
    if (scenario.aggregate !== undefined)
      throw new Error(`${scenario.name} has "fidelity: aggregate"; run it with simulateAggregate()`);
    this.scenario = scenario = withFreshExtensions(upgradeScenario(scenario));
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
    const addPeer = (name: string): Peer => this.addPeer(name);
    this.machines = createMachines(scenario, this.identities, addPeer, this.rows, isChecking, this);
    this.own = this.machines.filter((machine) => this.owns(machine));
    this.scopes = createScopes(scenario, this.identities);
    this.settlements = new DecisionsInMemory(scenario, this.scopes, this.machines);
    this.writtenDecisions = new WrittenDecisions(scenario, this.scopes, this.machines);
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
    this.billReaders = new BillReaders(this);
    this.finalAudit = new FinalAudit(this);
    this.actors = [
      ...this.populations,
      this.consentFlows,
      this.orders,
      this.orders.majorityResets,
      this.treasurers,
      this.creditors,
      ...ofBoards,
      this.retries,
      this.autoscaler,
      this.finalAudit,
      this.billReaders,
      this.orders.resubmissions,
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

  /** @internal Returns true if this world simulates the cluster of the given machine or user. */
  owns({ cluster }: { readonly cluster: number }): boolean {
    return this.part === null || this.part.owns(cluster);
  }

  /** @internal */
  regionOf(path: string): number {
    return this.regionIndex.get(path)!;
  }

  /** @internal Counts the envelopes in transit, held by faults or in inboxes. Valid only between events, in an unpartitioned world. */
  census(): PendingCounts {
    return this.transport.census(this.schedule);
  }

  /** Returns a hash of the run so far. The same version, scenario and seed always give the same digest. */
  digest(): string {
    return sumChains(this.own, this.users.digest);
  }

  /** @internal */
  scheduleFault(atUs: number, slot: number): void {
    this.push(atUs, FAULT_SOURCE, slot, FAULT, slot);
  }

  /** @internal Schedules a call of `actor.act(slot)` on behalf of the peer `source`. */
  schedulePlan(actor: Actor, atUs: number, source: Peer, slot: number): void {
    this.pushFrom(source, atUs, PLAN + this.actors.indexOf(actor), slot);
  }

  /** @internal Returns the population that a non-node peer belongs to. */
  people(peer: Peer): Population {
    const { populations } = this;
    let i = populations.length - 1;
    while (i > 0 && peer < populations[i].firstPeer) i--;
    return populations[i];
  }

  /** @internal Returns the population that handles a person's message or its reply. A person with several roles is in several. */
  roleOf(person: Peer, envelope: Envelope): Population {
    const { operators, owners, podOwners, scenario } = this;
    if (operators.isOfSuccessor(envelope)) return operators;
    if (scenario.hasSharedAccounts !== true) return this.people(person);
    if (podOwners.requestOf(envelope) !== null) return podOwners;
    return owners.agentOf(envelope) === null ? this.people(person) : owners;
  }

  /** @internal Publishes an event to the watcher and to the faults that wait for it. */
  announce(event: WorldEvent, subject: string): void {
    // Events during the warm-up do not trigger faults.
    if (this.nowUs >= 0) this.faults.onAnnounced(event, subject);
    if (event === 'node.ready') this.operators.onReady(subject);
    this.watcher?.onAnnounced?.(this, event, subject);
  }

  /** Boots the nodes and schedules the initial events. Call it once, before `run`. */
  start(): void {
    scheduleFirstEvents(this);
  }

  protected handle(kind: number, slot: number): void {
    handleEvent(this, kind, slot);
  }

  /** @internal Counts a sent envelope and notifies the watcher. */
  noteSent(envelope: Envelope): void {
    this.tally.sent[envelope.kind]++;
    this.watcher?.onSent?.(this, envelope);
  }

  /** @internal Sends an envelope for a Byzantine node. An envelope with a forged sender is counted and dropped. */
  sendFromAdversary(machine: Machine, envelope: Envelope): void {
    if (envelope.from === machine.peer) {
      this.transport.sendFromNode(machine, envelope, this.nowUs);
      return;
    }
    this.tally.sent[envelope.kind]++;
    this.countDrop(envelope, 'forged');
  }

  /** @internal Counts a handled envelope and notifies the watcher. */
  noteHandled(envelope: Envelope, slot: number): void {
    // A piece from an accelerator is not network traffic, although it has the kind of a message.
    if (envelope.kind !== PIECE || envelope.from >= 0) this.tally.handled[envelope.kind]++;
    this.watcher?.onHandled?.(this, envelope, this.events, this.transport.pool.causeOf(slot));
  }

  /** @internal Drops a pooled envelope and frees its slot. */
  drop(slot: number, fate: Fate): void {
    this.countDrop(this.transport.pool.at(slot), fate, this.transport.pool.causeOf(slot));
    this.transport.pool.release(slot);
  }

  /** @internal Counts a dropped envelope and notifies the watcher. */
  countDrop(envelope: Envelope, fate: Fate, sentEvent = this.events): void {
    if (envelope.from >= 0) this.tally.dropped[fate]++;
    this.watcher?.onDropped?.(this, envelope, fate, sentEvent);
  }
}
