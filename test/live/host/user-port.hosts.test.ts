/** The settings of the user port, on a `node start` process. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { parseDocument } from 'yaml';
import { clientFetch } from '../../../live/base/http-client.ts';
import { admit, cli, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';

const MODEL = 'lifeos/local-v1';

describe('the user port of a node made by node init', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  let gate: Host, gpu: Host, france: Cluster;
  let plainUrl: string;

  before(async () => {
    gate = await hosts.init('gate', 'gateway,index', '--model', `${MODEL}=remote`);
    gpu = await hosts.init('gpu', 'compute', '--model', `${MODEL}=built-in`);
    setUsers(gpu, {});
    france = await hosts.form('france', [gate]);
    await admit(france, gpu, 'peer');
    plainUrl = gate.url.replace('https', 'http');
  });
  after(() => hosts.close());

  function setUsers({ folder, ports }: Host, section: object): void {
    const file = join(folder, 'node.yaml');
    const settings = parseDocument(readFileSync(file, 'utf8'));
    settings.set('users', { host: '127.0.0.1', port: ports.users, hostnames: ['127.0.0.1'], ...section });
    writeFileSync(file, settings.toString());
  }

  async function restartWith(section: object): Promise<void> {
    await gate.stop();
    setUsers(gate, section);
    await gate.start().until(true);
  }

  function startAgent(terms: object = {}) {
    const file = join(hosts.root, 'agent.json');
    const steps = [{ model: MODEL, text: 'my diagnosis' }];
    const agent = { proposal: 'Reads my diagnosis.', understood: true, authorise: 'execute', steps };
    writeFileSync(file, JSON.stringify({ ...agent, ...terms }));
    return cli('pod', 'agent', file, '--gateway', plainUrl, '--owner', france.keys[0]!);
  }

  it('serves no plain HTTP by default, so no agent starts over it', async () => {
    await eventually('HTTPS', () => must('trust', 'show', ...gate.gateway, '--key', france.keys[0]!));
    expect(await fetch(`${plainUrl}/v1/health`).catch(() => 'no response')).to.equal('no response');
    const { code, output } = await startAgent({ minTrust: 'peer' });
    expect(code).not.to.equal(0);
    expect(output).to.contain('UNREACHABLE');
  });

  it("serves the dashboard from a node that is not a gateway, after an operator's login", async () => {
    const { out } = await must('cluster', 'dashboard', ...gpu.gateway, '--key', france.keys[0]!);
    gpu.trust();
    const login = await clientFetch(`${gpu.url}/dashboard/session`, {
      method: 'POST',
      headers: { 'content-type': 'text/plain' },
      body: new URL(out.trim()).hash.slice(1),
    });
    const headers = { cookie: login.headers.get('set-cookie')!.split(';')[0]! };
    const header = await clientFetch(`${gpu.url}/dashboard/api/header`, { headers });
    const { nodes } = (await header.json()) as { nodes: { name: string }[] };
    expect(nodes.map(({ name }) => name)).to.have.members(['france/gate', 'france/gpu']);
  });

  it('uses the certificate files that node.yaml names after SIGHUP', async () => {
    const [certificateFile, keyFile] = ['cert', 'key'].map((part) => {
      const file = join(hosts.root, `own-${part}.pem`);
      writeFileSync(file, readFileSync(join(gpu.folder, `users-${part}.pem`)));
      return file;
    });
    const show = () =>
      cli('trust', 'show', '--gateway', gate.url, '--ca', certificateFile!, '--key', france.keys[0]!);
    expect((await show()).output).to.contain('certificate is not trusted');
    setUsers(gate, { certificateFile, keyFile });
    gate.process!.kill('SIGHUP');
    await eventually('the new certificate', async () => (await show()).code === 0);
  });

  it('does not start with a proxy on another machine, unless plainHttp is set', async () => {
    await gate.stop();
    setUsers(gate, { proxy: ['192.0.2.7'] });
    expect(await once(gate.start().process!, 'close')).to.deep.equal([78, null]);
    expect(gate.log).to.contain('plainHttp: true');
  });

  it('serves plain HTTP to a local proxy, and does not treat a loopback address as an identity', async () => {
    await restartWith({ proxy: ['127.0.0.1'] });
    await eventually('plain HTTP', () =>
      must('trust', 'show', '--gateway', plainUrl, '--key', france.keys[0]!),
    );
    for (const headers of [{}, { forwarded: 'for=127.0.0.1' }] as Record<string, string>[])
      expect((await fetch(`${plainUrl}/v1/agents`, { headers })).status).to.equal(401);
  });

  it("treats an agent's prompts as personal with plainHttp, as it does over HTTPS", async () => {
    await restartWith({ plainHttp: true });
    const question = ['ask', 'river', '--model', MODEL, '--min-trust', 'peer'];
    await eventually('an answer', () => must(...question, '--gateway', plainUrl, '--owner', france.keys[0]!));
    expect((await startAgent({ minTrust: 'peer' })).output).to.contain('at france/gpu');
    expect((await startAgent()).output).to.contain('TRUST_TOO_LOW');
  });
});
