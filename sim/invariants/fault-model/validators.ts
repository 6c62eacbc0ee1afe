import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { writtenLogOf } from '../support/written-records.ts';
import { hasLostData, hasLostSyncedWrites, hadAdversary } from './history.ts';
import { toleratedLosses, DATA_LIMITS, CONSENSUS_ATTACKS } from './limits.ts';

/**
 * Returns true if validator faults since `sinceUs` exceed what consensus tolerates (R8.2-5). Operators can move and
 * remove validators, so this considers the founding ones and every set that a node has on its disk.
 */
export function exceedsValidatorLimit(world: World, owner: string, sinceUs: number): boolean {
  const faulty = world.machines.filter((one) => isByzantine(world, one) || hasLostData(one, sinceUs));
  if (faulty.length === 0) return false;
  const scope = world.scopes.find(({ name, cluster }) => (cluster ?? name) === owner)!;
  const { tellers: validators } = scope.governance;
  if (
    areTooMany(
      world,
      faulty.filter(({ spec }) => validators.includes(spec.name)),
      validators.length,
    )
  )
    return true;
  return world.own.some((machine) => {
    const next = writtenLogOf(machine, scope)?.chain.names.length;
    if (next === undefined) return false;
    const voters = world.writtenDecisions.votersOn(machine, scope, next);
    const isVoter = ({ peer }: Machine): boolean =>
      voters.some(({ validator }) => validator === world.identities.idOf(peer));
    return areTooMany(world, faulty.filter(isVoter), voters.length);
  });
}

/** Returns true if a validator may contradict the votes that it lost since `sinceUs`. Up to three validators trust their disks. */
export function mayForgetVotes(world: World, owner: string, validators: number, sinceUs: number): boolean {
  return validators <= 3 || exceedsValidatorLimit(world, owner, sinceUs);
}

function isByzantine(world: World, machine: Machine): boolean {
  return machine.adversary !== null && hadAdversary(world, (one) => one === machine, CONSENSUS_ATTACKS);
}

/** Up to three validators trust their disks and each other, and tolerate one lost disk. More tolerate under a third. */
function areTooMany(world: World, faulty: readonly Machine[], size: number): boolean {
  if (size > 3) return 3 * faulty.length >= size;
  return (
    faulty.length > toleratedLosses(DATA_LIMITS.decisions, size) ||
    faulty.some((one) => isByzantine(world, one) || hasLostSyncedWrites(one))
  );
}
