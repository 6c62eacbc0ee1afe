import { expect } from 'chai';
import { cli, Hosts, must, type Ran } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

/** Each amount is a power of two, so a balance shows how often each payment counts. */
const LOST = [
  '1EUR --reference one',
  '2EUR --reference x --on 2020-01-04',
  '4EUR --reference invoice-1',
  '8EUR --on 2020-01-01',
];
/** An exact repeat, a repeat without the date, a second transfer on the same day, and the next month's payment. */
const NEWER = ['1EUR --reference one', '2EUR', '4EUR --reference invoice-2', '8EUR --on 2020-02-01'];

describe('R6.1-14: payments that are entered while the operators who have the lost ones are away', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  let pilot: RestoredHost;
  let ann: string;
  let bo: string;
  let cy: string;
  let lost: string[];
  let newer: string[];
  after(() => hosts.close());

  const ledger = (key: string, ...words: string[]): Promise<Ran> => pilot.operate(key, 'ledger', ...words);

  async function payAll(key: string, payments: readonly string[]): Promise<string[]> {
    const ids: string[] = [];
    for (const words of payments)
      ids.push(
        /ledger reverse (\w+)/.exec((await ledger(key, 'pay', 'Uma', ...words.split(' '))).output)![1],
      );
    return ids;
  }

  /** Returns the balance in euros, and the lost entries about which the command asks. */
  async function look(key: string): Promise<{ balance: number; asked: string[] }> {
    const { out, output } = await ledger(key, 'accounts', '--json');
    const asked = [...output.matchAll(/resubmit (\w+)`\. If (?:it|not)/g)].map(([, id]) => id);
    return { balance: JSON.parse(out).accounts[0].balanceMicros / 1e6, asked: asked.sort() };
  }

  before(async () => {
    pilot = await RestoredHost.found(hosts, 'town', 3);
    [ann, bo, cy] = pilot.keys;
    await ledger(ann, 'tariff', '--fixed', '0EUR');
    await ledger(ann, 'name', await pilot.subscribe(hosts.key('uma')), 'Uma');
    await pilot.backUp();
    lost = await payAll(bo, LOST);
    await ledger(cy, 'accounts');
    await pilot.loseAndRestore();
    await ledger(ann, 'accounts');
    await must('node', 'acknowledge-restore', pilot.host.folder, '--yes');
    newer = await payAll(ann, NEWER);
  });

  it('counts the clear cases, and asks about the others with every command', async () => {
    const expected = { balance: 1 + 2 + 4 + 16, asked: [lost[1], lost[2]].sort() };
    for (const key of [bo, bo, cy]) expect(await look(key)).to.deep.equal(expected);
    expect((await ledger(bo, 'accounts')).output)
      .to.contain('payment of 4.00 for Uma')
      .and.contain('"invoice-1"')
      .and.contain('"invoice-2"');
  });

  it('counts a second transfer once, although two operators give that answer', async () => {
    for (const key of [bo, cy]) await ledger(key, 'resubmit', lost[2]);
    for (const key of [bo, cy]) expect(await look(key)).to.deep.equal({ balance: 27, asked: [lost[1]] });
  });

  it('stops asking about a repeat', async () => {
    await ledger(bo, 'resubmit', lost[1], '--drop');
    expect(await look(bo)).to.deep.equal({ balance: 27, asked: [] });
  });

  it('asks again if the newer entry is reversed', async () => {
    for (const id of newer.slice(0, 2)) await ledger(ann, 'reverse', id);
    expect(await look(bo)).to.deep.equal({ balance: 24, asked: [lost[0], lost[1]].sort() });
    await ledger(bo, 'resubmit', lost[0]);
    await ledger(bo, 'resubmit', lost[1], '--drop');
    expect(await look(bo)).to.deep.equal({ balance: 25, asked: [] });
  });

  it('refuses an unknown id, and to drop an entry that counts', async () => {
    for (const words of [['zzzz'], [lost[0], '--drop']])
      expect((await cli('ledger', 'resubmit', ...words, '--key', bo, ...pilot.host.gateway)).code).to.equal(
        64,
      );
  });

  it('keeps the answers across another restore', async () => {
    await pilot.loseAndRestore();
    for (const key of [cy, bo, ann]) await ledger(key, 'accounts');
    await pilot.untilOpen();
    expect(await look(bo)).to.deep.equal({ balance: 25, asked: [] });
  });
});
