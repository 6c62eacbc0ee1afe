/** Forwards the core's assertions and coverage marks to the watcher. Steps never overlap. */
import { setCheck, type Check } from '../../core/kernel/check.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';
import { setMarkListener, type Mark } from '../../core/kernel/marks.ts';

let currentWorld: World | null = null;
let currentMachine: Machine | null = null;

const forward: Check = (name, condition, failure) =>
  currentWorld!.watcher!.onAsserted!(currentWorld!, currentMachine!, name, condition ? null : failure);

const forwardMark = (name: Mark): void => currentWorld!.watcher!.onMarked?.(name);

/** Enables assertions and marks for one step. Byzantine nodes are exempt, because adversaries tamper with their state. */
export function enableAssertions(world: World, machine: Machine): void {
  if (world.watcher?.onAsserted === undefined || machine.adversary !== null) return;
  currentWorld = world;
  setMarkListener(forwardMark);
  // Assertions are internal checks, so the checker would ignore them.
  if (world.scenario.isFast === true || world.scenario.expectations.checks === 'guarantees') return;
  currentMachine = machine;
  setCheck(forward);
}

export function disableAssertions(): void {
  currentWorld = currentMachine = null;
  setCheck(null);
  setMarkListener(null);
}
