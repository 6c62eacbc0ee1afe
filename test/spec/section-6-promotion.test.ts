import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { signPattern } from '../../sim/people/consent/signed-consent.ts';
import { signRuling, submit } from '../core/rulings/attestors.ts';
import { permissionWith, patternOf, podCluster, PodOwner, propose, signPolicy } from '../support/pods.ts';
import { Rig, SECOND_US } from '../support/rig.ts';

describe('a pod host that is promoted', () => {
  it('R6.2-4: refuses reads under a consent whose use limit was reached on other hosts', () => {
    const specs = podCluster(['eu/fr', 'eu/fr']);
    const rig = new Rig(
      specs.map((spec) => (spec.name === 'host-2' ? { ...spec, attestedTrust: 2 } : spec)),
    ).start();
    const ann = new PodOwner(rig);
    const ben = new PodOwner(rig, 'ben');
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary', [], 6 * SECOND_US);
    const pattern = signPattern(rig.cast, patternOf(ann.peer, ben.peer, [ann.podId()], { uses: 4 }));
    const permission = permissionWith(propose(rig.cast, ben.peer, [ann.podId()]), { pattern });
    const countUses = (): number => {
      for (let i = 0; i < 6; i++) ben.read(ann.peer, permission);
      return rig.mail.filter(({ kind, to }) => kind === kinds.POD_FOUND && to === ben.peer).length;
    };
    expect(countUses()).to.equal(4);
    rig.advance(15 * SECOND_US);
    expect(submit(rig, 'front', signRuling(rig, 'host-2', 4))).to.equal('');
    rig.advance(30 * SECOND_US);
    expect(rig.station('host-2').disk.has(`pod/${ann.podId()}`)).to.equal(true);
    expect(countUses()).to.equal(4);
  });
});
