import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { callPeer, KeyRefused } from '../../../live/cluster/peer-calls.ts';
import { Hosts, must } from '../hosts.ts';

describe('a node that has not joined yet', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('does not refuse a member as a stranger, which status would take for a removal', async () => {
    const founder = await hosts.init('founder', 'gateway,index');
    await hosts.form('town', [founder]);
    const newcomer = await hosts.init('newcomer', 'index');
    await must('node', 'join', newcomer.folder, (await must('cluster', 'invite', founder.folder)).out);
    await newcomer.start().until(false);
    const contact = { id: newcomer.id, address: `https://127.0.0.1:${newcomer.ports.peers}` };
    const error = await callPeer(readIdentity(founder.folder), contact, 'sync', { digest: '' }).catch(
      (one) => one,
    );
    expect(error).not.to.be.instanceOf(KeyRefused);
    expect(error.message).to.contain('has not joined');
  });
});
