import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { LLAMA_CONFIGS } from '../../../bench/estimate/published.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { ScriptedHub } from '../../live/models/scripted-hub.ts';
import { ROOT } from '../../support/repository.ts';

const CONFIG = JSON.stringify(LLAMA_CONFIGS['Llama-3.1-8B']);
const MEASURED = 'My-LLM --gpu h100 --latency 2s --concurrency 1 --prompt-tokens 1000 --output-tokens 200';
const SCENARIO = `scenario: mine
duration: 80s
include: [regions.yaml, models.yaml, machines.yaml, gpus-8b.yaml, server.yaml]
demands: { equal: { gaps: [100%, 100%], contextTokens: [1000, 1000], generatedTokens: [200, 200] } }
clusters: { france: { region: eu/fr, nodes: { gateway: 1, index: 1, server: { count: 1 } } } }
users: [{ in: france, people: 8, think: 0s, demand: equal, asks: [{ model: my-llm }] }]
`;

describe('watershed profile --gpu', function () {
  this.timeout(120_000);
  let folder: string;
  let hub: ScriptedHub;
  const watershed = (line: string) =>
    new Promise<{ code: unknown; stdout: string; text: string }>((resolve) => {
      const options = { cwd: folder, env: { HF_ENDPOINT: hub.url, HF_HOME: folder } };
      execFile(
        process.execPath,
        [join(ROOT, 'cli/watershed.js'), ...line.split(' ')],
        options,
        (error, stdout, stderr) =>
          resolve({ code: error?.code ?? 0, stdout, text: (stdout + stderr).replace(/\s+/g, ' ') }),
      );
    });

  before(async () => {
    hub = await ScriptedHub.open();
    folder = mkdtempSync(join(tmpdir(), 'watershed-estimate-'));
    mkdirSync(join(folder, 'My-LLM'));
    writeFileSync(join(folder, 'My-LLM/config.json'), CONFIG);
    writeFileSync(join(folder, 'mine.yaml'), SCENARIO);
    writeFileSync(join(folder, 'card.yaml'), '{ memory: 80GiB, bandwidth: 3.35TB/s, tflops: 989 }');
    const measured = '--latency 4s --concurrency 8 --prompt-tokens 1000 --output-tokens 200';
    const { code, text } = await watershed(
      `profile My-LLM --gpu h100 --name server --out server.yaml ${measured}`,
    );
    expect(code, text).to.equal(0);
  });
  after(() => {
    hub.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('reproduces its calibration in a run, which says that it rests on an estimate', async () => {
    const { text } = await watershed('run mine.yaml --out run');
    expect(Number(/all requests ([\d.]+) \//.exec(text)?.[1])).to.be.closeTo(4, 0.05);
    expect(text).to.include('server is an estimate: it was calibrated');
    expect(readFileSync(join(folder, 'run/summary.json'), 'utf8')).to.include('is an estimate');
  });

  it('reproduces a light and a heavy measurement in runs', async () => {
    const measured =
      '--prompt-tokens 1000 --output-tokens 200 --concurrency 1 --latency 2s --concurrency 32 --latency 5s';
    const made = await watershed(`profile My-LLM --gpu h100 --name server --out two.yaml ${measured}`);
    expect(made.text).to.include('calibrated with two measurements');
    writeFileSync(join(folder, 'mine-two.yaml'), SCENARIO.replace('server.yaml', 'two.yaml'));
    for (const [people, seconds] of [
      [1, 2],
      [32, 5],
    ]) {
      const { text } = await watershed(
        `run mine-two.yaml --fast --set users.0.people=${people} --out two-${people}`,
      );
      expect(Number(/all requests ([\d.]+) \//.exec(text)?.[1]), text).to.be.closeTo(seconds, 0.05 * seconds);
    }
  });

  it('is named as an estimate in a study and in aggregate mode', async () => {
    const study = await watershed(
      'sweep mine.yaml --set users.0.people=1,2 --seeds 1..2 --jobs 1 --out study',
    );
    expect(study.text).to.include('note: every run: profile server is an estimate');
    const monthly = SCENARIO.replace('80s', '1mo\nfidelity: aggregate').replace('think: 0s', 'rate: 1/min');
    writeFileSync(join(folder, 'monthly.yaml'), monthly);
    expect((await watershed('run monthly.yaml')).text).to.include('profile server is an estimate');
  });

  it('writes a profile that is refused for another model', () => {
    const load = (fields: string) => () => {
      writeFileSync(join(folder, 'other.yaml'), SCENARIO.replace('count: 1', fields));
      return loadScenario(join(folder, 'other.yaml'));
    };
    expect(load('count: 1')().notes).to.equal(undefined);
    expect(load('models: [meta/llama-3.1-8b]')).to.throw('times of my-llm, not of meta/llama-3.1-8b');
    expect(load('profile: llama3-8b-rtx4090, modelProfiles: { my-llm: server }')).not.to.throw();
  });

  it("downloads only config.json, and accepts a user's GPU", async () => {
    hub.repositories.set('Org/LLM', { files: { 'config.json': CONFIG, 'model.safetensors': 'weights' } });
    const shipped = parse((await watershed('profile hf:Org/LLM --gpu h100')).stdout);
    const own = parse((await watershed('profile hf:Org/LLM --gpu card.yaml --omit-model')).stdout);
    expect(hub.downloads).to.deep.equal(['config.json']);
    expect(shipped.models).to.have.keys('org/llm');
    expect(own).to.have.keys('templates', 'profiles');
    expect(own.profiles['llm-card-tp1'].decode).to.deep.equal(shipped.profiles['llm-h100-tp1'].decode);
    expect(own.profiles['llm-card-tp1'].estimate).to.include('untested for the GPU card.yaml');
  });

  it('reads the quantisation from hf_quant_config.json, and applies the memory share', async () => {
    const quantisation = JSON.stringify({ quantization: { quant_algo: 'FP8' } });
    hub.repositories.set('Org/Small', {
      files: { 'config.json': CONFIG, 'hf_quant_config.json': quantisation },
    });
    const usual = await watershed('profile hf:Org/Small --gpu h100 --name server');
    const half = await watershed('profile hf:Org/Small --gpu h100 --name server --memory-share 45%');
    const [usualTokens, halfTokens] = [usual, half].map(
      ({ stdout }) => parse(stdout).profiles.server.kvCapacity,
    );
    expect(usual.text).to.include('fp8 weights');
    expect(usualTokens - halfTokens).to.be.closeTo((0.45 * 79.2 * 2 ** 30) / 131_072, 1);
  });

  for (const [line, code, cause] of [
    ['My-LLM --gpu h100 --memory-share 95', 64, 'at most 1'],
    ['hf:org/gated --gpu h100', 1, 'is gated'],
    ['hf:org/missing --gpu h100', 1, 'was not found'],
    ['My-LLM', 64, 'needs --gpu'],
    ['My-LLM --gpu h1000', 64, 'use one of rtx3090'],
    ['My-LLM --gpu card.yaml --gpus 2', 64, 'need "link"'],
    ['My-LLM --gpu h100 --latency 4s', 64, 'needs all of'],
    [`${MEASURED} --concurrency 64`, 64, 'needs its own --latency'],
    [`${MEASURED} --latency 3s --latency 4s`, 64, 'at most two'],
    [
      'My-LLM --gpu h100 --latency 9ms --concurrency 1 --prompt-tokens 9 --output-tokens 99',
      64,
      'factor of 5',
    ],
  ] as const)
    it(`refuses ${line}`, async () => {
      hub.intercept = ({ url }, response) =>
        url!.includes('gated') && Boolean(response.writeHead(401, { 'x-error-code': 'GatedRepo' }).end());
      const result = await watershed(`profile ${line}`);
      expect(result.text).to.include(cause);
      expect(result).to.include({ code, stdout: '' });
    });
});
