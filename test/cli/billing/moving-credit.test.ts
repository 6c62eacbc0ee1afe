/** Guards against moving a member's credit by mistake, in a cluster with two gateways and two signers. */
import { join } from 'node:path';
import { expect } from 'chai';
import { checkSoleRefund } from '../../../cli/billing/balances.ts';
import { withLedger, type Session } from '../../../cli/billing/ledger-entry.ts';
import { readJsonInput } from '../../../cli/terminal/files.ts';
import type { LedgerEntry } from '../../../core/economy/ledger/documents.ts';
import { ephemeralIdentity, readIdentity } from '../../../live/base/identity.ts';
import { readFrom } from '../../../live/client/caller.ts';
import { readDraftFile } from '../../../live/client/draft-file.ts';
import { CURRENT } from '../../compat/release.ts';
import { cli, eventually, Hosts, must, type Host } from '../../live/hosts.ts';

describe("moving a member's credit", function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  const home = process.cwd();
  let paris: Host;
  let lyon: Host;

  const keyOf = (operator: number): string[] => ['--key', hosts.key(`town-${operator}`)];
  const as = (operator: number): string[] => [...keyOf(operator), ...paris.gateway];
  const ledger = (...words: string[]) => eventually(words[0], () => must('ledger', ...words, ...as(1)));

  async function enrol(name: string): Promise<string> {
    const { id } = ephemeralIdentity();
    await ledger('subscribe', id);
    await ledger('name', id, name);
    return id.slice(0, 8);
  }

  before(async () => {
    process.chdir(hosts.root);
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'gateway');
    await hosts.form('town', [paris, lyon], { operators: 2, threshold: 2 });
    await ledger('tariff', '--fixed', '3.50EUR', '--out', 'tariff.json');
    await must('ledger', 'sign', 'tariff.json', ...as(2));
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });

  it('refuses a replacement whose name only contains the old one, or has another remark', async () => {
    for (const names of [
      ['Uma', 'Uma Rao'],
      ['Bo (Paris)', 'Bo (Lyon)'],
    ]) {
      for (const name of names) await enrol(name);
      await ledger('accounts');
      const { code, output } = await cli('ledger', 'replace', ...names, '--yes', ...as(1));
      expect(output).to.contain('different members');
      expect(code).to.equal(1);
    }
  });

  it('refuses a replacement by an unnamed account that has received a payment', async () => {
    await enrol('Ida');
    const { id } = ephemeralIdentity();
    await ledger('subscribe', id);
    await ledger('pay', id, '13EUR');
    const { code, output } = await cli('ledger', 'replace', 'Ida', id, '--yes', ...as(1));
    expect(output).to.contain('different members');
    expect(code).to.equal(1);
  });

  it('says that reopening a replaced account does not move its name back', async () => {
    const old = await enrol('Wen');
    await enrol('Wen (new)');
    const { output } = await ledger('replace', 'Wen', 'Wen (new)');
    expect(output).to.contain('does not move the name or any credit back').and.not.contain('To undo it');
    await ledger('reverse', /ledger reverse (\w+)/.exec(output)![1]);
    expect((await ledger('accounts')).output).to.match(new RegExp(`- +${old} +open`));
  });

  it('warns of a transfer to a closed account', async () => {
    await ledger('pay', await enrol('Jo'), '5EUR');
    await ledger('subscribe', await enrol('Kai'), '--end');
    expect((await ledger('transfer', 'Jo', 'Kai', '1EUR')).output).to.contain('(Kai) is closed');
  });

  it('is not promised by the verdict that a gateway is safe to stop', async () => {
    const status = await eventually('the verdict', async () => {
      const { output } = await cli('node', 'status', lyon.folder);
      expect(output).to.contain('Safe to stop: yes.');
      return output;
    });
    expect(status).to.match(/No stored pod .* Services may still stop.* refunds need every gateway/);
  });

  const balanceOf = async (name: string): Promise<number> => {
    const { accounts } = JSON.parse((await ledger('accounts', '--json')).out);
    return accounts.find((one: { name: string }) => one.name === name).balanceMicros;
  };

  it('counts the credit once if two drafts are completed at once, at different gateways', async () => {
    await ledger('pay', await enrol('Max'), '20EUR');
    const files = ['one.json', 'two.json'];
    for (const file of files) await ledger('transfer', 'Max', 'Jo', '--reference', file, '--out', file);
    const signed = await Promise.all(
      [paris, lyon].map((host, i) =>
        CURRENT.run(['ledger sign', files[i], ...keyOf(2), ...host.gateway].join(' '), { cwd: hosts.root }),
      ),
    );
    expect(signed.filter(({ code }) => code === 0).length).to.be.at.most(1);
    expect(await balanceOf('Max')).to.equal(0);
  });

  it('tells the operator not to pay out if the gateways show another refund afterwards', async () => {
    await ledger('pay', await enrol('Pia'), '20EUR');
    for (const file of ['won.json', 'lost.json'])
      await ledger('refund', 'Pia', '--reference', file, '--out', file);
    const finish = async (session: Session): Promise<void> => {
      const { draft } = readDraftFile(readJsonInput('lost.json'), session.ids, 'lost.json');
      await must('ledger', 'sign', 'won.json', ...as(2));
      await checkSoleRefund(session, draft.terms.entry as LedgerEntry<'refund'>);
    };
    const result = await withLedger({ federation: paris.url, key: hosts.key('town-1') }, finish).catch(
      String,
    );
    expect(result).to.contain('Do not pay this out');
  });

  it('refuses the last signature of a refund whose payment has been reversed', async () => {
    const paid = (await ledger('pay', await enrol('Wes'), '50EUR')).output;
    const approve = /--approve \S+/.exec((await ledger('refund', 'Wes')).output)![0].split(' ');
    await ledger('reverse', /ledger reverse (\w+)/.exec(paid)![1]);
    const { code, output } = await cli('cluster', 'sign', ...approve, ...as(2));
    expect(output).to.contain('too little credit');
    expect(code).to.equal(1);
    expect(await balanceOf('Wes')).to.equal(-3.5e6);
  });

  it('reverses a refunded payment only if the operator accepts the debt', async () => {
    const paid = (await ledger('pay', await enrol('Xia'), '50EUR')).output;
    const approve = /--approve \S+/.exec((await ledger('refund', 'Xia')).output)![0].split(' ');
    await must('cluster', 'sign', ...approve, ...as(2));
    const reverse = ['reverse', /ledger reverse (\w+)/.exec(paid)![1]];
    const { code, output } = await cli('ledger', ...reverse, ...as(1));
    expect(output).to.contain('already been refunded');
    expect(code).to.equal(64);
    expect(await balanceOf('Xia')).to.equal(0);
    await ledger(...reverse, '--yes');
    expect(await balanceOf('Xia')).to.equal(-50e6);
  });

  it("does not tell the recipient of a transfer the sender's balance", async () => {
    const folder = join(hosts.root, 'noor');
    await must('pod', 'key', '--owner', folder);
    const noor = readIdentity(folder);
    await ledger('subscribe', noor.id);
    await ledger('pay', await enrol('Lee'), '80EUR');
    await ledger('transfer', 'Lee', noor.id, '1EUR', '--out', 'gift.json');
    await must('ledger', 'sign', 'gift.json', ...as(2));
    const { entries } = await readFrom(paris.url, '/v1/account/entries', noor);
    const [transfer] = (entries as { refund?: object }[]).flatMap(({ refund }) => refund ?? []);
    expect(transfer).to.include({ micros: 1_000_000, limit: null });
  });

  it('takes signatures while a gateway is silent, but moves no credit until all gateways answer', async () => {
    await ledger('pay', await enrol('Vic'), '50EUR');
    const draft = (await ledger('refund', 'Vic')).output;
    const approve = /--approve \S+/.exec(draft)![0].split(' ');
    await must('cluster', 'sign', '--export', 'board.json', ...as(1));
    await lyon.stop('SIGKILL');
    await eventually('the gap', async () => (await cli('ledger', 'refund', 'Vic', ...as(1))).code === 75);
    for (const words of [['cluster', 'sign', ...approve], /ledger sign \S+/.exec(draft)![0].split(' ')]) {
      const { code, output } = await cli(...words, ...as(2));
      expect(output).to.contain('no credit was moved');
      expect(code).to.equal(75);
    }
    for (const words of [
      ['board.json', ...approve],
      ['board.json', '--folder', 'paris'],
      ['--folder', 'paris', ...approve],
    ])
      expect((await must('cluster', 'sign', ...words, ...keyOf(2))).output).to.contain('through a gateway');
    expect((await cli('ledger', 'reverse', ...as(1))).output)
      .to.contain('(Vic)')
      .and.not.match(/refunded to \w+ \(Vic\)/);
    await lyon.start().until(true);
    const entered = await eventually('the refund', () => must('cluster', 'sign', ...approve, ...as(1)));
    expect(entered.output).to.contain('The entry is in the ledger');
    expect(await balanceOf('Vic')).to.equal(0);
  });
});
