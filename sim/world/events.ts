/** The kinds of event in a world: which ones start a run, and which part of the world handles each. */
import type { Machine } from './machine.ts';
import { drawKeyed } from '../engine/seeds.ts';
import { BATCH } from './batched-accelerators.ts';
import { ALARM, SERVE } from './stepper.ts';
import { hashStates } from './hash-states.ts';
import { ARRIVE, ENTER } from './transport.ts';
import type { World } from './world.ts';

/** Event kinds. The transport, the stepper and the batched accelerators define the others. */
export const FAULT = 3;
const TICK = 5;
const ADVERSARY = 7;
const BOOT = 13;
/** Event kind of the first actor. Actor `i` uses `PLAN + i`. */
export const PLAN = 16;

/** Among simultaneous events, faults run first and the world's ticks run last. */
export const FAULT_SOURCE = -1;
const TICK_SOURCE = 0x7fffffff;

/** Interval at which every node's state is hashed into the digest. */
export const WINDOW_US = 10_000_000;

export function scheduleFirstEvents(world: World): void {
  world.autoscaler.prepare();
  bootAll(world);
  for (const actor of world.actors) actor.start?.();
  world.faults.start();
  for (const machine of world.own) scheduleTick(world, machine);
  world.push(WINDOW_US, TICK_SOURCE, 0, TICK, 0);
}

/** Boots all nodes now, or at random times within `startsWithinUs`. */
function bootAll(world: World): void {
  const { startsWithinUs = 0 } = world.scenario;
  for (const machine of world.own) {
    if (world.autoscaler.keepsOff(machine)) continue;
    const afterUs = Math.floor((drawKeyed(world.roots.nodes, machine.key, 0) * startsWithinUs) / 4294967296);
    if (startsWithinUs === 0) world.stepper.boot(machine);
    else world.pushFrom(machine.peer, world.nowUs + afterUs, BOOT, machine.index);
  }
}

/** Boots a node unless a fault keeps it off or has already booted it. */
function bootFirst(world: World, machine: Machine): void {
  if (machine.startCount === 0 && (!machine.isOdd || machine.offBy.size === 0)) world.stepper.boot(machine);
}

export function handleEvent(world: World, kind: number, slot: number): void {
  if (kind >= PLAN) {
    world.actors[kind - PLAN].act(slot);
    return;
  }
  switch (kind) {
    case ARRIVE:
      arrive(world, slot);
      return;
    case ALARM:
      world.stepper.wake(world.machines[slot]);
      return;
    case SERVE:
      world.stepper.serve(world.machines[slot]);
      return;
    case FAULT:
      world.faults.act(slot);
      return;
    case TICK:
      closeWindow(world);
      return;
    case ADVERSARY:
      world.machines[slot].adversary!.tick();
      scheduleTick(world, world.machines[slot]);
      return;
    case BOOT:
      bootFirst(world, world.machines[slot]);
      return;
    case BATCH:
      world.stepper.batches.wake(world.machines[slot]);
      return;
    case ENTER:
      world.transport.enter(slot);
      return;
  }
}

function arrive(world: World, slot: number): void {
  const envelope = world.transport.pool.at(slot);
  if (envelope.to < world.machines.length) {
    world.stepper.arrive(world.machines[envelope.to], slot);
    return;
  }
  world.noteHandled(envelope, slot);
  world.client.exchanges?.onReceived(envelope, world.nowUs);
  world.billReaders.hear(envelope);
  world.finalAudit.hear(envelope);
  world.orders.keyOwners.hear(envelope);
  world.roleOf(envelope.to, envelope).receive(envelope);
  world.transport.pool.release(slot);
}

function scheduleTick(world: World, machine: Machine): void {
  const tickUs = machine.adversary?.tickUs ?? 0;
  if (tickUs > 0) world.pushFrom(machine.peer, world.nowUs + tickUs, ADVERSARY, machine.index);
}

function closeWindow(world: World): void {
  if (world.scenario.isFast === true) world.pace.update(world.own, world.nowUs, world.nowUs + WINDOW_US);
  else hashStates(world.own, world.identities);
  world.windows.push(world.digest());
  world.push(world.nowUs + WINDOW_US, TICK_SOURCE, 0, TICK, 0);
}
