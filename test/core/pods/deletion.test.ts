import { expect } from 'chai';
import { POD_DELETE } from '../../../core/schema/kinds.ts';
import type { PodDeleted } from '../../../core/schema/pod-records.ts';
import { podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';

describe('a deletion certificate', () => {
  for (const host of ['host-1', 'host-2', 'host-3'])
    it(`waits for a model that ${host} has served, also if the owner repeats the request`, () => {
      const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'])).start();
      const ann = new PodOwner(rig);
      ann.write(signPolicy(rig.cast, ann.peer, 1, 1, {}), 'one');
      const { node, bootedAtUs } = rig.station(host);
      node.pods!.entries.get(ann.podId())!.inUseUntilUs = rig.nowUs - bootedAtUs + 5 * SECOND_US;
      const isCertified = (): boolean => {
        const n = ann.send(POD_DELETE, { deletion: ann.deletion(), knownHosts: [] }, SECOND_US);
        rig.pump();
        rig.advance(2 * SECOND_US);
        return (ann.answerTo(n)!.body as PodDeleted).isCertified;
      };
      expect(Array.from({ length: 4 }, isCertified)).to.deep.equal([false, false, false, true]);
    });
});
