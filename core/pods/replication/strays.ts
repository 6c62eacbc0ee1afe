import { ALL_VERSIONS, type PodCopy, type PodFound, type PodRead } from '../../schema/pod-records.ts';
import { unknownTo } from '../../schema/pod-version.ts';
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

export function mergeReadReplies(node: Node, { plan }: PodRead, earlier: PodFound, next: PodFound): PodFound {
  const isNew = ({ keyId }: PodFound['keys'][number]): boolean =>
    earlier.keys.every((key) => key.keyId !== keyId);
  const copy = mergeReplicas(node, wholeCopyOf(earlier), wholeCopyOf(next), plan === ALL_VERSIONS);
  const carried = [...earlier.copy.versions, ...next.copy.versions];
  const listed = copy.versions.filter((version) => !carried.includes(version));
  const wanted = earlier.strayWrites ?? next.strayWrites;
  const strayWrites = wanted ? unknownTo(copy.versions, wanted) : null;
  return {
    policy: earlier.policy.terms.version > next.policy.terms.version ? earlier.policy : next.policy,
    copy: { ...copy, versions: copy.versions.filter((version) => carried.includes(version)) },
    keys: [...earlier.keys, ...next.keys.filter(isNew)],
    leftUs: next.leftUs,
    listed: listed.length === 0 ? null : listed,
    mayBeStale: (strayWrites === null ? next.mayBeStale : strayWrites.length > 0) || null,
    strayWrites,
  };
}
