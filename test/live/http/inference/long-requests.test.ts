/** Deadlines, quotas and buffers of a live gateway, with a scripted server as the model. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import OpenAI from 'openai';
import { DEADLINE_EXCEEDED, OVERLOADED, type ErrorCode } from '../../../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../../../core/schema/request-spec.ts';
import { because, type Reason } from '../../../../core/wording/reason.ts';
import { openIdentity } from '../../../../live/base/identity.ts';
import { spentTokensOf } from '../../../../live/http/access/api-key-access.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { readUpstreamsFile } from '../../../../live/upstream/config.ts';
import { ask, askUntil, makeFolder, pilotNode, pilotOf, removeFolder, until } from '../../support/pilot.ts';
import { runCommandLine } from '../../support/terminal.ts';
import { answer, delta, events, reply, ScriptedServer, type Script } from '../../upstream/scripted-server.ts';

/** Returns vectors of 1,024 copies of each input's number. */
const embedNumbers: Script = (response, { body: { input } }) => {
  const data = (input as string[]).map((text, index) => ({
    index,
    embedding: Buffer.from(new Float32Array(1_024).fill(Number(text)).buffer).toString('base64'),
  }));
  response.end(JSON.stringify({ data, usage: { prompt_tokens: data.length } }));
};

describe('a gateway with long and large requests', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const input = Array.from({ length: 2_048 }, (_, i) => `${i}`);
  let federation: Federation;
  let server: ScriptedServer;
  let url: string;
  const command = (line: string) => runCommandLine(`${line} --owner ~/ann --federation ${url}`, folder);

  async function clientWithKey(options: string): Promise<OpenAI> {
    const apiKey = /^wsk_\w+/.exec((await command(`key create ${options}`)).output)![0];
    const client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey, maxRetries: 0 });
    expect(await until(() => client.models.list().then(Boolean, () => false), 30_000)).to.equal(true);
    return client;
  }

  before(async () => {
    server = await ScriptedServer.start();
    const file = join(folder, 'upstreams.json');
    writeFileSync(
      file,
      JSON.stringify([
        { model: 'chat', url: server.url },
        { model: 'embed', url: server.url, type: 'embedding' },
      ]),
    );
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/worker', 'eu/fr', ['compute'], ['chat', 'embed']),
    ]);
    const models = pilot.models.map((model) => ({ ...model, requiredMemoryBytes: 1e6 }));
    const parameters = { ...pilot.parameters, maxDeadlineUs: 1_200e6 };
    federation = await startFederation(
      { ...pilot, models, parameters },
      { folder, upstreams: readUpstreamsFile(file) },
    );
    [url] = federation.gatewayUrls;
    await askUntil(url, { model: 'chat', text: 'ready?' }, ({ status }) => status === 200, 30_000);
    const { id } = openIdentity(join(folder, 'ann'));
    for (const line of ['tariff --fixed 1EUR --block 1EUR', `subscribe ${id} --prepaid 0`])
      expect((await runCommandLine(`ledger ${line} --federation ~`, folder)).code).to.equal(0);
    await until(async () => (await command('account')).code === 0, 30_000);
  });
  beforeEach(() => void (server.script = answer('ok')));
  after(async () => {
    await federation?.stop();
    await server.stop();
    removeFolder(folder);
  });

  it('bills a request with the longest configured deadline, and refuses a longer one', async () => {
    const output = async (deadline: string) =>
      (await command(`ask hi --model chat --deadline ${deadline}`)).output.replace(/\s+/g, ' ');
    expect(await output('20min')).to.contain('The receipt is saved');
    expect(await output('21min')).to.contain('10 to 1200000');
    expect(await output('soon')).to.contain('expected a duration');
  });

  it('embeds 8 MiB of vectors in order, as one request of an API key', async () => {
    server.script = embedNumbers;
    const client = await clientWithKey('index --rate 1 --quota 10');
    const { data, usage } = await client.embeddings.create({ model: 'embed', input });
    expect(data.map(({ embedding }) => `${embedding[1_023]}`)).to.deep.equal(input);
    expect(usage.prompt_tokens).to.equal(input.length);
    expect(JSON.parse((await command('key list --json')).output)[0].spentTokens).to.equal(input.length);
  });

  it('fails a whole batch if a later part is invalid', async () => {
    const refuse = reply(400, { error: { message: 'bad input' } });
    server.script = (response, request) =>
      (request.body['input'].includes('200') ? refuse : embedNumbers)(response, request);
    const client = await clientWithKey('invalid');
    expect(await client.embeddings.create({ model: 'embed', input }).catch(({ status }) => status)).to.equal(
      400,
    );
  });

  it('serves consecutive prompts that together exceed its buffer', async () => {
    const client = await clientWithKey('large');
    const messages = [{ role: 'user' as const, content: 'x'.repeat(2_900_000) }];
    for (let i = 0; i < 26; i++) {
      const { choices } = await client.chat.completions.create({ model: 'chat', messages });
      expect(choices[0].message.content).to.equal('ok');
      server.requests.length = 0;
    }
  });

  it('counts a request that timed out against the quota', async () => {
    server.script = (response) => response.write(events(delta({ content: 'word ' })).repeat(50));
    const headers = { authorization: `Bearer ${(await clientWithKey('slow --quota 5')).apiKey}` };
    const question = { model: 'chat', text: 'Tell me a very long story.', deadlineMs: 4_000 };
    const { body } = await ask(url, question, headers);
    expect(body['code']).to.equal('DEADLINE_EXCEEDED');
    expect((await ask(url, question, headers)).body['code']).to.equal('INSUFFICIENT_QUOTA');
  });
});

describe('the quota of an API key', () => {
  const spec = {
    prompt: { sizeBytes: 40 },
    pods: [],
    contextTokens: 10,
    maxTokens: 500,
  } as unknown as RequestSpec;
  const spent = (detail: Reason, code: ErrorCode = DEADLINE_EXCEEDED): number =>
    spentTokensOf({ answer: null, spec, refused: { code, detail, retryAfterUs: 0, rejected: [] } });

  it('counts the reported tokens of a timeout, within the bounds of the request', () => {
    expect(spent(because('model-interrupted', 12, 435))).to.equal(447);
    expect(spent(because('model-interrupted', 12, 1e9))).to.equal(512);
  });

  it('counts the estimated prompt of a timeout without a valid report', () => {
    expect(spent(because('no-answer-by-deadline'))).to.equal(10);
    expect(spent(because('model-interrupted', -1, 0.5))).to.equal(10);
  });

  it('counts nothing for a request that is known not to have started', () => {
    expect(spent(because('deadline-in-queue'))).to.equal(0);
    expect(spent(because('queue-full'), OVERLOADED)).to.equal(0);
  });
});
