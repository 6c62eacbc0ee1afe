/** A real `llama-server`, with small templates that have the rules of strict models. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { ChatMessage } from '../../live/inference/task.ts';
import { readUpstreams } from '../../live/upstream/config.ts';
import { Upstream } from '../../live/upstream/upstream.ts';
import { eventually } from '../live/hosts.ts';
import { freePort } from '../support/free-port.ts';

const MODEL_FILE = fileURLToPath(new URL('../tiny-models/tiny-gguf/model.gguf', import.meta.url));
const ROLES: Record<string, ChatMessage['role']> = { s: 'system', u: 'user', a: 'assistant' };
const LATE_SYSTEM = "m.role == 'system' and not loop.first";
/** The condition on which each template raises an error, and conversations that meet it. */
const RULES = {
  'one system message': [LATE_SYSTEM, 'ssu suasu suas'],
  'alternating roles': [
    `(${LATE_SYSTEM}) or (not loop.first and m.role == messages[loop.index0 - 1].role)`,
    'suu uaau susu',
  ],
  'no system message': ["m.role == 'system' or (m.role == 'user') != (loop.index0 % 2 == 0)", 'suu ssuasu'],
};
const TEXT = 'x'.repeat(200);

describe('llama-server with a strict chat template @llama', function () {
  this.timeout(120_000);
  let server: ChildProcess;
  let upstream: Upstream;
  before(function () {
    if (spawnSync('llama-server', ['--version']).error !== undefined) this.skip();
  });
  afterEach(() => {
    server?.kill('SIGKILL');
    upstream?.close();
  });

  const messagesOf = (roles: string) => roles.split('').map((role) => ({ role: ROLES[role], content: TEXT }));
  const chat = (roles: string) =>
    upstream.run({
      model: 'chat',
      maxTokens: 1,
      task: { kind: 'chat', messages: messagesOf(roles), sampling: {}, upstream: {} },
    });

  for (const [name, [condition, conversations]] of Object.entries(RULES))
    it(`receives every message although it requires ${name}`, async () => {
      const template = `{% for m in messages %}{% if ${condition} %}{{ raise_exception('No.') }}{% endif %}<{{ m.role }}>{{ m.content }}{% endfor %}{% if add_generation_prompt %}<assistant>{% endif %}`;
      const port = await freePort();
      const options = `--host 127.0.0.1 --port ${port} --offline --threads 1 --parallel 1 --jinja`.split(' ');
      server = spawn('llama-server', ['--model', MODEL_FILE, ...options, '--chat-template', template], {
        stdio: 'ignore',
      });
      const url = `http://127.0.0.1:${port}/v1`;
      upstream = new Upstream(readUpstreams([{ model: 'chat', url }])[0]);
      await eventually('llama-server', () => chat('u'));
      for (const roles of conversations.split(' ')) {
        const body = JSON.stringify({ messages: messagesOf(roles), max_tokens: 1 });
        const direct = await fetch(`${url}/chat/completions`, { method: 'POST', body });
        expect(await direct.text(), roles).to.include('Jinja Exception');
        // The model has one token per byte.
        expect(Math.floor((await chat(roles)).promptTokens / TEXT.length), roles).to.equal(roles.length);
      }
      if (name === 'no system message')
        expect(await chat('au').catch(String)).to.include('start with a user message');
    });
});
