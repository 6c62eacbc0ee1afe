import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { itLong } from '../../support/long.ts';
import { admit, eventually, Hosts, must, type Ran } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

interface Account {
  id: string;
  name: string;
  isLocked: boolean;
  balanceMicros: number;
}

/** Returns the paths of everything below a key folder's `signed`. */
function keptPaths(key: string): string[] {
  const folder = join(key, 'signed');
  return readdirSync(folder, { recursive: true }).map((path) => join(folder, String(path)));
}

function keptText(key: string): string {
  const files = keptPaths(key).filter((path) => statSync(path).isFile());
  return files.map((path) => readFileSync(path, 'utf8')).join('\n');
}

function entryIdIn({ out }: Ran): string {
  return /ledger reverse (\w+)/.exec(out.replace(/\s+/g, ' '))![1]!;
}

async function accountOf(pilot: RestoredHost, key: string, id: string): Promise<Account> {
  const { out } = await pilot.operate(key, 'ledger', 'accounts', '--json');
  return (JSON.parse(out) as { accounts: Account[] }).accounts.find((one) => one.id === id)!;
}

describe("R6.1-14: operators' key folders, when a sole host is restored", function () {
  this.timeout(180_000).bail(true);
  let hosts: Hosts;
  let pilot: RestoredHost;
  let ann: string;
  let bob: string;
  let uma: string;
  let vic: string;
  let grant: string;
  const idOf = (key: string): string => readIdentity(key).id;
  const pay = (key: string, amount: string): Promise<Ran> =>
    pilot.operate(key, 'ledger', 'pay', idOf(vic), amount, '--reference', `${amount} by bank`);

  before(async () => {
    hosts = new Hosts();
    pilot = await RestoredHost.found(hosts, 'town', 2);
    [ann, bob] = pilot.keys as [string, string];
    [uma, vic] = [hosts.key('uma'), hosts.key('vic')];
    await pilot.operate(ann, 'ledger', 'tariff', '--fixed', '0EUR');
    for (const member of [uma, vic]) await pilot.subscribe(member);
    await pilot.operate(ann, 'ledger', 'name', idOf(vic), 'Victor Former');
    await pay(ann, '1EUR');
    const diary = join(hosts.root, 'diary.txt');
    writeFileSync(diary, 'by the river');
    await eventually('the pod', () => pilot.pod(uma, 'create', 'diary', '--home', 'eu/fr'));
    await pilot.pod(uma, 'write', 'diary', diary);
    grant = /^\S{200,}$/m.exec((await pilot.pod(uma, 'grant', 'diary', idOf(vic))).out)![0];
    await eventually('the grant', () => pilot.pod(vic, 'read', grant));
    await pilot.backUp();
  });
  after(() => hosts.close());

  it('keeps the entries of commands that run at once', async () => {
    const options = ['--key', ann, ...pilot.host.gateway];
    const words = (amount: string): string[] =>
      [pilot.host.program, 'ledger', 'pay', idOf(vic), amount, '--reference', `parallel ${amount}`].concat(
        options,
      );
    await Promise.all(['2EUR', '4EUR'].map((one) => promisify(execFile)(process.execPath, words(one))));
    expect(keptText(ann)).to.contain('parallel 2EUR').and.contain('parallel 4EUR');
  });

  it('replaces a torn entry', async () => {
    await pay(ann, '8EUR');
    const file = keptPaths(ann).find((path) => path.endsWith('entries.jsonl'))!;
    truncateSync(file, statSync(file).size - 40);
    await pay(ann, '16EUR');
    expect(keptText(ann).split('8EUR by bank')).to.have.length(3);
  });

  it('protects the files like the key', () => {
    for (const path of keptPaths(ann)) expect(statSync(path).mode & 0o077, path).to.equal(0);
  });

  it('drops a name that another operator has cleared', async () => {
    await pilot.operate(ann, 'ledger', 'name', idOf(vic), 'Victor Later');
    expect(keptText(ann)).to.contain('Victor Former').and.contain('Victor Later');
    await pilot.operate(bob, 'ledger', 'name', idOf(vic), '');
    await pilot.operate(ann, 'decisions');
    expect(keptText(ann) + keptText(bob)).not.to.contain('Victor');
  });

  it('locks an account although the folder cannot be written', async () => {
    const broken = pilot.copy(bob, 'broken');
    rmSync(join(broken, 'signed'), { recursive: true });
    // Unlike permissions, this also stops the superuser.
    writeFileSync(join(broken, 'signed'), '');
    await pilot.pod(uma, 'unshare', 'diary');
    const { output } = await pilot.operate(broken, 'ledger', 'lock', idOf(uma), '--reason', 'key stolen');
    expect(output).to.contain('is locked');
    expect(output.split('cannot keep what you sign'), output).to.have.length(2);
  });

  it('fills a folder that has only its key', async () => {
    rmSync(join(bob, 'signed'), { recursive: true });
    await pilot.operate(bob, 'trust', 'show');
    expect(keptText(bob)).to.contain('key stolen');
  });

  it('does not open the cluster for an empty folder, or for an outdated copy', async () => {
    const mistake = entryIdIn(await pay(ann, '100EUR'));
    await pilot.operate(bob, 'ledger', 'reverse', mistake);
    await pilot.loseAndRestore();

    const empty = pilot.copy(bob, 'empty');
    rmSync(join(empty, 'signed'), { recursive: true });
    const outdated = pilot.copy(ann, 'outdated');
    rmSync(keptPaths(outdated).find((path) => path.endsWith('entries.jsonl'))!);
    // The second command finds the folder filled, but only from the restored cluster.
    for (const key of [empty, outdated, empty, outdated])
      expect((await pilot.operate(key, 'ledger', 'accounts')).output).to.contain('does not count');
    expect(await pilot.readState()).to.equal('closed');
  });

  it('opens the cluster after any command of each operator', async () => {
    expect((await pilot.operate(ann, 'decisions')).output).to.contain('waits for 1 other operator');
    expect(await pilot.readState()).to.equal('closed');
    await pilot.operate(bob, 'cluster', 'sign');
    await pilot.untilOpen();
  });

  it('counts each payment once, and revives neither a reversed one nor a name', async () => {
    for (const key of [ann, bob, ann])
      expect(await accountOf(pilot, key, idOf(vic))).to.include({ balanceMicros: 31_000_000, name: '' });
    expect(keptText(ann)).not.to.contain('Victor');
  });

  it('refuses the locked key and the former reader', async () => {
    await eventually('the listing', () => pilot.pod(vic, 'list'));
    const refusals = [await pilot.tryPod(uma, 'read', 'diary'), await pilot.tryPod(vic, 'read', grant)];
    for (const { code, output } of refusals) {
      expect(code, output).not.to.equal(0);
      expect(output).not.to.contain('by the river');
    }
    expect(refusals[0]!.output).to.contain('locked');
  });
});

describe('R6.1-14: one key in two clusters', function () {
  this.timeout(180_000);
  let hosts: Hosts;
  before(() => void (hosts = new Hosts()));
  after(() => hosts.close());

  itLong(
    'resubmits only the entries of the restored cluster, also those that another operator completed',
    async () => {
      const town = await RestoredHost.found(hosts, 'town', 2, 2);
      const [ann, bob] = town.keys as [string, string];
      const village = await hosts.init('village', 'gateway,index');
      await must('cluster', 'found', village.folder, '--name', 'village', '--operators', ann);
      const approval = ['--approve', village.fingerprint, '--trust', 'verified'];
      await must('cluster', 'sign', '--folder', village.folder, '--key', ann, ...approval);
      await village.start().until(true);
      await town.backUp();

      const stranger = readIdentity(hosts.key('stranger')).id;
      await eventually('the account', () =>
        must('ledger', 'subscribe', stranger, '--key', ann, ...village.gateway),
      );
      const file = join(hosts.root, 'tariff.json');
      await town.operate(ann, 'ledger', 'tariff', '--fixed', '3.50EUR', '--out', file);
      await town.operate(bob, 'ledger', 'sign', file, '--yes');
      await town.loseAndRestore();

      for (const key of [ann, bob])
        expect((await town.operate(key, 'ledger', 'accounts')).output).not.to.contain('refuse');
      await town.untilOpen();
      expect((await town.operate(ann, 'ledger')).output).to.contain('3.50');
      expect(await accountOf(town, ann, stranger)).to.equal(undefined);
    },
  );
});

describe('R6.1-14: an operator that was admitted after the backup', function () {
  this.timeout(180_000);
  let hosts: Hosts;
  before(() => void (hosts = new Hosts()));
  after(() => hosts.close());

  itLong('brings its own admission, and then its lock', async () => {
    const pilot = await RestoredHost.found(hosts, 'town', 1);
    const ann = pilot.keys[0]!;
    const bo = hosts.key('bo');
    const uma = await pilot.subscribe(hosts.key('uma'));
    const waived = ['--rule', 'membership.endsEarly=yes', '--rule', 'membership.probation=0s'];
    await pilot.operate(ann, 'cluster', 'sign', '--approve', 'charter', '--validator', 'town', ...waived);
    await pilot.backUp();

    const lyon = await hosts.init('lyon', 'index');
    await admit({ name: 'town', hosts: [pilot.host], keys: [ann], threshold: 1 }, lyon);
    await pilot.subscribe(bo);
    const file = join(hosts.root, 'bo.json');
    await eventually('applying', () =>
      pilot.operate(bo, 'apply', file, '--name', 'Bo', '--validator', 'lyon'),
    );
    await pilot.operate(ann, 'propose', 'Admit', '--admit', file);
    await pilot.operate(ann, 'vote', 'Admit', 'yes');
    await eventually('the lock', () => pilot.operate(bo, 'ledger', 'lock', uma, '--reason', 'key stolen'));
    await lyon.stop('SIGKILL');
    await pilot.loseAndRestore();

    expect(await accountOf(pilot, bo, uma)).to.include({ isLocked: true });
    expect(await pilot.readState()).to.equal('closed');
    await pilot.operate(ann, 'ledger', 'accounts');
    await pilot.untilOpen();
  });
});
