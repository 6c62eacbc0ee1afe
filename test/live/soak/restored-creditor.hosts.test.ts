import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { describeLong } from '../../support/long.ts';
import { cli, eventually, Hosts, must, peer, type Host, type Ran } from '../hosts.ts';
import type { Json } from '../support/pilot.ts';
import { RestoredHost } from '../support/restored-host.ts';

describeLong('R2-9: a creditor that is restored after its peering has ended', function () {
  this.timeout(400_000).bail(true);
  const hosts = new Hosts();
  let lab: RestoredHost;
  let debtor: Host;
  let bea: string;
  let bob: string;
  after(() => hosts.close());

  const settle = (key: string, ...words: string[]): Promise<Ran> =>
    cli('ledger', 'settle', ...words, '--key', key, ...lab.host.gateway);
  const report = async (key: string): Promise<Json> => JSON.parse((await settle(key, '--json')).out);
  const receivedBy = async (key: string): Promise<number> =>
    -(await report(key)).debts[0].outstandingMicros / 1e6 || 0;

  before(async () => {
    debtor = await hosts.init('door', 'gateway,index,bridge');
    const host = await hosts.init('server', 'gateway,index,bridge');
    const town = await hosts.form('town', [debtor]);
    const cluster = await hosts.form('lab', [host], { operators: 2 });
    [bea, bob] = cluster.keys as [string, string];
    lab = new RestoredHost(hosts.root, host, cluster.keys);
    await lab.backUp();
    cpSync(join(hosts.root, `backups-${host.name}`), join(hosts.root, 'first-backup'), { recursive: true });
    await peer(town, cluster, '--import', 'lab/chat', '--price', '1EUR');
    await eventually('the tariff', () => lab.operate(bea, 'ledger', 'tariff', '--fixed', '0EUR'));
    await lab.backUp();
    await lab.operate(bob, 'cluster', 'peer', 'town', '--end', '--yes');
    await debtor.stop();
    await lab.operate(bea, 'ledger', 'settle', 'town', '8EUR', '--reference', 'bank 8', '--yes');
    await lab.loseAndRestore();
    await lab.operate(bob, 'ledger', 'accounts');
    await must('node', 'acknowledge-restore', host.folder, '--yes');
  });

  it('says that its figures are incomplete while the former partner is down', async () => {
    await eventually('the end', async () =>
      (await must('cluster', 'peer', '--folder', lab.host.folder)).out.includes('town: ended'),
    );
    expect((await report(bob)).incomplete).to.match(/has not yet compared its records with town/);
    const books = await cli('ledger', '--csv', join(hosts.root, 'b.csv'), '--key', bob, ...lab.host.gateway);
    expect(books.code, books.output).to.equal(75);
  });

  it('refuses a payment until an operator resumes the bookkeeping', async () => {
    const words = ['town', '8EUR', '--reference', 'Transfer 8', '--yes'];
    const refused = await settle(bob, ...words);
    expect(refused.code, refused.output).to.equal(1);
    expect(refused.output).to.contain('watershed ledger resume');
    await lab.operate(bob, 'ledger', 'resume', '--yes');
    expect((await settle(bob, ...words)).code).to.equal(0);
  });

  it('holds back a lost payment until the newer one that repeats it is reversed', async () => {
    expect((await settle(bea)).output.replaceAll(/\s+/g, ' ')).to.contain(
      "watershed ledger settle town 8.00EUR --reference 'Transfer 8' --reverse",
    );
    expect(await receivedBy(bea)).to.equal(8);
    await settle(bea, 'town', '8.00EUR', '--reference', 'Transfer 8', '--reverse');
    expect((await settle(bea)).output).to.contain('resubmitted 1 payment');
    expect(await receivedBy(bea)).to.equal(8);
  });

  it('needs the former partner for only one comparison', async () => {
    await debtor.start().until(true);
    await eventually('the comparison', async () => (await report(bob)).incomplete === null, 90_000);
    await debtor.stop();
    await lab.host.stop();
    await lab.host.start().until(true);
    await eventually('the complete figures', async () => (await report(bob)).incomplete === null);
  });

  it('recovers the account from a backup that is older than the peering', async () => {
    cpSync(join(hosts.root, 'first-backup'), join(hosts.root, `backups-${lab.host.name}`), {
      recursive: true,
    });
    await lab.loseAndRestore();
    for (const key of [bob, bea, bea]) expect((await report(key)).incomplete).to.be.a('string');
    await lab.untilOpen();
    expect((await settle(bea)).output.replaceAll(/\s+/g, ' ')).to.contain('an account that the bridges lack');
    await eventually('the lost partner', async () => /with town/.test((await report(bea)).incomplete));
    await debtor.start().until(true);
    await eventually('the account', async () => (await receivedBy(bea)) === 8, 120_000);
  });
});
