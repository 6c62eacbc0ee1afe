import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { eventually, Hosts, must, peer } from '../hosts.ts';
import { embedWithKey } from '../support/embedding.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';

describe('a peered cluster whose compute node is down', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  let upstream: ScriptedServer;
  before(async () => (upstream = await ScriptedServer.start()));
  after(() => Promise.all([hosts.close(), upstream.stop()]));

  // Clients retry after a 503, but take a 404 as final.
  it('has exported models that are unavailable, and not unknown', async () => {
    const door = await hosts.init('door', 'gateway,index,bridge');
    const bridge = await hosts.init('bridge', 'gateway,index,bridge');
    const models = ['lab/embed', 'lab/private'].map((model) => `${model}=${upstream.url}`);
    const gpu = await hosts.init('gpu', 'compute', '--model', ...models);
    const town = await hosts.form('town', [door]);
    const lab = await hosts.form('lab', [bridge, gpu]);
    // The node has had no time to exchange boards as a member, and the bridge none to store its board periodically.
    await gpu.stop('SIGKILL');
    // A bridge that has just started offers nothing until an index node lists a provider.
    await bridge.stop();
    await bridge.start().until(true);
    await peer(town, lab, '--import', 'lab/embed');

    const ann = hosts.key('ann');
    const run = (...words: string[]) => eventually(words.join(' '), () => must(...words, ...door.gateway));
    await run('ledger', 'subscribe', readIdentity(ann).id, '--key', town.keys[0]);
    const apiKey = (await run('key', 'create', 'laptop', '--rate', '6000', '--owner', ann)).out.trim();
    await eventually('the refusal', async () => {
      expect(await embedWithKey(door, apiKey, 'lab/embed')).to.equal(503);
    });
    expect(await embedWithKey(door, apiKey, 'lab/private')).to.equal(404);
  });
});
