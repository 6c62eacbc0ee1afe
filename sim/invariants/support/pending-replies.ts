import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

interface Debt {
  readonly event: number;
  readonly by: Machine;
  readonly kind: number;
  readonly to: number;
  /** What it has failed to do if it does not, as `does not answer`: the name of whom it owes it follows. */
  readonly fails: string;
}

/** What nodes are to say in the step that is under way. All that a step says is seen after it, within its event. */
export class Owed {
  private readonly debts: Debt[] = [];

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

  /** In words, something that an earlier step was to say and has not; null: there is nothing. */
  takeUnsaid({ events, identities }: World): string | null {
    if (this.debts.length === 0 || this.debts[0].event === events) return null;
    const { by, fails, to } = this.debts.shift()!;
    return to < 0 ? `${by.spec.name} ${fails}` : `${by.spec.name} ${fails} ${identities.names[to]}`;
  }
}
