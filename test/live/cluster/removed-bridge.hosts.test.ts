import { join } from 'node:path';
import { expect } from 'chai';
import { sendRequest } from '../../../live/base/http-client.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { statusOf } from '../../../live/host/status.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import { admit, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

describe('a bridge that was removed by vote', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  let france: Cluster;
  let paris: Host, lyon: Host, nice: Host, madrid: Host;
  let byAnn: string[];
  after(() => hosts.close());

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'bridge');
    nice = await hosts.init('nice', 'bridge');
    madrid = await hosts.init('madrid', 'gateway,index,bridge');
    france = await hosts.form('france', [paris, lyon, nice]);
    await peer({ ...france, hosts: [lyon] }, await hosts.form('spain', [madrid]), '--import', 'all');
    byAnn = ['--key', france.keys[0], ...paris.gateway];
    const charter = join(hosts.root, 'charter.json');
    await eventually('the charter', () => must('charter', charter, '--validator', 'paris', ...byAnn));
    await must('charter', charter, '--sign', ...byAnn);
  });

  /** Returns true if the partner treats the host as a peered bridge. It then asks for a download token instead of refusing the key. */
  async function isAccepted({ folder }: Host): Promise<boolean> {
    const agent = new PeerAgent(openIdentity(folder), madrid.id, false);
    const url = new URL(`https://127.0.0.1:${madrid.ports.peers}/v1/contents/${'a'.repeat(64)}`);
    const { statusCode } = await sendRequest(url, { agent });
    agent.destroy();
    expect(statusCode).to.be.oneOf([401, 403]);
    return statusCode === 401;
  }

  /** Returns the output of `propose`. */
  async function remove({ name }: Host): Promise<string> {
    const { output } = await eventually('proposing', () =>
      must('propose', name, '--remove-node', name, '--yes', ...byAnn),
    );
    await eventually('voting', () => must('vote', name, 'yes', '--yes', ...byAnn));
    await eventually('the decision', async () =>
      new RegExp(`passed +${name}`).test((await must('decisions', ...byAnn)).output),
    );
    return output;
  }

  const expectNote = (pattern: RegExp) =>
    eventually('the note', async () => {
      const note = (await statusOf(paris.folder)).notes.find(({ code }) => code === 'bridge-removed');
      expect(note === undefined ? '' : `${note.message} ${note.remedy}`).to.match(pattern);
    });

  it('loses access to the partner before operators sign a new record, if another bridge remains', async () => {
    await eventually('the sessions', () => isAccepted(lyon));
    await remove(lyon);
    await eventually('the partner refuses it', async () => !(await isAccepted(lyon)));
    expect(await isAccepted(nice)).to.equal(true);
    await expectNote(/still lists a removed bridge.*cluster sign --approve renewal$/);
    await must('cluster', 'sign', '--approve', 'renewal', ...byAnn);
    await expectNote(/^$/);
  });

  it('keeps its access if it was the last bridge, and the operators are told so until they admit another', async () => {
    expect(await remove(nice)).to.contain('partners keep accepting');
    await expectNote(/spain may still accept a removed bridge.*cluster peer france --end/);
    await must('cluster', 'sign', '--approve', 'record', ...byAnn);
    await expectNote(/spain may still accept a removed bridge/);
    expect(await isAccepted(nice)).to.equal(true);

    await admit(france, await hosts.init('lille', 'bridge'));
    await eventually('the partner refuses it', async () => !(await isAccepted(nice)));
    await expectNote(/^$/);
  });
});
