import { once } from 'node:events';
import { readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { clientFetch } from '../../../live/base/http-client.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { findLosses } from '../../../live/devices/folder-inspection.ts';
import { callAdmin } from '../../../live/folder/admin-socket.ts';
import { admit, cli, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';
import { resubmitAt } from '../support/reopen.ts';

const ROLES = 'gateway,index,pod-host';

describe('R6.1-12: a node that loses records', function () {
  this.timeout(300_000).bail(true);
  let hosts: Hosts;
  let cluster: Cluster;
  let lyon: Host;

  const logOf = ({ folder }: Host): string => join(folder, 'records.log');
  const asOwner = (host: Host): string[] => [...host.gateway, '--owner', cluster.keys[0]!];
  const patiently = (host: Host, ...words: string[]) =>
    eventually(words.join(' '), () => must(...words, ...asOwner(host)), 90_000);
  const statusOf = async ({ folder }: Host): Promise<string> => (await cli('node', 'status', folder)).output;
  const recovered = ({ folder }: Host) =>
    eventually('recovery', () => expect(findLosses(folder)[0]?.message).to.equal(undefined), 90_000);

  before(async () => {
    hosts = new Hosts();
    lyon = await hosts.init('lyon', ROLES);
    cluster = await hosts.form('town', [lyon]);
    const member = readIdentity(hosts.key('member')).id;
    await must('ledger', 'subscribe', member, ...lyon.gateway, '--key', cluster.keys[0]!);
    writeFileSync(join(hosts.root, 'diary'), 'Dear diary');
    await patiently(lyon, 'pod', 'create', 'diary', '--home', 'eu/fr', '--encrypt');
    await patiently(lyon, 'pod', 'write', 'diary', join(hosts.root, 'diary'));
  });
  after(() => hosts.close());

  it('repairs its folder before it stops', async () => {
    for (const name of ['records.log', 'keys', 'key.pem'])
      rmSync(join(lyon.folder, name), { recursive: true });
    await lyon.stop();
    expect(findLosses(lyon.folder)).to.deep.equal([]);
  });

  it('refuses to start alone, and serves its owner after a salvage', async () => {
    truncateSync(logOf(lyon), statSync(logOf(lyon)).size - 1);
    const damaged = readFileSync(logOf(lyon));
    expect(await once(lyon.start().process!, 'exit')).to.deep.equal([69, null]);
    expect(await statusOf(lyon)).to.include('watershed node salvage');
    expect((await cli('node', 'salvage', lyon.folder)).code).to.equal(1);
    expect(readFileSync(logOf(lyon))).to.deep.equal(damaged);
    expect((await must('node', 'salvage', lyon.folder, '--yes')).output).to.include('1 of 1 pod');
    await resubmitAt(lyon.start(), cluster.keys);
    await patiently(lyon, 'pod', 'read', 'diary', '--out', join(hosts.root, 'read'));
    expect(readFileSync(join(hosts.root, 'read'), 'utf8')).to.equal('Dear diary');
    expect((await cli('node', 'salvage', lyon.folder, '--yes')).output).to.include('stop the node first');
  });

  it('refuses users while its peers are down, and recovers once they return', async () => {
    const others = [await hosts.init('nice', ROLES), await hosts.init('metz', ROLES)];
    for (const host of others) await admit(cluster, host);
    for (const host of cluster.hosts)
      await eventually('replication', async () =>
        expect(await statusOf(host)).to.match(/Safe to stop:? +yes/),
      );
    await Promise.all(cluster.hosts.map((host) => host.stop()));
    rmSync(logOf(lyon));
    await lyon.start().until(true);
    lyon.trust();
    expect(await (await clientFetch(`${lyon.url}/v1/account`, {})).text()).to.include(
      'recovering lost records',
    );
    expect(await statusOf(lyon)).to.include('records.log is missing');
    for (const host of others) host.start();
    await recovered(lyon);
    await patiently(lyon, 'pod', 'read', 'diary', '--out', join(hosts.root, 'again'));
  });

  it('rebuilds its usage database while it runs', async () => {
    writeFileSync(join(lyon.folder, 'usage.mdb'), 'garbage');
    expect(await callAdmin(lyon.folder, 'POST', '/verify-disk', {})).to.deep.equal({ isIntact: false });
    await recovered(lyon);
  });
});
