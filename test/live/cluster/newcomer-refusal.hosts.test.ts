import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { callPeer, KeyRefused } from '../../../live/cluster/peer-calls.ts';
import { probeRefusal } from '../../../live/host/probes.ts';
import { Hosts, must } from '../hosts.ts';

describe('a node that knows no members yet', function () {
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

  it('refuses only strangers after a restart, until it has found its members', async () => {
    const lyon = await hosts.init('lyon', 'gateway,index');
    const nice = await hosts.init('nice', 'pod-host');
    await hosts.form('coast', [lyon, nice]);
    await Promise.all([lyon.stop(), nice.stop()]);
    await nice.start().until(true);
    const isRefused = (folder: string): Promise<boolean> =>
      probeRefusal(readIdentity(folder), nice.id, `https://127.0.0.1:${nice.ports.peers}`);
    expect(await isRefused(lyon.folder)).to.equal(false);
    expect(await isRefused(hosts.key('stranger'))).to.equal(true);
  });
});
