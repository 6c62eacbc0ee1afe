import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { decodeEnvelope } from '../../../../core/node/codec.ts';
import { Envelope } from '../../../../core/kernel/envelope.ts';
import { RUN, STEP_RESULT } from '../../../../core/schema/kinds.ts';
import type { StepResult } from '../../../../core/schema/agent-plan.ts';
import { readRoster } from '../../../../live/node/config.ts';
import { embedReference, hashFnv1a32, hashNgrams } from '../../../../live/devices/embedding-model.ts';
import { startFederation, type Federation, type RunningNode } from '../../../../live/pilot/federation.ts';
import { LiveIds } from '../../../../live/base/identity.ts';
import {
  ask,
  askUntil,
  expectReplays,
  type Json,
  journalsOf,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  removeFolder,
  sleep,
} from '../../support/pilot.ts';
import { writeSlowModel } from '../../support/slow-model.ts';

/** Makes a step take a few hundred milliseconds. */
const PRODUCTS = 30;
const SLOW_STEPS = 6;
const LOCKS = { understood: true, authorise: 'execute' };
const SHORT = { proposal: 'Embeds a text, because I want to know where it lies.', ...LOCKS };

describe("an agent of a gateway's local user, over HTTP", function () {
  this.timeout(60_000);
  const folder = makeFolder();
  let federation: Federation;
  let url: string;

  before(async () => {
    const slow = join(folder, 'slow.onnx');
    writeSlowModel(slow, PRODUCTS);
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/compute-1', 'eu/fr', ['compute'], ['near', 'slow']),
      pilotNode('france/compute-2', 'eu/fr', ['compute'], ['near']),
    ]);
    federation = await startFederation(pilot, { folder, modelFiles: { slow } });
    url = federation.gatewayUrls[0]!;
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3, 20_000);
    await askUntil(url, { model: 'slow', text: 'Is it there?' }, ({ status }) => status === 200);
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function call(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<{ status: number; body: Json }> {
    const response = await fetch(`${url}/v1/agents${path}`, {
      method,
      headers: { 'content-type': 'application/json', ...headers },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    return { status: response.status, body: (await response.json()) as Json };
  }

  function slowAgent(): object {
    const steps = Array.from({ length: SLOW_STEPS }, (_, i) => ({ model: 'slow', text: `step ${i + 1}` }));
    return { ...SHORT, steps };
  }

  /** Polls an agent until the predicate holds or the wait times out. */
  async function agentWhen(agent: string, isHopedFor: (body: Json) => boolean): Promise<Json> {
    const endMs = performance.now() + 20_000;
    for (;;) {
      const { status, body } = await call('GET', `/${agent}`);
      if ((status === 200 && isHopedFor(body)) || performance.now() > endMs) return body;
      await sleep(50);
    }
  }

  function nodeOf(name: string): RunningNode {
    return federation.nodes.find((node) => node.name === name)!;
  }

  it('R6.2-4: is refused with the reason if a consent check fails or the request is invalid', async () => {
    const steps = [{ model: 'near', text: 'x' }];
    const cases: [object, number, RegExp][] = [
      [{ ...SHORT, steps, understood: false }, 403, /"understood": true/],
      [{ ...SHORT, steps, understood: 'yes' }, 403, /"understood": true/],
      [{ ...SHORT, steps, authorise: undefined }, 403, /"authorise": "execute"/],
      [{ ...SHORT, steps, authorise: 'modify' }, 403, /"authorise": "execute"/],
      [{ ...SHORT, steps: [] }, 400, /steps: a list of 1 to 32/],
      [{ ...SHORT, steps: [{ model: 'near' }] }, 400, /steps\[0\].text: the first step/],
      [{ ...SHORT, steps: [{ model: 'near', txt: 'x' }] }, 400, /did you mean "text"/],
      [
        { ...SHORT, steps, proposal: '' },
        400,
        /proposal: expected a description of what will happen and why/,
      ],
      [{ ...SHORT, steps, budgetMs: 0 }, 400, /budgetMs/],
      [{ ...SHORT, steps, regions: 'eu' }, 400, /regions/],
      [[], 400, /a JSON object is expected/],
    ];
    for (const [body, status, detail] of cases) {
      const reply = await call('POST', '', body);
      expect(reply.status, JSON.stringify(body)).to.equal(status);
      expect(reply.body['detail']).to.match(detail);
      expect(reply.body['code']).to.equal(status === 403 ? 'CONSENT_REQUIRED' : 'BAD_REQUEST');
    }
    const unknown = await call('POST', '', { ...SHORT, steps: [{ model: 'unheard-of', text: 'x' }] });
    expect([unknown.status, unknown.body['code']]).to.deep.equal([404, 'UNKNOWN_MODEL']);
    expect(unknown.body).to.deep.include({
      detail: 'the federation knows no model unheard-of',
      reason: { code: 'unknown-model', args: ['unheard-of'] },
    });
    const elsewhere = await call('POST', '', { ...SHORT, steps, regions: ['americas'] });
    expect([elsewhere.status, elsewhere.body['code']]).to.deep.equal([403, 'NO_ELIGIBLE_NODE']);
    expect((await call('GET', '')).body['agents']).to.deep.equal([]);
    expect((await call('GET', '/7-7')).status).to.equal(404);
    expect((await call('DELETE', '/x')).status).to.equal(404);
    expect((await call('PUT', '')).status).to.equal(405);
    const noGateway = await fetch(`${nodeOf('france/compute-1').url}/v1/agents`);
    expect(((await noGateway.json()) as Json)['detail']).to.equal(
      'this node is not a gateway; use the address of a gateway',
    );
  });

  it('R4-6: runs its steps in order, and returns each result', async () => {
    const steps = [{ model: 'near', text: 'Where?' }, { model: 'near' }];
    const begun = await call('POST', '', { ...SHORT, steps, budgetTokens: 5_000 });
    expect(begun.status).to.equal(201);
    expect(begun.body['steps']).to.equal(2);
    expect(begun.body['agent']).to.match(/^\d+-\d+$/);
    const done = await agentWhen(begun.body['agent'], ({ state }) => state !== 'begun');
    const handedOn = JSON.stringify(done['results'][0]);
    expect(done).to.include({ state: 'done', step: 2, spentTokens: 6 + handedOn.length });
    const [first, second] = done['results'].map(({ embedding }: Json) => embedding as number[]);
    embedReference(hashNgrams('Where?'), hashFnv1a32('near')).forEach((value, i) =>
      expect(first[i]).to.be.closeTo(value, 1e-6),
    );
    embedReference(hashNgrams(handedOn), hashFnv1a32('near')).forEach((value, i) =>
      expect(second[i]).to.be.closeTo(value, 1e-6),
    );
    const all = (await call('GET', '')).body;
    expect(all['agents'].map(({ agent }: Json) => agent as string)).to.deep.equal([begun.body['agent']]);
    expect(all['asked'].toSorted()).to.deep.equal(['france/compute-1', 'france/compute-2']);
    expect(all['silent']).to.deep.equal([]);
    const key = statSync(join(nodeOf('france/front').folder, 'user', 'key.pem'));
    expect(key.mode & 0o777, "permissions of the owner's signing key").to.equal(0o600);
  });

  it('R5.3-2: starts only once per Idempotency-Key, even after it has finished', async () => {
    const key = { 'idempotency-key': 'the same' };
    const wanted = { ...SHORT, steps: [{ model: 'near', text: 'once' }] };
    const begun = await Promise.all([1, 2].map(() => call('POST', '', wanted, key)));
    const agent = begun[0]!.body['agent'] as string;
    await agentWhen(agent, ({ state }) => state === 'done');
    begun.push(await call('POST', '', wanted, key));
    expect(begun.map(({ status, body }) => [status, body['agent']])).to.deep.equal(
      Array(3).fill([201, agent]),
    );
    const all = (await call('GET', '')).body['agents'] as Json[];
    expect(all.filter(({ steps }) => steps === 1)).to.have.length(1);
    const other = await call('POST', '', { ...wanted, proposal: 'Something else.' }, key);
    expect([other.status, other.body['code']]).to.deep.equal([409, 'KEY_REUSED']);
    expect((await ask(url, { model: 'near', text: 'once' }, key)).status).to.equal(409);
  });

  it('R4-6: stops before it exceeds its budget', async () => {
    const steps = [{ model: 'near', text: 'Where?' }, { model: 'near' }];
    const { body } = await call('POST', '', { ...SHORT, steps, budgetTokens: 6 });
    expect(await agentWhen(body['agent'], ({ state }) => state !== 'begun')).to.include({
      state: 'exhausted',
      step: 1,
      spentTokens: 6,
    });
  });

  for (const [query, state] of [
    ['', 'stopped'],
    ['?revoke=true', 'revoked'],
  ] as const) {
    it(`R4-6: starts no further step after it is ${state}`, async () => {
      const { body } = await call('POST', '', slowAgent());
      const agent = body['agent'] as string;
      expect(await agentWhen(agent, ({ step }) => step >= 1)).to.include({ state: 'begun' });
      expect((await call('DELETE', `/${agent}?revoke=perhaps`)).status).to.equal(400);
      const stopped = await call('DELETE', `/${agent}${query}`);
      expect(stopped.status).to.equal(200);
      expect(stopped.body).to.include({ state, host: 'france/compute-1' });
      expect(stopped.body['step']).to.be.within(1, SLOW_STEPS - 1);
      // The running step's result is discarded. The host serves other requests once that step ends.
      expect((await ask(url, { model: 'slow', text: 'Who is next?' })).status).to.equal(200);
      const later = await agentWhen(agent, () => true);
      expect(later).to.include({ state, step: stopped.body['step'] });
      expect(later['results']).to.have.length(stopped.body['step']);
      expect((await call('DELETE', `/${agent}${query}`)).body, 'again').to.include({ state });
    });
  }

  it('R4-6: resumes from its checkpoint after its host is killed, with one result per step', async () => {
    const { body } = await call('POST', '', slowAgent());
    const agent = body['agent'] as string;
    const before = await agentWhen(agent, ({ step }) => step >= 2);
    expect(before['step']).to.be.within(2, SLOW_STEPS - 1);
    await federation.kill('france/compute-1');
    const meanwhile = await call('GET', '');
    expect(meanwhile.body['silent'], 'hosts that did not reply').to.deep.equal(['france/compute-1']);
    expect((await call('GET', `/${agent}`)).body).to.include({ code: 'UNKNOWN_OUTCOME', definite: false });
    await federation.restart('france/compute-1');
    const done = await agentWhen(agent, ({ state }) => state !== 'begun');
    expect(done).to.include({ state: 'done', step: SLOW_STEPS });
    const echoes = done['results'] as { embedding: number[] }[];
    echoes.forEach(({ embedding }, i) =>
      hashNgrams(`step ${i + 1}`).forEach((value, k) => expect(embedding[k]).to.be.closeTo(value, 1e-3)),
    );
    const came = await readMetric(url, 'agent_results_total');
    expect(came['first']).to.be.at.least(SLOW_STEPS);
    expect(came['other'], 'conflicting results for one step').to.equal(0);
    expect(await readMetric(nodeOf('france/compute-1').url, 'agents')).to.include({ begun: 0 });

    const [first, second] = journalsOf(nodeOf('france/compute-1'));
    const resumed = sentOf(agent, second!, RUN);
    expect(resumed.length, 'steps after the checkpoint').to.be.within(1, SLOW_STEPS - before['step']);
    const released = new Map<number, string>();
    for (const journal of [first!, second!])
      for (const { body: result } of sentOf(agent, journal, STEP_RESULT)) {
        const { step, answer } = result as StepResult;
        expect(released.get(step) ?? answer.hash, `step ${step + 1}`).to.equal(answer.hash);
        released.set(step, answer.hash);
      }
  });

  it('R4-6: is still available to its owner after the gateway is killed and restarted', async () => {
    // The previous test may have left the host declared dead, so retry until it is rediscovered.
    const endMs = performance.now() + 10_000;
    let begun = await call('POST', '', slowAgent());
    while (begun.status !== 201 && begun.body['definite'] === true && performance.now() < endMs) {
      await sleep(100);
      begun = await call('POST', '', slowAgent());
    }
    expect(begun.status, JSON.stringify(begun.body)).to.equal(201);
    await federation.kill('france/front');
    await federation.restart('france/front');
    await metricsWhen([nodeOf('france/front')], 'members', ({ alive }) => alive === 3, 10_000);
    const done = await agentWhen(begun.body['agent'], ({ state }) => state !== 'begun');
    expect(done, JSON.stringify(done)).to.include({ state: 'done', step: SLOW_STEPS });
    expect(done['results']).to.have.length(SLOW_STEPS);
  });

  it('the journals of every boot replay with identical outputs', async () => {
    await federation.stop();
    expectReplays(federation);
  });
});

/** Returns the envelopes of one kind that a journal records as sent for an agent. */
function sentOf(agent: string, journal: string, kind: number): Envelope[] {
  const n = Number(agent.split('-')[1]);
  const [head, ...lines] = readFileSync(journal, 'utf8').split('\n').filter(Boolean);
  const ids = new LiveIds(readRoster((JSON.parse(head!) as { roster: unknown }).roster));
  const sent: Envelope[] = [];
  for (const line of lines) {
    // A killed node may leave an incomplete last line.
    if (!line.endsWith('}')) continue;
    for (const bytes of (JSON.parse(line) as { outputs?: string[] }).outputs ?? []) {
      const envelope = new Envelope();
      const refusal = decodeEnvelope(Buffer.from(bytes, 'base64'), ids, envelope);
      if (refusal === null && envelope.kind === kind && envelope.n === n) sent.push(envelope);
    }
  }
  return sent;
}
