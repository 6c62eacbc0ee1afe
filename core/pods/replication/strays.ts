import { ALL_VERSIONS, type PodFound, type PodRead } from '../../schema/pod-records.ts';
import type { Node } from '../node.ts';
import { isFullyEncrypted } from '../access/exports.ts';
import { mergeReplicas } from '../base/merge.ts';

/**
 * Returns true for a stray replica: plaintext under a policy that requires encryption. It cannot be replicated or
 * dropped, and may get no updates. It may be stale or hold unique data, so reads merge it with another replica.
 */
export function isStray({ policy, copy }: PodFound): boolean {
  return policy.terms.policy.encryptionRequired && !isFullyEncrypted(copy);
}

export function mergeReadReplies(node: Node, { plan }: PodRead, stray: PodFound, next: PodFound): PodFound {
  const isNew = ({ keyId }: PodFound['keys'][number]): boolean =>
    stray.keys.every((key) => key.keyId !== keyId);
  return {
    policy: stray.policy.terms.version > next.policy.terms.version ? stray.policy : next.policy,
    copy: mergeReplicas(node, stray.copy, next.copy, plan === ALL_VERSIONS) as PodFound['copy'],
    keys: [...stray.keys, ...next.keys.filter(isNew)],
    leftUs: next.leftUs,
  };
}
