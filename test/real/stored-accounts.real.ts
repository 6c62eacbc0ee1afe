/** Starts a sole host on which a release stored folders and operators' measures, and checks the latest release's exit codes. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { READY } from '../compat/pilot.ts';
import { CURRENT, type Daemon } from '../compat/release.ts';
import {
  expectFields,
  isRenewalDue,
  readOffered,
  unpack,
  COMMITS,
  LATEST,
  hasSample,
} from '../compat/samples.ts';
import { eventually } from '../live/hosts.ts';
import { PROTOCOL } from '../../core/node/version.ts';
import { openByOrder } from '../live/support/reopen.ts';

for (const commit of COMMITS.filter((one) => hasSample(one, 'kept/accounts.tar.gz')))
  describe(`the stored accounts of release ${commit}`, function () {
    this.timeout(180_000);
    const env = {
      WATERSHED_GATEWAY: 'https://127.0.0.1:27447',
      WATERSHED_CA: 'bergen/users-cert.pem',
      WATERSHED_KEY: 'operator-7',
      WATERSHED_OWNER: 'bo',
    };
    const SECRETS = '--pod-keys bergen.keys --passphrase-file passphrase.txt';
    let daemon: Daemon | undefined;
    let cwd: string;
    const run = (line: string) => CURRENT.run(line, { cwd, env });
    const must = (line: string) => eventually(line, () => CURRENT.must(line, { cwd, env }));
    const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
    const readShared = (name: string) => `pod read ${read(`grant-${name}.txt`)} --owner rita`;

    async function start(isRestored = false): Promise<void> {
      daemon = CURRENT.start('node start bergen', { cwd });
      await daemon.waitFor(READY);
      if (isRestored) await openByOrder(join(cwd, 'bergen'));
      if (isRenewalDue) await must('trust attest bergen --level verified');
    }

    async function expectPhotos(folder: string): Promise<void> {
      await must(`pod download-folder Photos ${folder}`);
      for (const name of ['about.txt', 'Été 2026/river.txt'])
        expect(read(`${folder}/${name}`)).to.equal(read(`Photos/${name}`));
    }

    async function balanceOf(member: string): Promise<number> {
      const { accounts } = JSON.parse((await must('ledger accounts --json')).out);
      return accounts.find(({ name }: { name: string }) => name?.includes(member)).balanceMicros / 1_000_000;
    }

    function damage(name: string, bytes: number): void {
      const contents = readFileSync(join(cwd, name));
      const middle = contents.length >> 1;
      for (let i = middle; i < middle + bytes; i++) contents[i] ^= 0xff;
      writeFileSync(join(cwd, name), contents);
    }

    before(async () => {
      cwd = unpack(commit);
      execFileSync(process.execPath, ['in-place.mjs', 'bergen'], { cwd });
      await start();
    });
    after(async () => {
      await daemon?.stop('SIGKILL');
      rmSync(cwd, { recursive: true });
    });

    it('keep a folder, whose next upload finds it identical', async () => {
      await expectPhotos('downloaded');
      expect((await must('pod upload-folder Photos --home eu/no')).output).to.contain('2 identical');
    });

    it('keep a grant, a withdrawal, a block and a notice', async () => {
      expect((await must(readShared('poster'))).out.trim()).to.equal('For everyone.');
      for (const name of ['leaflet', 'draft']) expect((await run(readShared(name))).code, name).to.equal(1);
      expect((await must('account')).output)
        .to.contain('court order 17')
        .and.contain('court order 18');
      await must('pod read leaflet');
    });

    for (const [name, line] of Object.entries({
      account: 'account',
      'accounts-locked': 'ledger accounts',
      'ledger-pods': 'ledger pods Bo',
      'ledger-reverse': 'ledger reverse',
      'node-verify-backup': `node verify-backup bergen.backup ${SECRETS}`,
      'pod-history': 'pod history Photos/about.txt',
      'pod-list': 'pod list',
      'pod-log': 'pod log poster',
    }))
      it(`keep the JSON fields of ${line}`, async () =>
        expectFields(name, (await must(`${line} --json`)).out));

    it('keep the JSON fields of pod show, for a file and for a tree', async () => {
      await must('pod export Photos/about.txt about.pod.zip');
      const file = await must('pod show about.pod.zip --json');
      const tree = await must('pod show album.pod.zip --json');
      expectFields('pod-show', file.out, tree.out);
    });

    it('give a takeout with the same files', async () => {
      expectFields('takeout', (await must('takeout out --json')).out);
      const missing = readOffered('takeout.txt').filter((name) => !existsSync(join(cwd, 'out', name)));
      expect(missing).to.deep.equal([]);
    });

    if (commit === LATEST)
      it("serve the release's program", () => {
        expect(execFileSync(process.execPath, ['folders.mjs'], { cwd, encoding: 'utf8' })).to.equal('ok\n');
      });

    it('keep a lock until it is lifted', async () => {
      expect((await run('pod read notes --owner lou')).code).to.equal(1);
      await must('ledger unlock Lou --reason found');
      expect((await must('pod read notes --owner lou')).out.trim()).to.equal('Kept while locked.');
    });

    it('keep a refund, a transfer and the rules for bank statements', async () => {
      expect([await balanceOf('Rita'), await balanceOf('Bo')]).to.deep.equal([15, 12]);
      const { code, out } = await run('ledger import later.csv --enter --json');
      expect(code).to.equal(1);
      expectFields('ledger-import', out);
      expect(await balanceOf('Bo')).to.equal(20);
    });

    it('are restored from a backup and a key file that both have damage', async () => {
      await daemon!.stop('SIGKILL');
      renameSync(join(cwd, 'bergen'), join(cwd, 'lost'));
      damage('bergen.backup', 4_096);
      damage('bergen.keys', 1);
      await must(`node restore bergen.backup bergen ${SECRETS}`);
      await start(true);
      await expectPhotos('restored');
    });

    it('keep the JSON fields of pod delete-all', async () => {
      expectFields('pod-delete-all', (await run('pod delete-all --yes --json')).out);
    });
  });

describe(`the exit codes of release ${LATEST}`, () => {
  let cwd: string;
  let lossy: ChildProcess | undefined;

  before(async () => {
    cwd = unpack(LATEST);
    // This stand-in for a gateway must name the current protocol.
    const script = readFileSync(join(cwd, 'lossy.mjs'), 'utf8');
    writeFileSync(join(cwd, 'lossy.mjs'), script.replace("name: 'lossy',", `$& protocol: ${PROTOCOL},`));
    cpSync(join(cwd, 'bergen/key.pem'), join(cwd, 'invalid/key.pem'));
    writeFileSync(join(cwd, 'invalid/node.yaml'), 'roles: 7\n');
    execFileSync('cp', ['-Rp', 'bergen', 'taken'], { cwd });
    const settings = join(cwd, 'taken/node.yaml');
    writeFileSync(settings, readFileSync(settings, 'utf8').replaceAll('27407', '27448'));
    lossy = spawn(process.execPath, ['lossy.mjs'], { cwd });
    await eventually('the lossy gateway', async () => (await fetch('http://127.0.0.1:27448')).text());
  });
  after(() => {
    lossy?.kill();
    rmSync(cwd, { recursive: true });
  });

  it('are unchanged', async () => {
    const released = readOffered('exit-codes.txt');
    // Several commands retry for many seconds, so they run side by side.
    const current = released.map(async (line, i) => {
      const command = line.replace(/^\d+ /, '');
      const out = command.startsWith('run ') ? ` --out run-${i}` : '';
      return `${(await CURRENT.run(command + out, { cwd })).code} ${command}`;
    });
    expect(await Promise.all(current)).to.deep.equal(released);
  }).timeout(180_000);
});
