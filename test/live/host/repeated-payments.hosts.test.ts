import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { cli, Hosts, must, type Ran } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

/** Each amount is a power of two, so a balance shows how often each payment counts. */
const LOST = [
  '1EUR --reference one',
  '2EUR --reference x --on 2020-01-04',
  '4EUR --reference invoice-1',
  '16EUR',
];
/** An exact repeat, a repeat without the date, and a second transfer on the same day. */
const NEWER = ['1EUR --reference one', '2EUR', '4EUR --reference invoice-2'];

function entryIdIn({ output }: Ran): string {
  return /ledger reverse (\w+)/.exec(output)![1];
}

describe('R6.1-14: the books of a restored cluster, while the operators who have its lost entries are away', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  let pilot: RestoredHost;
  let ann: string;
  let bo: string;
  let cy: string;
  let lost: string[];
  let newer: string[];
  let refund: string;
  after(() => hosts.close());

  const ledger = (key: string, ...words: string[]): Promise<Ran> => pilot.operate(key, 'ledger', ...words);

  const attempt = (key: string, ...words: string[]): Promise<Ran> =>
    cli('ledger', ...words, '--key', key, ...pilot.host.gateway);

  async function payAll(key: string, payments: readonly string[]): Promise<string[]> {
    const ids: string[] = [];
    for (const words of payments) ids.push(entryIdIn(await ledger(key, 'pay', 'Uma', ...words.split(' '))));
    return ids;
  }

  /** Returns the balance in euros, and the lost entries about which the command asks. */
  async function look(key: string): Promise<{ balance: number; asked: string[] }> {
    const { out, output } = await ledger(key, 'accounts', '--json');
    const asked = [...output.matchAll(/resubmit (\w+)`/g)].map(([, id]) => id);
    return { balance: JSON.parse(out).accounts[0].balanceMicros / 1e6, asked: asked.sort() };
  }

  before(async () => {
    pilot = await RestoredHost.found(hosts, 'town', 3);
    [ann, bo, cy] = pilot.keys;
    await ledger(ann, 'tariff', '--fixed', '0EUR');
    await ledger(ann, 'name', await pilot.subscribe(hosts.key('uma')), 'Uma');
    await payAll(ann, ['64EUR']);
    await pilot.backUp();
    lost = await payAll(bo, LOST);
    refund = entryIdIn(await ledger(bo, 'refund', 'Uma', '32EUR', '--yes'));
    await ledger(cy, 'accounts');
    await pilot.loseAndRestore();
    await ledger(ann, 'accounts');
    await must('node', 'acknowledge-restore', pilot.host.folder, '--yes');
  });

  it('refuses to move money until an operator resumes the bookkeeping', async () => {
    const statement = join(hosts.root, 'bank.csv');
    writeFileSync(statement, 'Date,Name,Amount\n2020-01-04,Uma,2.00\n');
    for (const words of [
      ['pay', 'Uma', '2EUR'],
      ['import', statement, '--enter'],
      ['spend', '5EUR', 'operations', '--to', 'City Power'],
      ['refund', 'Uma', '--yes'],
      ['replace', 'Uma', readIdentity(hosts.key('new')).id, '--yes'],
    ]) {
      const { code, output } = await attempt(ann, ...words);
      expect(code, output).to.equal(1);
      expect(output).to.contain('watershed ledger resume');
    }
    expect((await attempt(ann, '--csv', join(hosts.root, 'books.csv'))).code).to.equal(75);
    expect((await attempt(ann, 'resume')).code).to.equal(64);
    expect(await look(ann)).to.deep.equal({ balance: 64, asked: [] });
    await ledger(ann, 'resume', '--yes');
    newer = await payAll(ann, NEWER);
    await ledger(ann, 'refund', 'Uma', '32EUR', '--yes');
  });

  it('resubmits the entries that nothing repeats, and asks about the others with every command', async () => {
    const expected = { balance: 32 + 1 + 2 + 4 + 16, asked: [...lost.slice(0, 3), refund].sort() };
    for (const key of [bo, bo, cy]) expect(await look(key)).to.deep.equal(expected);
    expect((await ledger(bo, 'accounts')).output)
      .to.contain('payment of 4.00 for Uma')
      .and.contain('"invoice-1"')
      .and.contain('"invoice-2"');
  });

  it('stops asking about repeats', async () => {
    await ledger(bo, 'resubmit', lost[0], lost[1], refund, '--drop');
    expect(await look(bo)).to.deep.equal({ balance: 55, asked: [lost[2]] });
  });

  it('counts a second transfer once, although two operators give that answer', async () => {
    for (const key of [bo, cy]) await ledger(key, 'resubmit', lost[2]);
    expect(await look(bo)).to.deep.equal({ balance: 59, asked: [] });
    expect((await look(cy)).asked).not.to.include(lost[2]);
  });

  it('asks again if the newer entry is reversed', async () => {
    for (const id of newer.slice(0, 2)) await ledger(ann, 'reverse', id);
    expect(await look(bo)).to.deep.equal({ balance: 56, asked: [lost[0], lost[1]].sort() });
    await ledger(bo, 'resubmit', lost[0]);
    await ledger(bo, 'resubmit', lost[1], '--drop');
    expect(await look(bo)).to.deep.equal({ balance: 57, asked: [] });
  });

  it('refuses an unknown id, and to drop an entry that counts', async () => {
    for (const words of [['zzzz'], [lost[0], '--drop']])
      expect((await attempt(bo, 'resubmit', ...words)).code).to.equal(64);
  });

  it('keeps the answers across another restore, and pauses nothing once everybody has resubmitted', async () => {
    await pilot.loseAndRestore();
    for (const key of [cy, bo, ann]) await ledger(key, 'accounts');
    await pilot.untilOpen();
    await payAll(bo, ['128EUR']);
    expect(await look(bo)).to.deep.equal({ balance: 185, asked: [] });
  });
});

describe('R6.1-14: an expense that needs two signatures, while the operator who has it is away', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('is not signed again through the node’s folder, and is held back while a draft may repeat it', async () => {
    const pilot = await RestoredHost.found(hosts, 'town', 3, 2);
    const [ann, bo, cy] = pilot.keys;
    const draft = async (key: string, ...words: string[]): Promise<string> =>
      /--approve (\S+)/.exec((await pilot.operate(key, 'ledger', ...words)).output)![1];
    const approve = (key: string, code: string): Promise<Ran> =>
      pilot.operate(key, 'cluster', 'sign', '--approve', code);
    const spend = ['spend', '9EUR', 'operations', '--to', 'Net Ltd'];
    const previous = process.cwd();
    // Drafts are also saved in the working directory.
    process.chdir(hosts.root);
    try {
      await approve(bo, await draft(ann, 'tariff', '--fixed', '0EUR'));
      await pilot.backUp();
      await approve(cy, await draft(ann, ...spend));
      await pilot.loseAndRestore();
      for (const key of [ann, bo]) await pilot.operate(key, 'ledger', 'accounts');
      await must('node', 'acknowledge-restore', pilot.host.folder, '--yes');
      await pilot.operate(ann, 'ledger', 'resume', '--yes');
      const repeat = await draft(ann, ...spend);

      const signed = await cli(
        'cluster',
        'sign',
        '--folder',
        pilot.host.folder,
        '--key',
        bo,
        '--approve',
        repeat,
      );
      expect(signed.code, signed.output).to.equal(1);
      expect(signed.output).to.contain('nothing was entered');
      const { output } = await pilot.operate(cy, 'ledger', 'accounts');
      expect(output).to.contain('a restore lost the expense of 9.00');
      const dropped = await pilot.operate(
        cy,
        'ledger',
        'resubmit',
        /resubmit (\w+)`/.exec(output)![1],
        '--drop',
      );
      expect(dropped.out).to.contain('still a draft');
    } finally {
      process.chdir(previous);
    }
  });
});
