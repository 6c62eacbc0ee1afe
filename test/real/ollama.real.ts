/** The official `openai` client, through a `node start` process, against a real `ollama` from the PATH. */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import OpenAI, { type APIError } from 'openai';
import { clientFetch } from '../../live/base/http-client.ts';
import { statusOf } from '../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host } from '../live/hosts.ts';
import type { Json } from '../live/support/pilot.ts';
import { freePort } from '../support/free-port.ts';

const MODEL = readFileSync(fileURLToPath(new URL('../tiny-models/tiny-gguf/model.gguf', import.meta.url)));
/** The model has one token per byte. */
const CONTEXT_TOKENS = 512;
const DOCUMENT = 'river '.repeat(1_000);
const TOO_LONG = { status: 400, code: 'context_length_exceeded' };
const user = (content: string) => ({ role: 'user' as const, content });
/** With a seed, the node sends the messages unchanged, so the answer can be compared with the server's own. */
const CHAT = { model: 'a/chat', messages: [user('hi')], temperature: 0, max_tokens: 20, seed: 1 };
/** Ollama infers the syntax of tool calls and of reasoning from a model's template. */
const TEMPLATES = {
  chat: '{{ if .Tools }}tools {{ end }}{{ range .Messages }}{{ .Content }}{{ if .ToolCalls }}{{ range .ToolCalls }}{"name":"{{ .Function.Name }}","arguments":{{ .Function.Arguments }}}{{ end }}{{ end }}{{ end }}',
  think:
    '{{ range .Messages }}{{ if .Thinking }}<think>{{ .Thinking }}</think>{{ end }}{{ .Content }}{{ end }}{{ if .Think }}<think>{{ end }}',
  embed: '{{ .Prompt }}',
};

/** Ollama computes embeddings only if the file names a pooling type. The added entry keeps the tensors aligned to 32 bytes. */
function withMeanPooling(gguf: Buffer): Buffer {
  const entries = ['llama.pooling_type', 'general.filler'].map((key) => {
    const entry = Buffer.alloc(key.length + 16);
    entry.writeUInt32LE(key.length);
    entry.write(key, 8);
    // Type 4 is uint32, and pooling type 1 is the mean.
    entry.writeUInt32LE(4, key.length + 8);
    entry.writeUInt32LE(1, key.length + 12);
    return entry;
  });
  const file = Buffer.concat([gguf.subarray(0, 24), ...entries, gguf.subarray(24)]);
  file.writeUInt32LE(file.readUInt32LE(16) + entries.length, 16);
  return file;
}

describe('Ollama as an upstream @ollama', function () {
  this.timeout(120_000);
  let hosts: Hosts, host: Host, server: ChildProcess, exited: Promise<unknown>;
  let origin: string, client: OpenAI, direct: OpenAI;

  const states = async () => (await statusOf(host.folder)).upstreams.map(({ state }) => state);
  const metrics = async () => (await fetch(`http://127.0.0.1:${host.ports.metrics}/metrics`)).text();
  const errorOf = (call: Promise<unknown>): Promise<APIError> =>
    call.then(
      () => expect.fail('it succeeded'),
      (error) => error,
    );

  before(async function () {
    if (spawnSync('ollama', ['--help']).error !== undefined) {
      console.log('    skipped: ollama is not on the PATH (conda-forge package ollama)');
      this.skip();
    }
    hosts = new Hosts();
    origin = `http://127.0.0.1:${await freePort()}`;
    const env = { PATH: process.env['PATH'], HOME: hosts.root, OLLAMA_HOST: origin, OLLAMA_NO_CLOUD: '1' };
    server = spawn('ollama', ['serve'], { env, stdio: 'ignore' });
    exited = once(server, 'exit');
    await eventually('Ollama starts', async () => (await fetch(origin)).ok);
    for (const [name, template] of Object.entries(TEMPLATES)) {
      writeFileSync(join(hosts.root, 'model.gguf'), name === 'embed' ? withMeanPooling(MODEL) : MODEL);
      writeFileSync(
        join(hosts.root, 'Modelfile'),
        `FROM ./model.gguf\nTEMPLATE """${template}"""\nPARAMETER num_ctx ${CONTEXT_TOKENS}\nPARAMETER num_thread 1\n`,
      );
      await promisify(execFile)('ollama', ['create', `a/${name}`], { env, cwd: hosts.root });
    }
    const url = `${origin}/v1`;
    // Only one entry names the server.
    const upstreams = [
      { model: 'a/chat', url, context: CONTEXT_TOKENS },
      { model: 'a/think', url: origin, server: 'ollama', context: CONTEXT_TOKENS },
      { model: 'a/embed', url, type: 'embedding' },
      { model: 'a/missing', url },
    ];
    host = await hosts.init('all', 'gateway,index,compute');
    appendFileSync(join(host.folder, 'node.yaml'), `upstreams: ${JSON.stringify(upstreams)}\n`);
    const [owner] = (await hosts.form('france', [host])).keys;
    host.trust();
    const key = await eventually('a key', () =>
      must('key', 'create', 'k', '--rate', '1000', '--owner', owner!, ...host.gateway),
    );
    client = new OpenAI({
      baseURL: `${host.url}/openai/v1`,
      apiKey: key.out.trim(),
      maxRetries: 0,
      fetch: (target, init) =>
        clientFetch(target as string, {
          ...(init as object),
          headers: Object.fromEntries(new Headers(init?.headers)),
        }),
    });
    direct = new OpenAI({ baseURL: url, apiKey: 'unused' });
    await eventually('the probes end', async () =>
      expect(await states()).to.deep.equal(['up', 'up', 'up', 'down']),
    );
    await eventually('an answer', () => client.chat.completions.create(CHAT));
  });

  after(async () => {
    // On SIGTERM, Ollama also stops the processes that run its models.
    server?.kill();
    await exited;
    await hosts?.close();
  });

  it('loads a model before its first request, and reports a missing one in the log, status and metrics', async () => {
    expect(await (await fetch(`${origin}/api/ps`)).text()).to.include('a/embed');
    const { code, output } = await cli('node', 'status', host.folder);
    expect(code).to.equal(2);
    expect(output).to.match(/a\/chat: up, upstream \(ollama\)[^]*a\/missing is unavailable.*upstreamModel/);
    expect(host.log).to.match(/a\/missing.*the upstream is unusable/);
    expect(await metrics())
      .to.include('watershed_upstream_up{model="a/chat"} 1')
      .and.include('watershed_upstream_up{model="a/missing"} 0')
      .and.include('watershed_models_unavailable 1');
  });

  it("streams the server's own answer, logprobs and token counts", async () => {
    const expected = await direct.chat.completions.create(CHAT);
    const { choices, usage } = await client.chat.completions
      .stream({
        ...CHAT,
        temperature: 2,
        top_k: 1,
        logprobs: true,
        stream_options: { include_usage: true },
      })
      .finalChatCompletion();
    const text = expected.choices[0].message.content!;
    expect(choices[0].message.content).to.have.length(20).and.equal(text);
    expect(choices[0].logprobs!.content!.map(({ token }) => token).join('')).to.equal(text);
    expect(usage).to.include({ prompt_tokens: 2, completion_tokens: 20 });
    const stop = text.slice(8, 11);
    const completed = await client.completions.create({
      model: 'a/chat',
      prompt: 'hi',
      temperature: 0,
      stop,
    });
    expect(completed.choices[0]).to.include({
      text: text.slice(0, text.indexOf(stop)),
      finish_reason: 'stop',
    });
  });

  it('refuses text that the server would drop, and ends an answer when the context is full', async () => {
    const messages = [user(DOCUMENT), { role: 'assistant' as const, content: 'ok' }, user('Summarise it.')];
    expect((await direct.chat.completions.create({ ...CHAT, messages })).usage!.prompt_tokens).to.equal(15);
    expect(await errorOf(client.chat.completions.create({ ...CHAT, messages }))).to.include(TOO_LONG);
    expect(await errorOf(client.completions.create({ model: 'a/chat', prompt: DOCUMENT }))).to.include(
      TOO_LONG,
    );
    const full = await client.chat.completions.create({
      ...CHAT,
      messages: [user(DOCUMENT.slice(0, 500))],
      max_tokens: 100,
    });
    expect(full.choices[0].finish_reason).to.equal('length');
    expect(full.usage!.total_tokens).to.be.within(CONTEXT_TOKENS, CONTEXT_TOKENS + 1);
  });

  it('states the context when a prompt exceeds it', async () => {
    // Ollama lists models that share their weights under the name that it loaded first.
    await fetch(`${origin}/api/generate`, { method: 'POST', body: '{"model":"a/chat","keep_alive":0}' });
    await eventually('the weights are unloaded', async () =>
      expect(await (await fetch(`${origin}/api/ps`)).text()).not.to.match(/a\/(chat|think)/),
    );
    const error = await errorOf(client.chat.completions.create({ ...CHAT, messages: [user(DOCUMENT)] }));
    expect(error.message).to.contain(`${CONTEXT_TOKENS} tokens`);
  });

  it("returns the server's embeddings, and truncates only on request", async () => {
    const request = { model: 'a/embed', input: ['river', 'sea'], dimensions: 8 };
    const ours = await client.embeddings.create(request);
    const expected = await direct.embeddings.create(request);
    expect(ours.usage.prompt_tokens).to.equal(8);
    expect(ours.data[1].embedding).to.have.length(8);
    expected.data[1].embedding.forEach((value, i) =>
      expect(ours.data[1].embedding[i]).to.be.closeTo(value, 1e-3),
    );
    const long = { model: 'a/embed', input: DOCUMENT };
    expect(await errorOf(client.embeddings.create(long))).to.include(TOO_LONG);
    const truncated = { ...long, truncate: true };
    const { usage } = await client.embeddings.create(truncated);
    expect(usage.prompt_tokens).to.be.within(CONTEXT_TOKENS - 2, CONTEXT_TOKENS);
  });

  it('follows a JSON schema, and completes a tool loop', async () => {
    // The schema makes this random model write a call, which Ollama parses if the request has tools.
    const written = { name: 'weather', arguments: { city: 'Rio' } };
    const format = {
      type: 'json_schema' as const,
      json_schema: { name: 'call', schema: { const: written } },
    };
    const request = { ...CHAT, response_format: format, max_tokens: 200 };
    expect(
      JSON.parse((await client.chat.completions.create(request)).choices[0].message.content!),
    ).to.deep.equal(written);
    const tools = [
      { type: 'function' as const, function: { name: 'weather', parameters: { type: 'object' } } },
    ];
    const [{ message, finish_reason }] = (
      await client.chat.completions.create({ ...request, tools, tool_choice: 'required' })
    ).choices;
    const [call] = message.tool_calls!;
    expect(finish_reason).to.equal('tool_calls');
    expect(call).to.deep.include({ function: { name: 'weather', arguments: '{"city":"Rio"}' } });
    const messages = [
      ...CHAT.messages,
      message,
      { role: 'tool' as const, tool_call_id: call.id, content: 'sunny' },
    ];
    const { usage } = await client.chat.completions.create({ ...CHAT, messages });
    expect(usage!.prompt_tokens).to.equal(`hi${message.content ?? ''}${JSON.stringify(written)}sunny`.length);
  });

  it('returns reasoning unless the client turns it off', async () => {
    const ask = async (effort: 'low' | 'none'): Promise<Json> =>
      (await client.chat.completions.create({ ...CHAT, model: 'a/think', reasoning_effort: effort }))
        .choices[0].message;
    expect((await ask('low')).reasoning_content).to.have.length.above(10);
    expect(await ask('none')).to.not.have.property('reasoning_content');
  });

  it("reports an image for a text model and an invalid schema as the client's errors", async () => {
    const content = [{ type: 'image_url' as const, image_url: { url: 'data:image/png;base64,AAAA' } }];
    const format = { type: 'json_schema' as const, json_schema: { name: 'x', schema: { type: 'nothing' } } };
    for (const fields of [{ messages: [{ role: 'user' as const, content }] }, { response_format: format }])
      expect(await errorOf(client.chat.completions.create({ ...CHAT, ...fields }))).to.include({
        status: 400,
      });
  });

  it('is reported as down without any request once it stops', async () => {
    server.kill();
    await exited;
    await eventually('a warning', () => /a\/chat.*the upstream is unusable/.test(host.log));
    expect(await metrics()).to.include('watershed_upstream_up{model="a/chat"} 0');
  });
});
