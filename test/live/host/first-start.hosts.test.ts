/** What `node start` and `node status` tell an operator who has made a mistake in a first start. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { pino } from 'pino';
import { loadCertificate } from '../../../live/http/access/user-certificate.ts';
import { usersSchema } from '../../../live/node/users-config.ts';
import { freePort } from '../../support/free-port.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

describe('a first start', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  const logOf = (host: Host) => host.log.replace(/\s+/g, ' ');
  const found = (host: Host) =>
    must('cluster', 'found', host.folder, '--name', host.name, '--operators', hosts.key('op'));

  /** Starts a node that cannot open `port`, and returns its output. */
  async function startBlocked(host: Host, port: number, ...options: string[]): Promise<string> {
    const blocker = createServer().listen(port, '127.0.0.1');
    await once(blocker, 'listening');
    host.log = '';
    await once(host.start(...options).process!, 'close');
    await once(blocker.close(), 'close');
    return logOf(host);
  }

  it('names the setting of a port that is in use', async () => {
    const port = await freePort();
    const host = await hosts.init('busy', 'index', '--listen', `127.0.0.1:${port}`);
    await found(host);
    expect(await startBlocked(host, host.ports.metrics)).to.include('change `metrics.port` in node.yaml');
    expect(await startBlocked(host, port)).to.include('change `listen` in node.yaml');
  });

  it('names only the options that differ from node.yaml', async () => {
    const same = ['--memory', '2GB', '--model', 'a/e=built-in', 'a/c=http://127.0.0.1:1/v1', '--member-page'];
    const host = await hosts.init('again', 'gateway,compute', ...same);
    const { peers, metrics } = host.ports;
    same.push('--roles', 'compute,gateway', '--region', 'eu/fr', '--address', `127.0.0.1:${peers}`);
    expect(await startBlocked(host, metrics, ...same)).not.to.include('--');
    const output = await startBlocked(host, metrics, ...same, '--users', '127.0.0.1:1', '--memory', '3GB');
    expect(output.match(/--[\w-]+/g)).to.have.members(['--users', '--memory']);
    expect(output).to.include('--users: change `users` in').and.include('`compute.memory`');
  });

  describe('that waits for admission, with a certificate for another name', () => {
    const MISMATCH = 'is not valid for 127.0.0.2';
    let host: Host;
    let certificate: string;

    before(async () => {
      const config = usersSchema.parse({ hostnames: ['other.example.org'] });
      certificate = loadCertificate(hosts.root, config, pino({ enabled: false })).file;
      const address = `127.0.0.2:${await freePort()}`;
      const key = join(hosts.root, 'users-key.pem');
      const users = `127.0.0.2:${await freePort()}`;
      const flags = ['--address', address, '--users', users, '--certificate', certificate];
      host = await hosts.init('named', 'gateway,index', ...flags, '--certificate-key', key);
      await found(host);
      await host.start().until(false);
    });

    it('prints its fingerprint at each start, and in its status', async () => {
      await eventually(
        'the fingerprint',
        () => logOf(host).includes(`fingerprint is ${host.fingerprint}`),
        5_000,
      );
      expect((await cli('node', 'status', host.folder)).out).to.include(`Fingerprint  ${host.fingerprint}`);
    });

    it('warns wherever it prints its address, and raises no problem', async () => {
      expect(logOf(host)).to.include('warning: The certificate').and.include(MISMATCH);
      expect((await must('cluster', 'invite', host.folder, '--client')).output).to.include(MISMATCH);
      const { notes, problems } = JSON.parse((await cli('node', 'status', host.folder, '--json')).out);
      expect(JSON.stringify(notes)).to.include(MISMATCH).and.include('other.example.org');
      expect(JSON.stringify(problems)).not.to.include(MISMATCH);
    });

    it('gives a client that uses the address a remedy', async () => {
      const url = (await must('cluster', 'invite', host.folder, '--client')).out.trim();
      const { output } = await cli(
        'cluster',
        'sign',
        '--gateway',
        url,
        '--ca',
        certificate,
        '--key',
        hosts.key('op'),
      );
      expect(output).to.include(MISMATCH).and.include('use a name that it lists');
    });
  });
});
