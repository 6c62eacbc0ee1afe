import { expect } from 'chai';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../../core/schema/pod-records.ts';
import { download, foundIn, look } from '../../../support/large-pods.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';

const NUMBERS = [1, 2, 3, 4, 5, 6, 7, 8];

describe('a pod whose policy stops requiring encryption, beside hosts that store no keys', () => {
  for (const isOverwritten of [true, false])
    it(`returns to its intended replicas after ${isOverwritten ? 'an overwrite' : 'a concurrent write'}`, () => {
      const nodes = podCluster(Array<string>(5).fill('eu/fr'), { parameters: { podCopies: 2 } });
      const rig = new Rig(nodes.map((node, i) => (i > 2 ? { ...node, encryption: false } : node))).start();
      const ann = new PodOwner(rig);
      for (const number of NUMBERS) {
        const encrypted = signPolicy(rig.cast, ann.peer, number, 1, { encryptionRequired: true });
        const { vector } = ann.write(encrypted, `old ${number}`)!.body as PodWritten;
        const relaxed = signPolicy(rig.cast, ann.peer, number, 2);
        ann.rule(relaxed, 6 * SECOND_US);
        expect(ann.write(relaxed, `new ${number}`, isOverwritten ? vector : [])?.kind).to.equal(
          kinds.POD_WRITTEN,
        );
      }
      rig.advance(60 * SECOND_US);
      for (const number of NUMBERS) {
        expect(holdersOf(rig, ann.podId(number))).to.have.length(2);
        const expected = isOverwritten ? [`new ${number}`] : [`old ${number}`, `new ${number}`];
        expect(download(ann, { number }).flat()).to.have.members(expected);
        expect(foundIn(look(ann, { number })).mayBeStale).to.equal(null);
      }
      const from = rig.sent.length;
      rig.advance(40 * SECOND_US);
      expect(rig.sent.slice(from).filter(({ kind }) => kind === kinds.POD_OFFER)).to.have.length(0);
    });
});
