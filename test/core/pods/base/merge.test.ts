import { expect } from 'chai';
import { mergeReplicas } from '../../../../core/pods/base/merge.ts';
import { MAX_RECENT_WRITES, type PodCopy } from '../../../../core/schema/pod-records.ts';

const node = { pure: { rank: (peer: number) => peer } } as never;
const HOST = 1;
const WRITER = 7;

/** Returns a replica after the given number of sequential writes. */
function copyAfter(writes: number): PodCopy {
  const dot = (n: number) => ({ host: HOST, epoch: 1, n });
  const write = (n: number) => ({ writer: WRITER, writerBoot: 0, n });
  const content = { hash: `content-${writes}`, sizeBytes: 1, keyId: 0 };
  return {
    versions: [{ content, dot: dot(writes), context: [dot(writes - 1)], ...write(writes), wallUs: 0 }],
    recent: Array.from({ length: writes }, (_, i) => write(i + 1)).slice(-MAX_RECENT_WRITES),
    receipts: [],
    taken: [],
    spent: [],
  };
}

describe('two replicas of a pod', () => {
  for (const behind of [1, 5, 2 * MAX_RECENT_WRITES])
    it(`merge to the latest writes in either order when one is ${behind} behind`, () => {
      const early = copyAfter(20);
      const late = copyAfter(20 + behind);
      expect(mergeReplicas(node, late, early, false).recent).to.deep.equal(late.recent);
      expect(mergeReplicas(node, early, late, false).recent).to.deep.equal(late.recent);
    });
});
