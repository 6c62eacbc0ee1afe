/** An operator of a live cluster makes mistakes, repeats commands, and proposes a tariff. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

describe('corrections and repeats in a live ledger', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann')).id;
  let federation: Federation;
  /** The commands that reverse the tariffs that have not begun. */
  const announced: string[] = [];

  before(async () => {
    federation = await startFederation(pilotOf([pilotNode('france/one', 'eu/fr', ['gateway', 'index'])]), {
      folder,
    });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    return ran.output;
  }

  /** The command that the answer to an entry suggests for undoing it. */
  const undoOf = (output: string): string => /ledger reverse [0-9a-f]{8}/.exec(output)![0];

  it('replaces a mistyped first tariff', async () => {
    await type(undoOf(await type('ledger tariff --fixed 0.35EUR')));
    expect(await type('ledger tariff --fixed 3.50EUR')).to.contain('Entered in france');
  });

  it('says that a repeated command is known, and enters nothing twice', async () => {
    const year = new Date().getUTCFullYear() + 2;
    const ben = openIdentity(join(folder, 'ben')).id;
    const lines: [string, number][] = [
      ['ledger tariff --fixed 3.60EUR', 0],
      [`ledger tariff --fixed 3.70EUR --from ${year}-01-01`, 0],
      [`ledger subscribe ${ann}`, 0],
      [`ledger subscribe ${ann} --end --until ${year}-01-01`, 0],
      [`ledger subscribe ${ben} --prepaid 5`, 0],
      [`ledger subscribe ${ben} --end`, 0],
      [`ledger pay ${ann} 10EUR --on 2020-01-01`, 64],
      ['ledger spend 1EUR jobs --to Berthe --on 2020-01-02', 64],
    ];
    for (const [line, code] of lines) {
      const first = await type(line);
      if (line.includes('tariff')) announced.push(undoOf(first));
      expect(await type(line, code), line)
        .to.contain(`as ${undoOf(first).slice(-8)}`)
        .and.match(/already entered/i);
    }
    expect((await type('ledger reverse')).match(/\b[0-9a-f]{8} {2}/g)).to.have.length(2 + lines.length);
  });

  it('reverses a payment once, and keeps both entries in the journal', async () => {
    const pay = `ledger pay ${ann} 350.25EUR --on 2020-01-03 --reference a;b`;
    const undo = undoOf(await type(pay));
    expect(await type(`${undo} --reason typo`)).to.match(/Reversal of entry .* 350\.25 EUR received from/);
    expect(await type(undo)).to.contain('Already entered');
    expect(await type(pay, 64)).to.contain('and then reversed');
    expect(await type('ledger reverse 0123456789', 64)).to.contain('no entry has the id');
    expect(await type('account --owner ~/ann')).to.match(/balance +6\.50 EUR/);
    expect(await type('ledger')).to.match(/cash +10\.00 +1\.00 +9\.00/);
    await type('ledger --csv ~/plain.csv');
    expect(readFileSync(join(folder, 'plain.csv'), 'utf8')).to.match(
      /,a;b,cash,350\.25,,EUR,[^]*UTC: typo,cash,,350\.25,EUR,/,
    );
    await type('ledger --csv ~/excel.csv --excel');
    expect(readFileSync(join(folder, 'excel.csv'), 'utf8')).to.contain(';"a;b";cash;350,25;;EUR;');
    expect(readFileSync(join(folder, 'excel-accounts.csv'), 'utf8')).to.contain(
      '\ncash;360,25;351,25;9;EUR\n',
    );
  });

  it('shows voters the old and new prices of a tariff, which is proposed once', async () => {
    for (const undo of announced.reverse()) await type(undo);
    await type('charter ~/charter.json --ballot 1h');
    await type('charter ~/charter.json --sign');
    const propose = `ledger tariff --fixed 3.77EUR --from ${new Date().getUTCFullYear() + 3}-01-01`;
    await type(propose);
    expect(await type(propose)).to.contain('Already proposed');
    const shown = await type('decisions');
    expect(shown, shown).to.match(
      /-01-01 00:00 UTC.* new: 3\.77 EUR a month same: 20 answers .* old: 3\.50 EUR a month/,
    );
    expect(shown.match(/proposed by/g)).to.have.length(1);
  });

  it('recognises a repeated entry whose accents are encoded differently', async () => {
    for (const line of [
      `ledger pay ${ann} 2EUR --on 2020-02-01 --reference café`,
      'ledger spend 1EUR jobs --on 2020-02-01 --to Zoé',
    ]) {
      const first = await type(line.normalize('NFC'));
      expect(await type(line.normalize('NFD'), 64)).to.contain('already entered');
      await type(undoOf(first));
    }
  });
});
