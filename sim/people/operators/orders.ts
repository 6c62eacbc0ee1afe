import type { Agreement } from '../../../core/peering/agreements.ts';
import { STOP_POLL_US } from '../../../core/node/clean-stop.ts';
import { CleanStops } from '../../faults/clean-stops.ts';
import { DRAIN, POD_OVERRIDE, FIND_CLUSTERS, PEERING } from '../../../core/schema/kinds.ts';
import { MODEL_ORDERS } from '../../../core/schema/model-bodies.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SET } from '../../../core/settings/settings.ts';
import { registrarOf } from '../../base/agreements.ts';
import type { Machine } from '../../world/machine.ts';
import { documentsOf, type SignedPeering } from '../../base/peerings.ts';
import type { ResolvedRollout } from '../../scenario/resolved.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import { KeyOwners } from '../economy/key-owners.ts';
import type { Actor } from '../population.ts';
import type { World } from '../../world/world.ts';
import { TEST_US, testersOf } from './testers.ts';
import { Invitees, OBSTACLES, REDEEMING_US } from '../economy/invitees.ts';
import { demote, verify } from './rulings.ts';
import { supplyDocuments } from './supplied-documents.ts';
import { VouchSubmitter } from './vouchers.ts';
import { isStanding, receiptFrom, type Receipt } from '../base/receipt.ts';
import { READY } from '../../../core/node/node-state.ts';
import { Resubmissions } from './resubmissions.ts';
import { MajorityResets } from './majority-resets.ts';
import { AccountChange } from './account-changes.ts';
import type { Measures } from './measures.ts';
import { Sanction } from './sanctions.ts';

/** Retry delay if an owner still has an open request. */
const BUSY_US = 1_000_000;
/** Delay after which another operator submits the previous peering version, which is stale by then. */
const STALE_US = 5_000_000;
/** Bridges neither acknowledge nor store a peering. Operators check at this interval, until they have seen it once per boot. */
const POLL_US = 10_000_000;

/** An order, restricted to one cluster or one pod. */
interface Task {
  readonly order:
    | ResolvedOrder
    | { readonly kind: 'vouch'; readonly atUs: number; readonly submitter: VouchSubmitter };
  readonly cluster: number;
  readonly pod: number;
}

/** Executes the scenario's timed orders of operators, publishers and owners. */
export class Orders implements Actor {
  readonly counts = new Map<string, number>();
  readonly keyOwners: KeyOwners;
  readonly majorityResets: MajorityResets;
  readonly resubmissions: Resubmissions;
  /** The sanctions that have begun, by task. */
  readonly sanctions = new Map<number, Sanction>();
  readonly accountChanges = new Map<number, AccountChange>();
  /** True if operators take any measure on an account or a pod. */
  readonly hasSanctions: boolean;
  private readonly cleanStops = new CleanStops();
  private readonly world: World;
  private readonly tasks: readonly Task[];
  /** The holders of each task's vouchers. */
  private readonly invitees: readonly Invitees[][];
  /** The supplied documents and peerings that have reached a node. */
  private readonly receipts = new Map<string, Receipt>();

  constructor(world: World) {
    this.world = world;
    this.keyOwners = new KeyOwners(world);
    this.majorityResets = new MajorityResets(world);
    this.resubmissions = new Resubmissions(world);
    const { orders = [], vouches = [] } = world.scenario;
    this.hasSanctions = orders.some(({ kind }) =>
      ['lockOwners', 'erasePods', 'sparePods', 'changeAccount'].includes(kind),
    );
    const submitted = vouches
      .filter(({ isSubmitted }) => isSubmitted)
      .map((vouch): Task => {
        const { cluster } = world.machines.find(({ spec }) => spec.name === vouch.by)!;
        const submitter = new VouchSubmitter(world, vouch);
        return { order: { kind: 'vouch', atUs: vouch.fromUs, submitter }, cluster, pod: -1 };
      });
    this.tasks = [...orders.flatMap((order) => this.tasksOf(order)), ...submitted];
    this.invitees = this.tasks.map(({ order, cluster }, slot) =>
      order.kind === 'inviteMember' || order.kind === 'refuseMember'
        ? this.among(order.nodes, cluster).flatMap((one) =>
            OBSTACLES[order.kind as keyof typeof OBSTACLES].map(
              (obstacle) => new Invitees(world, one, `${slot}.${one.index}${obstacle}`, obstacle),
            ),
          )
        : [],
    );
  }

  start(): void {
    this.tasks.forEach(({ order, cluster }, slot) => {
      // A publisher's order (cluster −1) runs in every part of a partitioned world.
      const isHere = cluster < 0 || this.world.owns({ cluster });
      if (isHere) this.schedule(slot, order.atUs);
    });
  }

  act(slot: number): void {
    const { world } = this;
    const { order, cluster, pod } = this.tasks[slot];
    const { owners, podOwners, consentFlows, operators, rollouts } = world;
    if (order.kind === 'vouch') return this.schedule(slot, order.submitter.submit());
    const isFirst = world.nowUs === order.atUs;
    if (isFirst) this.counts.set(order.kind, (this.counts.get(order.kind) ?? 0) + 1);
    switch (order.kind) {
      case 'join':
      case 'leave':
        for (const machine of this.among(order.nodes, cluster))
          if (order.kind === 'join') operators.join(machine);
          else operators.leave(machine);
        return;
      case 'drain':
        return this.drain(slot, this.among(order.nodes, cluster), isFirst);
      case 'supplyDocuments':
        // A node with a board always has its documents.
        if (world.boards !== null) return;
        // A node does not store its documents, so its owner supplies them after each boot and each admission.
        for (const machine of this.among(order.nodes, cluster)) {
          const admitted = world.machines.filter(
            (one) => one.cluster === cluster && operators.hasAdmitted(one.index),
          );
          const key = `${slot} ${machine.index} ${admitted.length}`;
          if (!machine.isUp || machine.node.phase !== READY || isStanding(this.receipts.get(key))) continue;
          this.receipts.set(key, receiptFrom(machine));
          supplyDocuments(world, machine, registrarOf(world));
        }
        this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'set': {
        const wanted = Object.entries(order.parameters).map(([name, value]) => ({ name, value }));
        for (const machine of this.among(order.nodes, cluster))
          operators.order(machine, SET, { wanted }, null);
        return;
      }
      case 'inviteTester':
        for (const { index } of this.among(order.nodes, cluster)) testersOf(world).act(index);
        if (world.nowUs < order.atUs + TEST_US) this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'demote':
        for (const machine of this.among(order.nodes, cluster)) demote(world, machine, order.level);
        return;
      case 'verify':
        for (const machine of this.among(order.nodes, cluster)) verify(world, machine, order);
        return;
      case 'inviteMember':
      case 'refuseMember':
        for (const invitees of this.invitees[slot]) invitees.attempt();
        if (world.nowUs < order.atUs + REDEEMING_US) this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'peer':
      case 'unpeer':
        // With boards, the operators sign these orders on their visits (boards/signers.ts).
        if (world.boards !== null) return;
        this.updateBridges(order.between, cluster, world.nowUs === order.atUs + STALE_US);
        this.schedule(slot, world.nowUs + (isFirst ? STALE_US : POLL_US));
        return;
      case 'pull':
      case 'remove':
      case 'check':
      case 'update':
        for (const { spec } of this.among(order.nodes, cluster))
          rollouts.carryOut({
            ...NOTHING,
            model: order.model,
            node: spec.name,
            order: MODEL_ORDERS.indexOf(order.kind),
          });
        return;
      case 'release':
        rollouts.carryOut({ ...NOTHING, model: order.model, version: order.version });
        return;
      case 'recall':
        rollouts.carryOut({
          ...NOTHING,
          model: order.model,
          version: order.version,
          withdrawUs: order.afterUs,
        });
        return;
      case 'setPolicy':
      case 'deletePods': {
        const policy = order.kind === 'setPolicy' ? order.policy : null;
        if (!podOwners.order(podOwners.pods[pod], policy)) this.schedule(slot, world.nowUs + BUSY_US);
        return;
      }
      case 'lockOwners':
      case 'erasePods':
      case 'sparePods':
        if (isFirst) this.sanctions.set(slot, new Sanction(world, order.kind, podOwners.pods[pod]));
        this.sanctions.get(slot)!.act();
        this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'changeAccount':
        if (isFirst) this.accountChanges.set(slot, new AccountChange(world, cluster, order));
        this.accountChanges.get(slot)!.act();
        this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'withdrawConsents':
        consentFlows.withdrawAll(podOwners.pods[pod]);
        return;
      case 'releasePods':
        for (const machine of this.among(order.nodes, cluster))
          operators.order(machine, POD_OVERRIDE, { release: true, confirmClock: true }, null);
        return;
      case 'resetMajority':
        for (const machine of this.among(order.nodes, cluster)) this.majorityResets.order(machine);
        return;
      case 'takeReceipts':
        consentFlows.takeReceipts(podOwners.pods[pod]);
        return;
      case 'stopAgents':
      case 'revokeAgents':
      case 'askAgents':
        owners.order(cluster, order.kind);
        return;
      case 'createApiKey':
      case 'revokeApiKeys':
        if (isFirst && order.kind === 'createApiKey') this.keyOwners.create(cluster);
        else if (isFirst) this.keyOwners.revokeAll(cluster);
        if (this.keyOwners.submit(cluster)) this.schedule(slot, world.nowUs + BUSY_US);
        return;
      case 'listClusters':
        for (const machine of world.machines)
          if (machine.cluster === cluster && machine.spec.types.includes('gateway'))
            operators.order(machine, FIND_CLUSTERS, { from: 0 }, null);
    }
  }

  /** Returns the sanctions and changes that have begun on an account. */
  measuresOn(person: Peer): Measures[] {
    return [...this.sanctions.values(), ...this.accountChanges.values()].filter(
      ({ account }) => account === person,
    );
  }

  private drain(slot: number, machines: readonly Machine[], isFirst: boolean): void {
    const { world } = this;
    if (isFirst) for (const machine of machines) world.operators.order(machine, DRAIN, {}, null);
    const waiting = machines.filter((machine) => this.cleanStops.pollCrashPoint(world, machine));
    if (waiting.length > 0) this.schedule(slot, world.nowUs + STOP_POLL_US);
  }

  private schedule(slot: number, atUs: number): void {
    const { world } = this;
    const cluster = Math.max(0, this.tasks[slot].cluster);
    const machine = world.machines.find((one) => one.cluster === cluster)!;
    world.schedulePlan(this, atUs, world.operators.operatorOf(machine), slot);
  }

  private tasksOf(order: ResolvedOrder): Task[] {
    const { machines, scenario, podOwners } = this.world;
    const inClusters = (names: readonly string[]): Task[] =>
      scenario.clusters.flatMap(({ name }, cluster) =>
        names.includes(name) ? [{ order, cluster, pod: -1 }] : [],
      );
    if ('nodes' in order)
      return inClusters(
        machines.flatMap(({ spec }) => (order.nodes.includes(spec.name) ? [spec.cluster] : [])),
      );
    if ('between' in order) return inClusters(order.between);
    if ('cluster' in order) return inClusters([order.cluster]);
    if ('clusters' in order) return inClusters(order.clusters);
    if (!('pods' in order)) return [{ order, cluster: -1, pod: -1 }];
    return order.pods.map((name) => {
      const pod = Number(name.slice(1)) - 1;
      return { order, cluster: podOwners.clusterOf(podOwners.pods[pod].owner), pod };
    });
  }

  private among(nodes: readonly string[], cluster: number): Machine[] {
    return this.world.machines.filter((one) => one.cluster === cluster && nodes.includes(one.spec.name));
  }

  /** Sends the latest peering to the cluster's bridges that lack it. With `isStale`, sends every bridge the previous version. */
  private updateBridges(between: readonly [string, string], cluster: number, isStale: boolean): void {
    const { world } = this;
    const { name } = world.scenario.clusters[cluster];
    const other = between.find((one) => one !== name)!;
    const signed = world.peerings.signed.filter(
      (one) => one.signedUs <= world.nowUs && one.between.includes(name) && one.between.includes(other),
    );
    const last = signed.at(isStale ? -2 : -1);
    if (last === undefined) return;
    const documents = documentsOf(last, registrarOf(world), world.nowUs);
    for (const machine of world.machines) {
      const { bridge } = machine.node;
      if (machine.cluster !== cluster || !machine.isUp || bridge === null) continue;
      const isRevoked = documents.revocation !== null;
      const key = `${machine.index} ${other} ${last.version} ${isRevoked}`;
      if ([...bridge.agreements.held.values()].some((held) => isHeld(held, last, isRevoked)))
        this.receipts.set(key, receiptFrom(machine));
      const isKnown = isStanding(this.receipts.get(key));
      if (isStale || !isKnown) world.operators.order(machine, PEERING, documents, null);
      if (!isKnown && machine.node.config.hasSuppliedDocuments === true)
        supplyDocuments(world, machine, registrarOf(world));
    }
  }
}

const NOTHING: ResolvedRollout = { atUs: 0, model: '', version: 0, withdrawUs: null, node: '', order: null };

function isHeld({ peering, revocation }: Agreement, last: SignedPeering, isRevoked: boolean): boolean {
  const { left, right, version } = peering;
  const isSame = last.between.includes(left.cluster) && last.between.includes(right.cluster);
  return isSame && version >= last.version && (revocation !== null || !isRevoked);
}
