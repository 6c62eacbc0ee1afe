import { expect } from 'chai';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_5 } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

describe('R8.2-12: a sole operator loses the validator during an upgrade from 0.5.0', function () {
  this.timeout(300_000);
  const pilot = new Pilot();
  after(() => pilot.close());

  it('continues the log only once the remaining nodes are upgraded, and earlier clients can still vote', async () => {
    const options = '--roles gateway,index --region eu/fr';
    const lost = await pilot.init(RELEASE_0_5, 'lost', options);
    const old = await pilot.init(RELEASE_0_5, 'old', options);
    const fresh = await pilot.init(CURRENT, 'fresh', options);
    await pilot.found(lost, 'town');
    for (const node of [old, fresh]) await pilot.admit(node, lost);
    const shell = pilot.at(fresh);
    await CURRENT.must('charter charter.json --ballot 15s --validator lost', shell);
    await CURRENT.must('charter charter.json --sign', shell);
    await lost.daemon!.stop('SIGKILL');

    const refused = await CURRENT.run('appoint fresh --recover', shell);
    expect(refused.output).to.contain('upgrade town/old');
    expect(refused.code).to.equal(1);
    await old.daemon!.stop();
    old.release = CURRENT;
    await pilot.start(old);
    expect((await CURRENT.must('appoint fresh --recover', shell)).output).to.contain('Decision 1 continues');

    await RELEASE_0_5.must('propose Retries --set retries=5', shell);
    await RELEASE_0_5.must('vote Retries yes', shell);
    await eventually('the count', async () =>
      /passed Retries/.test((await CURRENT.must('decisions', pilot.at(old))).output),
    );
    await RELEASE_0_5.must('decisions --export log.json', shell);
    await CURRENT.must('decisions --verify log.json', shell);
    expect((await RELEASE_0_5.run('decisions --verify log.json', shell)).output).to.contain(
      'decision 1 is invalid',
    );
  });
});
