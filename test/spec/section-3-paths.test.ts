import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { FEDERATION, OpenRig as Rig, SECOND_US, type NodeSpec } from '../support/rig.ts';

const [front, compute] = FEDERATION;
const nas: NodeSpec = { ...front, name: 'nas', types: ['index'], peered: [] };

/** Starts a cluster whose only compute node does not reach one of the two index nodes. */
function startCluster(): Rig {
  const rig = new Rig([{ ...front, peered: [] }, nas, compute]).start();
  const ends = [rig.peer(nas.name), rig.peer(compute.name)];
  rig.drops = ({ from, to }) => from !== to && ends.includes(from) && ends.includes(to);
  return rig;
}

describe('§3 Missing paths', () => {
  it('R3-8: a gateway asks the other index node if one does not know the compute node', () => {
    const rig = startCluster();
    for (let n = 1; n <= 30; n++) {
      rig.ask('ann', 'front', n);
      rig.pump();
      rig.advance(SECOND_US);
      expect(rig.outcomes('ann', n)[0]?.kind, `request ${n}`).to.equal(kinds.ANSWER);
    }
  });

  it('R3-8: a bridge exports a model while any running index node lists it', () => {
    const rig = startCluster();
    const { sessions } = rig.node('front').bridge!;
    rig.advance(10 * SECOND_US);
    const { ownVersion } = sessions;
    rig.advance(60 * SECOND_US);
    expect(sessions).to.deep.include({ ownVersion, ownModels: ['a'] });

    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    for (const name of ['nas', compute.name]) rig.crash(name);
    rig.advance(20 * SECOND_US);
    expect(sessions.ownModels).to.deep.equal([]);
  });
});
