import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { admit, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';
import { embedWithKey } from '../support/embedding.ts';
import { writeModel } from '../support/model-cluster.ts';

const ROLES = 'gateway,index,bridge,compute,pod-host';
const MODEL = 'town/embed';
const FOREIGN = 'lab/embed';
const DIARY = 'What I wrote by the river.';

interface Account {
  receipts: object[];
  payments: object[];
  bill: object;
}

describe('a pilot that starts on one node, grows to three, and replaces each of them', function () {
  this.timeout(600_000);
  const hosts = new Hosts();
  const path = (name: string): string => join(hosts.root, name);
  const [ann, ben] = ['ann', 'ben'].map((name) => hosts.key(name));
  let town: Cluster;
  let lab: Cluster;
  let apiKey = '';
  let revokedKey = '';
  let withdrawnGrant = '';
  let grant = '';
  let account: Account;
  let records: object;

  const run = (words: string[]) =>
    eventually(words.join(' '), () => must(...words, ...town.hosts[0].gateway), 120_000);
  const asOperator = (...words: string[]) => run([...words, '--key', town.keys[0]]);
  const asAnn = (...words: string[]) => run([...words, '--owner', ann]);
  const shows = (pattern: RegExp, ...words: string[]) =>
    eventually(words.join(' '), async () => expect((await asOperator(...words)).output).to.match(pattern));
  const pull = (host: Host) =>
    eventually('a pull', () => must('model', 'pull', MODEL, '--node', host.folder));

  async function readPod(owner: string, ...words: string[]): Promise<string> {
    rmSync(path('read.txt'), { force: true });
    await run(['pod', 'read', ...words, '--out', path('read.txt'), '--owner', owner]);
    return readFileSync(path('read.txt'), 'utf8');
  }

  async function readAccount(): Promise<Account> {
    for (const host of town.hosts) host.trust();
    const calls = new GatewayCalls(
      readIdentity(ann),
      town.hosts.map(({ url }) => url),
    );
    const body = await calls.ask({ method: 'GET', path: '/v1/receipts', patienceMs: 20_000 });
    const { receipts, payments, bills } = JSON.parse(Buffer.from(body).toString());
    return { receipts, payments, bill: bills[0] };
  }

  /** Reads the cluster's records through its first gateway, without the current time. */
  async function readRecords(): Promise<object> {
    return {
      ledger: (await asOperator('ledger', 'reverse')).out.match(/^[0-9a-f]{8}/gm)!.sort(),
      debt: /\b(?!0\.00)\d+\.\d+ EUR/.exec((await asOperator('ledger', 'settle')).out)![0],
      models: (await asOperator('model', 'versions', MODEL)).out,
      peerings: (await asOperator('cluster', 'peer')).out,
      keys: (await asAnn('key', 'list')).out,
    };
  }

  async function add(name: string): Promise<Host> {
    const host = await hosts.init(name, ROLES);
    await admit(town, host);
    return host;
  }

  before(async () => {
    const first = await hosts.init('old-1', ROLES);
    const foreign = await hosts.init('gpu', 'gateway,index,bridge,compute', '--model', `${FOREIGN}=built-in`);
    town = await hosts.form('town', [first]);
    lab = await hosts.form('lab', [foreign]);
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.error(hosts.problems());
  });
  after(() => hosts.close());

  it('bills, votes, serves models and peers on its only node', async () => {
    await peer(town, lab, '--import', FOREIGN, '--price', '10EUR');
    await asOperator('ledger', 'tariff', '--fixed', '3.50EUR', '--block', '1EUR');
    for (const user of [ann, ben]) await asOperator('ledger', 'subscribe', readIdentity(user).id);
    await asOperator('ledger', 'pay', readIdentity(ann).id, '10EUR');
    await asOperator('charter', path('charter.json'), '--validator', 'old-1');
    await asOperator('charter', path('charter.json'), '--sign');
    await asOperator('propose', 'Five tries', '--set', 'retries=5', '--track', 'emergency');
    await asOperator('vote', 'Five tries', 'yes');
    await shows(/passed +Five tries/, 'decisions');
    await asOperator('propose', 'Six tries', '--set', 'retries=6', '--track', 'emergency');
    writeModel(path('model.onnx'), 1e5);
    await asOperator('model', 'publish', path('model.onnx'), '--name', MODEL, '--regions', 'eu');
    await pull(town.hosts[0]);
    apiKey = (await asAnn('key', 'create', 'laptop', '--region', 'eu', '--rate', '6000')).out.trim();
    revokedKey = (await asAnn('key', 'create', 'stolen')).out.trim();
    await asAnn('key', 'revoke', 'stolen');
    for (const model of [MODEL, FOREIGN, MODEL, FOREIGN])
      await eventually(model, async () =>
        expect(await embedWithKey(town.hosts[0], apiKey, model)).to.equal(200),
      );
  });

  it('stores, shares and deletes pods, and runs an agent, on its only node', async () => {
    writeFileSync(path('diary.txt'), DIARY);
    for (const [name, ...options] of [['diary'], ['secret', '--encrypt'], ['old']]) {
      await asAnn('pod', 'create', name, '--home', 'eu/fr', ...options);
      await asAnn('pod', 'write', name, path('diary.txt'));
      expect(await readPod(ann, name)).to.equal(DIARY);
    }
    await asAnn('pod', 'export', 'secret', path('secret.zip'));
    await asAnn('pod', 'delete', 'old');
    await asAnn('pod', 'certificate', 'old');
    const share = async () => (await asAnn('pod', 'grant', 'diary', readIdentity(ben).id)).out.trim();
    withdrawnGrant = await share();
    await asAnn('pod', 'unshare', 'diary');
    grant = await share();
    expect(await readPod(ben, grant)).to.equal(DIARY);
    const steps = [{ model: MODEL, text: 'What do I think of rivers?', pods: ['secret'] }];
    writeFileSync(
      path('agent.json'),
      JSON.stringify({ proposal: 'Reads a pod.', understood: true, authorise: 'execute', steps }),
    );
    const [agent] = (await asAnn('pod', 'agent', path('agent.json'))).out.split(' ');
    await eventually('the agent', async () =>
      expect((await asAnn('pod', 'agents', agent)).output).to.include('1 of 1 steps'),
    );
  });

  it('names everything that its only node would take along, and keeps that node', async () => {
    const { code, output } = await cli('node', 'leave', town.hosts[0].folder);
    const kinds = [
      'pod replicas (2)',
      'consents',
      'usage records',
      'ledger',
      'API keys',
      'decisions',
      'seat',
      'debts',
    ];
    for (const kind of ['has not left', ...kinds, 'model registry', `version 1 of ${MODEL}`])
      expect(output).to.include(kind);
    expect(code).to.equal(1);
    expect(await readPod(ann, 'diary')).to.equal(DIARY);
  });

  it('keeps a node that has the only copy of a model', async () => {
    await eventually('the receipts', async () => (account = await readAccount()).receipts.length >= 5);
    await add('old-2');
    await add('old-3');
    await asOperator('appoint', 'old-2');
    await eventually(
      'the refusal',
      async () => {
        const { code, output } = await cli('node', 'leave', town.hosts[0].folder);
        expect(output).to.match(/has not left, [^:]*: - version 1 of town\/embed/);
        expect(code).to.equal(1);
      },
      180_000,
    );
    await eventually('the node is a full member again', async () =>
      expect((await cli('node', 'status', town.hosts[0].folder)).output).not.to.match(
        /handing over|has left/,
      ),
    );
  });

  it('replaces every node', async () => {
    records = await eventually('the records', readRecords);
    for (const name of ['new-1', 'new-2', 'new-3']) {
      const host = await add(name);
      if (name === 'new-1') {
        await asOperator('trust', 'attest', name, '--level', 'community');
        await asOperator('appoint', name);
        await pull(host);
      }
      const old = town.hosts.shift()!;
      // The appointment may still be on its way into the decision log.
      await eventually(`${old.name} leaves`, () => must('node', 'leave', old.folder), 180_000);
      await old.stop('SIGKILL');
      rmSync(old.folder, { recursive: true });
    }
  });

  it('has the same records afterwards', async () => {
    await eventually('the account', async () => expect(await readAccount()).to.deep.equal(account));
    await eventually('the records', async () => expect(await readRecords()).to.deep.equal(records));
    await shows(/Six tries .* passed +Five tries/, 'decisions');
    await shows(/new-1 +community/, 'trust', 'show');
    expect((await asAnn('pod', 'log', 'diary')).output).to.include(readIdentity(ben).id.slice(0, 8));
  });

  it('still serves pods, consents, API keys, models and the peering', async () => {
    for (const name of ['diary', 'secret']) expect(await readPod(ann, name)).to.equal(DIARY);
    expect(await readPod(ben, grant)).to.equal(DIARY);
    await eventually('the refusal', async () => {
      const refused = await cli('pod', 'read', withdrawnGrant, '--owner', ben, ...town.hosts[0].gateway);
      expect(refused.output).to.match(/withdrawn|revoked/);
    });
    for (const host of town.hosts) {
      for (const model of [MODEL, FOREIGN])
        await eventually(model, async () => expect(await embedWithKey(host, apiKey, model)).to.equal(200));
      expect(await embedWithKey(host, revokedKey, MODEL)).to.equal(401);
    }
  });

  it('still signs, decides, certifies deletions and survives the loss of a node', async () => {
    await asOperator('cluster', 'sign', '--approve', 'renewal');
    await asOperator('vote', 'Six tries', 'yes');
    await shows(/passed +Six tries/, 'decisions');
    expect((await asAnn('pod', 'delete', 'secret')).output).to.include('qualified certificate');
    await town.hosts[2].stop('SIGKILL');
    await asAnn('pod', 'unshare', 'diary');
  });
});
