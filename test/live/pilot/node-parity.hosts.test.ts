/** `watershed live` and `node start` run the same kind of node. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { admit, eventually, Host, Hosts, must, peer, type Cluster } from '../hosts.ts';
import { ask, askUntil, pilotNode, pilotOf, type Json } from '../support/pilot.ts';

const NEAR = 'pilot/near-v1';
const FAR = 'pilot/far-v1';
const NEW = 'pilot/new-v1';
const SCENARIO = pilotOf([
  pilotNode('france/paris', 'eu/fr', ['gateway', 'index', 'bridge']),
  pilotNode('france/lyon', 'eu/fr', ['compute'], [NEAR]),
]);

describe('a cluster started by `watershed live`', function () {
  this.timeout(180_000);
  let hosts: Hosts;
  let folder: string;
  let federation: Federation;
  let france: Cluster;

  before(async () => {
    hosts = new Hosts();
    folder = join(hosts.root, 'live');
    federation = await startFederation(SCENARIO, { folder });
    const paris = Object.assign(new Host(), { folder: federation.nodes[0]!.folder });
    france = {
      name: 'france',
      hosts: [paris],
      keys: [join(folder, 'operators', 'france', '1')],
      threshold: 1,
    };
  });
  after(async () => {
    await Promise.all([federation?.stop(), france?.hosts[0]!.stop('SIGKILL')]);
    await hosts.close();
  });

  async function expectServed(model: string, servedBy: string): Promise<void> {
    const question = { model, text: 'Where does the water go?', regions: ['eu'] };
    const { body } = await askUntil(
      federation.gatewayUrls[0]!,
      question,
      (reply) => reply.body['servedBy'] === servedBy,
      60_000,
    );
    expect(body, JSON.stringify(body) + hosts.problems()).to.include({ servedBy });
  }

  it('peers with a cluster from `cluster found`, and requests cross in both directions', async () => {
    const bonn = await hosts.init(
      'bonn',
      'gateway,index,bridge,compute',
      '--region',
      'eu/de',
      '--model',
      `${FAR}=built-in`,
    );
    const germany = await hosts.form('germany', [bonn]);
    await peer(france, germany, '--import', 'all', '--export', 'all');
    await expectServed(FAR, 'germany/bonn');
    const user = hosts.key('user');
    await must('ledger', 'subscribe', readIdentity(user).id, ...bonn.gateway, '--key', germany.keys[0]!);
    await eventually('a request from germany', async () => {
      const { output } = await must(
        'ask',
        'Wohin?',
        '--model',
        NEAR,
        '--owner',
        user,
        ...bonn.gateway,
        '--region',
        'eu',
      );
      // Only France runs this model.
      expect(output).to.contain(`{"model":"${NEAR}","embedding":[`);
    });
  });

  it('admits a node from `node init`', async () => {
    await admit(france, await hosts.init('nice', 'compute', '--model', `${NEW}=built-in`));
    await expectServed(NEW, 'france/nice');
  });

  it('keeps its URLs, that peering and that node after a restart', async () => {
    const { gatewayUrls } = federation;
    await federation.stop();
    federation = await startFederation(SCENARIO, { folder });
    expect(federation.gatewayUrls).to.deep.equal(gatewayUrls);
    await expectServed(FAR, 'germany/bonn');
    await expectServed(NEW, 'france/nice');
  });

  it("shows the same money in the launcher's dashboard and in that of a node", async () => {
    const owner = hosts.key('ann');
    const { id } = readIdentity(owner);
    const operate = (...words: string[]) => must('ledger', ...words, '--federation', folder);
    await operate('tariff', '--fixed', '3EUR', '--lifeline', '20', '--block', '0.004EUR');
    await operate('subscribe', id);
    await operate('pay', id, '10EUR', '--reference', 'first');
    // Lyon is not a gateway, so it has to ask Paris.
    const { url } = federation.nodes[1]!;
    const { out: link } = await must('cluster', 'dashboard', '--gateway', url, '--key', france.keys[0]!);
    const login = await fetch(`${url}/dashboard/session`, {
      method: 'POST',
      body: new URL(link).hash.slice(1),
    });
    const headers = { cookie: login.headers.get('set-cookie')!.split(';')[0]! };
    const read = async (path: string) =>
      (await (await fetch(`${url}/dashboard/api/${path}`, { headers })).json()) as Json;
    await eventually('the Money view', async () => (await read('frames')).at(-1).isPriced === true);
    await eventually('a billed request', () =>
      must('ask', 'x', '--model', NEAR, '--owner', owner, '--federation', folder),
    );
    await eventually('the totals', async () => {
      for (const { money, lifelines } of [await read('money'), await federation.source.readMoney()]) {
        expect(money.at(-1)).to.include({ cluster: 'france', fixedMicros: 3e6, incomeMicros: 10e6 });
        expect(lifelines.at(-1)).to.include({ lifelines: 1 });
      }
    });
  });

  it('has folders that `node start` runs, and then needs a key even on plain loopback', async () => {
    const paris = france.hosts[0]!;
    const url = federation.gatewayUrls[0]!;
    await federation.kill('france/paris');
    const file = join(paris.folder, 'node.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('users:', 'users:\n  plainHttp: true'));
    await paris.start().until(true);
    expect((await ask(url, { model: NEAR, text: 'x' })).status).to.equal(401);
    expect((await fetch(`${url}/socket.io/?EIO=4&transport=websocket`)).status).to.equal(404);
    await eventually('a signed request', () =>
      must('ask', 'x', '--model', NEAR, '--owner', hosts.key('ann'), '--gateway', url),
    );
  });
});
