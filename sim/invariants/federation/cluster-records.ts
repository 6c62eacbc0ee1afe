import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { ClusterRecord } from '../../../core/schema/border-documents.ts';
import { CLUSTER_NEWS, SESSION } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isSettled, isInService } from '../fault-model/settled.ts';
import { hasDecided, AUTHORITY_CHANGES } from '../fault-model/votes.ts';
import { findInForce, PEERED } from '../governance/decision-logs.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';
import { LATE_US, parameterRangesOf } from '../support/node-conditions.ts';
import { presentTimes } from '../fault-model/written-rulings.ts';

/** Checks the cluster records and session heartbeats that bridges send against what operators signed (R5.1-5, R5.2-4). */
export class ClusterRecordsCheck extends Guarantee {
  readonly name = 'records-authentic';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge passes on each cluster’s record as its operators signed it, and has sessions with exactly the bridges of peered clusters';
  readonly watches = { sent: [CLUSTER_NEWS, SESSION], handled: [SESSION] } as const;
  /** Records are immutable, so each is checked once. */
  private readonly judged = new WeakSet<ClusterRecord>();
  /** The time of the last heartbeat, by pair of bridges. */
  private readonly beatUs = new Map<number, number>();

  override onSent(world: World, { kind, from, to, body }: Sent<ClusterRecordsCheck>): void {
    const machine = world.machines[from];
    if (kind === SESSION) this.beatUs.set(from * world.machines.length + to, world.nowUs);
    if (machine.adversary !== null) return;
    if (kind === SESSION) return this.checkSession(world, machine, world.machines[to]);
    for (const { record } of body.records)
      if (!this.judged.has(record)) this.checkRecord(world, machine, record);
  }

  /** While a cluster's first peering is undisturbed, a bridge must return the heartbeats of the other side. */
  override onHandled(world: World, { from, to }: Envelope): void {
    const { machines, peerings, nowUs } = world;
    const sinceUs = nowUs - 3 * parameterRangesOf(world)[1].sessionUs - LATE_US;
    if ((this.beatUs.get(to * machines.length + from) ?? 0) >= sinceUs) return;
    const sender = machines[from];
    const bridge = machines[to];
    if (sender === undefined || bridge === undefined) return;
    const isSteady = (one: Machine): boolean =>
      isSettled(world, one.cluster, sinceUs) &&
      isInService(world, one) &&
      !hasDecided(world, one.cluster, [...AUTHORITY_CHANGES, 'peering']);
    const isPeered = [0, nowUs + LATE_US].every(
      (atUs) => peerings.inForce(sender.spec.cluster, bridge.spec.cluster, atUs)?.version === 1,
    );
    if (isPeered && isSteady(sender) && isSteady(bridge))
      this.violate(
        world,
        `${bridge.spec.name} has no session with ${sender.spec.name} although their clusters are peered`,
      );
  }

  private checkRecord(world: World, { spec }: Machine, record: ClusterRecord): void {
    this.judged.add(record);
    const { names } = world.identities;
    const nameOf = (peer: number): string => names[peer];
    const owners = new Set(record.genesis.operators.map((peer) => ownerOf(nameOf(peer))));
    const [owner] = owners;
    const cluster = world.scenario.clusters.find(({ name }) => name === owner);
    // Anyone may found a cluster under any name.
    if (cluster === undefined || owners.size > 1) return;
    this.checked++;
    const own = world.scenario.nodes.filter(
      (other) => other.cluster === cluster.name && other.types.includes('bridge'),
    );
    const stray = record.bridges
      .map(({ peer }) => nameOf(peer))
      .find((name) => !own.some((one) => one.name === name));
    const isSame = record.genesis.cluster === cluster.name && record.region === cluster.region;
    if (stray !== undefined)
      this.violate(world, `${spec.name} wrongly lists ${stray} as a bridge of ${cluster.name}`);
    else if (!isSame) this.violate(world, `${spec.name} lists ${cluster.name} with the wrong region or name`);
  }

  private checkSession(world: World, machine: Machine, other: Machine | undefined): void {
    this.checked++;
    const { name, cluster } = machine.spec;
    const isBridge = other?.spec.types.includes('bridge') === true;
    if (!isBridge || !world.peerings.haveAgreed(other.spec.cluster, cluster, Math.max(0, world.nowUs)))
      this.violate(world, `${name} has an invalid session with ${other?.spec.name ?? 'nobody'}`);
    else if (isSuspended(world, machine, other.spec.cluster))
      this.violate(world, `${name} keeps a session with ${other.spec.name} after its peering was suspended`);
  }
}

/** Returns true if the decisions that a bridge has written suspend its peering with a cluster. */
function isSuspended(world: World, machine: Machine, cluster: string): boolean {
  if (world.scopes.length === 0) return false;
  const isOff = (wallUs: number): boolean => {
    const { own, council } = world.writtenDecisions.heardBy(machine, wallUs);
    const valueIn = (effects: typeof own) => findInForce(effects, PEERED, cluster, wallUs)?.value;
    return (valueIn(own) ?? valueIn(council)) === 0;
  };
  return isOff(world.stepper.clockOf(machine).wallUs) && presentTimes(world, machine).every(isOff);
}

/** Returns `brazil` for `operator 1 of brazil`, and '' for a name that is not an operator's. */
function ownerOf(name: string): string {
  return /^operator \d+ of (.+)$/.exec(name)?.[1] ?? '';
}
