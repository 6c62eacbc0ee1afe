import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { isHonest, ownPeerOf, SECOND_US, SUSPECT } from '../support/node-conditions.ts';
import { isCovered } from '../support/invariant.ts';
import { PEER } from '../support/constants.ts';
import { ownLevelOf } from '../trust/attested-trust.ts';

// Derives what a node should do from its own model catalog.

/** A node reviews its versions once a second, and may need two reviews. */
export const REVIEW_US = 3 * SECOND_US;
/** The state of a version in accelerator memory, as numbered in the core. */
const LOADED = 1;
/** Wire codes of model orders. */
export const PULL = 0;
export const REMOVE = 1;
export const CHECK = 2;
export const UPDATE = 3;

/** Returns the model state of an honest running node, or null. */
export function modelsOf(machine: Machine | undefined): ModelHost | null {
  return machine === undefined || machine.node.models === null || !isHonest(machine)
    ? null
    : machine.node.models;
}

export function isCompleteAt({ node }: Machine, id: string): boolean {
  return node.models!.held.get(id)?.isWhole === true;
}

export function isLoadedAt({ node }: Machine, id: string): boolean {
  return node.models!.loads.some((load) => load.id === id && load.state === LOADED);
}

export function isInUseAt({ node }: Machine, id: string): boolean {
  return node.compute?.jobs.some(({ isStarted, version }) => isStarted && version === id) === true;
}

export function isWithdrawnAt({ stepper }: World, machine: Machine, id: string): boolean {
  const withdrawal = machine.node.models!.registry.withdrawals.get(id);
  return withdrawal !== undefined && stepper.clockOf(machine).wallUs >= withdrawal.untilWallUs;
}

/** Returns undefined if the node knows no verdict. */
export function isGoodAt({ node }: Machine, id: string): boolean | undefined {
  return node.models!.registry.verdicts.get(id)?.isGood;
}

export function mayHold(world: World, machine: Machine, id: string): boolean {
  const entry = machine.node.models!.registry.entries.get(id);
  if (entry === undefined || isWithdrawnAt(world, machine, id)) return false;
  return isCovered(machine.node.config.manifest.region, entry.regions);
}

/** Returns the accelerator memory available for distributed models (R7.2-3). */
export function memoryFor({ scenario }: World, { spec, node }: Machine): number {
  const allBytes = spec.compute?.gpuMemoryBytes ?? 0;
  let bytes = allBytes - Math.ceil((allBytes / 1_000_000) * node.config.parameters.memoryReservePpm);
  for (const { name, requiredMemoryBytes } of scenario.models)
    if (spec.installedModels.includes(name)) bytes -= requiredMemoryBytes;
  return bytes;
}

/** Returns true if the node may run the version. If operators have approved versions of the model, only those may run. */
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

/** Returns true if the version needs no trial: it is the model's first, is the publisher's fallback, or has passed a trial. */
export function isProvenAt(machine: Machine, model: string, id: string): boolean {
  const pointer = machine.node.models!.registry.channels.get(model);
  return pointer?.previous === '' || pointer?.previous === id || isGoodAt(machine, id) === true;
}

/** Returns the version that the node should eventually run (R7.2-2). */
export function findDue(world: World, machine: Machine, model: string, running: string): string {
  const pointer = machine.node.models!.registry.channels.get(model);
  if (pointer === undefined) return running;
  const [mayNew, mayOld] = [pointer.id, pointer.previous].map((id) => mayRun(world, machine, id));
  // A node that runs no version has no fallback, so it does not start with an untried version.
  if (mayNew && !(running === '' && mayOld && !isProvenAt(machine, model, pointer.id))) return pointer.id;
  const isBetter = isGoodAt(machine, pointer.previous) === true || !mayRun(world, machine, running);
  return mayOld && isBetter ? pointer.previous : running;
}

/** Returns true if the node's trust level certainly allows it to serve chunks (R8.1-2). */
export function maySeed(world: World, machine: Machine): boolean {
  return ownLevelOf(world, machine) >= PEER;
}

/** Returns the other cluster members of this type that the node considers alive or suspect. */
export function liveMembersOf(world: World, machine: Machine, type: string): Machine[] {
  const table = machine.node.membership?.table;
  return world.machines.filter((other) => {
    if (other === machine || other.cluster !== machine.cluster) return false;
    const row = other.spec.types.includes(type)
      ? (table?.find(ownPeerOf(world, machine, other.peer)) ?? -1)
      : -1;
    return row >= 0 && table!.stateAt(row) <= SUSPECT;
  });
}

/** Returns how many compute nodes of the cluster may try a version before this one, and at least 1. */
export function countAhead({ machines, identities }: World, { cluster, peer }: Machine): number {
  const goesBefore = (other: Machine): boolean =>
    other.cluster === cluster &&
    other.spec.compute !== null &&
    identities.rank(other.peer) < identities.rank(peer);
  return Math.max(1, machines.filter(goesBefore).length);
}

export function labelOfVersion({ library }: World, id: string): string {
  const published = library?.find(id);
  return published === undefined ? 'no version' : `version ${published.version} of ${published.model}`;
}
