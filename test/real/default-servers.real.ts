/** Two members of a pilot, on a real Ollama and a real llama.cpp that have their default settings. */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import OpenAI from 'openai';
import { clientFetch } from '../../live/base/http-client.ts';
import { cli, eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { freePort } from '../support/free-port.ts';

const MODEL_FILE = fileURLToPath(new URL('../tiny-models/tiny-gguf/model.gguf', import.meta.url));
/** The model has one token per byte, and never ends an answer. */
const MODEL_CONTEXT = 8_192;
const MODELFILE = `FROM ${MODEL_FILE}
TEMPLATE """{{ .System }}|{{ range .Messages }}{{ if ne .Role "system" }}{{ .Content }}{{ end }}{{ end }}"""
SYSTEM Answer in French.
PARAMETER num_thread 1
`;
const SECRET = 'The clinic has written about my test. '.repeat(5);

interface Server {
  readonly process: ChildProcess;
  readonly origin: string;
  log: string;
}

/** Only the number of threads is set, because tests share two cores. */
const SERVERS = {
  ollama: {
    program: 'ollama',
    slots: 1,
    async start(root: string): Promise<Server> {
      const origin = `http://127.0.0.1:${await freePort()}`;
      const env = {
        PATH: process.env['PATH'],
        HOME: root,
        OLLAMA_HOST: origin,
        OLLAMA_NO_CLOUD: '1',
        OLLAMA_DEBUG: '1',
      };
      const server = await watch(spawn('ollama', ['serve'], { env }), origin);
      writeFileSync(join(root, 'Modelfile'), MODELFILE);
      await promisify(execFile)('ollama', ['create', 'a/chat'], { env, cwd: root });
      return server;
    },
  },
  llama: {
    program: 'llama-server',
    slots: 4,
    async start(): Promise<Server> {
      const port = String(await freePort());
      const options = ['--model', MODEL_FILE, '--port', port, '--offline', '--threads', '1'];
      return watch(spawn('llama-server', options), `http://127.0.0.1:${port}`);
    },
  },
};

async function watch(child: ChildProcess, origin: string): Promise<Server> {
  const server = { process: child, origin, log: '' };
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (text) => (server.log += text));
  await eventually('the server starts', async () => (await fetch(`${origin}/v1/models`)).ok);
  return server;
}

for (const [tag, { program, slots, start }] of Object.entries(SERVERS))
  describe(`two members on ${program} with its default settings @${tag}`, function () {
    this.timeout(180_000);
    let hosts: Hosts, host: Host, server: Server, uma: OpenAI, vic: OpenAI;

    const chat = (client: OpenAI, content: string, maxTokens: number) =>
      client.chat.completions.create({
        model: 'a/chat',
        messages: [{ role: 'user', content }],
        max_tokens: maxTokens,
      });

    async function openClient(name: string, operator: string): Promise<OpenAI> {
      const owner = join(hosts.root, name);
      const [id] = /[0-9a-f]{64}/.exec((await must('pod', 'key', '--owner', owner)).out)!;
      await eventually('an account', () =>
        must('ledger', 'subscribe', id, '--key', operator, ...host.gateway),
      );
      const key = await eventually('a key', () =>
        must('key', 'create', 'k', '--rate', '1000', '--owner', owner, ...host.gateway),
      );
      const client = new OpenAI({
        baseURL: `${host.url}/openai/v1`,
        apiKey: key.out.trim(),
        maxRetries: 0,
        fetch: (target, init) =>
          clientFetch(target as string, {
            ...(init as object),
            headers: Object.fromEntries(new Headers(init?.headers)),
          }),
      });
      await eventually('an answer', () => chat(client, 'hi', 1));
      return client;
    }

    before(async function () {
      if (spawnSync(program, ['--version']).error !== undefined) {
        console.log(`    skipped: ${program} is not on the PATH`);
        this.skip();
      }
      hosts = new Hosts();
      server = await start(hosts.root);
      host = await hosts.init('all', 'gateway,index,compute');
      const settings = join(host.folder, 'node.yaml');
      // Nodes from before 0.7.0 have this line.
      const stored = readFileSync(settings, 'utf8').replace('# slots: 8', 'slots: 8');
      writeFileSync(settings, `${stored}upstreams: [{ model: a/chat, url: "${server.origin}/v1" }]\n`);
      const [operator] = (await hosts.form('france', [host])).keys;
      host.trust();
      uma = await openClient('uma', operator);
      vic = await openClient('vic', operator);
    });

    after(async () => {
      await hosts?.close();
      if (server?.process.kill()) await once(server.process, 'exit');
    });

    it("gets the model's whole context, which the model list and the status state", async () => {
      const { usage } = await chat(uma, 'x'.repeat(4_200), 1);
      expect(usage!.prompt_tokens).to.be.above(4_200);
      expect(await uma.models.retrieve('a/chat')).to.include({ context_length: MODEL_CONTEXT });
      const { output } = await cli('node', 'status', host.folder);
      expect(output).to.include('Context: 8,192 tokens').and.include(`Requests at once: ${slots} `);
      expect(output).to.include('`compute.slots: 8`');
    });

    it("answers one member before most of the other's backlog, and loses no request", async () => {
      const count = 4 * slots + 4;
      let answered = 0;
      const backlog = Array.from({ length: count }, () => chat(uma, 'go', 400).then(() => answered++));
      await Promise.race(backlog);
      const before = answered;
      await chat(vic, 'hi', 1);
      const overtaken = count - answered;
      await Promise.all(backlog);
      expect(overtaken).to.be.at.least((count - before) / 3);
    });

    if (tag === 'llama')
      it('answers long requests that do not fit into the context together', async () => {
        const answers = await Promise.all(
          [uma, vic, uma].map((client, i) => chat(client, `${i}`.repeat(3_500), 20)),
        );
        for (const { usage } of answers) expect(usage!.prompt_tokens).to.be.above(3_500);
      });

    it("R6.1-7: finds none of one member's text in the cache for the other", async () => {
      const computed =
        tag === 'ollama' ? /loading cache slot.* remaining=(\d+)/g : /prompt eval time =.*?\/ +(\d+) tokens/g;
      const logged = () => [...server.log.matchAll(computed)].map(([, tokens]) => Number(tokens));
      const cachedTokensOf = async (ask: (client: OpenAI) => Promise<{ usage?: OpenAI.CompletionUsage }>) => {
        const before = logged().length;
        await ask(uma);
        const { usage } = await ask(vic);
        await eventually('the log has both requests', () => logged().length >= before + 2);
        return usage!.prompt_tokens - logged().at(-1)!;
      };
      // Only the marker's opening, and a few digits by chance, are common to both.
      expect(await cachedTokensOf((client) => chat(client, SECRET, 1))).to.be.below(13);
      const complete = (client: OpenAI) =>
        client.completions.create({ model: 'a/chat', prompt: SECRET, max_tokens: 1 });
      expect(await cachedTokensOf(complete)).to.equal(0);
    });

    if (tag === 'ollama')
      it("keeps the model's system prompt", async () => {
        const { usage } = await chat(uma, 'hi', 1);
        expect(usage!.prompt_tokens).to.equal('<!-- 12345678 -->\nAnswer in French.|hi'.length);
      });
  });
