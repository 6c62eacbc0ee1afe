import { expect } from 'chai';
import { cli, Hosts, must } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

describe('a notice that a restored cluster has lost', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  const home = process.cwd();
  // Ledger commands write their files to the current folder.
  before(() => process.chdir(hosts.root));
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });

  it('gets a new draft and fresh signatures if an operator is missing, although its old file remains', async () => {
    const pilot = await RestoredHost.found(hosts, 'town', 3, 2);
    const [ann, bob] = pilot.keys as [string, string];
    const uma = await pilot.subscribe(hosts.key('uma'));
    await pilot.operate(ann, 'ledger', 'subscribe', uma, '--end', '--yes');
    await pilot.backUp();
    const notify = async (key: string): Promise<string> =>
      (await pilot.operate(key, 'ledger', 'notice', uma, '--reason', 'closed', '--yes')).output;
    const [, oldFile] = /ledger sign (\S+)/.exec(await notify(ann))!;
    expect(await notify(bob)).to.contain('Entered in town');

    await pilot.loseAndRestore();
    await must('node', 'acknowledge-restore', pilot.host.folder, '--yes');
    await pilot.untilOpen();
    const refused = await cli('ledger', 'sign', oldFile!, '--yes', '--key', bob, ...pilot.host.gateway);
    expect(refused.output).to.contain('sign it again');
    expect(refused.code).to.equal(1);
    expect(await notify(ann))
      .to.contain('1 more operator must sign')
      .and.not.contain(oldFile);
    expect(await notify(bob)).to.contain('Entered in town');
  });
});
