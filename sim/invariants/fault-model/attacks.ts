/** The attacks that the protocol tolerates only at a cost, and what each of them excuses. */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadAdversary } from './history.ts';

/** Returns true if a cluster's index nodes may have passed on a manifest without its attestations. */
export function mayHaveWithheldAttestations(world: World, cluster: number): boolean {
  return hadAdversary(world, (one) => one.cluster === cluster, ['equivocating-index', 'document-forger']);
}

/** Returns true if one of the selected nodes may have exhausted a bridge's budget for signature verification. */
export function mayHaveExhaustedVerification(
  world: World,
  isSelected: (machine: Machine) => boolean,
): boolean {
  return hadAdversary(world, isSelected, ['record-forger', 'peering-forger', 'document-forger']);
}

/** Members believe the trust levels that index nodes report to them, so a forging index node can lower any of them. */
export function hasForgingIndex(world: World, cluster: number): boolean {
  const isIndex = (one: Machine): boolean => one.cluster === cluster && one.spec.types.includes('index');
  return hadAdversary(world, isIndex, ['document-forger']);
}
