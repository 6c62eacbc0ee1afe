import { expect } from 'chai';
import { placesOf } from '../../../core/pods/base/placement.ts';
import { EXPERIMENTAL } from '../../../core/trust/attestation.ts';
import { listPodsAtRisk } from '../../../live/node/pods-at-risk.ts';
import { signRuling, submit } from '../../core/rulings/attestors.ts';
import { holdersOf, PodOwner, podCluster, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';

/** Two hosts have a pod. `atRisk` is the first host's count for the removal of the second. */
function start(encryptionRequired = false) {
  const rig = new Rig(podCluster(['eu/fr', 'eu/fr'])).start();
  const ann = new PodOwner(rig);
  const policy = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired });
  ann.write(policy, 'diary');
  rig.advance(10 * SECOND_US);
  const atRisk = (region = 'eu/fr'): number => {
    const node = rig.node('host-1');
    const now = rig.nowOf(rig.station('host-1'));
    const [own, other] = placesOf(node, node.pods!.peerHosts, now);
    return listPodsAtRisk(node, node.pods!, { leaving: [other], staying: [{ ...own, region }] }, now).length;
  };
  return { rig, ann, policy, atRisk, entry: rig.node('host-1').pods!.entries.get(ann.podId())! };
}

describe('the pods that a removal may lose', () => {
  it('R8.2-13: exclude one that has changed since the removed host died', () => {
    const { rig, ann, policy, atRisk } = start();
    expect(atRisk()).to.equal(0);
    rig.crash('host-2');
    rig.advance(30 * SECOND_US);
    ann.write(policy, 'later');
    rig.advance(30 * SECOND_US);
    expect(atRisk()).to.equal(0);
  });

  for (const mishap of ['revoked', 'long dead'])
    it(`include one whose only replica is on a host that is ${mishap}`, () => {
      const rig = new Rig(podCluster(['eu/de', 'eu/fr'])).start();
      const ann = new PodOwner(rig);
      ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
      rig.advance(30 * SECOND_US);
      expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
      const node = rig.node('host-1');
      const now = () => rig.nowOf(rig.station('host-1'));
      const [own, other] = placesOf(node, node.pods!.peerHosts, now());
      if (mishap === 'revoked') submit(rig, 'front', signRuling(rig, 'host-2', EXPERIMENTAL));
      else rig.crash('host-2');
      rig.advance(900 * SECOND_US);
      const removal = { leaving: [other], staying: [own] };
      expect(listPodsAtRisk(node, node.pods!, removal, now())).to.deep.equal([ann.podId()]);
    });

  it('R8.2-13: include one whose remaining replica is older', () => {
    const { rig, entry, atRisk } = start();
    entry.others.get(rig.peer('host-2'))!.print = 'the checksum of a newer version';
    expect(atRisk()).to.equal(1);
  });

  it('R8.2-13: include one whose remaining replica lacks its key, or is in a forbidden region', () => {
    const { entry, atRisk } = start(true);
    expect([atRisk(), atRisk('eu/de')]).to.deep.equal([0, 1]);
    entry.keys = [];
    expect(atRisk()).to.equal(1);
  });
});
