import { ASSERTED_INVARIANTS, type AssertedName } from '../../core/kernel/check.ts';
import type { Lineage } from '../checks/lineage.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { ALWAYS } from './fault-model/limits.ts';
import { InternalCheck } from './support/invariant.ts';

export const ASSERTED_NAMES = Object.keys(ASSERTED_INVARIANTS) as AssertedName[];

/** Counts the core's assertions of one name, and reports those that fail. */
export class AssertedInvariant extends InternalCheck {
  readonly name: AssertedName;
  readonly promise: string;
  readonly holds = ALWAYS;
  readonly watches = {};

  constructor(lineage: Lineage, name: AssertedName) {
    super(lineage);
    this.name = name;
    this.promise = ASSERTED_INVARIANTS[name];
  }

  record(world: World, machine: Machine, failure: string | null): void {
    this.checked++;
    if (failure !== null) this.violate(world, `assertion failed at ${machine.spec.name}: ${failure}`);
  }
}
