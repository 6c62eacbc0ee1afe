import type { UsesAck } from '../../../../core/economy/usage/replication.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf, NOTE_DEAD, type NOTED } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData, hasLostPart } from '../../fault-model/history.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { isHonest, ownPeerOf, SUSPECT } from '../../support/node-conditions.ts';
import { InternalCheck, type Sent } from '../../support/invariant.ts';
import { RECEIPT, usesAt } from '../support/accounts.ts';
import { isPaidFor } from '../settlement/agreed-prices.ts';
import { hadOrder } from '../../fault-model/orders.ts';

/** The message in which a node acknowledges that usage records are on its disk. */
const USES_ACK = kindOf('REPLICATE', 8);
/** If a cluster has exactly two gateways, both must store all records. */
const PAIR = 2;

/** A record that one node wrote and must replicate to another. */
interface Written {
  readonly by: Machine;
  /** The writer's boot. A restart clears its replication queue. */
  readonly startCount: number;
  readonly to: Machine;
  /** The id of the usage record. */
  readonly id: string;
  readonly atUs: number;
}

/** Checks that usage records are replicated to a second node (R2-10). */
export class LedgerReplicationCheck extends InternalCheck {
  readonly name = 'usage-replication';
  readonly holds = onceSettled();
  readonly promise =
    'a node keeps replicating each usage record until another node has it on disk, especially when its own disk rejects the write';
  readonly watches = { sent: [RECEIPT, USES_ACK], notes: [NOTE_DEAD], ticks: true } as const;
  private uses: Written[] = [];
  /** When one node last declared another dead. Nothing is replicated to a dead node. */
  private readonly declaredDeadUs = new Map<string, number>();

  override onNoted(world: World, { from, body }: Envelope<typeof NOTED>): void {
    this.declaredDeadUs.set(`${from} ${body.chosen}`, world.nowUs);
  }

  override onSent(world: World, { kind, from, body }: Sent<LedgerReplicationCheck>): void {
    const by = world.machines[from];
    if (by === undefined || by.adversary !== null) return;
    if (kind === USES_ACK) {
      this.checkHeld(world, by, body);
      return;
    }
    const to = partnerOf(world, by);
    if (to === null || isDeadTo(world, by, to)) return;
    this.uses.push({ by, startCount: by.startCount, to, id: body.id, atUs: world.nowUs });
  }

  /** Checks that acknowledged records are on disk. The receiver relies on that to erase its copy or to send an answer. */
  private checkHeld(world: World, { node, disk, spec }: Machine, { uses }: UsesAck): void {
    const { accounts } = node.features.usage!;
    this.checked++;
    // A record that was forwarded and erased in the meantime is no longer in memory either.
    const isUnkept = ({ id }: UsesAck['uses'][number]): boolean =>
      !disk.records.has(`usage/${id}`) &&
      [...accounts.keys()].some((subscriber) => usesAt(node, subscriber).has(id));
    if (uses.some(isUnkept))
      this.violate(world, `${spec.name} acknowledges a usage record that is not on its disk`);
  }

  override onTick(world: World): void {
    if (!isPaidFor(world)) return;
    this.uses = this.uses.filter((use) => this.isOpen(world, use) && !this.checkUse(world, use));
    for (const machine of world.own) if (isHonest(machine)) this.checkRefused(world, machine);
  }

  /** Returns true if the record can and must still be replicated. */
  private isOpen(world: World, { by, startCount, to, atUs }: Written): boolean {
    if (isDeadTo(world, by, to)) this.declaredDeadUs.set(`${by.index} ${to.peer}`, world.nowUs);
    const isExempt =
      by.startCount !== startCount ||
      hasLostData(to, atUs) ||
      hasLostPart(to) ||
      hasLostPart(by) ||
      (this.declaredDeadUs.get(`${by.index} ${to.peer}`) ?? -1) >= atUs;
    return !isExempt;
  }

  /** Returns true if the record needs no further checks: it has arrived, or a violation was reported. */
  private checkUse(world: World, { by, to, id }: Written): boolean {
    if (to.disk.records.has(`usage/${id}`)) return true;
    if (!isHonest(by)) return false;
    this.checked++;
    const usage = by.node.features.usage;
    if (usage?.fresh.has(id) === true) return false;
    this.violate(
      world,
      `${by.spec.name} does not replicate to ${to.spec.name} a usage record that is on only one disk`,
    );
    return true;
  }

  /** If a gateway's disk rejects a usage record, the gateway must replicate the record so that it can release the answer. */
  private checkRefused(world: World, by: Machine): void {
    const { writes } = by.node.features;
    const usage = by.node.features.usage;
    if (usage === null || usage.pending.size === 0 || writes === null) return;
    const refused = new Set([...writes.values()].flatMap(({ key, hasFailed }) => (hasFailed ? [key] : [])));
    for (const id of usage.pending.keys()) {
      if (!refused.has(`usage/${id}`)) continue;
      this.checked++;
      if (!usage.fresh.has(id))
        this.violate(
          world,
          `${by.spec.name} withholds an answer and does not replicate the usage record that its disk rejected`,
        );
    }
  }
}

function isDeadTo(world: World, by: Machine, to: Machine): boolean {
  const table = by.node.membership?.table;
  const row = table?.find(ownPeerOf(world, by, to.peer)) ?? -1;
  return row < 0 || table!.stateAt(row) > SUSPECT;
}

/** Returns the other gateway, if the cluster has exactly two and neither joins or leaves. */
function partnerOf(world: World, { cluster, peer }: Machine): Machine | null {
  const all = world.machines.filter((one) => one.cluster === cluster && one.spec.types.includes('gateway'));
  if (all.length !== PAIR || all.some((one) => !isStaying(world, one))) return null;
  return all.find((one) => one.peer !== peer)!;
}

function isStaying(world: World, machine: Machine): boolean {
  const { joinsUs, leavesUs } = machine.spec;
  const isOrdered = hadOrder(world, machine, ['join', 'leave']);
  return !isOrdered && joinsUs === undefined && leavesUs === undefined && world.operators.isMember(machine);
}
