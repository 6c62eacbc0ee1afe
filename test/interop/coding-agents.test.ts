/** Codex and opencode with their printed settings, against a gateway whose model's context then shrinks. */
import { execFile } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { eventually, Hosts, must } from '../live/hosts.ts';
import {
  delta,
  events,
  reply,
  ScriptedServer,
  usage,
  type Script,
} from '../live/upstream/scripted-server.ts';
import { areInstalled, sayHello, type Agent, type AgentResult } from './coding-agents.ts';

const BYTES_PER_TOKEN = 4;
/** A run needs one answer, and opencode also asks for a title. A refused request may be sent again without its limit. */
const MAX_REQUESTS = 3;

describe('coding agents with the printed settings', function () {
  if (!areInstalled) {
    it('need the agents to be installed', function () {
      this.skip();
    });
    return;
  }
  this.timeout(180_000);
  let hosts: Hosts;
  let upstream: ScriptedServer;
  let created: { stdout: string; stderr: string };

  /** Answers like llama.cpp. `extraTokens` stand for a project's instructions and MCP tools. */
  function model(contextTokens: number, extraTokens = 0): Script {
    return (response, request) => {
      const tokens = Math.round(JSON.stringify(request.body).length / BYTES_PER_TOKEN) + extraTokens;
      if (tokens < contextTokens)
        return response.end(events(delta({ content: 'Hello!' }, 'stop'), usage(tokens, 2), '[DONE]'));
      const message = `request (${tokens} tokens) exceeds the available context size (${contextTokens} tokens)`;
      return reply(400, { error: { message, type: 'exceed_context_size_error' } })(response, request);
    };
  }

  async function run(agent: Agent, script: Script): Promise<AgentResult> {
    const looping = new AbortController();
    upstream.requests.length = 0;
    upstream.script = (response, request) => {
      if (upstream.requests.length > MAX_REQUESTS) looping.abort(new Error(`${agent} loops`));
      script(response, request);
    };
    const { stdout, stderr: printed } = created;
    return sayHello(agent, { root: hosts.root, key: stdout.trim(), printed, signal: looping.signal });
  }

  before(async () => {
    hosts = new Hosts();
    upstream = await ScriptedServer.start();
    const host = await hosts.init('all', 'gateway,index,compute');
    const upstreams = [{ model: 'a/coder', url: upstream.url, context: 32_768 }];
    appendFileSync(join(host.folder, 'node.yaml'), `upstreams: ${JSON.stringify(upstreams)}\n`);
    const { keys } = await hosts.form('france', [host]);
    const asOwner = ['--owner', keys[0], ...host.gateway];
    await eventually('an answer', () => must('ask', 'Hi', '--model', 'a/coder', '--json', ...asOwner));
    created = await eventually('a key', () =>
      promisify(execFile)(process.execPath, [host.program, 'key', 'create', 'laptop', ...asOwner]),
    );
  });

  after(() => Promise.all([hosts.close(), upstream.stop()]));

  for (const agent of ['Codex', 'opencode'] as const) {
    for (const contextTokens of [32_768, 16_384])
      it(`${agent} answers with a context of ${contextTokens} tokens`, async () => {
        const { code, stdout, stderr } = await run(agent, model(contextTokens));
        expect(stdout, stderr).to.include('Hello!');
        expect(code).to.equal(0);
      });

    it(`${agent} answers once if its instructions nearly fill the context`, async () => {
      const { stdout, stderr } = await run(agent, model(32_768, 20_000));
      expect(stdout, stderr).to.include('Hello!');
    });

    it(`${agent} stops and names the context if it has shrunk to 4096 tokens`, async () => {
      const { code, stderr } = await run(agent, model(4_096));
      expect(stderr).to.match(/4,?096 tokens/);
      expect(code).not.to.equal(0);
    });
  }
});
