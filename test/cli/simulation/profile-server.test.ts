import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { profileSchema } from '../../../sim/scenario/base/profile-schema.ts';
import { events, ScriptedServer, type Script } from '../../live/upstream/scripted-server.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const KEY = 'sk-profile-0123456789';

function profile(line: string): Promise<{ status: number; stdout: string; stderr: string; output: string }> {
  return new Promise((resolve) =>
    execFile(
      process.execPath,
      [CLI, 'profile', ...line.split(' ')],
      { env: { ...process.env, KEY } },
      (error, stdout, stderr) =>
        resolve({ status: Number(error?.code ?? 0), stdout, stderr, output: stderr.replace(/\s+/g, ' ') }),
    ),
  );
}

/** A base model with two tokens per word and a context of 300. It rejects `ignore_eos`, and takes 100 ms and then 20 ms per token. */
const baseModel: Script = async (response, { path, headers, body }) => {
  if (headers.authorization !== `Bearer ${KEY}`) return response.writeHead(401).end(KEY);
  if (path !== '/v1/completions' || 'ignore_eos' in body) return response.writeHead(400).end('{}');
  const usage = { prompt_tokens: 2 * body.prompt.split(' ').length, completion_tokens: body.max_tokens };
  if (usage.prompt_tokens > 300) return response.writeHead(400).end('{"error":"context length exceeded"}');
  for (let i = 0; i < body.max_tokens; i++) {
    await sleep(i === 0 ? 100 : 20);
    response.write(events({ choices: [{ text: 'a' }] }));
  }
  return response.end(events({ choices: [], usage }, '[DONE]'));
};

describe('watershed profile with a URL', function () {
  this.timeout(60_000);
  let server: ScriptedServer;
  let models: object[];
  beforeEach(async () => {
    server = await ScriptedServer.start(baseModel);
    models = [{ id: 'org/Base-1B', owned_by: 'vllm' }];
    server.onProbe = (response) => response.end(JSON.stringify({ data: models }));
  });
  afterEach(() => server.stop());

  it('fits a profile within its bounds, and says what it could not measure', async () => {
    const origin = server.url.replace('/v1', '');
    const { status, stdout, stderr, output } = await profile(
      `${origin} --api-key-env KEY --max-batch 2 --max-prompt 512 --rounds 1`,
    );
    expect(status, stderr).to.equal(0);
    const { about, prefill, decode } = profileSchema.parse(parse(stdout).profiles['base-1b']);
    expect(about).to.include('org/Base-1B (vllm), measured');
    expect(prefill.map(([tokens]) => tokens)).to.deep.equal([32, 64, 128, 256]);
    expect(prefill[0][1]).to.be.within(95_000, 400_000);
    expect(decode[0][1]).to.be.within(10_000, 50_000);
    expect(output).to.include('at most 9 requests').and.include('round 1 of 1, batch 2, prompt 128');
    expect(output).to.include(
      "Not measured: From batch 1, prompt 512 upwards: the prompt exceeds the server's context",
    );
    expect(stderr.split('\n').filter((line) => line.length > 80)).to.deep.equal([]);
    // Three rejected dialects, two probes, six measured requests and the long prompt. None repeats a prompt.
    expect(new Set(server.requests.slice(5).map(({ body }) => body.prompt.slice(0, 28))).size).to.equal(7);
    expect(server.requests).to.have.length(12);
  });

  it('warns if the server slows down between rounds', async () => {
    const slowing = await ScriptedServer.start(async (response, request) => {
      // Three rejected dialects, two probes and the first round come before.
      if (slowing.requests.length > 6) await sleep(2_000);
      return baseModel(response, request);
    });
    const options = '--model m --api-key-env KEY --max-batch 1 --max-prompt 32 --rounds 2';
    const { output } = await profile(`${slowing.url} ${options}`).finally(() => slowing.stop());
    expect(output).to.match(
      /Drift between rounds: prefill [\d.]+%, decode [\d.]+%\. note: the server's speed varied/,
    );
  });

  it('names the remedy for a missing key or model, and prints no profile', async () => {
    const keyless = await profile(server.url);
    expect([keyless.status, keyless.stdout]).to.deep.equal([1, '']);
    expect(keyless.output)
      .to.include('HTTP 401; give a valid API key with --api-key-env')
      .and.not.include(KEY);
    models.push({ id: 'other' });
    expect((await profile(server.url)).output).to.include(
      'lists org/Base-1B, other; choose a model with --model',
    );
  });

  it('sends nothing if an option is wrong', async () => {
    for (const [line, message] of [
      [`${server.url} --api-key-env ${KEY}`, 'must name an environment variable'],
      [`${server.url} --max-batch 5000`, '--max-batch must be from 1 to 1024'],
      [`${server.url} --hardware a`, '--hardware applies only to a table'],
      [`${server.url}?key=${KEY}`, 'must not contain credentials'],
      [server.url.replace('http://', ''), 'must start with http://'],
      ['times.csv --rounds 2', '--rounds applies only to a URL'],
    ]) {
      const { status, output } = await profile(line);
      expect(status).to.equal(64);
      expect(output).to.include(message).and.not.include(KEY);
    }
    expect(server.connections).to.equal(0);
  });
});
