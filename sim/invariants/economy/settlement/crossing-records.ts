import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, type Answer } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { InternalCheck, type Sent } from '../../support/invariant.ts';

/** Checks the records of cross-cluster requests. Payment is owed only if both clusters record the same price (R2-9). */
export class CrossingRecordsCheck extends InternalCheck {
  readonly name = 'crossings-entered';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge records every answer that crosses its border, with the serving cluster, the time and the price under their peering, and buffers none before a clean stop';
  readonly watches = { handled: [ANSWER], sent: [ANSWER], ticks: true } as const;
  /** The event in which a bridge last received an answer, and the sender. If it resends the answer later, it has the record. */
  private broughtIn = -1;
  private broughtBy = -1;

  override onHandled({ machines, events }: World, { from, to }: Envelope): void {
    if (to >= machines.length || machines[to].node.bridge === null) return;
    this.broughtIn = events;
    this.broughtBy = from;
  }

  override onSent(world: World, { from, to, body }: Sent<CrossingRecordsCheck>): void {
    if (this.broughtIn !== world.events) return;
    const source = world.machines[this.broughtBy];
    const bridge = world.machines[from];
    const sink = world.machines[to];
    if (source === undefined || bridge === undefined || bridge.adversary !== null) return;
    const isServed = sink !== undefined && sink.cluster !== bridge.cluster;
    if (isServed) this.check(world, bridge, sink, true, body);
    else if (source.cluster !== bridge.cluster) this.check(world, bridge, source, false, body);
  }

  /** A draining node may stop at any moment. */
  override onTick(world: World): void {
    for (const { node, spec, adversary } of world.own) {
      if (node.affiliation?.isStopping !== true || adversary !== null) continue;
      for (const { unwritten } of node.features.settlement?.accounts.values() ?? []) {
        this.checked++;
        if (unwritten.length > 0)
          this.violate(world, `${spec.name} would lose records of usage at a clean stop`);
      }
    }
  }

  private check(world: World, bridge: Machine, other: Machine, isServed: boolean, answer: Answer): void {
    const { node, spec } = bridge;
    const { own, held } = node.bridge!.agreements;
    const { peering } = [...held.values()].find(({ peering: { left, right } }) =>
      [left.cluster, right.cluster].includes(other.spec.cluster),
    ) ?? { peering: null };
    if (!peering?.price) return;
    const { left, right, price } = peering;
    const server = left.cluster === (isServed ? spec : other.spec).cluster ? left : right;
    const tokens = answer.contextTokens + answer.generatedTokens;
    const micros = Math.floor((tokens * (server === left ? price.leftMicros : price.rightMicros)) / 1_000);
    if (micros === 0) return;
    this.checked++;
    const across = left.genesis === own ? right.genesis : left.genesis;
    const accounts = node.features.settlement?.accounts.values() ?? [];
    const kept = [...accounts].find(
      ({ account }) => account.currency === price.currency && [account.left, account.right].includes(across),
    );
    const entry = kept?.unwritten.at(-1) ?? kept?.batches.get(kept.growing)?.at(-1);
    const isRight =
      entry?.micros === micros &&
      entry.isLeft === (kept!.account.left === server.genesis) &&
      entry.wallUs === world.stepper.clockOf(bridge).wallUs;
    if (!isRight)
      this.violate(
        world,
        `${spec.name} does not record that ${server.cluster} served an answer for ${micros} micros`,
      );
  }
}
