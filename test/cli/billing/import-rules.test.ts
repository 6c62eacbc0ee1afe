/** Uncertain rows and the rules file of `ledger import`, against a live gateway. */
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { RulesFile } from '../../../cli/billing/bank-rules.ts';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../../live/support/pilot.ts';
import { runCommandLine } from '../../live/support/terminal.ts';

const TODAY = new Date().toISOString().slice(0, 10);
const PLAIN = 'Date;Name;Amount;Reference';

describe('the bank import', function () {
  this.timeout(120_000);
  let folder: string;
  let rules: string;
  let federation: Federation;

  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    return ran.output.replace(/\s+/g, ' ');
  }
  /** Returns the new account's short id. */
  async function open(name: string): Promise<string> {
    const { id } = ephemeralIdentity();
    await type(`ledger subscribe ${id}`);
    await type(`ledger name ${id} "${name}"`);
    return id.slice(0, 8);
  }
  function write(header: string, ...rows: string[]): void {
    writeFileSync(join(folder, 'bank.csv'), [header, ...rows.map((row) => `${TODAY};${row}`)].join('\n'));
  }
  const run = (options: string, code = 0): Promise<string> =>
    type(`ledger import ~/bank.csv ${options}`, code);
  /** Imports the file, and checks the number of payments that the ledger gains. */
  async function enter(options: string, expected: { added: number; code?: number }): Promise<string> {
    const count = async (): Promise<number> =>
      (await type('ledger reverse --all')).split('EUR received').length;
    const before = await count();
    const output = await run(`--enter ${options}`, expected.code);
    expect((await count()) - before, output).to.equal(expected.added);
    return output;
  }
  const expectFlagged = async (reason: string, options = ''): Promise<void> => {
    expect(await enter(options, { added: 0, code: 1 })).to.contain(reason);
  };

  before(async () => {
    folder = makeFolder();
    rules = join(folder, 'operators/france/1/bank-rules.yaml');
    federation = await startFederation(pilotOf([pilotNode('france/one', 'eu/fr', ['gateway', 'index'])]), {
      folder,
    });
    await type('ledger tariff --fixed 3.50EUR');
    await open('Maria Weber');
    await open('Uma Patel');
    await until(
      async () => (await runCommandLine('ledger accounts --federation ~', folder)).code === 0,
      60_000,
    );
  });
  afterEach(() => rmSync(rules, { force: true }));
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('enters nothing under an unknown column, and needs no options once the bank is confirmed', async () => {
    const header = 'Date;Name;Amount;D/K;Code';
    write(header, 'Uma Patel;1;K;MK', 'Maria Weber;850;D;MK');
    await expectFlagged('D/K not read "K", "D"');
    await expectFlagged('not confirmed', '--assign "2=Uma Patel"');
    expect(await run('--confirm-columns')).to.contain('may mean outgoing');
    await expectFlagged('unknown direction', '--direction-column D/K');
    await run('--direction-column D/K --incoming K --confirm-columns');
    expect(await enter('--skip 3', { added: 1 })).to.contain('Columns not read: "Code"');
    await run('--accept 3', 64);
    write(`${header};Storno`, 'Uma Patel;2;K;MK;1');
    await expectFlagged('not confirmed');
  });

  it('does not take the holder of the bank account for the payer', async () => {
    write('Date;Nom;Montant;Nom contrepartie', 'WEBER MARIA;3;PATEL UMA', 'WEBER MARIA;40;COMMUNE');
    await expectFlagged('not confirmed');
    expect(await run('--confirm-columns', 64)).to.contain('holder');
    expect(await enter('--name-column 4 --confirm-columns --skip 3', { added: 1 })).to.contain(
      '(Uma Patel) from "PATEL UMA"',
    );
    write('Date;Nom;Montant', 'WEBER MARIA;41');
    await expectFlagged('is not the payer');
  });

  it('flags a grant whose text names a member, until its payer is remembered as a stranger', async () => {
    write(PLAIN, 'Town;2000;Grant for Maria Weber');
    await expectFlagged('from "Town", text "Grant for Maria Weber" - only the text names');
    await run('--skip 2 --remember 2');
    await enter('', { added: 0 });
    await run('--accept 2', 64);
    write(PLAIN, `Town;4;${await open('Library')}`, 'Maria Weber;4');
    expect(await run('--skip 3 --remember 3', 64)).to.contain('pays for a member');
    await enter('', { added: 2 });
  });

  it('flags a row that may be a second equal payment, unless more rows show that the files overlap', async () => {
    write(PLAIN, 'Maria Weber;61', 'Uma Patel;62');
    await enter('', { added: 2 });
    write(PLAIN, 'Maria Weber;61', 'Uma Patel;63');
    expect(await enter('', { added: 1, code: 1 })).to.contain('may be a second payment');
    await type(`ledger pay "Maria Weber" 61EUR --on ${TODAY}`);
    write(PLAIN, 'Maria Weber;61', 'Uma Patel;62', 'Uma Patel;63', 'Uma Patel;64');
    await enter('', { added: 1 });
  });

  it('flags a payment from long before the account opened', async () => {
    write(`${PLAIN}\n2015-01-05;Maria Weber;500`);
    await expectFlagged('long before');
  });

  it('flags a returned debit with the entry to reverse, and holds back a payment in the same file', async () => {
    write(PLAIN, 'Maria Weber;5');
    await enter('', { added: 1 });
    write(PLAIN, 'Bank;-5;Return Maria Weber');
    await type(/ledger reverse \w{8}/.exec(await enter('', { added: 0, code: 1 }))![0]);
    await expectFlagged('already reversed');
    write('Date;Name;Credit;Debit', 'Maria Weber;6;', 'Maria Weber;6;', 'Maria Weber;;6', 'Maria Weber;;6');
    await expectFlagged('line 4 may return this payment');
  });

  it('remembers a payer on request, until another member resembles it', async () => {
    write(PLAIN, 'U. Patel;7');
    await enter('--accept 2', { added: 1 });
    write(PLAIN, 'U. Patel;8');
    await expectFlagged('only resembles');
    await run('--remember 2', 64);
    await run('--accept 2 --remember 2');
    write(PLAIN, 'U PATEL;9');
    await enter('', { added: 1 });
    await open('Umar Patel');
    write(PLAIN, 'U. Patel;10');
    await expectFlagged('accounts have changed');
    await run('--assign "2=Uma Patel" --remember 2');
    await enter('', { added: 1 });
  });

  it('enters no row again for an operator with other rules', async () => {
    write(PLAIN, 'Maria Weber;11');
    await run('--rules ~/other.yaml', 64);
    await run('--rules ~/other.yaml --assign "2=Uma Patel" --remember 2');
    await enter('--rules ~/other.yaml', { added: 1 });
    await expectFlagged('may repeat');
  });

  it('flags payments to a closed account, and does not repeat its rows for a new one', async () => {
    const old = await open('Bo Berg');
    write(PLAIN, 'Bo Berg;12', 'Berg Ltd;13');
    await enter(`--assign 3=${old} --remember 3`, { added: 2 });
    await type(`ledger pay ${old} 15EUR`);
    await type(`ledger subscribe ${old} --end`);
    for (const row of ['Bo Berg;14', 'Berg Ltd;14', `Someone;14;${old}`]) {
      write(PLAIN, row);
      await expectFlagged('is closed');
    }
    await expectFlagged('is closed', `--assign 2=${old}`);
    const next = await open('Bo Berg');
    write(PLAIN, 'Bo Berg;12');
    expect(await enter('', { added: 0 })).to.contain('Already imported');
    write(PLAIN, 'Bo Berg;14', 'Bo Berg;12', 'Bo Berg;15');
    expect(await enter(`--assign 2=${next} --remember 2`, { added: 1, code: 1 })).to.contain(`14.00 ${next}`);
  });

  it('credits a replaced account nothing, and its successor only new payments', async () => {
    const old = await open('Kim Roth');
    const { id } = ephemeralIdentity();
    write(PLAIN, 'Kim Roth;20');
    await enter('', { added: 1 });
    await type(`ledger pay ${old} 21EUR`);
    await type(`ledger replace ${old} ${id}`);
    write(PLAIN, 'Kim Roth;20', 'Kim Roth;21', `Kim Roth;22;${old}`, 'Kim Roth;23');
    expect(await enter('', { added: 1, code: 1 })).to.contain(`23.00 ${id.slice(0, 8)}`);
  });

  it('suggests no reversal for a refund that the ledger has', async () => {
    const id = await open('Eva Lind');
    write(PLAIN, 'Eva Lind;24', 'Eva Lind;24');
    await enter('', { added: 2 });
    await type(`ledger refund ${id} 24EUR`);
    write(PLAIN, 'Eva Lind;-24');
    expect(await run(''))
      .to.contain('equals the refund')
      .and.not.contain('ledger reverse');
  });

  it('keeps comments and unusual values in a private rules file', () => {
    const bank = { columns: { 'a: #b': 'date', '1': 'amount' } as const, completed: ['', 'no'] };
    const payer = { payer: "*O'Neil: #1", account: '0012e456' };
    for (const rule of [bank, payer, payer]) {
      const file = new RulesFile(rules);
      file.set(rule);
      file.save();
    }
    expect(new RulesFile(rules)).to.deep.include({ banks: [bank], payers: [payer] });
    expect(readFileSync(rules, 'utf8')).to.match(/^# Confirmed/);
    expect(statSync(rules).mode & 0o077).to.equal(0);
  });

  it('refuses a rules file with a mistake, and names the line', async () => {
    write(PLAIN, 'Maria Weber;16');
    for (const text of [
      'banks:\n- columns:\n    D/K: directon',
      'payers:\n- payer: A\n  account: Ann',
      'payers:\n- {payer: A, account: none}\n- {payer: a., account: 12345678}',
      'payers:\n- payer: A\n  payer: B',
    ]) {
      writeFileSync(rules, text);
      expect(await enter('', { added: 0, code: 64 })).to.contain('line 3');
    }
  });

  it("reads the guide's rules file", async () => {
    const page = readFileSync(new URL('../../../docs/guides/bank-import.md', import.meta.url), 'utf8');
    writeFileSync(rules, /^banks:[^`]+/m.exec(page)![0]);
    write('Date;Beneficiary;Details;Amount;D/K;Code', 'Maria Weber;;17;K;MK', 'Town Hall;;18;K;MK');
    await enter('', { added: 1 });
  });
});
