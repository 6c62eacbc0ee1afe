/** A treasurer's commands, against three gateways, so that none stores every account. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls, type GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { describeFirstFees, readVoucherTerms, redeemVoucher } from '../../../live/client/vouchers.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../../live/support/pilot.ts';
import { runCommandLine } from '../../live/support/terminal.ts';

const NOW_MS = Date.now();
const daysAgo = (days: number): string => new Date(NOW_MS - days * 864e5).toISOString().slice(0, 10);

describe('the treasurer', function () {
  this.timeout(120_000);
  const ann = ephemeralIdentity();
  const zoe = ephemeralIdentity();
  let folder: string;
  let federation: Federation;

  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    return ran.output.replace(/\s+/g, ' ');
  }
  const invite = async (words: string): Promise<string> =>
    /http\S+/.exec(await type(`ledger invite ${words}`))![0];
  const redeem = (link: string, key = ephemeralIdentity(), url = new URL(link).origin): Promise<string> =>
    redeemVoucher(key, url, link).then(
      () => 'open',
      (error: GatewayRefused) => error.code,
    );
  function load(rows: string[], options = '--enter', code = 0): Promise<string> {
    writeFileSync(join(folder, 'bank.csv'), ['Date;Name;Amount;Reference', ...rows].join('\r\n'), 'latin1');
    return type(`ledger import ~/bank.csv ${options}`, code);
  }

  before(async () => {
    folder = makeFolder();
    const nodes = ['one', 'two', 'three'].map((name) =>
      pilotNode(`france/${name}`, 'eu/fr', ['gateway', 'index']),
    );
    federation = await startFederation(pilotOf(nodes), { folder });
    await type('ledger tariff --fixed 3.50EUR');
    await type(`ledger subscribe ${ann.id}`);
    await type(`ledger name ${ann.id} "Ann Lee"`);
    expect(await redeem(await invite('"Zoë Müller"'), zoe)).to.equal('open');
    await until(
      async () => (await runCommandLine('ledger accounts --federation ~', folder)).code === 0,
      60_000,
    );
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('lists accounts by name, also as of the end of a day', async () => {
    await type('ledger pay "ann lee" 10EUR --on 2020-01-20T18:00');
    expect(await type('ledger accounts')).to.match(/Ann Lee \w+ open 6.50 0.00 Zoë Müller \w+ open -3.50/);
    const asOf = async (day: string) =>
      JSON.parse(await type(`ledger accounts --json --as-of ${day}`)).accounts;
    expect(await asOf('2020-01-19')).to.deep.equal([]);
    expect((await asOf('2020-01-20'))[0]).to.include({ id: ann.id, balanceMicros: 10e6 });
    await type('ledger --csv ~/books.csv --names');
    expect(readFileSync(join(folder, 'books-accounts.csv'), 'utf8')).to.contain(',EUR,Ann Lee\n');
    await type('ledger accounts --csv ~/list.csv --excel');
    expect(readFileSync(join(folder, 'list.csv'), 'utf8')).to.contain(';Ann Lee;open;6,5;0;EUR;false');
  });

  it('imports identical rows twice, but overlapping and reversed rows once', async () => {
    const row = `${daysAgo(9).split('-').reverse().join('.')};MÜLLER, Zoë;3,50;DE02120300 secret`;
    expect(await load([row, row], '')).to.contain('Preview: 2 new payments');
    expect(await load([row])).to.contain('Entered 1 new');
    const resaved = [
      `${daysAgo(8)};Ann Lee;1`,
      `${daysAgo(9)};Zoe Mueller;3.5`,
      `${daysAgo(9)};Zoe Mueller;3.5`,
    ];
    expect(await load(resaved, '--enter --node france/two')).to.contain('Entered 2 new payments, 4.50');
    const entries = await type('ledger reverse');
    expect(entries).to.not.match(/DE02|secret/);
    await type(`ledger reverse ${/(\w{8}) 3.50 EUR received/.exec(entries)![1]}`);
    expect(await load([row, row]))
      .to.contain('then reversed')
      .and.contain('Entered 0 new');
  });

  it('flags a match with a manual entry until it is skipped or accepted', async () => {
    const rows = ['2020-01-02;Ann Lee;10', '2020-01-02;Ann Lee;10'];
    expect(await load(rows, '--enter', 1))
      .to.contain('manual entry')
      .and.contain('Entered 0 new');
    expect(await load(rows, '--enter --skip 2 --accept 3')).to.contain('Entered 1 new');
    expect(await load(rows, '--enter --accept 3', 1)).to.contain('Entered 0 new');
    await load(rows, '--skip 9', 64);
  });

  it('does not enter an assigned row again for its payer', async () => {
    const rows = [`${daysAgo(5)};Ann Lee;7`];
    for (const count of [1, 0])
      expect(await load(rows, '--enter --assign "2=Zoe Muller"')).to.contain(`Entered ${count} new`);
    expect(await load(rows, '--enter', 1))
      .to.contain('imported for')
      .and.contain('Entered 0 new');
  });

  it('withdraws a link through another gateway, and cannot withdraw a used one', async () => {
    const link = await invite('Uma --node france/three');
    const terms = await readVoucherTerms(ephemeralIdentity(), new URL(link).origin, link);
    expect(describeFirstFees({ ...terms, wallUs: Date.UTC(2100, 11, 31) * 1_000 })).to.contain(
      '3.50 EUR at once, and the next fee is 3.50 EUR on 2101-01-01',
    );
    for (const word of ['uma', link])
      expect(await type(`ledger withdraw ${word}`)).to.contain('is withdrawn');
    const codes = await Promise.all(federation.nodes.map(({ url }) => redeem(link, undefined, url)));
    expect(codes).to.have.members(['VOUCHER_INVALID', 'VOUCHER_INVALID', 'VOUCHER_WITHDRAWN']);
    expect(await type('ledger invitations')).to.match(/Müller \w+ used \w+ Uma \w+ withdrawn/);
    expect(await type('ledger withdraw "Zoë Müller"', 1)).to.contain('--end');
  });

  it('shows no name to a member, a stranger or an anonymous caller', async () => {
    const urls = federation.nodes.map(({ url }) => url);
    const ledger = '/v1/ledger?asOfUs=1';
    const answers = [await (await fetch(urls[0] + ledger)).text()];
    for (const [key, path] of [
      [ephemeralIdentity(), ledger],
      [ann, ledger],
      [ann, '/v1/receipts'],
    ] as const)
      answers.push(
        Buffer.from(
          await new GatewayCalls(key, urls).ask({ method: 'GET', path, patienceMs: 9_000 }),
        ).toString(),
      );
    for (const answer of answers)
      expect(answer)
        .to.contain('tariffs')
        .and.not.match(/Ann Lee|Müller|"(Uma|memos|charges)"/);
  });

  it('closes an account by name, which no link reopens, and refuses an ambiguous name', async () => {
    await type('ledger subscribe "Ann Lee" --end');
    expect(await redeem(await invite('Bo'), ann)).to.equal('ACCOUNT_CLOSED');
    expect(await type('ledger accounts')).to.match(/Ann Lee \w+ closed/);
    await type('ledger name "Zoë Müller" "Ann Lee"');
    expect(await type('ledger pay "Ann Lee" 1EUR', 64)).to.contain('several accounts');
    expect(await load(['2020-09-01;LEE ANN;2'], '--enter', 1)).to.contain('ambiguous');
  });

  it('proposes a tariff only for a date that the vote and the notice can meet', async () => {
    await type('charter ~/charter.json --ballot 40d');
    await type('charter ~/charter.json --sign');
    const soon = new Date(Date.now() + 69 * 864e5).toISOString();
    expect(await type(`ledger tariff --fixed 3.60EUR --from ${soon}`, 64)).to.contain('the vote takes');
    const [, start] = /Tariff from (\S+)/.exec(await type('ledger tariff --fixed 3.60EUR'))!;
    expect(Date.parse(start)).to.be.above(Date.parse(soon));
    expect(await type('decisions')).to.contain(`from ${start} 00:00 UTC`);
  });
});
