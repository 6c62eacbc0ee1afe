/** `/responses`, and the details of an answer on the other routes, through a live gateway and a scripted upstream. */
import { expect } from 'chai';
import OpenAI from 'openai';
import { RecentItems } from '../../../../live/http/openai/recent-items.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { readUpstreams } from '../../../../live/upstream/config.ts';
import { waitUntilServed } from '../../support/chat-pilot.ts';
import { ask, makeFolder, pilotNode, pilotOf, removeFolder, type Json } from '../../support/pilot.ts';
import { answer, delta, events, ScriptedServer, usage } from '../../upstream/scripted-server.ts';

const model = 'chat';
const ORIGIN = 'app://notes.example';
const IMAGE = `data:image/png;base64,${'A'.repeat(2_000_000)}`;
const CALL = { id: 'c1', type: 'function', function: { name: 'rain', arguments: '{}' } };
const SEARCH = { type: 'web_search', external_web_access: false };
const functionOf = (name: string) => ({ type: 'function', name });
const groupOf = (name: string, ...names: string[]) => ({
  type: 'namespace',
  name,
  tools: names.map(functionOf),
});

describe('a gateway with default regions and an upstream in another region', function () {
  this.timeout(120_000);
  let folder: string, upstream: ScriptedServer, federation: Federation, client: OpenAI;

  const received = (): Json => upstream.requests.at(-1)!.body;
  const create = (fields: object) => client.responses.create({ model, input: 'Rain?', ...fields });
  const errorOf = (call: Promise<unknown>) =>
    call.then(
      () => expect.fail('the call succeeded'),
      (error) => error,
    );
  function replyWith(...chunks: object[]): void {
    upstream.script = (response) => response.end(events(...chunks, usage(11, 3), '[DONE]'));
  }

  before(async () => {
    folder = makeFolder();
    upstream = await ScriptedServer.start();
    const nodes = [
      { ...pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']), defaultRegions: ['eu'] },
      pilotNode('germany/all', 'eu/de', ['index', 'bridge', 'compute'], [model]),
    ];
    const upstreams = readUpstreams([{ model, url: upstream.url }]);
    federation = await startFederation(pilotOf(nodes, [['france', 'germany']]), {
      folder,
      upstreams,
      allowedOrigins: [ORIGIN],
    });
    await waitUntilServed(federation.gatewayUrls[0], model);
    client = new OpenAI({
      baseURL: `${federation.gatewayUrls[0]}/openai/v1`,
      apiKey: 'unused',
      maxRetries: 0,
    });
  });
  beforeEach(() => (upstream.script = answer('ok')));
  after(async () => {
    await Promise.all([federation?.stop(), upstream.stop()]);
    removeFolder(folder);
  });

  it('applies the default regions unless the request names its own', async () => {
    expect((await ask(federation.gatewayUrls[0], { model, text: 'Rain?' })).status).to.equal(200);
    const headers = { 'Watershed-Regions': 'eu/fr' };
    expect(await errorOf(client.responses.create({ model, input: 'Rain?' }, { headers }))).to.include({
      status: 403,
    });
  });

  it('answers a preflight only for an allowed origin and an OpenAI route', async () => {
    const statusOf = async (path: string, origin: string) =>
      (await fetch(federation.gatewayUrls[0] + path, { method: 'OPTIONS', headers: { origin } })).status;
    expect(await statusOf('/openai/v1/responses', ORIGIN)).to.equal(204);
    expect(await statusOf('/openai/v1/responses', 'null')).to.equal(403);
    expect(await statusOf('/v1/ask', ORIGIN)).to.equal(403);
  });

  it('translates instructions, images, tools and settings into a chat request', async () => {
    const schema = { type: 'object' };
    await create({
      instructions: 'Be brief.',
      input: [
        {
          role: 'user',
          content: [
            { type: 'input_image', image_url: IMAGE, detail: 'low' },
            { type: 'input_text', text: 'Rain?' },
          ],
        },
      ],
      tools: [{ type: 'function', name: 'rain', parameters: schema, strict: true }],
      tool_choice: { type: 'function', name: 'rain' },
      text: { format: { type: 'json_schema', name: 'forecast', schema } },
      reasoning: { effort: 'low', summary: 'auto' },
      max_output_tokens: 20,
      user: 'ann',
    });
    expect(received()).not.to.have.property('user');
    expect(received()).to.deep.include({
      messages: [
        { role: 'system', content: 'Be brief.' },
        {
          role: 'user',
          content: [
            { type: 'image_url', image_url: { url: IMAGE, detail: 'low' } },
            { type: 'text', text: 'Rain?' },
          ],
        },
      ],
      tools: [{ type: 'function', function: { name: 'rain', parameters: schema, strict: true } }],
      tool_choice: { type: 'function', function: { name: 'rain' } },
      response_format: { type: 'json_schema', json_schema: { name: 'forecast', schema } },
      reasoning_effort: 'low',
      max_tokens: 20,
    });
  });

  it('streams reasoning before the answer exists, and takes the items back whole or by id', async () => {
    let finish: () => void;
    upstream.script = (response) => {
      response.write(events(delta({ reasoning_content: 'Hm' })));
      const rest = [
        delta({ reasoning_content: 'm.' }),
        delta({ content: 'Wait.', tool_calls: [CALL] }, 'tool_calls'),
      ];
      finish = () => response.end(events(...rest, usage(11, 3), '[DONE]'));
    };
    const { output, usage: counts } = await client.responses
      .stream({ model, input: 'Rain?' })
      .once('response.reasoning_summary_text.delta', () => finish())
      .finalResponse();
    expect(output.map(({ type }) => type)).to.deep.equal(['reasoning', 'message', 'function_call']);
    expect(counts).to.include({ input_tokens: 11, output_tokens: 3 });
    upstream.script = answer('ok');
    for (const input of [output, output.map(({ id }) => ({ type: 'item_reference', id }))]) {
      await create({ input });
      expect(received()['messages']).to.have.length(1);
      expect(received()['messages'][0]).to.deep.include({
        content: 'Wait.',
        reasoning_content: 'Hmm.',
        tool_calls: [CALL],
      });
    }
  });

  describe('with tools in namespaces', () => {
    const namesSent = (): string[] => received()['tools'].map((tool: Json) => tool['function'].name);
    const callOf = (name: string) => ({ ...CALL, function: { name, arguments: '{}' } });

    it('offers each function under a joined name, and restores the name in a call', async () => {
      const tools = [functionOf('rain'), { ...groupOf('sky', 'rain', 'sun'), description: 'Weather' }];
      replyWith(delta({ tool_calls: [callOf('sky__rain')] }, 'tool_calls'));
      const { output } = await client.responses
        .stream({ model, input: 'Rain?', tools: tools as never })
        .finalResponse();
      expect(namesSent()).to.deep.equal(['rain', 'sky__rain', 'sky__sun']);
      expect(received()['tools'][1].function.description).to.contain('sky: Weather');
      expect(output[0]).to.include({ type: 'function_call', namespace: 'sky', name: 'rain' });
      const result = { type: 'function_call_output', call_id: 'c1', namespace: 'sky', output: 'No.' };
      for (const call of [output[0], { type: 'item_reference', id: output[0].id }]) {
        await create({ input: [call, result] });
        expect(received()['messages'][0].tool_calls).to.deep.equal([callOf('sky__rain')]);
      }
    });

    it('shortens long names to 64 characters, and still tells them apart', async () => {
      const [first, second] = ['a', 'b'].map((letter) => letter + 'x'.repeat(70));
      const tools = [groupOf(first, 'rain'), groupOf(second, 'rain')];
      await create({ tools });
      for (const name of namesSent()) expect(name).to.match(/^\w{58}__rain$/);
      replyWith(delta({ tool_calls: [callOf(namesSent()[1])] }, 'tool_calls'));
      expect((await create({ tools })).output[0]).to.include({ namespace: second, name: 'rain' });
    });

    it('accepts a short name only if one function has it', async () => {
      const tools = [groupOf('sky', 'rain')];
      replyWith(delta({ tool_calls: [CALL] }, 'tool_calls'));
      const { output } = await create({ tools, tool_choice: functionOf('rain') });
      expect(received()['tool_choice'].function.name).to.equal('sky__rain');
      expect(output[0]).to.include({ namespace: 'sky', name: 'rain' });
      for (const other of [functionOf('rain'), groupOf('sea', 'rain')])
        expect((await create({ tools: [...tools, other] })).output[0]).not.to.have.property('namespace');
    });
  });

  it("ignores a hosted tool, and omits it from the response's tools", async () => {
    const { tools } = await create({ tools: [SEARCH, functionOf('rain')], tool_choice: 'required' });
    expect(tools).to.deep.equal([functionOf('rain')]);
    expect(received()['tools']).to.have.length(1);
    await create({ tools: [SEARCH], tool_choice: 'auto', parallel_tool_calls: true });
    expect(received()).not.to.have.any.keys('tools', 'tool_choice', 'parallel_tool_calls');
  });

  it('refuses a forced hosted tool by name', async () => {
    for (const choice of ['required', { type: 'web_search' }]) {
      const error = await errorOf(create({ tools: [SEARCH], tool_choice: choice }));
      expect(error).to.include({ status: 400, param: 'tool_choice' });
      expect(error.message).to.contain('"web_search"');
    }
  });

  it('keeps no item with store: false', async () => {
    const [{ id }] = (await create({ store: false })).output;
    expect((await errorOf(create({ input: [{ type: 'item_reference', id }] }))).message).to.contain(
      'Send the item itself',
    );
  });

  it('marks an answer that reached the token limit as incomplete', async () => {
    replyWith(delta({ content: 'It' }, 'length'));
    expect(await create({})).to.deep.include({
      status: 'incomplete',
      incomplete_details: { reason: 'max_output_tokens' },
      output_text: 'It',
    });
  });

  it('returns each log probability once, in the format of the route', async () => {
    const tokens = ['a', 'bc'].map((token) => ({
      token,
      logprob: -1,
      bytes: [...Buffer.from(token)],
      top_logprobs: [],
    }));
    const chunks = tokens.map((one) => ({
      choices: [{ delta: { content: one.token }, logprobs: { content: [one] } }],
    }));
    replyWith(...chunks, delta({}, 'stop'));
    const chat = await client.chat.completions
      .stream({ model, messages: [{ role: 'user', content: 'x' }], logprobs: true })
      .finalChatCompletion();
    expect(chat.choices[0].logprobs!.content).to.deep.equal(tokens);
    expect(await create({ include: ['message.output_text.logprobs'] })).to.have.deep.nested.property(
      'output[0].content[0].logprobs',
      tokens,
    );
    const { choices } = await client.completions.create({ model, prompt: 'x', logprobs: 0 });
    expect(choices[0].logprobs).to.deep.include({
      tokens: ['a', 'bc'],
      token_logprobs: [-1, -1],
      text_offset: [1, 2],
    });
  });

  for (const [param, fields] of Object.entries({
    previous_response_id: { previous_response_id: 'resp_1' },
    background: { background: true },
    input: { input: [] },
    'input[0]': { input: [null] },
    'tools[0]': { tools: [{ type: 'custom', name: 'patch' }] },
    'tools[0].type': { tools: [null] },
    'tools[0].name': { tools: [groupOf('n'.repeat(257), 'rain')] },
    'tools[0].tools[0]': { tools: [{ ...groupOf('sky'), tools: [groupOf('inner')] }] },
    'tools[1].tools[0].name': { tools: [functionOf('sky__rain'), groupOf('sky', 'rain')] },
    'input[0].content[0]': {
      input: [{ role: 'user', content: [{ type: 'input_image', image_url: 'river.png' }] }],
    },
  }))
    it(`refuses an unusable ${param}`, async () => {
      expect(await errorOf(create(fields))).to.include({ status: 400, param });
    });

  it('makes the client throw if a stream breaks', async () => {
    let fail: () => void;
    upstream.script = (response) => {
      response.write(events(delta({ content: 'It' })));
      fail = () => response.destroy();
    };
    const stream = client.responses
      .stream({ model, input: 'Rain?' })
      .once('response.output_text.delta', () => fail());
    expect((await errorOf(stream.finalResponse())).message).to.contain('The stream broke');
  });

  it('ends a stream after a malformed tool call with a code that Codex does not retry', async () => {
    const malformed = { ...CALL, function: { name: 'rain', arguments: '{' } };
    let finish: () => void;
    upstream.script = (response) => {
      response.write(events(delta({ content: 'I will look.' })));
      finish = () => response.end(events(delta({ tool_calls: [malformed] }, 'tool_calls'), usage(11, 3)));
    };
    const response = await create({ tools: [functionOf('rain')], stream: true }).asResponse();
    finish!();
    const [error, failed] = [...(await response.text()).matchAll(/^data: (.*)/gm)]
      .slice(-2)
      .map(([, data]) => JSON.parse(data));
    expect(error).to.include({ type: 'error', code: 'invalid_model_output' });
    expect(failed.response.error).to.deep.equal({ code: 'invalid_prompt', message: error.message });
  });
});

describe('the cache of recent items', () => {
  it('evicts the least recently used item when it is full', () => {
    const items = new RecentItems().of('ann');
    const text = 'x'.repeat(15_000_000);
    for (const id of ['a', 'b']) items.set(id, text);
    items.get('a');
    items.set('c', text);
    expect(['a', 'b', 'c'].filter((id) => items.get(id) !== undefined)).to.deep.equal(['a', 'c']);
  });
});
