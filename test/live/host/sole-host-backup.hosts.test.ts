import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { Guide } from '../../real/pilot/guide.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';
import { AgedGateway } from '../support/aged-gateway.ts';
import { resubmitAt } from '../support/reopen.ts';

const WAIT_MS = 300_000;

describe("a sole host whose operator follows the guide's backup routine", function () {
  this.timeout(600_000).bail(true);
  const files = { photo: randomBytes(3_000_000), diary: randomBytes(100), letter: randomBytes(100) };
  const lines = new Guide().remaining.map(({ line }) => line);
  const lineWith = (text: string) => lines.find((line) => line.includes(text))!;
  let hosts: Hosts;
  let lyon: Host;
  let user: string[];
  let firstArchive: string;

  const at = (...names: string[]) => join(hosts.root, ...names);
  async function shell(script: string[], variables = {}): Promise<string> {
    const prelude = 'set -e; exec 2>&1; watershed() { "$NODE" "$CLI" "$@"; }';
    const env = { ...process.env, NODE: process.execPath, CLI: lyon.program, ...variables };
    const options = { cwd: hosts.root, env };
    const { stdout } = await promisify(execFile)('sh', ['-c', [prelude, ...script].join('\n')], options);
    return stdout.replace(/\s+/g, ' ');
  }
  const backUp = () => shell(['export ARCHIVE', 'node backup', 'node verify-backup'].map(lineWith));
  const patiently = (...words: string[]) =>
    eventually(words.join(' '), () => must(...words, ...user), WAIT_MS);

  async function loseDiskAndRestore(ARCHIVE: string): Promise<string> {
    await lyon.stop('SIGKILL');
    rmSync(lyon.folder, { recursive: true });
    const output = await shell([lineWith('node restore')], { ARCHIVE });
    await resubmitAt(lyon.start(), [hosts.key('town-1')]);
    return output;
  }

  async function expectFile(name: keyof typeof files): Promise<void> {
    rmSync(at('read'), { force: true });
    await patiently('pod', 'read', name, '--out', at('read'));
    expect(readFileSync(at('read')).equals(files[name]), name).to.equal(true);
  }

  before(async () => {
    hosts = new Hosts();
    lyon = await hosts.init('lyon', 'gateway,index,pod-host');
    const { keys } = await hosts.form('town', [lyon]);
    user = [...lyon.gateway, '--owner', keys[0]!];
    for (const [name, bytes] of Object.entries(files)) {
      writeFileSync(at(name), bytes);
      await patiently('pod', 'create', name, '--home', 'eu/fr', ...(name === 'letter' ? [] : ['--encrypt']));
      await patiently('pod', 'write', name, at(name));
    }
    mkdirSync(at('backups'));
    writeFileSync(at('passphrase.txt'), 'a passphrase for the town\n');
  });
  after(() => hosts.close());

  it('gets every file back', async () => {
    expect(await backUp())
      .to.match(/(3 of 3 pods can be restored.*){2}/)
      .and.not.contain('warning');
    firstArchive = at(
      'backups',
      readdirSync(at('backups')).find((name) => name.endsWith('.backup'))!,
    );
    expect(await loseDiskAndRestore(firstArchive)).to.contain('3 of 3 pods restored');
    for (const name of ['photo', 'diary', 'letter'] as const) await expectFile(name);
  });

  it('does not bring deleted pods back from an older archive', async () => {
    for (const name of ['diary', 'letter'])
      expect((await patiently('pod', 'delete', name)).output).to.contain("does not cover operators' backups");
    expect(await backUp()).to.contain('with 1 pod key');
    expect(await loseDiskAndRestore(firstArchive)).to.contain('deleted them: 2 pods');
    await expectFile('photo');
    const count = (name: string) => readdirSync(join(lyon.folder, name)).length;
    expect(count('keys')).to.equal(1);
    await eventually('the erasure', () => count('contents') === 1, WAIT_MS);
    for (const name of ['diary', 'letter'])
      expect((await cli('pod', 'read', name, ...user)).output).to.contain('deleted');
  });
});

describe('a backup that stalls while it copies the usage database', function () {
  this.timeout(600_000);
  let hosts: Hosts;
  let gateway: AgedGateway;

  before(async () => {
    hosts = new Hosts();
    // The database must be larger than the buffers of a socket and a pipe.
    gateway = await AgedGateway.create(hosts, 'town', { records: 6_000, accounts: 1, signedAccounts: 1 });
    await gateway.start();
  });
  after(() => hosts.close());

  async function stallBackup() {
    const { program, folder } = gateway.host;
    const env = { ...process.env, WATERSHED_PASSPHRASE: 'a passphrase for the town' };
    const words = ['node', 'backup', folder, '-', '--pod-keys', join(hosts.root, 'town.keys')];
    const child = spawn(process.execPath, [program, ...words], { env });
    let bytes = 0;
    let output = '';
    child.stderr.on('data', (text) => (output += text));
    await new Promise<void>((resolve) => {
      const count = (piece: Buffer) => {
        if ((bytes += piece.length) < 500_000) return;
        child.stdout.off('data', count).pause();
        resolve();
      };
      child.stdout.on('data', count);
    });
    const ended = Promise.all([once(child, 'exit'), once(child.stderr, 'end')]);
    return { child, ended: ended.then(([[code]]) => ({ code, output: output.replace(/\s+/g, ' ') })) };
  }
  const countReleases = () => gateway.host.log.split('a backup was interrupted').length;

  for (const signal of ['SIGKILL', 'SIGHUP'] as const)
    it(`ends on ${signal}, and the node releases its snapshot`, async () => {
      const before = countReleases();
      const { child, ended } = await stallBackup();
      child.kill(signal);
      await ended;
      await eventually('the release', () => countReleases() > before, WAIT_MS);
      await gateway.ask(0);
    });

  it('fails if its reader goes away', async () => {
    const { child, ended } = await stallBackup();
    child.stdout.destroy();
    expect(await ended)
      .to.include({ code: 1 })
      .and.have.property('output')
      .that.contains('closed the pipe');
  });

  it('fails and writes no key file if the node stops', async () => {
    const { child, ended } = await stallBackup();
    await gateway.host.stop();
    child.stdout.resume();
    expect(await ended)
      .to.include({ code: 1 })
      .and.have.property('output')
      .that.contains('stopped sending usage.mdb');
    expect(readdirSync(hosts.root)).not.to.include('town.keys');
  });
});
