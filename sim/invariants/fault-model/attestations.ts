/**
 * With boards, operators attest. Removing them voids the attestations of the nodes that no other operator has attested.
 * A node accepts a new operator's attestations only once it knows of the vote.
 * Attestations also expire if a fault delays their renewal, and a node that joined later loses them with its disk.
 * A node with a wrong clock can regard valid attestations as expired, or as not valid yet.
 */
import type { Attestation } from '../../../core/schema/manifest.ts';
import type { Machine } from '../../world/machine.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US, CLOCKS_APART_US } from '../support/node-conditions.ts';
import { lastFaultUs } from './history.ts';
import { REPAIR_US } from './limits.ts';
import { hasDecided } from './votes.ts';

/** When each node last depended on operators whom another node did not accept. */
const dependedUs = new WeakMap<Machine, number>();
/** When each node's attestations were last expiring during or soon after a fault. */
const lapsedUs = new WeakMap<Machine, number>();

/** The expiry dates of the attestations that each node has held, until they pass. */
const expiries = new WeakMap<Machine, Set<number>>();

/** The attestations that each node has held, by validity period, until they expire. Other nodes may still use a replaced one. */
const held = new WeakMap<Machine, Map<string, Attestation>>();
/** When a wrong clock was last outside the validity period of one of each node's valid attestations. */
const misdatedUs = new WeakMap<Machine, number>();

/** The fault model calls this on every tick. */
export function sampleAttestations(world: World): void {
  if (world.boards === null) return;
  for (const machine of world.machines) {
    if (lacksKnownAttestor(world, machine)) dependedUs.set(machine, world.nowUs);
    const isOutdated = takeExpired(world, machine) && isSoonAfterFault(world);
    if (isOutdated || isLapsing(world, machine)) lapsedUs.set(machine, world.nowUs);
    rememberHeld(world, machine);
    if (isMisdated(world, machine)) misdatedUs.set(machine, world.nowUs);
  }
}

function rememberHeld({ boards, nowUs }: World, machine: Machine): void {
  const known = held.get(machine) ?? new Map<string, Attestation>();
  held.set(machine, known);
  for (const one of boards!.replicas[machine.index].attestations)
    known.set(`${one.fromWallUs} ${one.untilWallUs}`, one);
  for (const [key, { untilWallUs }] of known) if (untilWallUs <= WALL_EPOCH_US + nowUs) known.delete(key);
}

/** Returns true if one of the node's attestations is valid by the true time, but not by some clock in its cluster. */
function isMisdated({ boards, machines, stepper, nowUs }: World, machine: Machine): boolean {
  const trueWallUs = WALL_EPOCH_US + nowUs;
  return machines.some((reader) => {
    if (reader.wallOffsetUs === 0 || reader.cluster !== machine.cluster || !reader.isUp) return false;
    const { wallUs } = stepper.clockOf(reader);
    return [...boards!.replicas[machine.index].attestations, ...(held.get(machine)?.values() ?? [])].some(
      (one) => isValidAt(one, trueWallUs) && !isValidAt(one, wallUs),
    );
  });
}

function isValidAt({ fromWallUs, untilWallUs }: Attestation, wallUs: number): boolean {
  return fromWallUs <= wallUs && wallUs < untilWallUs;
}

/**
 * Returns true if a wrong clock may give a node less trust than its attestations grant, or other nodes may have cached
 * such a level. It never explains a higher level. `isSettled` does not ask, because it already requires correct clocks.
 */
export function mayBeUnderrated(world: World, machine: Machine): boolean {
  if (world.boards === null) return false;
  return world.nowUs < (misdatedUs.get(machine) ?? -Infinity) + REPAIR_US || isMisdated(world, machine);
}

/** Returns true if an earlier attestation expires by the next tick. Other nodes may not have its renewal yet. */
function takeExpired(world: World, machine: Machine): boolean {
  const dates = expiries.get(machine) ?? new Set();
  expiries.set(machine, dates);
  const nextTickUs = world.stepper.clockOf(machine).wallUs + SECOND_US;
  const expired = [...dates].filter((untilWallUs) => untilWallUs <= nextTickUs);
  for (const untilWallUs of expired) dates.delete(untilWallUs);
  for (const { untilWallUs } of world.boards!.replicas[machine.index].attestations)
    if (untilWallUs > nextTickUs) dates.add(untilWallUs);
  return expired.length > 0;
}

function isLapsing(world: World, machine: Machine): boolean {
  const { attestations } = world.boards!.replicas[machine.index];
  const nextTickUs = world.stepper.clockOf(machine).wallUs + SECOND_US;
  const isUnattested = attestations.length === 0 && machine.spec.attestedTrust <= 1;
  // A renewal that was dated by a fast clock is not valid yet.
  const isAttested = attestations.some(
    ({ fromWallUs, untilWallUs }) => fromWallUs <= WALL_EPOCH_US + world.nowUs && untilWallUs > nextTickUs,
  );
  if (isUnattested || isAttested) return false;
  return isSoonAfterFault(world);
}

function isSoonAfterFault(world: World): boolean {
  return world.nowUs < lastFaultUs(world) + REPAIR_US;
}

/** Returns true from the expiry of a node's attestations, or a change of operators that voids them, until their renewal has spread. */
export function mayLackAttestations(world: World, machine: Machine): boolean {
  if (world.boards === null) return false;
  // A lost disk, or a renewal that a fast clock has dated, can leave a node unattested between two ticks.
  if (maySpread(world, lapsedUs.get(machine)) || isLapsing(world, machine)) return true;
  return maySpread(world, dependedUs.get(machine)) || lacksKnownAttestor(world, machine);
}

/** Returns true if a renewal that was still missing at `lastUs` may not have reached every node. */
function maySpread(world: World, lastUs: number | undefined): boolean {
  return lastUs !== undefined && world.nowUs < Math.max(lastUs, lastFaultUs(world)) + REPAIR_US;
}

/** Returns true if some running node of the cluster regards none of this node's attestors as an operator, now or soon. */
function lacksKnownAttestor(world: World, machine: Machine): boolean {
  const { machines, writtenDecisions, identities, operators, nowUs } = world;
  if (!hasDecided(world, machine.cluster, ['admit-operator', 'remove-operator'])) return false;
  const { attestations } = world.boards!.replicas[machine.index];
  const issuers = attestations.map(({ issuer }) => machine.node.pure.idOf(issuer));
  const founders = operators.genesisOf(machine).operators.map((one) => identities.idOf(one));
  const knowsNone = (at: Machine, aheadUs: number): boolean => {
    const term = writtenDecisions.termAt(at, WALL_EPOCH_US + nowUs + aheadUs);
    return !(term?.operators ?? founders).some((id) => issuers.includes(id));
  };
  return machines.some(
    (one) =>
      one.cluster === machine.cluster && one.isUp && (knowsNone(one, 0) || knowsNone(one, CLOCKS_APART_US)),
  );
}
