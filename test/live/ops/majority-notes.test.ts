import { expect } from 'chai';
import { listMajorityNotes } from '../../../live/ops/majority-checks.ts';
import { MeasuredCluster } from '../../core/economy/measured-cluster.ts';
import { SECOND_US } from '../../support/rig.ts';

describe('the note about unchecked majorities', () => {
  it('lasts until a started pod host can report a lost majority', () => {
    const rig = new MeasuredCluster();
    const node = rig.node('host-1');
    const listAfter = (seconds: number) =>
      listMajorityNotes(node, {
        ...rig.nowOf(rig.station('host-1')),
        monoUs: (node.membership?.startedUs ?? 0) + seconds * SECOND_US,
      });
    expect(listAfter(9)).to.have.length(1);
    expect(listAfter(10)).to.deep.equal([]);
  });
});
