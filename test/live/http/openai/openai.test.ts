/** The official OpenAI client and LangChain.js against a live federation, with every answer computed in another cluster. */
import { ChatOpenAI, OpenAI as LangChainCompletions, OpenAIEmbeddings } from '@langchain/openai';
import { expect } from 'chai';
import OpenAI, { APIError } from 'openai';
import { hashBytes } from '../../../../live/base/identity.ts';
import type { Federation } from '../../../../live/pilot/federation.ts';
import {
  CHAT,
  chatTokens,
  EMBED,
  ENDLESS,
  journalledBytes,
  MODEL_FILES,
  nodeNamed,
  runningJobs,
  startChatPilot,
  tokenizerOf,
  WORKER,
} from '../../support/chat-pilot.ts';
import { ask, expectReplays, makeFolder, removeFolder, until, type Json } from '../../support/pilot.ts';

const SECRET = 'Where does the water go?';
const IN_EU = { 'Watershed-Regions': 'eu' };

describe('the OpenAI API of a gateway', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const messages = [{ role: 'user' as const, content: SECRET }];
  const greedy = { model: CHAT, messages, temperature: 0, max_tokens: 24 };
  const endless = { model: CHAT, messages: [{ role: 'user' as const, content: ENDLESS }], temperature: 0 };
  let federation: Federation;
  let baseURL: string;
  let client: OpenAI;
  /** The greedy answer to `messages`. */
  let answer: string;

  before(async () => {
    federation = await startChatPilot(folder);
    baseURL = `${federation.gatewayUrls[0]}/openai/v1`;
    client = new OpenAI({ baseURL, apiKey: 'unused', defaultHeaders: IN_EU, maxRetries: 0 });
    answer = (await client.chat.completions.create(greedy)).choices[0]!.message.content!;
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function errorOf(call: Promise<unknown>): Promise<APIError> {
    const error = await call.then(
      () => expect.fail('the call succeeded'),
      (thrown) => thrown,
    );
    expect(error).to.be.instanceOf(APIError);
    return error;
  }

  it('lists the models, and retrieves one whose name has a slash', async () => {
    expect((await client.models.list()).data.map(({ id }) => id)).to.deep.equal([CHAT, EMBED]);
    expect(await client.models.retrieve(CHAT)).to.include({ id: CHAT, object: 'model' });
    expect((await fetch(`${baseURL}/models/${CHAT}`)).status).to.equal(200);
    expect(await errorOf(client.models.retrieve('no/such'))).to.include({
      status: 404,
      code: 'model_not_found',
    });
  });

  it('R7.1-2: answers a chat with the tokenizer’s counts, and names the cluster that computed it', async () => {
    const { data, response } = await client.chat.completions.create(greedy).withResponse();
    expect(answer).not.to.equal('');
    expect(data.choices[0]).to.deep.include({ finish_reason: 'length' });
    const prompt = chatTokens(SECRET);
    expect(data.usage).to.deep.equal({
      prompt_tokens: prompt,
      completion_tokens: 24,
      total_tokens: prompt + 24,
    });
    expect(Object.fromEntries(response.headers)).to.include({
      'watershed-cluster': 'germany',
      'watershed-region': 'eu/de',
      'watershed-node': WORKER,
      'watershed-provider': 'cpu',
    });
  });

  it('R5.3-5: streams pieces that add up to the whole answer, with usage at the end', async () => {
    const request = { ...endless, max_tokens: 600 };
    const whole = await client.chat.completions.create(request);
    const { data: stream, response } = await client.chat.completions
      .create({ ...request, stream: true, stream_options: { include_usage: true } })
      .withResponse();
    expect(Object.fromEntries(response.headers)).to.include({
      'watershed-cluster': 'germany',
      'watershed-provider': 'cpu',
    });
    const chunks = [];
    for await (const chunk of stream) chunks.push(chunk);
    const texts = chunks.flatMap(({ choices }) => choices[0]?.delta.content || []);
    expect(texts.length).to.be.above(1);
    expect(texts.join('')).to.equal(whole.choices[0]!.message.content);
    expect(chunks[0]!.choices[0]!.delta.role).to.equal('assistant');
    expect(chunks.at(-2)!.choices[0]!.finish_reason).to.equal('length');
    expect(chunks.at(-1)).to.deep.include({ choices: [], usage: whole.usage });
  });

  it('honours stop sequences, seeds and content parts', async () => {
    const stop = answer.match(/(?<=.{3})[a-z]{2}/s)![0];
    const stopped = await client.chat.completions.stream({ ...greedy, stop }).finalChatCompletion();
    expect(stopped.choices[0]!.message.content).to.equal(answer.slice(0, answer.indexOf(stop)));
    expect(stopped.choices[0]!.finish_reason).to.equal('stop');
    const sample = async (seed: number) =>
      (await client.chat.completions.create({ ...greedy, temperature: 1.5, top_p: 0.95, seed })).choices[0]!
        .message.content;
    expect(await sample(1))
      .to.equal(await sample(1))
      .and.not.to.equal(await sample(2));
    const parts = [{ role: 'user' as const, content: [{ type: 'text' as const, text: SECRET }] }];
    expect(
      (await client.chat.completions.create({ ...greedy, messages: parts })).choices[0]!.message.content,
    ).to.equal(answer);
  });

  it('completes a prompt, whole or streamed', async () => {
    const request = { model: CHAT, prompt: SECRET, temperature: 0 };
    const whole = await client.completions.create(request);
    expect(whole.usage).to.include({ completion_tokens: 16 });
    let text = '';
    for await (const { choices } of await client.completions.create({ ...request, stream: true }))
      text += choices[0]!.text;
    expect(text).to.equal(whole.choices[0]!.text).and.not.to.equal('');
  });

  it('returns the same embeddings as base64, as numbers and from /v1/ask', async () => {
    const input = [SECRET, 'Downhill.'];
    const decoded = await client.embeddings.create({ model: EMBED, input });
    const plain = await client.embeddings.create({ model: EMBED, input, encoding_format: 'float' });
    expect(decoded.data).to.have.length(2).and.to.deep.equal(plain.data);
    expect(decoded.data[0]!.embedding).not.to.deep.equal(decoded.data[1]!.embedding);
    const tokenizer = tokenizerOf(MODEL_FILES[EMBED]);
    expect(plain.usage.prompt_tokens).to.equal(input.flatMap((text) => tokenizer.encode(text).ids).length);
    const { body } = await ask(federation.gatewayUrls[0]!, { model: EMBED, text: SECRET, regions: ['eu'] });
    expect(body['answer'].embedding).to.deep.equal(plain.data[0]!.embedding);
  });

  it('works with LangChain’s chat, completion and embedding classes', async () => {
    const shared = { apiKey: 'unused', maxRetries: 0, configuration: { baseURL, defaultHeaders: IN_EU } };
    const chat = new ChatOpenAI({ ...shared, model: CHAT, temperature: 0, maxTokens: 24 });
    const first = await chat.invoke(SECRET);
    expect(first.content).to.equal(answer);
    expect(first.usage_metadata).to.include({ output_tokens: 24 });
    let streamed = '';
    for await (const { text } of await chat.stream(SECRET)) streamed += text;
    expect(streamed).to.equal(answer);
    expect((await chat.invoke([['user', SECRET], first, ['user', 'And then?']])).content).not.to.equal('');
    const completion = await new LangChainCompletions({
      ...shared,
      model: CHAT,
      temperature: 0,
      maxTokens: 16,
    }).invoke(SECRET);
    expect(completion).to.equal(
      (await client.completions.create({ model: CHAT, prompt: SECRET, temperature: 0 })).choices[0]!.text,
    );
    const texts = Array.from({ length: 520 }, (_, i) => `River ${i}`);
    const vectors = await new OpenAIEmbeddings({ ...shared, model: EMBED }).embedDocuments(texts);
    expect(vectors).to.have.length(520);
    expect(vectors[519]).to.deep.equal(
      (await client.embeddings.create({ model: EMBED, input: texts[519]! })).data[0]!.embedding,
    );
  });

  it('keeps a request in the gateway’s region and on trusted nodes, unless headers say otherwise', async () => {
    const at = (headers: Record<string, string | null>) =>
      errorOf(client.chat.completions.create(greedy, { headers }));
    const atHome = await at({ 'Watershed-Regions': null });
    expect(atHome).to.include({ status: 403, code: 'no_eligible_node' });
    expect(atHome.message).to.contain('Watershed-Regions');
    expect(await at({ 'Watershed-Min-Trust': 'verified' })).to.include({
      status: 403,
      code: 'trust_too_low',
    });
    expect(await at({ 'Watershed-Regions': 'EU!' })).to.include({ status: 400, param: 'Watershed-Regions' });
    expect(await at({ 'Watershed-Min-Trust': 'high' })).to.include({
      status: 400,
      param: 'Watershed-Min-Trust',
    });
    expect(await at({ Origin: 'https://example.org' })).to.include({ status: 403, code: 'other_site' });
  });

  it('R5.3-7: refuses an invalid request with a 400 that is not retried and does not count against the node', async () => {
    const chat = (more: object) => client.chat.completions.create({ ...greedy, ...more });
    const tooLong = () => chat({ messages: [{ role: 'user', content: 'water '.repeat(5_000) }] });
    const cases: [() => Promise<unknown>, string][] = [
      [() => chat({ logit_bias: { 5: 100 } }), 'unsupported_parameter'],
      [() => chat({ n: 2 }), 'unsupported_parameter'],
      [() => chat({ tools: [{ type: 'function', function: { name: 'rain' } }] }), 'unsupported_parameter'],
      [() => chat({ temperature: 3 }), 'invalid_value'],
      [
        () => client.embeddings.create({ model: EMBED, input: 'water '.repeat(2_000) }),
        'context_length_exceeded',
      ],
      ...Array.from({ length: 12 }, (): [typeof tooLong, string] => [tooLong, 'context_length_exceeded']),
    ];
    expect((await errorOf(tooLong())).error).to.nested.include({ 'reason.code': 'context-length-exceeded' });
    for (const [call, code] of cases) {
      const error = await errorOf(call());
      expect(error, error.message).to.include({ status: 400, code, type: 'invalid_request_error' });
      expect(error.headers!.get('x-should-retry')).to.equal('false');
    }
    expect((await errorOf(chat({ model: EMBED }))).status).to.equal(400);
    expect((await errorOf(client.embeddings.create({ model: CHAT, input: 'a' }))).status).to.equal(400);
    expect(
      (await errorOf(client.embeddings.create({ model: EMBED, input: 'a', dimensions: 3 }))).status,
    ).to.equal(400);
    expect((await chat({})).choices[0]!.message.content).to.equal(answer);
  });

  it('uses OpenAI’s error format for broken bodies and unknown routes', async () => {
    const post = async (path: string, body: string) => {
      const response = await fetch(`${baseURL}${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body,
      });
      return [response.status, ((await response.json()) as Json)['error'].code];
    };
    expect(await post('/embeddings', '{"model":')).to.deep.equal([400, 'invalid_json']);
    expect(
      await post('/embeddings', JSON.stringify({ model: 'any', input: 'a'.repeat(4_000_000) })),
    ).to.deep.equal([413, 'request_too_large']);
    expect(await post('/rerank', '{}')).to.deep.equal([404, 'not_found']);
  });

  it('R5.3-6: frees the slot within a second of a disconnect', async () => {
    const worker = nodeNamed(federation, WORKER);
    // This batch takes many seconds, and sends nothing until it is complete.
    const input = Array.from({ length: 2_048 }, (_, i) => `${i} ${'a '.repeat(100)}`);
    const controller = new AbortController();
    const batch = errorOf(client.embeddings.create({ model: EMBED, input }, { signal: controller.signal }));
    expect(await until(async () => (await runningJobs(worker)) === 1, 20_000)).to.equal(true);
    controller.abort();
    expect(await until(async () => (await runningJobs(worker)) === 0, 1_000)).to.equal(true);
    await batch;
    const stream = await client.chat.completions.create({ ...endless, stream: true });
    expect(await runningJobs(worker)).to.equal(1);
    stream.controller.abort();
    expect(await until(async () => (await runningJobs(worker)) === 0, 1_000)).to.equal(true);
  });

  it('R5.3-5: ends the stream with an error if the compute node is killed', async () => {
    const stream = await client.chat.completions.create({ ...endless, stream: true });
    await federation.kill(WORKER);
    const reasons: unknown[] = [];
    const error = await errorOf(
      (async () => {
        for await (const { choices } of stream) reasons.push(choices[0]!.finish_reason);
      })(),
    );
    expect(error.code).to.equal('unknown_outcome');
    expect(new Set(reasons)).to.deep.equal(new Set([null]));
  });

  it('leaves journals that replay, and that hold neither texts nor their plain hashes', async () => {
    await federation.stop();
    expectReplays(federation);
    const journalled = journalledBytes(federation);
    expect(journalled.includes(CHAT), 'the search finds text').to.equal(true);
    for (const text of [SECRET, answer, 'Ready?']) {
      const hash = hashBytes(text);
      for (const trace of [Buffer.from(text), Buffer.from(hash), Buffer.from(hash, 'hex')])
        expect(journalled.includes(trace), text).to.equal(false);
    }
  });
});
