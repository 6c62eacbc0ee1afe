import { expect } from 'chai';
import { join } from 'node:path';
import { freePort } from '../support/free-port.ts';
import { approve, cli, Host, Hosts, must } from '../live/hosts.ts';
import { RELEASE_0_2, type Daemon } from '../compat/release.ts';

describe('conform in a cluster with a 0.2.0 node', function () {
  this.timeout(300_000);
  let hosts: Hosts;
  let daemon: Daemon | undefined;

  async function conform(name: string) {
    const invite = ['cluster', 'invite', join(hosts.root, 'paris'), '--tester', name];
    const { out: line } = await must(...invite, '--key', hosts.key('france-1'));
    return cli('conform', line, '--key', hosts.key('tester'));
  }

  before(async () => {
    hosts = new Hosts();
    const shell = { cwd: hosts.root };
    const paris = await hosts.init('paris', 'gateway,index,pod-host');
    const cluster = await hosts.form('france', [paris]);
    const ports = `--address 127.0.0.1:${await freePort()} --metrics 127.0.0.1:${await freePort()}`;
    await RELEASE_0_2.must(
      `node init old --name old --region eu/fr --roles index,compute,pod-host ${ports}`,
      shell,
    );
    await RELEASE_0_2.must(`node join old ${(await must('cluster', 'invite', paris.folder)).out}`, shell);
    const old = Object.assign(new Host(), { name: 'old', folder: join(hosts.root, 'old') });
    await approve(cluster, old.fingerprint, '--trust', 'verified');
    daemon = RELEASE_0_2.start('node start old', shell);
    await old.until(true);
  });

  after(async () => {
    await daemon?.stop('SIGKILL');
    await hosts.close();
  });

  it('is refused by the 0.2.0 node, and names the release that it needs', async () => {
    const { code, output } = await conform('old');
    expect(code, output).to.equal(64);
    expect(output).to.contain('NOT_ADMITTED').and.contain('release 0.3.0 or later');
  });

  it('passes on the upgraded node', async () => {
    const { code, output } = await conform('paris');
    expect(code, output).to.equal(0);
    expect(output).to.contain('2 members').and.contain('✓ deletes a pod');
  });
});
