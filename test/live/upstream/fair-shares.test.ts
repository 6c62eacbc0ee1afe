import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { askStreamed } from '../../../live/client/streamed-answer.ts';
import { statusOf } from '../../../live/host/status.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { readUpstreamsFile } from '../../../live/upstream/config.ts';
import { ask, askUntil, makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { answer, ScriptedServer } from './scripted-server.ts';

const QUESTION = { model: 'far', text: 'flood', regions: ['eu'], deadlineMs: 60_000 };

describe('a flooded upstream in another cluster', function () {
  this.timeout(180_000);
  const folder = makeFolder();
  let federation: Federation;
  let server: ScriptedServer;

  before(async () => {
    server = await ScriptedServer.start();
    const file = join(folder, 'upstreams.json');
    writeFileSync(file, JSON.stringify([{ model: 'far', url: server.url }]));
    const nodes = [
      pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
      {
        ...pilotNode('germany/all', 'eu/de', ['index', 'bridge', 'compute'], ['far']),
        slots: 1,
        queueLimit: 3,
      },
    ];
    const pilot = pilotOf(nodes, [['france', 'germany']]);
    const models = pilot.models.map((model) => ({ ...model, requiredMemoryBytes: 1e6 }));
    const options = { folder: join(folder, 'nodes'), upstreams: readUpstreamsFile(file) };
    federation = await startFederation({ ...pilot, models }, options);
    await askUntil(federation.gatewayUrls[0], QUESTION, ({ status }) => status === 200, 60_000);
  });

  after(async () => {
    await federation?.stop();
    await server.stop();
    removeFolder(folder);
  });

  it('gives its next slot to a light user, and status shows the use', async () => {
    const [url] = federation.gatewayUrls;
    const [gateway, compute] = federation.nodes;
    const held: (() => unknown)[] = [];
    server.requests.length = 0;
    server.script = (...call) => held.push(() => answer('ok')(...call));
    const ended: number[] = [];
    const flood = Array.from({ length: 5 }, async () => ended.push((await ask(url, QUESTION)).status));
    await until(() => ended.length === 1 && held.length === 1);
    expect((await statusOf(compute.folder)).capacity!.accounts[0]).to.include({ running: 1, queued: 3 });

    const calls = new GatewayCalls(openIdentity(join(folder, 'ann')), [url]);
    const body = Buffer.from(JSON.stringify({ ...QUESTION, text: 'light', stream: true }));
    const light = askStreamed(
      calls,
      { method: 'POST', path: '/v1/ask', key: 'one', body, patienceMs: 60_000 },
      () => {},
    );
    await until(() => ended.length === 2);
    server.script = answer('ok');
    held[0]();
    await Promise.all([light, ...flood]);
    expect(ended).to.deep.equal([503, 503, 200, 200, 200]);
    const prompts = server.requests.map((one) => one.body.messages[0].content);
    expect(prompts).to.deep.equal(['flood', 'light', 'flood', 'flood']);
    const { output } = await runCommandLine('node status ~', gateway.folder);
    expect(output).to.match(/\(none here\) +0 +0 +5 +2 /);
  });
});
