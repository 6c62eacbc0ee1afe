import type { ChangeName } from '../../core/governance/documents/changes.ts';
import type { ResolvedChange } from '../scenario/governance/resolved-governance.ts';

interface Effect {
  readonly change: ResolvedChange;
  /** The name of the proposal in the scenario. */
  readonly proposal: string;
  readonly fromUs: number;
  untilUs: number;
}

/** The changes that one voting body has decided, in order. */
export class Effects {
  private readonly all: Effect[] = [];

  add(effect: Effect): void {
    const { change, fromUs } = effect;
    if (change.what !== 'confirm') this.all.push(effect);
    else
      for (const one of this.all)
        if (one.proposal === change.name && one.untilUs > fromUs) one.untilUs = Infinity;
  }

  isTemporary(us: number, proposal: string): boolean {
    return this.all.some((one) => one.proposal === proposal && us < one.untilUs && one.untilUs < Infinity);
  }

  /** Returns the times at which changes of the given kinds start or end. */
  timesOf(...kinds: readonly ChangeName[]): number[] {
    return this.all.flatMap(({ change, fromUs, untilUs }) =>
      kinds.includes(change.what) ? [fromUs, untilUs] : [],
    );
  }

  /** Returns the changes of the given kinds that are in force at a time. */
  at(us: number, ...kinds: readonly ChangeName[]): ResolvedChange[] {
    return this.all
      .filter(({ change, fromUs, untilUs }) => kinds.includes(change.what) && fromUs <= us && us < untilUs)
      .map(({ change }) => change);
  }

  /** Returns true if a change has taken effect by a time, even if it has expired since. */
  hasStarted(us: number, what: ChangeName, name: string): boolean {
    return this.all.some(
      ({ change, fromUs }) => change.what === what && change.name === name && fromUs <= us,
    );
  }

  /** Returns the decided value of a setting or a node's switch, or undefined. */
  valueAt(us: number, what: ChangeName, name: string): number | undefined {
    return this.at(us, what).findLast((change) => (change.node ?? change.name) === name)?.value ?? undefined;
  }
}
