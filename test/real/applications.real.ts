/**
 * Client libraries and a browser against a `node start` gateway with a separate compute node.
 *
 * `llama` runs on a real llama-server, behind a proxy that records the requests. Its tiny model cannot reason or make
 * parallel calls, so the scripted `thinker` covers those.
 */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createOpenAI } from '@ai-sdk/openai';
import { embedMany, generateText, Output } from 'ai';
import { expect } from 'chai';
import OpenAI from 'openai';
import { parse, stringify } from 'yaml';
import { eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { EMBED, MODEL_FILES } from '../live/support/chat-pilot.ts';
import type { Json } from '../live/support/pilot.ts';
import { delta, events, ScriptedServer, usage, type Script } from '../live/upstream/scripted-server.ts';
import { startBrowser } from '../viz/support/browser.ts';
import { CLIENTS, PLACE, type Access } from './application-clients.ts';
import { freePort } from '../support/free-port.ts';

const PYTHON = process.env['PYTHON'] ?? 'python3';
const PYTHON_CLIENTS = ['openai_responses', 'openai_chat', 'pydantic_ai', 'langchain'];
const MODELS = ['llama', 'thinker'];
const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const think: Script = (response, { body }) => {
  const mustCall = body['tools'] !== undefined && body['messages'].at(-1).role === 'user';
  const calls = ['Paris', 'Rio'].map((city, index) => ({
    index,
    id: `call_${city}`,
    function: { name: 'weather', arguments: JSON.stringify({ city }) },
  }));
  const last = mustCall ? delta({ tool_calls: calls }, 'tool_calls') : delta({ content: 'Yes' }, 'stop');
  response.end(events(delta({ reasoning_content: 'Hmm.' }), last, usage(9, 2), '[DONE]'));
};

function configure({ folder }: Host, change: (settings: Json) => object): void {
  const path = join(folder, 'node.yaml');
  const settings = parse(readFileSync(path, 'utf8'));
  writeFileSync(path, stringify({ ...settings, ...change(settings) }));
}

describe('applications with default settings', function () {
  this.timeout(120_000);
  const isInstalled = (): boolean =>
    spawnSync('llama-server', ['--version']).status === 0 &&
    spawnSync(PYTHON, ['-c', 'import pydantic_ai, langchain_openai']).status === 0;
  if (!isInstalled()) {
    it('need llama-server and the Python clients', function () {
      this.skip();
    });
    return;
  }
  const site = createServer((_request, response) => response.end('An application'));
  let hosts: Hosts, upstream: ScriptedServer, llama: ChildProcess, access: Access, origin: string;
  let createKey: (...words: string[]) => Promise<string>;

  before(async () => {
    hosts = new Hosts();
    const port = await freePort();
    const options = `--host 127.0.0.1 --port ${port} --offline --threads 1 --parallel 1 --temp 0`;
    const model = pathOf('../tiny-models/tiny-gguf/assistant.gguf');
    llama = spawn('llama-server', ['--model', model, ...options.split(' ')], { stdio: 'ignore' });
    upstream = await ScriptedServer.start((response, received) => {
      if (received.body['model'] === 'thinker') return think(response, received);
      const options = { method: 'POST', agent: false };
      return request(`http://127.0.0.1:${port}${received.path}`, options, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode!)),
      ).end(JSON.stringify(received.body));
    });
    await once(site.listen(0, '127.0.0.1'), 'listening');
    origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;

    const front = await hosts.init('front', 'gateway,index');
    const worker = await hosts.init('worker', 'compute', '--model', `${EMBED}=${MODEL_FILES[EMBED]}`);
    configure(front, ({ users }) => ({
      models: Object.fromEntries([EMBED, ...MODELS].map((model) => [model, 'remote'])),
      users: { ...users, plainHttp: true, allowedOrigins: [`${origin}/`], defaultRegions: ['eu'] },
    }));
    configure(worker, () => ({ upstreams: MODELS.map((model) => ({ model, url: upstream.url })) }));
    const { keys } = await hosts.form('france', [front, worker]);
    const url = `http://127.0.0.1:${front.ports.users}`;
    createKey = async (...words) =>
      (
        await eventually('a key', () => must('key', 'create', ...words, '--owner', keys[0], '--gateway', url))
      ).out.trim();
    access = { baseURL: `${url}/openai/v1`, apiKey: await createKey('node') };
    await eventually('llama-server', async () => (await fetch(`http://127.0.0.1:${port}/health`)).ok);
    // Waiting must not use up the rate limit of the tests' key.
    const client = new OpenAI({ ...access, apiKey: await createKey('waiting', '--rate', '1000') });
    await eventually(EMBED, () => client.embeddings.create({ model: EMBED, input: 'Ready?' }));
    for (const model of MODELS)
      await eventually(model, () => client.responses.create({ model, input: 'Ready?' }));
  });
  after(async () => {
    llama?.kill('SIGKILL');
    site.close();
    await Promise.all([hosts.close(), upstream.stop()]);
  });

  /** Checks the client's answers, and that the upstream's last request held all three turns and the tools' results. */
  function expectConversation(name: string, answers: string[]): void {
    expect(answers, name).to.deep.equal(['Yes', 'Yes', 'Yes']);
    const histories: Json[][] = upstream.requests.map(({ body }) => body['messages']);
    const messages = histories.findLast(([first]) => first['content'] === `${name} 0`)!;
    const calls: Json[] = messages[5]['tool_calls'];
    expect(calls, name).to.have.length(name.endsWith('thinker') ? 2 : 1);
    // pydantic-ai sends earlier reasoning back as part of the text.
    const thought = name === 'pydantic_ai thinker' ? '<think>\nHmm.\n</think>\n' : '';
    expect(messages.map(({ role, content }) => `${role}: ${content}`)).to.deep.equal([
      ...['Yes', 'Yes', ''].flatMap((answer, i) => [
        `user: ${name} ${i}`,
        `assistant: ${(thought + answer).trim()}`,
      ]),
      ...calls.map((call) => `tool: sunny in ${JSON.parse(call['function'].arguments).city}`),
    ]);
    expect(messages.slice(6).map((result) => result['tool_call_id'])).to.deep.equal(
      calls.map(({ id }) => id),
    );
  }

  for (const [client, start] of Object.entries(CLIENTS))
    for (const model of MODELS)
      it(`${client} streams three turns and a tool loop with ${model}`, async () => {
        const turn = start(access, model);
        const name = `${client} ${model}`;
        const answers = [];
        for (const i of [0, 1, 2]) answers.push(await turn(`${name} ${i}`, i === 2));
        expectConversation(name, answers);
      });

  it('openai, pydantic-ai and LangChain for Python stream three turns and a tool loop', async () => {
    const env = {
      OPENAI_BASE_URL: access.baseURL,
      OPENAI_API_KEY: await createKey('python'),
      PATH: process.env['PATH'],
    };
    const { stdout } = await promisify(execFile)(PYTHON, [pathOf('applications.py'), ...MODELS], { env });
    for (const name of PYTHON_CLIENTS.flatMap((client) => MODELS.map((model) => `${client} ${model}`)))
      expectConversation(name, JSON.parse(stdout)[name]);
  });

  it('the Vercel AI SDK gets structured output and reasoning without streaming', async () => {
    const openai = createOpenAI(access);
    const { output } = await generateText({
      model: openai('llama'),
      prompt: 'Where?',
      output: Output.object({ schema: PLACE }),
    });
    expect(output.city).to.be.oneOf(['Paris', 'Rio']);
    expect((await generateText({ model: openai('thinker'), prompt: 'Why?' })).reasoningText).to.equal('Hmm.');
  });

  it('the Vercel AI SDK indexes 2,000 texts in order', async () => {
    const model = createOpenAI(access).embedding(EMBED);
    const values = Array.from({ length: 2_000 }, (_, i) => `River ${i} flows to the sea.`);
    const { embeddings } = await embedMany({ model, values });
    expect(embeddings).to.have.length(values.length);
    expect(embeddings[0]).to.have.length(32).and.not.to.deep.equal(embeddings[1_999]);
    for (const i of [0, 1_234, 1_999]) {
      const [alone] = (await embedMany({ model, values: [values[i]] })).embeddings;
      alone.forEach((value, j) => expect(embeddings[i][j]).to.be.closeTo(value, 1e-4));
    }
  });

  it("a key cannot refer to the items of another key's answer", async () => {
    const { output } = await new OpenAI(access).responses.create({ model: 'thinker', input: 'Secret?' });
    const other = new OpenAI({ ...access, apiKey: await createKey('other') });
    const input = [{ type: 'item_reference' as const, id: output[1].id! }];
    const error = await other.responses.create({ model: 'thinker', input }).catch((thrown) => thrown);
    expect(error).to.include({ status: 400, param: 'input[0]' });
  });

  it("a new key has the gateway's default regions", async () => {
    const askIn = (regions: string) =>
      new OpenAI(access).responses
        .create({ model: 'thinker', input: 'Where?' }, { headers: { 'Watershed-Regions': regions } })
        .catch((error) => error);
    expect(await askIn('eu')).to.include({ output_text: 'Yes' });
    expect(await askIn('americas')).to.include({ code: 'region_not_allowed' });
  });

  it('a web page reaches only the OpenAI routes, and only from an allowed origin @browser', async function () {
    const { browser } = await startBrowser(this);
    try {
      const page = await browser.newPage();
      const post = (path: string, key = access.apiKey): Promise<string> =>
        page.evaluate(
          ([url, token]) =>
            fetch(url, {
              method: 'POST',
              headers: {
                authorization: `Bearer ${token}`,
                'content-type': 'application/json',
                'x-stainless-os': 'Linux',
              },
              body: JSON.stringify({ model: 'llama', input: 'Hello', stream: true }),
            }).then(
              async (reply) =>
                `${reply.status} ${reply.headers.get('watershed-cluster')} ${await reply.text()}`,
              () => 'blocked',
            ),
          [access.baseURL + path, key],
        );
      await page.goto(origin);
      expect(await post('/responses')).to.match(/^200 france .*response\.completed/s);
      expect(await post('/responses', 'wrong')).to.match(/^401 .*invalid_api_key/);
      expect(await post('/../../v1/ask')).to.equal('blocked');
      await page.goto(origin.replace('127.0.0.1', 'localhost'));
      expect(await post('/responses')).to.equal('blocked');
    } finally {
      await browser.close();
    }
  });
});
