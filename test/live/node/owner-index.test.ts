import { expect } from 'chai';
import fc from 'fast-check';
import { createEntry, createPodHost, entriesInOrder, noteChange } from '../../../core/pods/base/state.ts';
import { metadataAfter } from '../../../core/pods/metadata/lease.ts';
import { NO_CONSENT_LOG } from '../../../core/pods/metadata/metadata.ts';
import { listOwnedPods } from '../../../live/node/owner-index.ts';
import { testSeed } from '../../support/seeds.ts';

describe('the indexes of a pod host', () => {
  it('return the same pages as a scan, while pods are added and changed', () => {
    const change = fc.record({ owner: fc.nat(1), number: fc.nat(150), isKnown: fc.boolean() });
    const round = fc.tuple(fc.array(change, { maxLength: 400, size: 'max' }), fc.nat(150));
    fc.assert(
      fc.property(fc.array(round), (rounds) => {
        const pods = createPodHost({ self: 9 });
        for (const [changes, from] of rounds) {
          for (const { owner, number, isKnown } of changes) {
            const empty = {
              pod: `${number}/${owner}`,
              policy: null,
              deletion: null,
              consentLog: NO_CONSENT_LOG,
            };
            const entry = pods.entries.get(empty.pod) ?? createEntry(pods, empty);
            if (!isKnown) continue;
            entry.metadata = { ...empty, deletion: { owner, number, signature: '' } };
            noteChange(pods, entry, 'metadataSeq');
          }
          const known = [...pods.entries.values()].filter(({ metadata }) => metadata.deletion !== null);
          const owned = known.filter(
            ({ metadata }) => metadata.deletion!.owner === 1 && metadata.deletion!.number >= from,
          );
          owned.sort((left, right) => left.metadata.deletion!.number - right.metadata.deletion!.number);
          expect(listOwnedPods(pods, 1, from, 50)).to.have.ordered.members(owned.slice(0, 50));
          const changed = known.filter(({ metadataSeq }) => metadataSeq > from);
          changed.sort((left, right) => left.metadataSeq - right.metadataSeq);
          expect(metadataAfter(pods, from, 50)).to.have.ordered.members(changed.slice(0, 50));
          expect(entriesInOrder(pods).map(({ pod }) => pod)).to.deep.equal([...pods.entries.keys()].sort());
          expect(pods.index.metadataSeq.size).to.be.at.most(2 * pods.entries.size);
        }
      }),
      { seed: testSeed(1), numRuns: 30 },
    );
  });
});
