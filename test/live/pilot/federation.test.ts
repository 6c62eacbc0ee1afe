import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { decodeEnvelope } from '../../../core/node/codec.ts';
import { CROSS, RUN } from '../../../core/schema/kinds.ts';
import { LiveIds } from '../../../live/base/identity.ts';
import { embedReference, hashFnv1a32, hashNgrams } from '../../../live/devices/embedding-model.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { replayJournal } from '../../../live/node/replay.ts';
import type { RequestTrace } from '../../../sim/record/frame.ts';
import {
  ask,
  askUntil,
  isAlive,
  type Json,
  journalsOf,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  removeFolder,
  sleep,
  threeClusters,
  until,
  withLongTimeouts,
} from '../support/pilot.ts';
import { itLong } from '../../support/long.ts';

describe('a local live federation with one process per node', function () {
  this.timeout(120_000);
  let folder: string;

  beforeEach(() => {
    folder = makeFolder();
  });

  afterEach(() => removeFolder(folder));

  it('serves a request across two processes, whose journals replay with identical outputs', async () => {
    const federation = await startFederation(pairOfNodes(), { folder });
    const question = { model: 'near', text: 'Where does the water go?' };
    try {
      const { body } = await askUntil(federation.gatewayUrls[0]!, question, ({ status }) => status === 200);
      expect(body['servedBy']).to.equal('france/compute');
      expect(body['stage']).to.equal('cluster');
      expect(body['provider']).to.equal('cpu');
      expect(body['answer'].embedding).to.have.length(64);
      expect(body['tokens']).to.deep.equal({ context: question.text.length, generated: 0 });
    } finally {
      await federation.stop();
    }
    for (const node of federation.nodes) {
      const [journal] = journalsOf(node);
      const { verdict, isSealed, inputs } = replayJournal(journal!);
      expect(verdict, node.name).to.equal('equal');
      expect(isSealed).to.equal(true);
      expect(inputs).to.be.greaterThan(4);
      for (const bytes of envelopesOf(journal!)) expect(bytes.includes(question.text)).to.equal(false);
    }
  });

  itLong('keeps its identity over restarts, and refuses a folder that is in use', async () => {
    const scenario = pairOfNodes();
    const federation = await startFederation(scenario, { folder });
    const idOf = async ({ url }: { url: string }): Promise<string> =>
      ((await (await fetch(`${url}/v1/node`)).json()) as { manifest: { id: string } }).manifest.id;
    const [gateway, compute] = federation.nodes;
    try {
      const id = await idOf(compute!);
      expect(statSync(join(compute!.folder, 'key.pem')).mode & 0o777).to.equal(0o600);
      await federation.kill('france/compute');
      await federation.restart('france/compute');
      expect(await idOf(compute!)).to.equal(id);
      expect(await idOf(gateway!)).not.to.equal(id);
      const second = await startFederation(scenario, { folder }).then(
        () => 'it started',
        (error: Error) => error.message,
      );
      expect(second).to.equal(`${folder} is in use by process ${process.pid}`);
    } finally {
      await federation.stop();
    }
    const [before, after] = journalsOf(compute!).map(replayJournal);
    expect(before!.verdict).to.equal('equal');
    expect(before!.isSealed, 'a killed node does not sign its journal').to.equal(false);
    expect(after!.verdict).to.equal('equal');
    expect(after!.isSealed).to.equal(true);
  });

  it('reports a crashed process', async () => {
    const lost: string[] = [];
    const federation = await startFederation(pairOfNodes(), {
      folder,
      onLost: (name, reason) => lost.push(`${name}: ${reason}`),
    });
    try {
      process.kill(federation.nodes[1]!.pid, 'SIGKILL');
      expect(await until(() => lost.length > 0)).to.equal(true);
      expect(lost).to.deep.equal(['france/compute: its process ended']);
    } finally {
      await federation.stop();
    }
  });

  it('fails pending requests with UNKNOWN_OUTCOME at shutdown', async () => {
    const federation = await startFederation(withLongTimeouts(pairOfNodes()), { folder });
    const { pid } = federation.nodes[1]!;
    try {
      const [url] = federation.gatewayUrls;
      await askUntil(url!, { model: 'near', text: 'x' }, ({ status }) => status === 200);
      // A paused compute node keeps the request pending. A killed one would end it at the next connection attempt.
      process.kill(pid, 'SIGSTOP');
      const pending = ask(url!, { model: 'near', text: 'x' });
      expect(await until(() => federation.source.frames.at(-1)?.open === 1)).to.equal(true);
      const stopping = federation.stop();
      const { status, body } = await pending;
      process.kill(pid, 'SIGCONT');
      await stopping;
      expect(status).to.equal(504);
      expect(body).to.include({ code: 'UNKNOWN_OUTCOME', definite: false, retryable: true });
    } finally {
      await federation.stop();
    }
  });

  itLong('fails to start without the requested provider, and names the node that lacks it', async () => {
    const pids: number[] = [];
    const reason = await startFederation(pairOfNodes(), { folder, provider: 'cuda' }).then(
      async (federation) => {
        pids.push(...federation.nodes.map(({ pid }) => pid));
        await federation.stop();
        return 'it started';
      },
      (error: Error) => error.message,
    );
    expect(reason).to.match(/^france\/compute did not start: .*cuda/i);
  });

  itLong('fails to start if a port is in use or a model file is missing', async () => {
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    const { port } = taken.address() as { port: number };
    const messageOf = (options: object): Promise<string> =>
      startFederation(pairOfNodes(), { folder, ...options }).then(
        async (federation) => federation.stop().then(() => 'it started'),
        (error: Error) => error.message,
      );
    try {
      expect(await messageOf({ basePort: port })).to.match(
        new RegExp(`^france/gateway did not start: .*${port}.*EADDRINUSE`),
      );
      expect(await messageOf({ modelFiles: { near: '/no/such.onnx' } })).to.equal(
        'model near: there is no file /no/such.onnx',
      );
      expect(await messageOf({ modelFiles: { fare: '/no/such.onnx' } })).to.equal(
        'model fare: the scenario has no such model',
      );
    } finally {
      taken.close();
    }
  });
});

describe('a live pilot of three clusters in nine processes', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const lost: string[] = [];
  let federation: Federation;
  let gateway: string;
  const NEAR = 'watershed/hashed-ngrams-v1';
  const FAR = 'watershed/hashed-ngrams-b-v1';
  const far = {
    model: FAR,
    text: 'What is asked for here is computed elsewhere.',
    regions: ['eu', 'americas'],
  };

  before(async () => {
    federation = await startFederation(withLongTimeouts(threeClusters()), {
      folder,
      onLost: (name) => lost.push(name),
    });
    gateway = federation.gatewayUrls[0]!;
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('R5.1-1: forms its clusters and fills their directories when all nodes start at once', async () => {
    const seen = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3);
    expect(seen.map(({ alive }) => alive)).to.deep.equal(Array(9).fill(3));
    const indexes = federation.nodes.filter(({ types }) => types.includes('index'));
    const sizes = await metricsWhen(indexes, 'directory_size', (size) => size[''] === 3);
    expect(sizes.map((size) => size[''])).to.deep.equal([3, 3, 3]);
  });

  it("R5.3-1: reaches another cluster's model through the bridges, and traces the route", async () => {
    const { status, body } = await askUntil(gateway, far, (reply) => reply.status === 200);
    expect(status).to.equal(200);
    expect(body['servedBy']).to.equal('us-east/compute-1');
    expect(body['cluster']).to.equal('us-east');
    expect(body['region']).to.equal('americas/us-east');
    expect(body['stage']).to.equal('federation');
    // The answer must match the remote model's own weights.
    const expected = embedReference(hashNgrams(far.text), hashFnv1a32(FAR));
    body['answer'].embedding.forEach((value: number, i: number) =>
      expect(value).to.be.closeTo(expected[i]!, 1e-6),
    );
    expect(await until(() => findTrace(federation, body['requestId']) !== undefined)).to.equal(true);
    const trace = findTrace(federation, body['requestId'])!;
    expect(trace.server).to.equal(body['servedBy']);
    expect(trace.gateway).to.equal('france/gateway-1');
    const notedBy = trace.steps.map(({ node, what }) => `${node} ${what}`);
    expect(notedBy).to.include('france/gateway-1 opened');
    expect(notedBy).to.include('france/coordinator-1 asked');
    expect(notedBy).to.include('france/gateway-1 outcome');
  });

  it("R5.3-4: keeps a prompt in the gateway's region by default, and explains the refusal", async () => {
    const { status, body } = await ask(gateway, { model: FAR, text: 'private' });
    expect(status).to.equal(403);
    expect(body['code']).to.equal('NO_ELIGIBLE_NODE');
    expect(body['detail']).to.match(/^no node in the allowed regions can serve the request: eu\/fr$/);
    expect(body['definite']).to.equal(true);
    expect(body['retryable']).to.equal(false);
    expect(body['struck']).to.deep.include({
      node: 'us-east/coordinator-1',
      cluster: 'us-east',
      reason: 'region not allowed',
      code: 'rejected-region',
    });
  });

  it('R4-4: ignores trust that is claimed but not attested', async () => {
    const { status, body } = await ask(gateway, { ...far, minTrust: 'verified' });
    expect(status).to.equal(403);
    expect(body['code']).to.equal('TRUST_TOO_LOW');
    const rejected = {
      node: 'us-east/compute-1',
      cluster: 'us-east',
      reason: 'trust too low',
      code: 'rejected-trust',
    };
    expect(body['struck']).to.deep.include(rejected);
    expect((await ask(gateway, { ...far, minTrust: 'community' })).status).to.equal(200);
  });

  it('R5.3-2: runs a request once per Idempotency-Key, and returns the same answer to retries', async () => {
    const key = { 'idempotency-key': 'the same' };
    const question = { model: NEAR, text: 'once' };
    const replies = await Promise.all([1, 2, 3].map(() => ask(gateway, question, key)));
    replies.push(await ask(gateway, question, key));
    expect(new Set(replies.map(({ body }) => body['requestId'])).size).to.equal(1);
    expect(new Set(replies.map(({ body }) => JSON.stringify(body['answer']))).size).to.equal(1);
    const other = await ask(gateway, { model: NEAR, text: 'twice' }, key);
    expect([other.status, other.body['code']]).to.deep.equal([409, 'KEY_REUSED']);
  });

  it('explains an invalid request without quoting its text', async () => {
    const cases: [unknown, number, string][] = [
      ['{"model": ', 400, 'not valid JSON'],
      ['[]', 400, 'a JSON object is expected'],
      [{ text: 'x' }, 400, 'model: the name of a model is expected, found nothing'],
      [{ model: 'é'.repeat(100), text: 'x' }, 400, 'model: the name'],
      [{ model: 'a\ud800', text: 'x' }, 400, 'model: the name'],
      [{ model: NEAR }, 400, 'text: a text of 1 to'],
      [{ model: NEAR, text: '' }, 400, 'found 0 characters'],
      [{ model: NEAR, text: 7 }, 400, 'found a value of type number'],
      [{ model: NEAR, txt: 'x' }, 400, 'did you mean "text"?'],
      [{ model: NEAR, text: 'x', minTrust: 5 }, 400, 'minTrust: 1 to 4'],
      [{ model: NEAR, text: 'x', regions: [] }, 400, 'regions: a list'],
      [{ model: NEAR, text: 'x', regions: ['EU'] }, 400, 'found "EU"'],
      [{ model: NEAR, text: 'x', deadlineMs: 1e9 }, 400, 'deadlineMs: a whole number of 10 to 600000'],
      [{ model: NEAR, text: 'x'.repeat(100_001) }, 400, 'found 100001 characters'],
      [{ model: NEAR, text: 'x'.repeat(600_000) }, 413, 'exceeds the limit'],
      [{ model: 'unheard-of', text: 'x' }, 404, 'unheard-of'],
    ];
    for (const [body, status, part] of cases) {
      const reply = await ask(gateway, body);
      expect(reply.status, JSON.stringify(body).slice(0, 60)).to.equal(status);
      expect(reply.body['detail']).to.contain(part);
    }
    const noGateway = federation.nodes.find(({ name }) => name === 'france/coordinator-1')!.url;
    expect((await ask(noGateway, far)).body['detail']).to.equal(
      'this node is not a gateway; use the address of a gateway',
    );
    expect((await fetch(`${gateway}/v1/ask`)).status).to.equal(405);
    const elsewhere = await ask(gateway, far, { origin: 'https://example.org' });
    expect([elsewhere.status, elsewhere.body['code']]).to.deep.equal([403, 'OTHER_SITE']);
    // DNS rebinding: the other site's name may resolve to this gateway.
    const rebound = await ask(gateway, far, { origin: 'http://example.org', host: 'example.org' });
    expect([rebound.status, rebound.body['code']]).to.deep.equal([403, 'OTHER_SITE']);
  });

  it("serves users' feature messages at /v1/messages, and no other messages", async () => {
    const say = async (name: string, body: unknown): Promise<[number, Json]> => {
      const headers = { 'content-type': 'application/json' };
      const reply = await fetch(`${gateway}/v1/messages/${name}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(body),
      });
      return [reply.status, (await reply.json()) as Json];
    };
    const nothing = { documents: [], next: null };
    expect(await say('DISCOVER/governance', { from: 0 })).to.deep.equal([200, nothing]);
    const [status, { detail }] = await say('DISCOVER/governance', { from: -1 });
    expect([status, detail]).to.deep.equal([
      400,
      'body.from: a whole number of 0 to 9007199254740991 is expected, found -1',
    ]);
    // This route exposes neither operators' orders nor messages between members.
    for (const name of ['REQUEST/set', 'REPLICATE/governance', 'REQUEST/ask', 'constructor/x'])
      expect((await say(name, {}))[0], name).to.equal(404);
  });

  it('serves health, node details and metrics', async () => {
    expect(await (await fetch(`${gateway}/v1/health`)).json()).to.deep.equal({
      name: 'france/gateway-1',
      phase: 'ready',
    });
    const compute = federation.nodes.find(({ name }) => name === 'france/compute-1')!.url;
    const node = (await (await fetch(`${compute}/v1/node`)).json()) as Json;
    expect(node['trust']).to.equal('verified');
    expect(node['manifest'].types).to.deep.equal(['compute']);
    expect(node['load'].slots).to.equal(2);
    const metrics = await (await fetch(`${compute}/metrics`)).text();
    expect(metrics).to.match(/^watershed_phase 4$/m);
    const asked = await (await fetch(`${gateway}/metrics`)).text();
    expect(asked).to.match(/^watershed_questions_total\{outcome="OK"\} [1-9]/m);
    expect(asked).to.match(/^watershed_questions_total\{outcome="TRUST_TOO_LOW"\} 1$/m);
    expect(asked).to.match(/^watershed_question_seconds_count [1-9]/m);
    expect(Number(/^watershed_received_total (\d+)$/m.exec(metrics)![1])).to.be.greaterThan(0);
  });

  it('records node states, traffic between clusters and request outcomes in frames', async () => {
    const { source } = federation;
    const sent = (from: number, to: number): boolean =>
      source.frames.some(({ traffic }) =>
        traffic.some(([f, t, count]) => f === from && t === to && count > 0),
      );
    expect(await until(() => sent(0, 1) && sent(1, 0))).to.equal(true);
    await until(() => source.frames.at(-1)!.states.every((state) => state === 'up'));
    expect(source.frames.at(-1)!.states).to.deep.equal(Array(9).fill('up'));
    // Frames are written once a second, so a recent request appears only in the next one.
    const federated = (): number => source.frames.reduce((sum, { servedBy }) => sum + servedBy.federation, 0);
    expect(await until(() => federated() > 0)).to.equal(true);
    expect(source.header.source).to.equal('live');
  });

  it('R5.3-3: rejects requests whose deadline passed while the gateway was paused', async () => {
    const near = { model: NEAR, text: 'in time', regions: ['eu'], deadlineMs: 1_000 };
    const { pid } = federation.nodes.find(({ url }) => url === gateway)!;
    process.kill(pid, 'SIGSTOP');
    const options = { method: 'POST', agent: false, headers: { 'content-type': 'application/json' } };
    const requests = Array.from({ length: 20 }, () => request(`${gateway}/v1/ask`, options));
    const replies = requests.map(async (one) => (await json((await once(one, 'response'))[0])) as Json);
    try {
      // The deadlines start only once the kernel holds the requests.
      await Promise.all(requests.map((one) => once(one.end(JSON.stringify(near)), 'finish')));
      await sleep(1.5 * near.deadlineMs);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    for (const body of await Promise.all(replies)) expect(body['code']).to.equal('DEADLINE_EXCEEDED');
    const later = await askUntil(gateway, { ...near, deadlineMs: 10_000 }, ({ status }) => status === 200);
    expect(later.status).to.equal(200);
  });

  it('R3-1: fails over after the serving node is killed, or names that node in the refusal', async () => {
    const near = { model: NEAR, text: 'whoever can', regions: ['eu', 'asia-pac'] };
    const { body } = await ask(gateway, { ...near, regions: ['eu'] });
    expect(body['servedBy']).to.equal('france/compute-1');
    await federation.kill('france/compute-1');
    const framesAtKill = federation.source.frames.length;
    const next = await ask(gateway, near);
    if (next.status === 200) expect(next.body['servedBy']).to.equal('japan/compute-1');
    else {
      expect(next.status).to.be.oneOf([503, 504]);
      expect(next.body['struck'].map(({ node }: { node: string }) => node)).to.include('france/compute-1');
    }
    const later = await ask(gateway, near);
    expect(later.body['servedBy'], later.body['detail']).to.equal('japan/compute-1');
    const { frames } = federation.source;
    await until(() => frames.length > framesAtKill);
    expect(frames[framesAtKill]!.states[2]).to.equal('down');
    expect(lost, 'a deliberate kill is not reported as a crash').to.deep.equal([]);
  });

  it('sends a restarted node the first request for which it is eligible', async () => {
    const near = { model: NEAR, text: 'at home again', regions: ['eu', 'asia-pac'] };
    await federation.restart('france/compute-1');
    const readRoutes = () => journalsOf(federation.nodes[0]!).flatMap(routesIn);
    const earlier = readRoutes();
    expect(earlier).to.include('failover');
    const newRoutes = () =>
      readRoutes()
        .slice(earlier.length)
        .filter((route) => route !== 'failover');
    await askUntil(
      gateway,
      near,
      ({ body }) => body['servedBy'] === 'france/compute-1' || newRoutes().includes('overflow'),
    );
    await until(() => newRoutes().length > 0);
    expect(newRoutes()[0]).to.equal('home');
  });

  it('stops every process, and replays journals of hundreds of inputs with identical outputs', async () => {
    for (let i = 0; i < 8; i++) {
      const replies = await Promise.all(
        Array.from({ length: 16 }, (_, j) => ask(gateway, { ...far, text: `question ${i} ${j}` })),
      );
      for (const { status } of replies) expect(status).to.equal(200);
    }
    const pids = federation.nodes.map(({ pid }) => pid);
    await federation.stop();
    expect(pids.filter(isAlive)).to.deep.equal([]);
    const inputs: Record<string, number> = {};
    for (const node of federation.nodes) {
      for (const journal of journalsOf(node)) {
        const result = replayJournal(journal);
        expect(result.verdict, journal).to.equal('equal');
        inputs[node.name] = Math.max(inputs[node.name] ?? 0, result.inputs);
      }
    }
    expect(inputs['france/gateway-1']).to.be.greaterThan(500);
    expect(inputs['france/coordinator-1']).to.be.greaterThan(500);
  });
});

/** Every envelope in a journal, as bytes. */
function envelopesOf(journal: string): Buffer[] {
  const entries = readFileSync(journal, 'utf8')
    .split('\n')
    .slice(1, -1)
    .map((line) => JSON.parse(line) as { input?: string | null; outputs?: string[] });
  const texts = entries.flatMap(({ input, outputs }) => [input ?? '', ...(outputs ?? [])]);
  expect(texts.length).to.be.greaterThan(10);
  return texts.map((text) => Buffer.from(text, 'base64'));
}

/** Lists where a gateway has sent requests. An overflow goes to a bridge although a node at home is eligible. */
function routesIn(journal: string): ('home' | 'overflow' | 'failover')[] {
  const ids = new LiveIds([]);
  const envelope = new Envelope();
  return envelopesOf(journal).flatMap((bytes) => {
    if (decodeEnvelope(bytes, ids, envelope) !== null) return [];
    if (envelope.kind === CROSS) return envelope.body.waitUs === null ? 'failover' : 'overflow';
    return envelope.kind === RUN ? 'home' : [];
  });
}

function pairOfNodes() {
  return pilotOf([
    pilotNode('france/gateway', 'eu/fr', ['gateway', 'index']),
    pilotNode('france/compute', 'eu/fr', ['compute'], ['near']),
  ]);
}

function findTrace(federation: Federation, id: string): RequestTrace | undefined {
  return federation.source.traces.find((trace) => trace.id === id);
}
