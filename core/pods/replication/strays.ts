import { ALL_VERSIONS, type PodCopy, type PodFound, type PodRead } from '../../schema/pod-records.ts';
import type { Node } from '../node.ts';
import { isFullyEncrypted } from '../access/exports.ts';
import { mergeReplicas } from '../base/merge.ts';

/**
 * Returns true for a stray replica: plaintext under a policy that requires encryption. It cannot be replicated or
 * dropped, and may get no updates. It may be stale or hold unique data, so reads merge it with another replica.
 */
export function isStray(found: PodFound): boolean {
  return found.policy.terms.policy.encryptionRequired && !isFullyEncrypted(wholeCopyOf(found));
}

function wholeCopyOf({ copy, listed }: PodFound): PodCopy {
  return { ...copy, versions: [...copy.versions, ...(listed ?? [])] };
}

export function mergeReadReplies(node: Node, { plan }: PodRead, stray: PodFound, next: PodFound): PodFound {
  const isNew = ({ keyId }: PodFound['keys'][number]): boolean =>
    stray.keys.every((key) => key.keyId !== keyId);
  const copy = mergeReplicas(node, wholeCopyOf(stray), wholeCopyOf(next), plan === ALL_VERSIONS);
  const carried = [...stray.copy.versions, ...next.copy.versions];
  const listed = copy.versions.filter((version) => !carried.includes(version));
  return {
    policy: stray.policy.terms.version > next.policy.terms.version ? stray.policy : next.policy,
    copy: { ...copy, versions: copy.versions.filter((version) => carried.includes(version)) },
    keys: [...stray.keys, ...next.keys.filter(isNew)],
    leftUs: next.leftUs,
    listed: listed.length === 0 ? null : listed,
    mayBeStale: next.mayBeStale ?? null,
  };
}
