import { isDrained } from '../../../core/joining/leaving.ts';
import { READY } from '../../../core/node/node-state.ts';
import { DRAIN } from '../../../core/schema/kinds.ts';
import { isScalable } from '../../base/topology.ts';
import { keyOfName } from '../../engine/seeds.ts';
import type { ResultCheck } from '../../extensions/guard.ts';
import { Policy } from '../../extensions/policy.ts';
import { KeyedRandom, randomRoot } from '../../extensions/random.ts';
import type { ScaledNodeView } from '../../extensions/scaling-policy.ts';
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { ResolvedScaling } from '../../scenario/resolved.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';

/** The interval at which a draining node is checked. The first interval lets it tell the index nodes. */
const DRAIN_POLL_US = 1_000_000;
/** If a policy returns a number, nodes are kept or started in this order. */
const PREFERENCE: readonly ScaledNodeView['status'][] = [
  'running',
  'starting',
  'stopped',
  'draining',
  'failed',
];

interface ScaledNode {
  readonly machine: Machine;
  /** The record from which invariants learn that the node is out of service on purpose. */
  readonly outage: ArmedFault;
  status: Exclude<ScaledNodeView['status'], 'failed'>;
  isWanted: boolean;
  /** When the start-up delay ends, or when the drain is checked next. */
  dueUs: number;
}

/** The scaled nodes of one cluster. */
interface Pool extends Omit<ResolvedScaling, 'policy'> {
  readonly policy: Policy<'scalingPolicies'>;
  readonly random: KeyedRandom;
  readonly nodes: readonly ScaledNode[];
  sent: number;
  failed: number;
}

/** Starts and stops nodes as scaling policies decide. Even schedule slots are a cluster's decisions, and odd ones a node's timer. */
export class Autoscaler implements Actor {
  private readonly world: World;
  private readonly pools = new Map<number, Pool>();
  private readonly nodes = new Map<number, ScaledNode>();

  constructor(world: World) {
    this.world = world;
  }

  /** Switches off the nodes beyond `initial`, and schedules the first decisions. Call it before any node boots. */
  prepare(): void {
    const { world } = this;
    world.scenario.clusters.forEach(({ name, scaling }, cluster) => {
      if (scaling === undefined) return;
      const machines = world.own.filter((one) => one.cluster === cluster && isScalable(one.spec));
      if (machines.length === 0) return;
      const nodes = machines.map((machine, i) => {
        const outage = world.faults.addPlannedOutage(machine.spec.name);
        const node: ScaledNode = {
          machine,
          outage,
          status: 'running',
          isWanted: i < scaling.initial,
          dueUs: 0,
        };
        this.nodes.set(machine.index, node);
        if (!node.isWanted) this.stop(node);
        return node;
      });
      const policy = new Policy(world, 'scalingPolicies', scaling.policy);
      const random = new KeyedRandom(randomRoot(world.scenario.seed, 'scalingPolicies'), keyOfName(name));
      this.pools.set(cluster, { ...scaling, policy, random, nodes, sent: 0, failed: 0 });
      world.schedulePlan(this, scaling.everyUs, world.operators.operatorOf(machines[0]), 2 * cluster);
    });
  }

  /** Counts an attempt of a user in the cluster. */
  count(cluster: number, what: 'sent' | 'failed'): void {
    const pool = this.pools.get(cluster);
    if (pool !== undefined) pool[what]++;
  }

  /** Returns true if the node is stopped or in its start-up delay. */
  keepsOff(machine: Machine): boolean {
    const node = this.nodes.get(machine.index);
    return node !== undefined && machine.offBy.has(node.outage);
  }

  /** Returns true if the node has been draining, stopped or starting at any time since `sinceUs`. */
  hasInterrupted({ index }: Machine, sinceUs: number): boolean {
    const outage = this.nodes.get(index)?.outage;
    return outage !== undefined && outage.fired > 0 && (outage.isActing || outage.endedUs >= sinceUs);
  }

  act(slot: number): void {
    const { world } = this;
    if ((slot & 1) === 1) return this.advance(this.nodes.get(slot >> 1)!);
    const pool = this.pools.get(slot >> 1)!;
    this.decide(pool);
    const nextUs = world.nowUs + pool.everyUs;
    if (nextUs < world.scenario.durationUs)
      world.schedulePlan(this, nextUs, world.operators.operatorOf(pool.nodes[0].machine), slot);
  }

  private decide(pool: Pool): void {
    const { nodes, sent, failed } = pool;
    const views = nodes.map((one) => viewNode(one, this.world));
    const target = nodes.filter(({ isWanted }) => isWanted).length;
    const { cluster } = nodes[0].machine.spec;
    const view = { cluster, nodes: [...views], target, interval: pool.everyUs / 1e6, sent, failed };
    const check: ResultCheck = (result) =>
      (
        Array.isArray(result)
          ? result.every((one: ScaledNodeView) => views.includes(one))
          : Number.isInteger(result)
      )
        ? null
        : 'a whole number of nodes, or a list of objects from "nodes"';
    const result = pool.policy.call(pool.random, (own, context) => own.scale(view, context), check);
    const wanted = new Set(
      typeof result === 'number' ? views.toSorted(byPreference).slice(0, Math.max(0, result)) : result,
    );
    pool.sent = pool.failed = 0;
    nodes.forEach((node, i) => {
      node.isWanted = wanted.has(views[i]);
      this.advance(node);
    });
  }

  /** Moves a node towards the wanted status. Only a restart ends a drain, so a node that is wanted again first stops. */
  private advance(node: ScaledNode): void {
    const { world } = this;
    const { machine, outage, status, isWanted } = node;
    const isDue = world.nowUs >= node.dueUs;
    if (status === 'running' ? !isWanted : status === 'draining' && isDue) this.drain(node);
    else if (status === 'starting' && !isWanted) this.stop(node);
    else if (status === 'starting' && isDue) {
      node.status = 'running';
      world.faults.setPlannedOutage(outage, false);
      machine.offBy.delete(outage);
      if (machine.offBy.size === 0) world.stepper.boot(machine);
      else world.serving.setPowered(machine, false);
    }
    if (node.status !== 'stopped' || !isWanted) return;
    node.status = 'starting';
    world.serving.setPowered(machine, true);
    this.wakeAfter(node, this.pools.get(machine.cluster)!.startupUs);
  }

  private drain(node: ScaledNode): void {
    const { machine } = node;
    const isStopping = machine.node.affiliation?.isStopping === true;
    if (!machine.isUp || machine.node.phase !== READY || (isStopping && isDrained(machine.node)))
      return this.stop(node);
    node.status = 'draining';
    this.world.faults.setPlannedOutage(node.outage, true);
    // The order is repeated if a fault has restarted the node or dropped the order.
    if (!isStopping) this.world.operators.orderLocally(machine, DRAIN, {});
    this.wakeAfter(node, DRAIN_POLL_US);
  }

  private stop(node: ScaledNode): void {
    const { machine, outage } = node;
    node.status = 'stopped';
    this.world.faults.setPlannedOutage(outage, true);
    machine.offBy.add(outage);
    if (machine.isUp) this.world.stepper.crash(machine);
    else this.world.serving.setPowered(machine, false);
  }

  private wakeAfter(node: ScaledNode, delayUs: number): void {
    const { world } = this;
    node.dueUs = world.nowUs + delayUs;
    world.schedulePlan(
      this,
      node.dueUs,
      world.operators.operatorOf(node.machine),
      2 * node.machine.index + 1,
    );
  }
}

function viewNode({ machine, status, outage }: ScaledNode, { serving, stepper }: World): ScaledNodeView {
  const { spec, isUp, node, offBy, index } = machine;
  const kvCapacity = spec.accelerator?.kvCapacity;
  const jobs = isUp ? (node.compute?.jobs ?? []) : [];
  const running = jobs.filter(({ isStarted }) => isStarted).length - serving.blocked[index];
  return Object.freeze({
    node: spec.name,
    region: spec.region,
    status: offBy.size > Number(offBy.has(outage)) ? 'failed' : status,
    running,
    queued: jobs.length - running,
    slots: spec.slots,
    ...(kvCapacity !== undefined && { memoryLoad: stepper.batches.countWantedMemory(machine) / kvCapacity }),
  });
}

/** Among running nodes, the busiest are kept, because the others drain sooner. */
function byPreference(left: ScaledNodeView, right: ScaledNodeView): number {
  const byStatus = PREFERENCE.indexOf(left.status) - PREFERENCE.indexOf(right.status);
  return byStatus || right.running + right.queued - (left.running + left.queued);
}
