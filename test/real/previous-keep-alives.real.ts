import { expect } from 'chai';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_5 } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';
import { answer, ScriptedServer } from '../live/upstream/scripted-server.ts';

describe('a compute node with several jobs that outlast the keep-alive timeout', function () {
  this.timeout(600_000);
  let pilot: Pilot;
  let upstream: ScriptedServer;

  beforeEach(async () => {
    pilot = new Pilot();
    upstream = await ScriptedServer.start((...call) => setTimeout(() => answer('Rain.')(...call), 5_000));
  });

  afterEach(async () => {
    await pilot.close();
    await upstream.stop();
  });

  for (const [name, release] of Object.entries({ 'this release': CURRENT, '0.5.0': RELEASE_0_5 }))
    it(`keeps them all alive at a gateway of ${name}`, async () => {
      const front = await pilot.init(
        release,
        'front',
        '--region eu/fr --roles gateway,index --model test/chat=remote',
      );
      const back = await pilot.init(CURRENT, 'back', '--region eu/fr --roles compute');
      appendFileSync(
        join(pilot.cwd, 'back/node.yaml'),
        `\nupstreams: [{ model: test/chat, url: "${upstream.url}" }]\n`,
      );
      await pilot.found(front, 'europe');
      await pilot.admit(back, front);
      await pilot.openAccount(release, front);
      const client = await pilot.connect(release, front);
      await eventually('three answers', async () => {
        const replies = await Promise.all(
          ['a', 'b', 'c'].map((text) => client.ask({ model: 'test/chat', text })),
        );
        for (const reply of replies) expect(reply).to.have.nested.property('answer.text', 'Rain.');
      });
    });
});
