/** Documents that waited for signatures under 0.6.0, in files and on the board, can be completed after the upgrade. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_6 } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

describe('the waiting documents of 0.6.0', function () {
  this.timeout(240_000);
  const pilot = new Pilot();
  const SECOND = '--key second';
  let paris: PilotNode;
  const type = async (line: string): Promise<string> =>
    (await eventually(line, () => paris.release.must(line, pilot.at(paris)))).output;
  const codeIn = (output: string): string => /--approve (\S+)/.exec(output)![1];
  let user: string, boardCode: string, exportedCode: string;

  before(async () => {
    paris = await pilot.init(RELEASE_0_6, 'paris', '--region eu/fr --roles gateway,index');
    const lyon = await pilot.init(RELEASE_0_6, 'lyon', '--region eu/fr --roles index');
    const old = async (line: string): Promise<string> => (await RELEASE_0_6.must(line, pilot)).output;
    for (const key of ['operator', 'second']) await old(`cluster key ${key}`);
    await old('cluster found paris --name town --region eu --threshold 2 --operators operator second');
    const invitation = async (): Promise<string> =>
      (await RELEASE_0_6.must('cluster invite paris', pilot)).out.trim();
    for (const node of [paris, lyon]) {
      if (node === lyon) await old(`node join lyon "${await invitation()}"`);
      const code = codeIn(await old('cluster sign --folder paris'));
      for (const key of ['operator', 'second'])
        await old(`cluster sign --folder paris --key ${key} --approve ${code}`);
      await pilot.start(node);
    }
    user = (await RELEASE_0_6.must('pod key', pilot.at(paris))).out.trim();
    for (const line of [
      'ledger tariff --fixed 0EUR --out tariff.json',
      `ledger sign tariff.json ${SECOND}`,
      `ledger subscribe ${user}`,
      `ledger pay ${user} 50EUR`,
      `ledger refund ${user} 30EUR --out refund.json`,
      `ledger refund ${user} 40EUR --out twin.json`,
      'charter charter.json --validator paris --validator lyon',
    ])
      await type(line);
    copyFileSync(join(pilot.cwd, 'charter.json'), join(pilot.cwd, 'copy.json'));
    await type('charter charter.json --sign');
    await type(`charter copy.json --sign ${SECOND}`);
    boardCode = codeIn(await type('ledger spend 4EUR operations --to Power'));
    exportedCode = codeIn(await type('ledger spend 5EUR operations --to Water'));
    await type('cluster sign --export board.json');
    for (const node of [paris, lyon]) await node.daemon!.stop();
    for (const node of [paris, lyon]) node.release = CURRENT;
    await Promise.all([paris, lyon].map((node) => pilot.start(node)));
  });
  after(() => pilot.close());

  it('include a draft on the board, and one in an exported board', async () => {
    expect(await type(`cluster sign --approve ${boardCode} ${SECOND}`)).to.contain('in the ledger');
    await CURRENT.must(`cluster sign board.json --approve ${exportedCode} ${SECOND}`, pilot);
    await CURRENT.must('cluster sign board.json --folder paris', pilot);
    expect(await type('ledger reverse'))
      .to.contain('paid to Power')
      .and.contain('paid to Water');
  });

  it('include the file of a refund, whose second draft is then refused', async () => {
    expect(await type('ledger sign refund.json')).to.contain('already signed');
    expect(await type(`ledger sign refund.json ${SECOND}`)).to.contain('Entered in town');
    const twin = await CURRENT.run(`ledger sign twin.json ${SECOND}`, pilot.at(paris));
    expect(twin.output).to.contain('another refund or transfer');
    expect(twin.code).to.equal(1);
    expect(await type('ledger accounts')).to.contain('20.00');
  });

  it('include the signed copies of a charter', async () => {
    expect(await type('charter charter.json copy.json')).to.contain('The charter is in force');
  });
});
