import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Per-node state of an invariant that is reset when the node restarts. */
export class PerBoot<T> {
  private readonly noted = new Map<number, { readonly startCount: number; readonly what: T }>();
  private readonly create: () => T;

  constructor(create: () => T) {
    this.create = create;
  }

  of({ index, startCount }: Machine): T {
    let found = this.noted.get(index);
    if (found?.startCount !== startCount)
      this.noted.set(index, (found = { startCount, what: this.create() }));
    return found.what;
  }
}

export class ConditionTimers {
  private readonly states = new Map<string, { readonly how: string; readonly sinceUs: number }>();

  /** Returns how long `what` has been in state `how`. A new state restarts the timer, and '' clears it. */
  lastUs({ nowUs }: World, what: string, how: string): number {
    const spell = this.states.get(what);
    if (spell?.how === how) return nowUs - spell.sinceUs;
    if (how === '') this.states.delete(what);
    else this.states.set(what, { how, sinceUs: nowUs });
    return 0;
  }
}
