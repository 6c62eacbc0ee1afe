import { expect } from 'chai';
import { commitChanges, hostsIn, proposeHost } from '../../../core/majority/host-set.ts';
import { reconfigure } from '../../../core/majority/reconfiguration.ts';
import { adoptSet } from '../../../core/majority/state.ts';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { SECOND_US } from '../../support/rig.ts';
import { HostCluster } from './host-cluster.ts';

// Members that have not heard of a host's return keep retiring it. An immediate reply would start a message storm.
describe('a running host that the others keep retiring', () => {
  it('proposes to join again once a second', () => {
    const cluster = new HostCluster().found('a', 'b', 'c');
    const node = cluster.node('a');
    const { majority } = node.pods!;
    const hosts = hostsIn(majority.current.set);
    const now = cluster.nowOf(cluster.station('a'));
    let proposals = 0;
    for (let i = 0; i < 300; i++, now.monoUs += SECOND_US / 100) {
      adoptSet(node, majority, commitChanges(proposeHost(node.pure, majority.current.set!, node.self, null)));
      reconfigure({ node, now, out: new Outbox() }, majority, hosts, () => true);
      if (hostsIn(majority.current.set).includes(node.self)) proposals++;
    }
    expect(proposals).to.equal(3);
  });
});
