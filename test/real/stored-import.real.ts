/** Imports a bank statement with release 0.4.0, upgrades the node, and imports the statement again. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ephemeralIdentity } from '../../live/base/identity.ts';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_4 } from '../compat/release.ts';

describe('a bank statement that 0.4.0 imported', function () {
  this.timeout(600_000);
  let pilot: Pilot;
  before(() => {
    pilot = new Pilot();
  });
  after(() => pilot.close());

  it('is not entered again, even if other columns and rules now give other members', async () => {
    const node = await pilot.init(RELEASE_0_4, 'paris', '--region eu/fr --roles gateway,index');
    await pilot.found(node, 'europe');
    const shell = pilot.at(node);
    await RELEASE_0_4.must('ledger tariff --fixed 3EUR', shell);
    for (const name of ['Maria Weber', 'Uma Patel']) {
      const { id } = ephemeralIdentity();
      await RELEASE_0_4.must(`ledger subscribe ${id}`, shell);
      await RELEASE_0_4.must(`ledger name ${id} "${name}"`, shell);
    }
    const rows = [
      'Maria Weber;1;;K;Maria Weber',
      'Maria Weber;1;;K;Maria Weber',
      'U. Patel;2;;K;U. Patel',
      'Town;2000;Grant for Maria Weber;K;Town',
      'Maria Weber;3;;K;Uma Patel',
      'Maria Weber;850;;D;Maria Weber',
    ].map((row) => `${new Date().toISOString().slice(0, 10)};${row}`);
    writeFileSync(join(pilot.cwd, 'bank.csv'), ['Date;Name;Amount;Text;D/K;Party', ...rows].join('\n'));
    const command = 'ledger import bank.csv --enter --accept 4';
    expect((await RELEASE_0_4.must(command, shell)).output).to.contain('Entered 6 new');

    await node.daemon!.stop('SIGTERM');
    node.release = CURRENT;
    await pilot.start(node);
    expect((await CURRENT.must(command, shell)).output)
      .to.match(/worth checking: line 5 .* line 7 .* Already imported: lines 2-4, 6/)
      .and.contain('Entered 0 new');
    const rules = '--name-column Party --direction-column D/K --incoming K --confirm-columns --remember 4';
    expect((await CURRENT.run(`${command} ${rules}`, shell)).output)
      .to.match(/line 6 .* may repeat .* line 7 .* imported as that payment/)
      .and.contain('Entered 0 new');
  });
});
