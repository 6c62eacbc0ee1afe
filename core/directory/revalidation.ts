import { NEVER_US } from '../kernel/time.ts';
import { validMask } from '../trust/attestation.ts';
import type { Node } from './node.ts';

/** Reverifies the attestations of this node and of its directory's members. Call it when the attestors may have changed. */
export function revalidateAttestations(node: Node): void {
  const { config, presence, index } = node;
  if (presence.nextBeatUs < NEVER_US) presence.valid = validMask(node, config.manifest, config.attestations);
  if (index === null) return;
  for (const slot of index.directory.slots()) {
    const { manifest, attestations } = index.directory.at(slot);
    index.directory.setValid(slot, validMask(node, manifest, attestations));
  }
}
