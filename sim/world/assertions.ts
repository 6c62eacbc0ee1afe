/** Forwards the core's assertions to the watcher, with the node whose step is running. Steps never overlap. */
import { setCheck, type Check } from '../../core/kernel/check.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

let currentWorld: World | null = null;
let currentMachine: Machine | null = null;

const forward: Check = (name, condition, failure) =>
  currentWorld!.watcher!.onAsserted!(currentWorld!, currentMachine!, name, condition ? null : failure);

/** Enables assertions for one step. Byzantine nodes are exempt, because adversaries tamper with their state. */
export function enableAssertions(world: World, machine: Machine): void {
  if (world.watcher?.onAsserted === undefined || machine.adversary !== null) return;
  // Assertions are internal checks, so the checker would ignore them.
  if (world.scenario.isFast === true || world.scenario.expectations.checks === 'guarantees') return;
  currentWorld = world;
  currentMachine = machine;
  setCheck(forward);
}

export function disableAssertions(): void {
  currentWorld = currentMachine = null;
  setCheck(null);
}
