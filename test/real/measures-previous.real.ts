import { expect } from 'chai';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_4, RELEASE_0_5 } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

describe('the measures of this client in a cluster of 0.5.0 and 0.4.0', function () {
  this.timeout(600_000);
  let pilot: Pilot;
  before(() => (pilot = new Pilot()));
  after(() => pilot.close());

  it('refunds and erasures are refused, and a lock names the node, which enforces it after its upgrade', async () => {
    const roles = '--region eu/fr --roles gateway,index,pod-host';
    const paris = await pilot.init(RELEASE_0_5, 'paris', roles);
    const lyon = await pilot.init(RELEASE_0_4, 'lyon', roles);
    await pilot.found(paris, 'europe');
    await pilot.openAccount(CURRENT, paris);
    await pilot.admit(lyon, paris);
    const id = (await CURRENT.must('pod key', pilot.at(paris))).out.trim();
    const expectOutcome = (line: string, code: number, text: RegExp, gateway = paris) =>
      eventually(line, async () => {
        const ran = await CURRENT.run(line, pilot.at(gateway));
        expect(ran.output.replace(/\s+/g, ' ')).to.match(text);
        expect(ran.code).to.equal(code);
      });

    await expectOutcome(`ledger lock ${id} --reason theft`, 75, /until they are upgraded: \S*lyon/);
    for (const line of [`refund ${id}`, `notice ${id} --reason gone`, `erase ${id}`])
      await expectOutcome(`ledger ${line}`, 1, /first upgrade \S*lyon/);
    await eventually('the old client', () => RELEASE_0_4.must('ledger accounts', pilot.at(paris)));

    for (const { daemon } of [paris, lyon]) await daemon!.stop('SIGKILL');
    lyon.daemon = CURRENT.start('node start lyon', pilot);
    await expectOutcome('account', 1, /ACCOUNT_LOCKED.*theft/, lyon);
  });
});
