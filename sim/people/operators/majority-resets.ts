/** Operators who reset a lost majority (R6.1-11): on a scenario's order, or in the recovery phase if status advises it. */
import { isKeyHost } from '../../../core/economy/api-keys/hosts.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { majoritiesOf } from '../../../core/node/majorities.ts';
import { READY } from '../../../core/node/node-state.ts';
import { awaitedPeersOf } from '../../../core/rollback/reports.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import type { ResetMajority } from '../../../core/schema/host-sets.ts';
import { RESET_MAJORITY } from '../../../core/schema/kinds.ts';
import { mayHaveApiKeys } from '../../invariants/fault-model/limits.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';

const POLL_US = 3 * SECOND_US;
/** An operator acts once status has advised a reset this many times in a row. */
const PATIENCE = 3;

export class MajorityResets implements Actor {
  /** The clusters in which the order has been given, each with the time of its latest order. */
  readonly clusters = new Map<number, number>();
  private readonly world: World;
  /** The number of consecutive polls that advised a reset, by cluster. */
  private readonly advised = new Map<number, number>();

  constructor(world: World) {
    this.world = world;
  }

  start(): void {
    const { scenario } = this.world;
    const { calm, clusters, faults, pods = [] } = scenario;
    const hasData =
      pods.length > 0 || mayHaveApiKeys(scenario) || faults.some(({ kind }) => kind === 'restore');
    if (!calm?.settled || !hasData) return;
    for (const cluster of clusters.keys()) if (this.world.owns({ cluster })) this.plan(cluster, calm.fromUs!);
  }

  order(machine: Machine): void {
    const order: ResetMajority = { isPreview: false };
    this.clusters.set(machine.cluster, this.world.nowUs);
    this.world.orders.resubmissions.onReset(machine);
    this.world.operators.orderLocally(machine, RESET_MAJORITY, order);
  }

  act(cluster: number): void {
    const { machines, scenario, operators, nowUs } = this.world;
    const healed = machines.filter(
      (one) =>
        one.cluster === cluster &&
        scenario.calm!.settled!.core.includes(one.spec.name) &&
        operators.isMember(one),
    );
    const stuck = healed.find((one) => this.isStuck(one, healed));
    const count = stuck === undefined ? 0 : (this.advised.get(cluster) ?? 0) + 1;
    this.advised.set(cluster, count % PATIENCE);
    if (count === PATIENCE) this.order(stuck!);
    this.plan(cluster, nowUs + POLL_US);
  }

  /** Returns true if a node lacks a majority or the records of its peers, and waits for no host that will come back. */
  private isStuck(machine: Machine, healed: readonly Machine[]): boolean {
    const { node, isUp } = machine;
    if (!isUp || node.phase !== READY) return false;
    const { identities, stepper } = this.world;
    const isHealed = (host: number): boolean =>
      healed.some(({ peer }) => identities.idOf(peer) === node.pure.idOf(host));
    const { podHosts, keyHosts } = majoritiesOf(node, stepper.clockOf(machine)) ?? {};
    const shortfalls = [podHosts, keyHosts].flatMap((state) => state?.shortfall ?? []);
    const isWaiting = isKeyHost(node) && rollbackStatusOf(node)?.state === 'waiting';
    const peers = isWaiting ? awaitedPeersOf(node, stepper.clockOf(machine)) : [];
    const awaited = [...peers, ...shortfalls.flatMap(({ silent }) => silent)];
    return (isWaiting || shortfalls.length > 0) && !awaited.some(isHealed);
  }

  private plan(cluster: number, atUs: number): void {
    const { world } = this;
    const machine = world.machines.find((one) => one.cluster === cluster)!;
    world.schedulePlan(this, atUs, world.operators.operatorOf(machine), cluster);
  }
}
