import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { replayJournal } from '../../../live/node/replay.ts';
import { AgedGateway } from '../support/aged-gateway.ts';
import { Hosts, must } from '../hosts.ts';
import { describeLong } from '../../support/long.ts';
import { openByOrder } from '../support/reopen.ts';

describeLong('a gateway with a year of usage records in stored format 3', function () {
  this.timeout(180_000);
  const EQUAL = { equalBills: 13, wrongBills: 0 };
  let hosts: Hosts;
  let gateway: AgedGateway;
  let oldFiles: string;
  let oldLog: Buffer;

  before(async () => {
    hosts = new Hosts();
    // The migration needs three transactions for these, and `receipts` two pages.
    gateway = await AgedGateway.create(hosts, 'town', { records: 21_000, accounts: 1, signedAccounts: 1 });
    [oldFiles, oldLog] = [gateway.hashOldFiles(), readFileSync(gateway.path('records.log'))];
  });
  after(() => hosts.close());

  it('keeps its old files if it is killed during the migration', async () => {
    await gateway.killMidway();
    expect([gateway.hashOldFiles(), existsSync(gateway.path('usage.mdb'))]).to.deep.equal([oldFiles, false]);
  });

  it('keeps its old files, frees the space and names the remedy if the disk fills', async () => {
    expect(await gateway.fillDiskMidway()).to.be.above(0);
    expect(gateway.host.log.replace(/\s+/g, ' ')).to.include('records.log is unchanged. Free twice its size');
    expect(gateway.hashOldFiles()).to.equal(oldFiles);
    expect(readdirSync(gateway.host.folder).filter((name) => name.startsWith('usage'))).to.deep.equal([]);
  });

  it('R2-11: has the same bills after the migration, and a short log', async () => {
    await gateway.start();
    expect(await gateway.compareBills()).to.deep.equal(EQUAL);
    expect(statSync(gateway.path('records.log')).size).to.be.below(oldLog.length / 100);
  });

  it('counts nothing twice if it was killed just before it shortened the log', async () => {
    await gateway.host.stop('SIGKILL');
    writeFileSync(gateway.path('records.log'), oldLog);
    await gateway.start();
    expect(await gateway.compareBills()).to.deep.equal(EQUAL);
  });

  it('has the same bills after it is restored from a backup that was made while it ran', async () => {
    const { folder } = gateway.host;
    const backup = join(hosts.root, 'backup');
    const secret = join(hosts.root, 'secret');
    writeFileSync(secret, 'a long passphrase by the river');
    await must('node', 'backup', folder, backup, '--passphrase-file', secret);
    await gateway.host.stop();
    rmSync(folder, { recursive: true });
    await must('node', 'restore', backup, folder, '--passphrase-file', secret);
    await gateway.start();
    await openByOrder(folder);
    expect(await gateway.compareBills()).to.deep.equal(EQUAL);
  });

  it('R2-11: gives its subscriber every receipt, old and new, and a bill that matches them', async () => {
    await gateway.ask(0);
    const asUser = [...gateway.host.gateway, '--owner', hosts.key('user-0')];
    expect((await must('receipts', '--fetch', ...asUser)).output).to.match(/You have 21,?001 receipts/);
    expect((await must('bill', '--itemise', ...asUser)).out.slice(-200)).to.include('matches, item by item');
  });

  it('writes a journal that replays without the database', async () => {
    await gateway.host.stop();
    rmSync(gateway.path('usage.mdb'));
    const journal = gateway.path(
      readdirSync(gateway.host.folder).find((name) => name.startsWith('journal-'))!,
    );
    expect(readFileSync(journal, 'utf8').includes('"reads":[')).to.equal(true);
    expect(replayJournal(journal).verdict).to.equal('equal');
  });

  it('holds an answer while the database cannot be written, and sends it afterwards', async () => {
    const limitTo = (bytes: string) =>
      execFileSync('prlimit', ['--pid', `${gateway.host.process!.pid}`, `--fsize=${bytes}:`]);
    await gateway.start();
    await gateway.ask(0);
    limitTo('8192');
    const answered = gateway.ask(0).then(() => 'answered');
    expect(await Promise.race([answered, sleep(2_000, 'held')])).to.equal('held');
    limitTo('unlimited');
    await answered;
  });
});
