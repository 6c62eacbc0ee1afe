import { expect } from 'chai';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_2 } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

const MODEL = 'watershed/hashed-ngrams-v1';

describe(`a compute node of ${RELEASE_0_2.version}`, function () {
  this.timeout(300_000);
  let pilot: Pilot;
  before(() => void (pilot = new Pilot()));
  after(() => pilot.close());

  it('serves a request to which an upgraded gateway gave ten minutes', async () => {
    const front = await pilot.init(
      CURRENT,
      'front',
      `--region eu/fr --roles gateway,index --model ${MODEL}=remote`,
    );
    const worker = await pilot.init(
      RELEASE_0_2,
      'worker',
      `--region eu/fr --roles compute --model ${MODEL}=built-in`,
    );
    await pilot.found(front, 'europe');
    await pilot.admit(worker, front);
    await pilot.openAccount(CURRENT, front);
    const client = await pilot.connect(CURRENT, front);
    await eventually('an answer', async () => {
      expect(await client.ask({ model: MODEL, text: 'river', deadlineMs: 600_000 })).to.have.property(
        'receipt',
      );
    });
  });
});
