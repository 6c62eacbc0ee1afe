/** The cases that test/real/ollama.real.ts cannot produce with a local server and a tiny model. */
import { expect } from 'chai';
import type { InferenceJob, Task } from '../../../live/inference/task.ts';
import { readUpstreams } from '../../../live/upstream/config.ts';
import { Connection, DEFAULT_LIMITS } from '../../../live/upstream/connection.ts';
import { UpstreamBusy } from '../../../live/upstream/errors.ts';
import { inspectOllama } from '../../../live/upstream/probes.ts';
import { Upstream } from '../../../live/upstream/upstream.ts';
import type { Json } from '../support/pilot.ts';
import { lines } from './fake-ollama.ts';
import { delta, events, reply, ScriptedServer, type Script } from './scripted-server.ts';

const CHAT = {
  kind: 'chat',
  messages: [{ role: 'user', content: 'hi' }],
  sampling: {},
  upstream: {},
} as const;
const DONE = { done: true, done_reason: 'stop', prompt_eval_count: 3, eval_count: 2 };
const TOOLS = ['f', 'g'].map((name) => ({ type: 'function', function: { name } }));
const errorOf = (call: Promise<unknown>): Promise<Error> =>
  call.then(
    () => expect.fail('it succeeded'),
    (error) => error,
  );

describe('an upstream on a scripted Ollama', () => {
  let server: ScriptedServer, upstream: Upstream;
  let pages: Record<string, string>, shown: object, chat: Script;

  function configure(fields: object = {}): void {
    upstream?.close();
    upstream = new Upstream(readUpstreams([{ model: 'm', url: server.url, ...fields }])[0]);
  }
  const run = (task: Task = CHAT, job: Partial<InferenceJob> = {}) =>
    upstream.run({ model: 'm', task, maxTokens: 0, ...job });
  const sentTo = (route: string) =>
    server.requests
      .filter(({ path }) => path.includes(route))
      .map(({ body }) => body)
      .filter((body) => !body._debug_render_only);

  beforeEach(async () => {
    pages = { '/': 'Ollama is running', '/api/version': '{"version":"0.24.0"}' };
    shown = { capabilities: ['vision', 'tools'] };
    chat = lines({ message: { content: 'ok' } }, DONE);
    server = await ScriptedServer.start((response, request) =>
      (request.path.includes('chat') ? chat : reply(200, shown))(response, request),
    );
    server.onProbe = (response, path) => response.writeHead(path in pages ? 200 : 404).end(pages[path]);
    configure();
  });

  afterEach(async () => {
    upstream.close();
    await server.stop();
  });

  for (const upstreamModel of ['glm:cloud', 'gpt-oss:120b-Cloud'])
    it(`R5.3-4: serves ${upstreamModel} only with a declared region`, async () => {
      configure({ upstreamModel });
      expect((await errorOf(run())).message).to.include('cloud service');
      await upstream.probe();
      expect(upstream.health.report.state).to.equal('down');
      expect(server.requests).to.deep.equal([]);
      configure({ upstreamModel, region: 'americas/us' });
      expect((await run()).output).to.include({ text: 'ok' });
    });

  it("R5.3-4: sends no prompt once the model's name refers to a cloud model", async () => {
    await run();
    shown = { remote_host: server.url };
    expect((await errorOf(run())).message).to.include('cloud service');
    expect(sentTo('chat')).to.have.length(1);
  });

  it("R5.3-4: does not take another machine's region for that of the cloud", async () => {
    shown = { remote_host: server.url };
    const connection = new Connection(server.url, undefined, DEFAULT_LIMITS);
    // Only `connection` is contacted.
    const error = await errorOf(
      inspectOllama(connection, { ...upstream.config, url: 'https://gpu.invalid/v1', region: 'eu/de' }),
    );
    connection.close();
    expect(error.message).to.include('undeclared region');
  });

  it('refuses an old release, and a proxy that hides the native API', async () => {
    pages['/api/version'] = '{"version":"0.9.6"}';
    expect((await errorOf(run())).message).to.include('upgrade');
    pages = { '/v1/models': '{"data":[{"id":"m:latest","owned_by":"library"}]}' };
    configure();
    expect((await errorOf(run())).message).to.include('/api routes');
    expect(server.requests).to.deep.equal([]);
    pages = {};
    chat = reply(200, events({ ...delta({ content: 'a' }), system_fingerprint: 'fp_ollama' }));
    configure();
    expect((await errorOf(run())).message).to.include('/api routes');
  });

  it('R5.3-4: refuses a cloud model behind a proxy that hides Ollama', async () => {
    pages = {};
    configure({ upstreamModel: 'glm:cloud' });
    expect((await errorOf(run())).message).to.include('cloud service');
    expect(server.requests).to.deep.equal([]);
  });

  it('names the model that the server does not have', async () => {
    configure({ upstreamModel: 'qwen3:8c' });
    server.script = reply(404, { error: 'model not found' });
    await upstream.probe();
    expect(upstream.health.report.problem).to.include('has no model named "qwen3:8c"');
  });

  for (const status of [429, 502])
    it(`sends no prompt while status ${status} hides the kind of server`, async () => {
      const { onProbe } = server;
      server.onProbe = (response) => response.writeHead(status).end();
      await upstream.probe();
      await errorOf(run());
      expect(server.requests).to.deep.equal([]);
      server.onProbe = onProbe;
      await run();
      expect(sentTo('/api/chat')[0]).to.include({ truncate: false, shift: false });
    });

  it('keeps using the native API after an inconclusive probe', async () => {
    await upstream.probe();
    delete pages['/'];
    await upstream.probe();
    await run();
    expect(sentTo('/api/chat')).to.have.length(1);
  });

  it('recognises Ollama by its front page alone, or by its list of models alone', async () => {
    const { onProbe } = server;
    server.onProbe = (response, path) =>
      path === '/v1/models' ? response.writeHead(500).end() : onProbe(response, path);
    await run();
    server.onProbe = onProbe;
    delete pages['/'];
    pages['/v1/models'] = '{"data":[{"id":"acme/m:latest","owned_by":"acme"}]}';
    configure({ upstreamModel: 'acme/m' });
    await run();
    expect(sentTo('/api/chat')).to.have.length(2);
  });

  it('loads the model at the first probe, and again after a job ended before its first token', async () => {
    await upstream.probe();
    await upstream.probe();
    expect(sentTo('generate')).to.deep.equal([{ model: 'm', shift: false, options: {} }]);
    const controller = new AbortController();
    chat = () => controller.abort();
    await run(CHAT, { signal: controller.signal });
    await upstream.probe();
    expect(sentTo('generate')).to.have.length(2);
  });

  it('sends images to a vision model, and refuses fields that Ollama would ignore', async () => {
    const parts = [
      { type: 'text', text: 'a' },
      { type: 'image_url', image_url: { url: 'data:image/png;base64,AAAA' } },
    ] as const;
    await run({ ...CHAT, messages: [{ role: 'user', content: '', parts }] });
    expect(sentTo('chat')[0].messages.at(-1)).to.deep.equal({ role: 'user', content: 'a', images: ['AAAA'] });
    for (const fields of [{ logit_bias: { 1: 1 } }, { chat_template_kwargs: { a: 1 } }])
      expect(await errorOf(run({ ...CHAT, upstream: fields }))).to.include({ code: 'unsupported_parameter' });
  });

  it('applies tool_choice and parallel_tool_calls', async () => {
    const pieces: string[] = [];
    const ask = (fields: object) =>
      run({ ...CHAT, upstream: { tools: TOOLS, ...fields } }, { onText: (text) => pieces.push(text) });
    expect(await errorOf(ask({ tool_choice: TOOLS[1] }))).to.include({ code: 'unsupported_parameter' });
    expect(pieces).to.deep.equal([]);
    await ask({ tool_choice: 'none' });
    const offered = sentTo('chat').map(({ tools }) => tools?.map((tool: Json) => tool.function.name));
    expect(offered).to.deep.equal([['g'], undefined]);
    chat = lines(...TOOLS.map((call) => ({ message: { tool_calls: [call] } })), DONE);
    expect((await ask({ tool_choice: 'required' })).output)
      .to.have.property('toolCalls')
      .with.length(2);
    expect((await ask({ parallel_tool_calls: false })).output)
      .to.have.property('toolCalls')
      .with.length(1);
  });

  it('reports a full queue as overload', async () => {
    chat = reply(503, { error: 'server busy, please try again.  maximum pending requests exceeded' });
    expect(await errorOf(run())).to.be.instanceOf(UpstreamBusy);
  });
});
