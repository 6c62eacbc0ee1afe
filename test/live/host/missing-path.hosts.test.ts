import { expect } from 'chai';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { statusOf } from '../../../live/host/status.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';

/** Returns a launcher whose process cannot connect to one port, as behind a router without hairpin NAT. */
function withoutRouteTo(port: number): string[] {
  const script = `
    import { Socket } from 'node:net';
    const { connect } = Socket.prototype;
    Socket.prototype.connect = function (...args) {
      if (Number(args.flat()[0].port) === ${port}) process.nextTick(() => this.destroy(new Error('no route')));
      return connect.apply(this, args);
    };`;
  return ['env', `NODE_OPTIONS=--import=data:text/javascript;base64,${btoa(script)}`];
}

async function problemsAt({ folder }: Host): Promise<string[]> {
  return (await statusOf(folder)).problems.map(({ message, remedy }) => `${message} ${remedy}`);
}

describe('a cluster whose compute node cannot reach one index node', function () {
  this.timeout(240_000);
  this.bail(true);
  const hosts = new Hosts();
  let town: Cluster, server: Host, nas: Host, gpu: Host, spare: Host, upstream: ScriptedServer;

  before(async () => {
    upstream = await ScriptedServer.start();
    server = await hosts.init('server', 'gateway');
    nas = await hosts.init('nas', 'index');
    spare = await hosts.init('spare', 'index');
    gpu = await hosts.init('gpu', 'compute', '--address', 'none');
    gpu.launcher = withoutRouteTo(nas.ports.peers);
    const entry = { model: 'town/chat', url: upstream.url };
    appendFileSync(join(gpu.folder, 'node.yaml'), `\nupstreams: [${JSON.stringify(entry)}]\n`);
    town = await hosts.form('town', [server, nas, gpu, spare]);
  });

  after(() => Promise.all([hosts.close(), upstream.stop()]));

  it('R3-8: names the two nodes and the remedy, at both ends and at a third node', async () => {
    for (const host of [server, nas, gpu])
      await eventually(
        `the warning at ${host.name}`,
        async () => {
          const found = (await problemsAt(host)).filter((text) => text.includes('each other'));
          expect(found).to.have.length(1);
          return expect(found[0])
            .to.include('town/gpu and town/nas cannot reach each other, although both are running')
            .and.include(`from town/gpu to https://127.0.0.1:${nas.ports.peers}. `)
            .and.include('hairpin NAT');
        },
        90_000,
      );
  });

  it('exports a scenario with boards and that path, which runs', async () => {
    const file = join(hosts.root, 'pilot.yaml');
    await must('cluster', 'export', file, '--key', town.keys[0]!, ...server.gateway);
    expect(readFileSync(file, 'utf8').match(/cut: .*?}/g)).to.deep.equal([
      'cut: { between: [town/gpu, town/nas] }',
    ]);
    const run = simulate(loadScenario(file));
    expect(run.world.boards).to.not.equal(null);
    expect(run.checker.invariants.flatMap(({ breaches }) => breaches)).to.deep.equal([]);
  });

  it('reports that the model is unusable once the other index node has stopped', async () => {
    await spare.stop('SIGKILL');
    await eventually('the error', async () =>
      expect((await problemsAt(server)).join(' '))
        .to.include('Members cannot use town/chat: town/gpu and town/nas cannot reach each other')
        .and.not.include('town/spare cannot reach'),
    );
  });
});
