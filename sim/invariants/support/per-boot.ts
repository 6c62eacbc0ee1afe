import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** What a judge has noted of each node since it was last started. */
export class Lives<T> {
  private readonly noted = new Map<number, { readonly life: number; readonly what: T }>();
  private readonly create: () => T;

  constructor(create: () => T) {
    this.create = create;
  }

  of({ index, lives }: Machine): T {
    let found = this.noted.get(index);
    if (found?.life !== lives) this.noted.set(index, (found = { life: lives, what: this.create() }));
    return found.what;
  }
}

/** For how long something has been so at each tick. */
export class Spells {
  private readonly spells = new Map<string, { readonly how: string; readonly sinceUs: number }>();

  /** @param how '' ends it, and another than before begins it anew */
  lastUs({ nowUs }: World, what: string, how: string): number {
    const spell = this.spells.get(what);
    if (spell?.how === how) return nowUs - spell.sinceUs;
    if (how === '') this.spells.delete(what);
    else this.spells.set(what, { how, sinceUs: nowUs });
    return 0;
  }
}
