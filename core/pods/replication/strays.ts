import { ALL_VERSIONS, type PodFound, type PodRead } from '../../schema/pod-records.ts';
import type { Node } from '../node.ts';
import { isSealed } from './exports.ts';
import { joinCopies } from './merge.ts';

/**
 * Whether a copy has open contents of a pod that is to be sealed. These go nowhere, so its host cannot let go of it; and if that host is no
 * holder any more, it is sent nothing. Such a copy may be old, and may have what no other has: its owner is shown it with the next one.
 */
export function isStray({ policy, copy }: PodFound): boolean {
  return policy.terms.policy.encryptionRequired && !isSealed(copy);
}

/** Merges a stray copy with the next host's answer. */
export function joinFound(node: Node, { plan }: PodRead, stray: PodFound, next: PodFound): PodFound {
  const isNew = ({ keyId }: PodFound['keys'][number]): boolean =>
    stray.keys.every((key) => key.keyId !== keyId);
  return {
    policy: stray.policy.terms.version > next.policy.terms.version ? stray.policy : next.policy,
    copy: joinCopies(node, stray.copy, next.copy, plan === ALL_VERSIONS) as PodFound['copy'],
    keys: [...stray.keys, ...next.keys.filter(isNew)],
    leftUs: next.leftUs,
  };
}
