import { readFileSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { AGENTS, LEAVE, LEFT } from '../../../core/schema/kinds.ts';
import { clientFetch } from '../../../live/base/http-client.ts';
import { ephemeralIdentity, readIdentity, type Identity } from '../../../live/base/identity.ts';
import { authorizeAt } from '../../../live/base/signed-request.ts';
import { Caller } from '../../../live/client/caller.ts';
import { certificateOf } from '../../../live/net/peer-tls.ts';
import { readMetric } from '../support/pilot.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';
import { writeModel } from '../support/model-cluster.ts';

const MODEL = 'pilot/embedder';
const DIARY = 'What I wrote by the river.';

describe('a TLS cluster with an outbound-only node, used through one gateway', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  const path = (name: string) => join(hosts.root, name);
  const { connect } = Socket.prototype;
  /** The TCP ports that commands have dialled. */
  const dialled = new Set<number>();
  let front: Host;
  let store: Host;
  let spare: Host;
  let nat: Host;
  let operator = '';
  let ann = '';
  /** The admin of `store` and `spare`, who is not an operator. */
  const bo = hosts.key('bo');
  const asBo = (...words: string[]) => must(...words, ...front.gateway, '--key', bo);
  const asOperator = (...words: string[]) => must(...words, ...front.gateway, '--key', operator);
  const asAnn = (...words: string[]) => must(...words, ...front.gateway, '--owner', ann);
  const metricOf = (host: Host, name: string) => readMetric(`http://127.0.0.1:${host.ports.metrics}`, name);

  before(async () => {
    const published = ['--model', `${MODEL}=published`];
    front = await hosts.init('front', 'gateway,index');
    store = await hosts.init('store', 'pod-host,bridge', '--admin', bo);
    spare = await hosts.init(
      'spare',
      'pod-host,compute',
      ...published,
      '--admin',
      (await must('cluster', 'key', bo)).out,
    );
    nat = await hosts.init('nat', 'compute', '--address', 'none', ...published);
    [operator] = (await hosts.form('france', [front, store, spare, nat])).keys;
    ann = hosts.key('ann');
    await eventually('the gateway knows all members', async () =>
      expect(await metricOf(front, 'members'), 'members').to.include({ alive: 4 }),
    );
    Socket.prototype.connect = function (this: Socket, ...words: never[]) {
      this.once('connect', () => this.remotePort !== undefined && dialled.add(this.remotePort));
      return Reflect.apply(connect, this, words);
    };
  });

  after(async () => {
    Socket.prototype.connect = connect;
    await hosts.close();
  });

  async function relayed(key: Identity | null, id: string, method: string, target: string, signedFor = id) {
    const headers: Record<string, string> =
      key === null ? {} : { authorization: authorizeAt(key, signedFor, method, target) };
    const response = await clientFetch(`${front.url}/v1/members/${id}${target}`, { method, headers });
    await response.arrayBuffer();
    return response.status;
  }

  it('names the remedy for an untrusted certificate, a wrong file and a missing key or account', async () => {
    const untrusted = await cli('decisions', '--gateway', front.url, '--key', operator);
    expect(untrusted.output).to.match(/certificate is not trusted .* --ca/);
    const wrong = await cli(
      'decisions',
      '--gateway',
      front.url,
      '--ca',
      join(front.folder, 'node.yaml'),
    ).catch(String);
    expect(wrong).to.match(/expected a PEM file with a certificate/);
    expect((await cli('decisions', ...front.gateway)).output).to.match(/only signed requests; .* --key/);
    expect((await cli('decisions', ...front.gateway, '--key', ann)).output).to.include('ledger subscribe');
  });

  it('runs ledger commands', async () => {
    const { id } = readIdentity(ann);
    await asOperator('ledger', 'tariff', '--fixed', '3.50EUR');
    await must('ledger', ...front.gateway, '--key', operator, 'subscribe', id);
    await asOperator('ledger', 'pay', id, '10EUR', '--reference', 'Invoice 1');
    expect((await asOperator('ledger')).output)
      .to.match(/10\.00/)
      .and.not.match(/omitted|incomplete/);
    expect((await asOperator('ledger', 'settle')).output).to.include('There are no debts');
    expect((await asAnn('account')).output).to.include(`account ${id.slice(0, 8)}`);
  });

  it('publishes to the outbound-only node, from which another node gets large chunks', async () => {
    writeModel(path('model.onnx'), 6e6);
    const words = [
      'model',
      'publish',
      path('model.onnx'),
      '--name',
      MODEL,
      '--regions',
      'eu',
      '--node',
      'nat',
    ];
    expect((await asOperator(...words)).output).to.match(/is version 1, at \S*nat/);
    await asOperator('ledger', 'subscribe', readIdentity(bo).id);
    const pulls = [
      await eventually('a pull', () => asBo('model', 'pull', MODEL, '--node', 'spare')),
      await must('model', 'pull', MODEL, '--node', nat.folder),
    ];
    for (const { output } of pulls) expect(output).to.include('runs version 1, loaded');
    expect((await asOperator('model', 'list')).output)
      .to.match(/nat\s+runs 1/)
      .and.match(/spare\s+runs 1/)
      .and.match(/from \S+: (routed|blocked|not checked)/);
  });

  it("takes orders from a node's admins, but not from operators, users or another node's admins", async () => {
    const ordersFor = (node: string) => [
      ['model', 'remove', MODEL, '--node', node],
      ['trust', 'vouch', node, 'front'],
    ];
    const attempts = [
      ...[operator, ann].flatMap((key) =>
        [...ordersFor('spare'), ['pod', 'release', 'spare', '--yes']].map((words) => [
          ...words,
          '--key',
          key,
        ]),
      ),
      ...ordersFor('nat').map((words) => [...words, '--key', bo]),
    ];
    for (const words of attempts) {
      const { code, output } = await cli(...words, ...front.gateway);
      expect(output, words.join(' ')).to.include('under `admins` in');
      expect(code).to.equal(1);
    }
    for (const verb of ['check', 'update'])
      expect((await asBo('model', verb, MODEL, '--node', 'spare')).output).to.include('runs version 1');
    expect((await asBo('pod', 'release', 'store', '--yes')).output).to.include('it is not in quarantine');
    expect((await asBo('pod', 'confirm-clock', 'store', '--yes')).output).to.match(
      /store shows [\d :-]+ UTC .*needs no confirmation/,
    );
    expect((await asBo('trust', 'vouch', 'store', 'nat')).output).to.match(/store vouches for \S*nat/);
    expect((await asBo('trust', 'vouch', 'store', 'nat', '--withdraw')).output).to.include('no longer');
  });

  it('lets the outbound-only node download large chunks', async () => {
    await must('model', 'remove', MODEL, '--node', nat.folder);
    expect((await must('model', 'pull', MODEL, '--node', nat.folder)).output).to.include(
      'runs version 1, loaded',
    );
    await asBo('model', 'remove', MODEL, '--node', 'spare');
  });

  it('answers on the outbound-only node, and bills the answer', async () => {
    const asked = await eventually('an answer', () => asAnn('ask', 'Where is the river?', '--model', MODEL));
    expect(asked.output).to.include('The receipt is saved');
    expect((await asAnn('receipts', '--fetch')).output).to.match(/receipt/);
    expect((await asAnn('bill')).output).to.match(/france/);
  });

  it('stores a pod, shows its hosts, and gives it to an agent on the outbound-only node', async () => {
    writeFileSync(path('diary.txt'), DIARY);
    await eventually('a pod', () => asAnn('pod', 'create', 'diary', '--home', 'eu/fr', '--encrypt'));
    await eventually('a write', () => asAnn('pod', 'write', 'diary', path('diary.txt')));
    await asAnn('pod', 'read', 'diary', '--out', path('read.txt'));
    expect(readFileSync(path('read.txt'), 'utf8')).to.equal(DIARY);
    await asAnn('pod', 'export', 'diary', path('diary.zip'));
    const { output } = await asAnn('pod', 'where', 'diary');
    expect(output)
      .to.match(/spare\s+eu\/fr/)
      .and.match(/store\s+eu\/fr/);
    expect((await asOperator('pod', 'hosts')).output).to.match(/spare\s+serving .*store\s+serving/);
    expect((await must('pod', 'release', store.folder, '--yes')).output).to.include(
      'it is not in quarantine',
    );
    const step = { model: MODEL, text: 'What do I think of rivers?', pods: ['diary'] };
    writeFileSync(
      path('agent.json'),
      JSON.stringify({ proposal: 'Reads my diary.', understood: true, authorise: 'execute', steps: [step] }),
    );
    const [agent] = (await asAnn('pod', 'agent', path('agent.json'))).out.split(' ');
    await eventually('the agent has read the pod', async () =>
      expect((await asAnn('pod', 'agents', agent)).output).to.match(
        /1 of 1 steps, at \S*nat step \d read diary/,
      ),
    );
  });

  it('runs governance commands', async () => {
    await asOperator('charter', path('charter.json'));
    await asOperator('charter', path('charter.json'), '--sign');
    await asOperator('propose', 'More retries', '--set', 'retries=5');
    await eventually('a comment', () => asOperator('discuss', 'More retries', 'This adds load.'));
    await asOperator('appoint', 'front');
    await asBo('apply', path('bo.json'), '--name', 'Bo');
    await eventually('a vote', () => asOperator('vote', 'More retries', 'yes'));
    await eventually('store knows the proposal', async () =>
      expect((await asOperator('decisions', '--node', 'store')).output).to.include('More retries'),
    );
    expect((await asOperator('settings', 'nat', '--all')).output).to.include('retries');
  });

  it("relays to members only, and lends the caller none of the gateway's rights", async () => {
    const [user, chief, stranger] = [ann, operator, hosts.key('stranger')].map(readIdentity);
    for (const { id } of [store, nat, front]) {
      expect(await relayed(user, id, 'GET', '/v1/decisions')).to.equal(200);
      expect(await relayed(user, id, 'GET', '/metrics')).to.equal(403);
      expect(await relayed(chief, id, 'POST', '/v1/cluster/sync')).to.equal(403);
      expect(await relayed(chief, id, 'GET', `/v1/contents/${'0'.repeat(64)}`)).to.equal(403);
      expect(await relayed(stranger, id, 'GET', '/v1/health')).to.equal(403);
      expect(await relayed(null, id, 'GET', '/v1/health')).to.equal(401);
      expect(await relayed(user, id, 'GET', '/v1/decisions', spare.id)).to.equal(401);
      expect(await relayed(user, id, 'GET', `/v1/members/${spare.id}/v1/decisions`)).to.be.oneOf([401, 404]);
    }
    expect(await relayed(chief, user.id, 'GET', '/v1/health')).to.equal(404);
  });

  it("takes no request or owner's order as an envelope", async () => {
    const caller = await Caller.open(front.url, readIdentity(operator));
    for (const kind of [AGENTS, LEAVE])
      expect(await caller.ask(kind, {}, LEFT).catch(String)).to.include('this key may not send');
  });

  it("has dialled only the gateway's user port", () =>
    expect([...dialled]).to.deep.equal([front.ports.users]));

  it("limits an unknown key's requests on the peer port", async () => {
    const identity = ephemeralIdentity();
    const key = identity.privateKey.export({ type: 'pkcs8', format: 'pem' });
    const place = { host: '127.0.0.1', port: store.ports.peers, rejectUnauthorized: false };
    const socket = connectTls({ ...place, key, cert: certificateOf(identity) });
    let replies = '';
    socket.on('data', (data) => (replies += data)).on('error', () => undefined);
    // The pipelined requests fit into one TLS record. With unread data, closing would reset the connection and lose the 429.
    socket.write('GET /v1/decisions HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(320));
    await eventually('a 429', () =>
      expect(new Set(replies.match(/HTTP\/1.1 \d+/g))).to.include('HTTP/1.1 429'),
    );
    socket.destroy();
    expect(replies).not.to.include('HTTP/1.1 200');
  });

  it('reaches the outbound-only node again after the gateway restarts, and says when it is gone', async () => {
    await front.stop();
    await front.start().until(true);
    await eventually('an answer', () => asAnn('ask', 'Where is the sea?', '--model', MODEL));
    await nat.stop('SIGKILL');
    expect((await asOperator('model', 'list')).output).to.match(/no answer from \S*nat/);
  });
});
