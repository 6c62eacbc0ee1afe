import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isHonest, ownPeerOf, SECOND_US, SUSPECT } from '../support/node-conditions.ts';
import { isCovered } from '../invariant.ts';

// What follows for a node from what it knows of models. That it knows what it is told is judged by `models-remembered`.

/** A node looks once a second what is to run, and may have to look twice. */
export const LOOKED_US = 3 * SECOND_US;
/** What is in the memory of an accelerator: as the core numbers it. */
export const LOADED = 1;
/** Orders about models, on the wire. */
export const [PULL, REMOVE, CHECK, UPDATE] = [0, 1, 2, 3];
const PEER = 2;

/** The models of a node that runs and is honest, or null. */
export function modelsOf(machine: Machine | undefined): ModelHost | null {
  return machine === undefined || machine.node.models === null || !isHonest(machine)
    ? null
    : machine.node.models;
}

export function isWholeAt({ node }: Machine, id: string): boolean {
  return node.models!.held.get(id)?.isWhole === true;
}

export function isLoadedAt({ node }: Machine, id: string): boolean {
  return node.models!.loads.some((load) => load.id === id && load.state === LOADED);
}

export function isAtWorkAt({ node }: Machine, id: string): boolean {
  return node.compute?.jobs.some(({ isStarted, version }) => isStarted && version === id) === true;
}

export function isWithdrawnAt({ stepper }: World, machine: Machine, id: string): boolean {
  const withdrawal = machine.node.models!.registry.withdrawals.get(id);
  return withdrawal !== undefined && stepper.clockOf(machine).wallUs >= withdrawal.untilWallUs;
}

/** Undefined: nobody has told it. */
export function isGoodAt({ node }: Machine, id: string): boolean | undefined {
  return node.models!.registry.verdicts.get(id)?.isGood;
}

/** Whether it may have a copy. */
export function mayHold(world: World, machine: Machine, id: string): boolean {
  const entry = machine.node.models!.registry.entries.get(id);
  if (entry === undefined || isWithdrawnAt(world, machine, id)) return false;
  return isCovered(machine.node.config.manifest.region, entry.regions);
}

/** R7.2-3: the memory that is there for models that move. */
export function memoryFor({ scenario }: World, { spec, node }: Machine): number {
  const allBytes = spec.compute?.gpuMemoryBytes ?? 0;
  let bytes = allBytes - Math.ceil((allBytes / 1_000_000) * node.config.parameters.memoryReservePpm);
  for (const { name, requiredMemoryBytes } of scenario.models)
    if (spec.installedModels.includes(name)) bytes -= requiredMemoryBytes;
  return bytes;
}

/** Whether it may run it: where operators have approved versions of a model, these only. */
export function mayRun(world: World, machine: Machine, id: string): boolean {
  if (!mayHold(world, machine, id) || isGoodAt(machine, id) === false) return false;
  const { name, requiredMemoryBytes } = world.library!.find(id)!.entry;
  const decided = [...(machine.node.config.decided?.versions ?? [])].filter(([one]) =>
    one.startsWith(`${name}@`),
  );
  const own = decided.find(([one]) => one.endsWith(id));
  const isApproved = own === undefined ? decided.every(([, may]) => !may) : own[1];
  return isApproved && requiredMemoryBytes <= memoryFor(world, machine);
}

/** Whether nobody has to try it first: it is the first, or its publisher has pointed at it before, or somebody has found it good. */
export function isProvenAt(machine: Machine, model: string, id: string): boolean {
  const pointer = machine.node.models!.registry.channels.get(model);
  return pointer?.previous === '' || pointer?.previous === id || isGoodAt(machine, id) === true;
}

/** R7.2-2: what a node that runs a version, or none, is to run in the end. */
export function findDue(world: World, machine: Machine, model: string, running: string): string {
  const pointer = machine.node.models!.registry.channels.get(model);
  if (pointer === undefined) return running;
  const [mayNew, mayOld] = [pointer.id, pointer.previous].map((id) => mayRun(world, machine, id));
  // Who runs nothing has nothing to go back to, and does not begin with what nobody has tried.
  if (mayNew && !(running === '' && mayOld && !isProvenAt(machine, model, pointer.id))) return pointer.id;
  const isBetter = isGoodAt(machine, pointer.previous) === true || !mayRun(world, machine, running);
  return mayOld && isBetter ? pointer.previous : running;
}

/** R8.1-2: whether it is surely worth enough to hand out copies. */
export function maySeed({ stepper }: World, machine: Machine): boolean {
  const { spec, node } = machine;
  const isTold = stepper.clockOf(machine).monoUs < node.presence.toldUntilUs;
  return Math.min(spec.claimedTrust, isTold ? node.presence.toldLevel : spec.attestedTrust) >= PEER;
}

/** The others of a type in its cluster that a node knows as alive, or as suspect. */
export function fellowsOf(world: World, machine: Machine, type: string): Machine[] {
  const table = machine.node.membership?.table;
  return world.machines.filter((other) => {
    if (other === machine || other.cluster !== machine.cluster) return false;
    const row = other.spec.types.includes(type)
      ? (table?.find(ownPeerOf(world, machine, other.peer)) ?? -1)
      : -1;
    return row >= 0 && table!.stateAt(row) <= SUSPECT;
  });
}

/** How many compute nodes of its cluster may try a version before this one does; at least 1. */
export function countAhead({ machines, identities }: World, { cluster, peer }: Machine): number {
  const goesBefore = (other: Machine): boolean =>
    other.cluster === cluster &&
    other.spec.compute !== null &&
    identities.rank(other.peer) < identities.rank(peer);
  return Math.max(1, machines.filter(goesBefore).length);
}

/** A version in words. */
export function labelOfVersion({ library }: World, id: string): string {
  const published = library?.find(id);
  return published === undefined ? 'no version' : `version ${published.version} of ${published.model}`;
}
