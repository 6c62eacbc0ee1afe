import { expect } from 'chai';
import { listClockNotes, listEndedNotices } from '../../../live/ops/notice-notes.ts';
import { DAY_US, MeasuredCluster } from '../../core/economy/measured-cluster.ts';
import { signPolicy } from '../../support/pods.ts';
import { SECOND_US } from '../../support/rig.ts';

describe('the note about a notice', () => {
  it('lasts from the end of the period until the erasure', () => {
    const rig = new MeasuredCluster();
    const list = () => listEndedNotices(rig.node('host-1'), rig.nowOf(rig.station('host-1')));
    const terms = rig.giveNotice(rig.take({ kind: 'block', pod: 1 }));
    rig.ann.write(signPolicy(rig.cast, rig.ann.peer, 2, 1), 'not blocked');
    rig.pass(29);
    expect(list()).to.deep.equal([]);
    rig.pass(1);
    rig.advance(30 * SECOND_US);
    expect(list()).to.have.length(1);
    expect(list()[0].message).to.include('with 1 pod left');
    expect(list()[0].remedy).to.include(`: watershed ledger erase ${rig.cast.idOf(rig.ann.peer)} 1`);
    expect(rig.erase(rig.take(terms))).to.equal('certified');
    expect(list()).to.deep.equal([]);
  });

  it('names an unconfirmed clock only while it holds up a notice', () => {
    const rig = new MeasuredCluster();
    const list = () => listClockNotes(rig.node('host-1'), rig.nowOf(rig.station('host-1')), '/paris');
    const block = rig.take({ kind: 'block', pod: 1 });
    rig.giveNotice(block);
    expect(list()).to.deep.equal([]);
    rig.errorsUs.set('host-1', 2 * DAY_US);
    rig.advance(6 * SECOND_US);
    expect(list()[0].remedy).to.include(': watershed pod confirm-clock /paris');
    rig.lift(block);
    rig.advance(30 * SECOND_US);
    expect(list()).to.deep.equal([]);
  });
});
