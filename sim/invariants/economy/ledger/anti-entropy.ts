import type { LedgerSync } from '../../../../core/economy/ledger/gossip.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isHonest, acceptsFrom } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { PendingReplies } from '../../support/pending-replies.ts';

/** The anti-entropy message. Nodes exchange a total checksum, then partial checksums, then document names in both directions. */
const HELD = kindOf('REPLICATE', 6);
const NAMES = 2;

/**
 * Checks ledger anti-entropy, because a gateway that lacks tariffs and accounts serves everyone for free (R2-10). Bills
 * rarely reveal a bug here, since the next ledger entry repairs an interrupted exchange.
 */
export class LedgerAntiEntropyCheck extends InternalCheck {
  readonly name = 'ledgers-compared';
  readonly promise =
    'a member replies with its ledger summary when it learns of a ledger with a different document count or with a document that it lacks';
  readonly watches = { handled: [HELD], sent: [HELD], ticks: true } as const;
  private readonly owed = new PendingReplies();
  /** The sender's document count when it sent each checksum message. */
  private readonly counts = new WeakMap<LedgerSync, number>();

  override onSent(world: World, envelope: Envelope): void {
    this.owed.onSent(world, envelope);
    const machine = world.machines[envelope.from];
    const held = envelope.body as LedgerSync;
    if (held.step < NAMES && machine !== undefined && isHonest(machine))
      this.counts.set(held, documentsOf(machine)?.size ?? 0);
  }

  override onHandled(world: World, { from, to, body }: Envelope): void {
    const [other, machine] = [world.machines[from], world.machines[to]];
    if (!isHonest(machine) || other?.cluster !== machine.cluster || !acceptsFrom(world, machine, from))
      return;
    this.checked++;
    const held = body as LedgerSync;
    const documents = documentsOf(machine);
    const count = documents?.size ?? 0;
    const differs =
      held.step === NAMES
        ? held.names.some((name) => documents?.has(name) !== true)
        : (this.counts.get(held) ?? count) !== count;
    if (differs) this.owed.add(world, machine, HELD, from, 'has a different ledger but does not reply to');
  }

  override onTick(world: World): void {
    const unsaid = this.owed.takeUnsaid(world);
    if (unsaid !== null) this.violate(world, unsaid);
  }
}

function documentsOf({ node }: Machine): Ledger['documents'] | undefined {
  return (node.features['ledger'] as Ledger | null)?.documents;
}
