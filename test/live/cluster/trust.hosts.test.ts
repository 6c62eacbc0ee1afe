import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls, type GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { PodAgents } from '../../../live/client/pod-agents.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { admit, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

const MODEL = 'lifeos/local-v1';

describe('trust on separately configured nodes', function () {
  this.timeout(480_000);
  const hosts = new Hosts();
  after(() => hosts.close());
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.log(hosts.problems());
  });

  /** Sends a personal request as the cluster's operator, and expects an answer or this error. */
  const expectOutcome = ({ hosts: [gateway], keys: [key] }: Cluster, expected: string) =>
    eventually(expected, async () => {
      const question = { model: MODEL, text: 'my diagnosis', minTrust: 'community', regions: ['eu'] };
      const call = {
        method: 'POST',
        path: '/v1/ask',
        body: Buffer.from(JSON.stringify(question)),
        key: randomUUID(),
      } as const;
      gateway!.trust();
      const outcome = await new GatewayCalls(readIdentity(key!), [gateway!.url])
        .ask({ ...call, headers: { 'content-type': 'application/json' }, patienceMs: 3_000 })
        .then(
          () => 'answer',
          (error: GatewayRefused) => error.code,
        );
      expect(outcome).to.equal(expected);
    });

  /** Starts an agent as the cluster's operator, and returns `started` or the error. */
  async function runAgent({ hosts: [gateway], keys: [key] }: Cluster, terms = {}): Promise<string> {
    const steps = [{ model: MODEL, text: 'my diagnosis' }];
    const agent = {
      proposal: 'Reads my diagnosis.',
      understood: true,
      authorise: 'execute',
      steps,
      ...terms,
    };
    const urls = [gateway!.url];
    return new PodAgents(new PodOwner(readIdentity(key!), urls), urls).begin(agent).then(
      () => 'started',
      (error: GatewayRefused) => error.code,
    );
  }

  it('promotes and revokes a node through a gateway, for its own and for a peered cluster', async () => {
    const front = (name: string): Promise<Host> =>
      hosts.init(name, 'gateway,index,bridge', '--model', `${MODEL}=remote`);
    const france = await hosts.form('france', [await front('paris')]);
    const spain = await hosts.form('spain', [await front('madrid')]);
    const gpu = await hosts.init('gpu', 'compute', '--model', `${MODEL}=built-in`);
    await admit(france, gpu, 'peer');
    await peer(france, spain, '--export', MODEL);
    const [paris] = france.hosts;
    const trust = (...words: string[]) =>
      must('trust', ...words, ...paris!.gateway, '--key', france.keys[0]!);
    await expectOutcome(france, 'TRUST_TOO_LOW');
    // Over HTTPS, an agent needs the level community unless it asks for less.
    expect(await runAgent(france)).to.equal('TRUST_TOO_LOW');
    expect(await runAgent(france, { minTrust: 'peer' })).to.equal('started');

    expect((await trust('attest', 'gpu', '--level', 'community')).output).to.contain(
      'In force on 2 of 2 nodes',
    );
    for (const cluster of [france, spain]) await expectOutcome(cluster, 'answer');
    expect(await runAgent(france)).to.equal('started');
    expect((await trust('show')).out).to.match(/france\/gpu +community +\d{4}-\d\d-\d\d +operator 1/);

    await gpu.stop('SIGKILL');
    expect((await trust('revoke', 'gpu')).output).to.contain('not confirmed by france/gpu');
    await paris!.stop('SIGKILL');
    for (const host of [paris!, gpu]) await host.start().until(true);
    await eventually(
      'the node is listed',
      async () => !(await trust('show')).output.includes('no index node'),
    );
    for (const cluster of [france, spain]) await expectOutcome(cluster, 'TRUST_TOO_LOW');
  });
});
