import type { GossipUpdates } from '../../../core/membership/member-messages.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALIVE, updatesOf } from '../support/node-conditions.ts';
import { Invariant, mayForget } from '../invariant.ts';

/** R5.2-2. */
export class IncarnationOwn extends Invariant {
  readonly name = 'incarnation-own';
  readonly tier = 'internal';
  readonly promise =
    'nobody honest tells a higher incarnation of a member than that member has told of itself, which begins above that after a restart, and whoever is told that it is doubted denies that with its answer';
  readonly watches = { handled: [PING], sent: [PING, ACK, GOSSIP, MEMBERS, FIND_MEMBERS] } as const;
  /** The highest that each has told of itself, by its number. */
  private readonly told: number[] = [];
  /** By node: the highest that it had told when it was last booted. */
  private readonly boots: { readonly life: number; readonly beforeIt: number }[] = [];
  /** What a probe has told its target of itself, until that has answered. */
  private doubt: { readonly event: number; readonly by: number; readonly incarnation: number } | null = null;

  override onHandled(world: World, { from, to, body }: Envelope): void {
    const { items } = body as GossipUpdates;
    const machine = world.machines[to];
    const { membership } = machine.node;
    // With other news to pass on, its own may not fit into the answer.
    if (items.length !== 1 || items[0].peer !== to || items[0].state === ALIVE) return;
    if (membership === null || membership.isLeaving || machine.adversary !== null) return;
    const { incarnation } = items[0];
    // What is far above all that it has said it must write down first.
    if (machine.wire !== null || incarnation > membership.table.incarnationAt(0)) return;
    this.doubt = { event: world.events, by: from, incarnation };
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const isAdversary = world.machines[from].adversary !== null;
    const { doubt } = this;
    if (kind === ACK && doubt?.event === world.events && doubt.by === to) {
      this.doubt = null;
      this.checked++;
      const isDenied = (body as GossipUpdates).items.some(
        ({ peer, state, incarnation }) => peer === from && state === ALIVE && incarnation > doubt.incarnation,
      );
      if (!isDenied)
        this.violate(
          world,
          `${world.machines[from].spec.name} is told that it is doubted, and does not deny it`,
        );
    }
    const updates = updatesOf(kind, body);
    if (updates.length === 0) return;
    for (const { peer, incarnation } of updates) {
      if (peer === from) {
        const before = this.told[peer] ?? 0;
        this.judgeBoot(world, world.machines[from], before, incarnation);
        this.told[peer] = Math.max(before, incarnation);
        continue;
      }
      if (isAdversary) continue;
      this.checked++;
      if (incarnation <= (this.told[peer] ?? 0)) continue;
      const [speaker, subject] = [from, peer].map((number) => world.machines[number].spec.name);
      this.violate(
        world,
        `${speaker} tells incarnation ${incarnation} of ${subject}, which has told none so high`,
      );
    }
  }

  /** Who leaves and comes back without a restart begins anew, and hears what it must outbid. */
  private judgeBoot(world: World, machine: Machine, before: number, incarnation: number): void {
    const { index, lives, adversary, diskLosses, spec } = machine;
    if (this.boots[index]?.life !== lives) this.boots[index] = { life: lives, beforeIt: before };
    const { beforeIt } = this.boots[index];
    if (incarnation > beforeIt || beforeIt === 0 || adversary !== null || diskLosses > 0) return;
    if (!mayForget(world, spec.name))
      this.violate(
        world,
        `${spec.name} has started, and tells incarnation ${incarnation} of itself after ${beforeIt}`,
      );
  }
}
