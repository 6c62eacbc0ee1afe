import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, wasDiskReplaced } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { ALIVE, updatesOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';

/** Checks how members raise their incarnation numbers and refute suspicions (R5.2-2). */
export class IncarnationsCheck extends InternalCheck {
  readonly name = 'incarnation-numbers';
  readonly holds = ALWAYS;
  readonly promise =
    'only a member itself raises its incarnation, which increases across restarts, and a suspected member refutes the suspicion in its reply';
  readonly watches = { handled: [PING], sent: [PING, ACK, GOSSIP, MEMBERS, FIND_MEMBERS] } as const;
  /** The highest incarnation that each node has announced for itself, by peer number. */
  private readonly reported: number[] = [];
  /** Each node's highest announced incarnation before its current boot. */
  private readonly boots: { readonly startCount: number; readonly beforeIt: number }[] = [];
  /** A suspicion that a probe has delivered to its target, which has not answered yet. */
  private doubt: { readonly event: number; readonly by: number; readonly incarnation: number } | null = null;

  override onHandled(world: World, { from, to, body }: Handled<IncarnationsCheck>): void {
    const { items } = body;
    const machine = world.machines[to];
    const { membership } = machine.node;
    // If the probe carries other updates, the refutation may not fit in the reply.
    if (items.length !== 1 || items[0].peer !== to || items[0].state === ALIVE) return;
    if (membership === null || membership.isLeaving || machine.adversary !== null) return;
    const { incarnation } = items[0];
    // To refute a suspicion with a higher incarnation than its own, a node must first write a new incarnation to disk.
    if (machine.wire !== null || incarnation > membership.table.incarnationAt(0)) return;
    this.doubt = { event: world.events, by: from, incarnation };
  }

  override onSent(world: World, envelope: Sent<IncarnationsCheck>): void {
    const { kind, from, to, body } = envelope;
    const isAdversary = world.machines[from].adversary !== null;
    const { doubt } = this;
    if (kind === ACK && doubt?.event === world.events && doubt.by === to) {
      this.doubt = null;
      this.checked++;
      const isDenied = body.items.some(
        ({ peer, state, incarnation }) => peer === from && state === ALIVE && incarnation > doubt.incarnation,
      );
      if (!isDenied)
        this.violate(
          world,
          `${world.machines[from].spec.name} is told that it is suspected but does not refute it`,
        );
    }
    const updates = updatesOf(envelope);
    if (updates.length === 0) return;
    for (const { peer, incarnation } of updates) {
      if (peer === from) {
        const before = this.reported[peer] ?? 0;
        this.checkBoot(world, world.machines[from], before, incarnation);
        this.reported[peer] = Math.max(before, incarnation);
        continue;
      }
      if (isAdversary) continue;
      this.checked++;
      if (incarnation <= (this.reported[peer] ?? 0)) continue;
      const [speaker, subject] = [from, peer].map((number) => world.machines[number].spec.name);
      this.violate(
        world,
        `${speaker} gossips incarnation ${incarnation} for ${subject}, which never announced one so high`,
      );
    }
  }

  /** Checks restarts only. A node that leaves and rejoins without a restart learns from others which incarnation to exceed. */
  private checkBoot(world: World, machine: Machine, before: number, incarnation: number): void {
    const { index, startCount, adversary, spec } = machine;
    if (this.boots[index]?.startCount !== startCount) this.boots[index] = { startCount, beforeIt: before };
    const { beforeIt } = this.boots[index];
    if (incarnation > beforeIt || beforeIt === 0 || adversary !== null || wasDiskReplaced(machine)) return;
    if (!hasLostPart(machine))
      this.violate(
        world,
        `${spec.name} has restarted and announces incarnation ${incarnation} after ${beforeIt}`,
      );
  }
}
