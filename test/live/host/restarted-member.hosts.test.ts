import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { probeRefusal } from '../../../live/host/probes.ts';
import { Hosts } from '../hosts.ts';

describe('a restarted node that has not found its members yet', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('does not make a member think that it was removed, but refuses a stranger', async () => {
    const lyon = await hosts.init('lyon', 'gateway,index');
    const nice = await hosts.init('nice', 'pod-host');
    await hosts.form('town', [lyon, nice]);
    await Promise.all([lyon.stop(), nice.stop()]);
    await nice.start().until(true);
    const isRefused = (folder: string): Promise<boolean> =>
      probeRefusal(readIdentity(folder), nice.id, `https://127.0.0.1:${nice.ports.peers}`);
    expect(await isRefused(lyon.folder)).to.equal(false);
    expect(await isRefused(hosts.key('stranger'))).to.equal(true);
  });
});
