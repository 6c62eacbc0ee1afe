import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { clientFetch } from '../../../live/base/http-client.ts';
import { statusOf } from '../../../live/host/status.ts';
import type { Problem } from '../../../live/ops/problem.ts';
import { admit, approve, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';
import { answer, reply, ScriptedServer } from '../upstream/scripted-server.ts';
import { writeModel } from '../support/model-cluster.ts';
import { resubmitAt } from '../support/reopen.ts';

const MODEL = 'town/chat';
const as = ({ hosts, keys }: Cluster, flag = '--key'): string[] => [flag, keys[0], ...hosts[0].gateway];
const read = ({ ports }: Host, path: string) => fetch(`http://127.0.0.1:${ports.metrics}${path}`);

/** The free space of the test machine is not under test. */
async function problemsAt({ folder }: Host): Promise<Problem[]> {
  return (await statusOf(folder)).problems.filter(({ area }) => area !== 'disk');
}

function reports(host: Host, pattern: RegExp): Promise<Problem> {
  return eventually(`${host.name} reports ${pattern}`, async () => {
    const problems = await problemsAt(host);
    return problems.find(({ message }) => pattern.test(message)) ?? expect.fail(JSON.stringify(problems));
  });
}

async function isHealthy(host: Host): Promise<void> {
  await eventually('no problems', async () => {
    const problems = await problemsAt(host);
    expect(problems, JSON.stringify(problems)).to.have.length(0);
  });
}

async function answers(at: Cluster, isAnswered: boolean, model = MODEL): Promise<void> {
  await eventually(`the request ${isAnswered ? 'succeeds' : 'fails'}`, async () => {
    const { code, output } = await cli(
      'ask',
      'hi',
      '--model',
      model,
      '--min-trust',
      'community',
      ...as(at, '--owner'),
    );
    expect(code === 0, output).to.equal(isAnswered);
  });
}

/** Runs a command, and votes for it if it is a proposal. */
async function run(at: Cluster, ...words: string[]): Promise<void> {
  await must(...words, ...as(at));
  if (words[0] === 'propose') await must('vote', words[1], 'yes', ...as(at));
}

const follow = (at: Cluster, { remedy }: Problem) => run(at, ...remedy.split(': watershed ')[1].split(' '));
const CHARTER = [
  'policy.endsEarly=yes',
  'policy.timelock=0s',
  'membership.endsEarly=yes',
  'emergency.endsEarly=yes',
].flatMap((rule) => ['--rule', rule]);

describe('node status in a cluster that fails its members', function () {
  this.timeout(120_000);
  this.bail(true);
  const hosts = new Hosts();
  let town: Cluster, paris: Host, lyon: Host, bonn: Host, upstream: ScriptedServer;

  before(async () => {
    upstream = await ScriptedServer.start();
    paris = await hosts.init('paris', 'gateway,index,pod-host');
    lyon = await hosts.init('lyon', 'compute,pod-host', '--model', 'town/embed=built-in');
    bonn = await hosts.init('bonn', 'compute', '--region', 'eu/de', '--address', 'none');
    const entry = { model: MODEL, url: upstream.url, region: 'eu/de' };
    appendFileSync(join(bonn.folder, 'node.yaml'), `\nupstreams: [${JSON.stringify(entry)}]\n`);
    town = await hosts.form('town', [paris, lyon], { set: ['forget=20s'] });
    await approve(town, 'charter', ...CHARTER);
  });

  after(() => Promise.all([hosts.close(), upstream.stop()]));

  it('finds no problem if two hosts hold all the replicas that they can', async () => {
    const file = join(hosts.root, 'note.txt');
    writeFileSync(file, 'river');
    await eventually('a pod', () => must('pod', 'create', 'note', '--home', 'eu/fr', ...as(town, '--owner')));
    await eventually('a write', () => must('pod', 'write', 'note', file, ...as(town, '--owner')));
    await isHealthy(paris);
  });

  it('names the regions and the trust level that block an outbound-only provider', async () => {
    await admit(town, bonn, 'peer');
    const { remedy } = await reports(paris, /town\/bonn is in eu\/de, but `defaultRegions`/);
    await reports(bonn, /defaultRegions/);
    await answers(town, false);
    await follow(town, await reports(paris, /town\/bonn has the trust level peer, and/));
    await answers(town, false);
    const file = join(paris.folder, 'node.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/# defaultRegions.*/, remedy.split('`')[1]));
    paris.process!.kill('SIGHUP');
    await answers(town, true);
    await isHealthy(paris);
  });

  it('names a promotion that has lapsed', async () => {
    await run(town, 'trust', 'attest', 'bonn', '--level', 'community', '--expires', '2s');
    const problem = await reports(paris, /peer since its attestation lapsed/);
    await answers(town, false);
    await follow(town, problem);
    await answers(town, true);
  });

  it('names a decision that stops a model', async () => {
    await run(town, 'propose', 'Ban', '--model-version', `${MODEL}@local=off`);
    const problem = await reports(paris, /has banned it/);
    await answers(town, false);
    await follow(town, problem);
    await answers(town, true);
  });

  it("names another node's upstream that is down", async () => {
    const { onProbe } = upstream;
    Object.assign(upstream, { script: reply(503, ''), onProbe: reply(503, '') });
    await answers(town, false);
    await reports(paris, /the upstream of town\/bonn is down or misconfigured/);
    Object.assign(upstream, { script: answer('ok'), onProbe });
    await answers(town, true);
    await isHealthy(paris);
  });

  it('remembers a dead node that no gossip table has, and stays ready', async () => {
    await Promise.all([paris, lyon, bonn].map((host) => host.stop('SIGKILL')));
    for (const host of [paris, bonn]) await host.start().until(true);
    await reports(paris, /town\/lyon at .* refuses/);
    await reports(paris, /town\/embed: town\/lyon, which provides it, is down/);
    await reports(paris, /Replicas of at least 1 pod are missing/);
    await eventually('readiness', async () => (await read(paris, '/readyz')).ok);
    await eventually('metrics', async () => {
      expect(await (await read(paris, '/metrics')).text())
        .to.contain('watershed_members_known 3')
        .and.contain('watershed_problems{area="routing",severity="error"} 1')
        .and.contain('watershed_model_routed{model="town/embed"} 0');
    });
  });

  it('gives the dashboard the same problems, after a login', async () => {
    const token = /#(\S+)/.exec((await must('cluster', 'dashboard', ...as(town))).out)![1];
    const url = `${paris.url}/dashboard`;
    expect((await clientFetch(`${url}/problems`, {})).status).to.equal(401);
    const text = { 'content-type': 'text/plain' };
    const login = await clientFetch(`${url}/session`, { method: 'POST', body: token, headers: text });
    const headers = { cookie: login.headers.get('set-cookie')!.split(';')[0] };
    await eventually('equal problems', async () => {
      const shown = (await (await clientFetch(`${url}/problems`, { headers })).json()) as Problem[];
      expect(shown.filter(({ area }) => area !== 'disk')).to.deep.equal(await problemsAt(paris));
    });
  });

  it('lets commands show and name the dead node, until it is removed', async () => {
    expect((await cli('pod', 'hosts', ...as(town))).output).to.match(/town\/lyon +does not answer/);
    expect((await cli('pod', 'where', 'note', ...as(town, '--owner'))).output).to.contain('town/lyon');
    expect((await must('trust', 'show', ...as(town))).out).to.match(/town\/lyon .*operator 1/);
    await run(town, 'trust', 'attest', lyon.fingerprint, '--level', 'verified');
    expect((await cli('appoint', lyon.fingerprint, ...as(town))).output).to.contain('cannot reach town/lyon');
    await eventually('the advice to reset', async () =>
      expect((await reports(paris, /town\/lyon at/)).remedy).to.contain('node reset-majority'),
    );
    await must('node', 'reset-majority', paris.folder, '--yes');
    await resubmitAt(paris, town.keys);
    await eventually('the removal', async () => follow(town, await reports(paris, /town\/lyon at/)));
    await isHealthy(paris);
  });
});

describe('node status in a council whose seats peer with one hub', function () {
  this.timeout(150_000);
  this.bail(true);
  const hosts = new Hosts();
  let hub: Cluster, east: Cluster, west: Cluster;

  async function found(name: string, ...more: string[]): Promise<Cluster> {
    const cluster = await hosts.form(name, [await hosts.init(name, 'gateway,index,bridge,compute', ...more)]);
    await approve(cluster, 'charter', ...CHARTER);
    return cluster;
  }

  before(async () => {
    [hub, east, west] = [await found('hub', '--roles', 'pod-host'), await found('east'), await found('west')];
    await peer(east, hub, '--import', MODEL);
    await peer(west, hub, '--import', 'all');
  });

  after(() => hosts.close());

  it('reports an import that the partner does not offer, or refuses', async () => {
    await reports(east.hosts[0], /hub does not offer it now/);
    await admit(hub, await hosts.init('gpu', 'compute,pod-host', '--model', `${MODEL}=built-in`), 'peer');
    await isHealthy(east.hosts[0]);
    await eventually('a refusal', async () => {
      await answers(east, false);
      expect((await problemsAt(east.hosts[0]))[0].message).to.contain('failed in hub: trust too low');
    });
    await follow(hub, await reports(hub.hosts[0], /trust level peer/));
    await answers(east, true);
    await isHealthy(east.hosts[0]);
  });

  it('names a model that a partner has dropped, if members still ask for it under `--import all`', async () => {
    await answers(west, true);
    const gpu = hub.hosts[1];
    await gpu.stop('SIGKILL');
    await reports(west.hosts[0], /hub does not offer it now/);
    const path = join(gpu.folder, 'node.yaml');
    const settings = readFileSync(path, 'utf8');
    writeFileSync(path, settings.replace(MODEL, 'town/other'));
    await gpu.start().until(true);
    await eventually('the model is no longer offered', async () => {
      const { routes } = await statusOf(west.hosts[0].folder);
      expect(routes!.map(({ model }) => model)).to.deep.equal(['town/other']);
    });
    await answers(west, false, 'town/misspelt');
    await isHealthy(west.hosts[0]);
    await answers(west, false);
    await reports(west.hosts[0], /town\/chat failed in hub: that cluster no longer offers it/);
    await gpu.stop();
    writeFileSync(path, settings);
    await gpu.start().until(true);
    await answers(west, true);
    await isHealthy(west.hosts[0]);
  });

  it('warns of a seat without a peering', async () => {
    const terms = ['--scope', 'council', '--name', 'pilot', '--seat', 'east', '--seat', 'west'];
    const { output } = await must('cluster', 'sign', '--approve', 'charter', ...terms, ...as(hub));
    for (const at of [east, west]) await approve(at, /Signed (\S+)\./.exec(output)![1]);
    for (const at of [hub, east, west])
      await run(at, 'propose', 'Join', '--join', /council pilot@\w+=on/.exec(output)![0]);
    await reports(east.hosts[0], /no peering with west/);
    await isHealthy(hub.hosts[0]);
  });

  it('reports the dead hub and the lost quorums, until the other seats peer', async () => {
    await admit(hub, await hosts.init('store', 'pod-host'));
    await eventually('gpu knows all hosts', async () =>
      (await statusOf(hub.hosts[1].folder)).members.every(({ state }) => state === 'alive'),
    );
    await isHealthy(hub.hosts[1]);
    for (const i of [0, 2]) await hub.hosts[i].stop('SIGKILL');
    await reports(hub.hosts[1], /The pod hosts have no majority/);
    await reports(hub.hosts[1], /no live pod host has the trust level verified/);
    await reports(east.hosts[0], /The peering with hub is down/);
    await reports(east.hosts[0], /town\/chat: no bridge of hub answers/);
    await reports(east.hosts[0], /council pilot cannot be counted/);
    await reports(hub.hosts[1], /reaches 0 of 1 validators/);
    await reports(hub.hosts[1], /no gateway is up/);
    await peer(east, west, '--export', 'none');
    await eventually('a quorum', async () =>
      (await problemsAt(east.hosts[0])).every(({ area }) => area !== 'governance'),
    );
  });

  it('follows a published model from its first pull to its revocation', async () => {
    const file = join(hosts.root, 'model.onnx');
    const model = 'west/embed-v1';
    const [host] = west.hosts;
    writeModel(file, 1e6);
    await run(west, 'model', 'publish', file, '--name', model);
    const problem = await reports(host, /embed-v1: no node or peered cluster provides it/);
    await follow(west, { ...problem, remedy: problem.remedy.replaceAll('DIR', host.folder) });
    await answers(west, true, model);
    // A model that works must not hide one that nobody provides.
    await run(west, 'model', 'publish', file, '--name', 'west/spare-v1');
    await reports(host, /spare-v1: no node or peered cluster provides it/);
    await run(west, 'model', 'revoke', 'west/spare-v1', '1', '--after', '0');
    await eventually(
      'the retirement',
      async () => !JSON.stringify(await problemsAt(host)).includes('spare-v1'),
    );
    await run(west, 'propose', 'Review', '--set', 'modelApproval=1');
    await answers(west, false, model);
    await follow(west, await reports(host, /embed-v1: it needs approval/));
    await answers(west, true, model);
    await run(west, 'model', 'revoke', model, '1', '--after', '0');
    await reports(host, /embed-v1: its stable version has been revoked/);
    await answers(west, false, model);
  });
});
