import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

interface PendingReply {
  readonly event: number;
  readonly by: Machine;
  readonly kind: number;
  readonly to: number;
  /** The violation text, e.g. `does not answer`. The receiver's name is appended. */
  readonly fails: string;
}

/** Tracks messages that nodes must send in the current step. A step's messages are observed after it, in the same event. */
export class PendingReplies {
  private readonly debts: PendingReply[] = [];

  add({ events }: World, by: Machine, kind: number, to: number, fails: string): void {
    this.debts.push({ event: events, by, kind, to, fails });
  }

  onSent({ events }: World, { kind, from, to }: Envelope): void {
    const { debts } = this;
    for (let i = debts.length - 1; i >= 0; i--) {
      const debt = debts[i];
      if (debt.event === events && debt.kind === kind && debt.by.peer === from && debt.to === to)
        debts.splice(i, 1);
    }
  }

  /** Removes and describes one message that an earlier step failed to send, or returns null. */
  takeUnsent({ events, identities }: World): string | null {
    if (this.debts.length === 0 || this.debts[0].event === events) return null;
    const { by, fails, to } = this.debts.shift()!;
    return to < 0 ? `${by.spec.name} ${fails}` : `${by.spec.name} ${fails} ${identities.names[to]}`;
  }
}
