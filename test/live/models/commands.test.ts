import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { prepareLiveModels, type LiveModelOptions } from '../../../cli/federation/live-models.ts';
import type { Federation } from '../../../live/pilot/federation.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { askUntil, makeFolder, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { failureOf, graphBytes } from './graph-bytes.ts';
import { readFiles, ScriptedHub } from './scripted-hub.ts';
import { askInGermany, startTwoClusters } from './two-clusters.ts';
import { readSettings } from '../../../live/folder/settings.ts';

const pathOf = (relative: string): string => fileURLToPath(new URL(`../../../${relative}`, import.meta.url));
const TINY_CHAT = pathOf('test/tiny-models/tiny-chat');
const TINY_EMBED = pathOf('test/tiny-models/tiny-embed');
const CHAT_SCENARIO = pathOf('scenarios/chat.yaml');
const CHAT_MODEL = 'smollm2/135m-instruct';
const CHAT_REPOSITORY = 'HuggingFaceTB/SmolLM2-135M-Instruct';

describe('commands that take models', function () {
  this.timeout(120_000);
  const environment = { ...process.env };
  let hub: ScriptedHub;
  let folder: string;

  before(async () => {
    folder = makeFolder();
    hub = await ScriptedHub.open();
    // The scripted hub serves the tiny model under the name that the shipped scenario uses.
    hub.repositories.set(CHAT_REPOSITORY, {
      files: readFiles(TINY_CHAT),
      cardData: { license: 'apache-2.0' },
    });
    hub.repositories.set('Acme/Tiny-Embed', { files: readFiles(TINY_EMBED), cardData: { license: 'mit' } });
    const settings = {
      HF_ENDPOINT: hub.url,
      HF_HUB_CACHE: join(folder, 'cache'),
      HF_TOKEN: 'hf_test',
      HF_HUB_OFFLINE: '0',
      no_proxy: '*',
    };
    Object.assign(process.env, settings);
  });
  after(() => {
    for (const key of Object.keys(process.env)) if (!(key in environment)) delete process.env[key];
    Object.assign(process.env, environment);
    hub.close();
    removeFolder(folder);
  });

  describe('model publish', () => {
    let federation: Federation;
    const run = (line: string) => runCommandLine(`model ${line} --federation ~/two`, folder);
    before(async () => (federation = await startTwoClusters(join(folder, 'two'))));
    after(() => federation?.stop());

    it('R7.1-2: takes a hub model, which another cluster can pull at once and then serves', async () => {
      const published = await run('publish hf:Acme/Tiny-Embed --regions eu --purpose search');
      expect(published.output).to.match(
        /Tested: an embedding model .* watershed model pull acme\/tiny-embed/,
      );
      const pulled = await run('pull acme/tiny-embed --node germany/compute');
      expect(pulled.output).to.match(
        /germany\/compute runs version 1, loaded.* watershed ask .* --region eu /,
      );
      const { output } = await run('versions acme/tiny-embed --node germany/compute');
      expect(output).to.contain(
        `licence mit; in eu from hf:Acme/Tiny-Embed@${hub.commitOf('Acme/Tiny-Embed')} search`,
      );
      const { texts, vectors } = JSON.parse(readFileSync(`${TINY_EMBED}.expected.json`, 'utf8'));
      const embedding: number[] = vectors[1];
      const answer = await askInGermany(federation, 'acme/tiny-embed', texts[1]);
      expect(answer['embedding']).to.have.length(embedding.length);
      for (const [i, value] of embedding.entries()) expect(answer['embedding'][i]).to.be.closeTo(value, 1e-5);
    });

    it('takes a folder with external data, and signs nothing that the runtime refuses', async () => {
      const copy = join(folder, 'chat');
      cpSync(TINY_CHAT, copy, { recursive: true });
      expect(await run('publish ~/chat')).to.deep.equal({
        code: 64,
        output: 'a local model needs --name, e.g. --name my/model ',
      });
      expect((await run('publish ~/chat --name my/chat --regions eu')).output).to.contain(
        'with a chat template',
      );
      expect((await run('pull my/chat --node germany/compute')).code).to.equal(0);
      expect((await askInGermany(federation, 'my/chat', 'Hello'))['text'])
        .to.be.a('string')
        .and.not.equal('');
      writeFileSync(join(copy, 'config.json'), '{"is_encoder_decoder": true}');
      const refused = await run('publish ~/chat --name my/t5');
      expect(refused.code).to.equal(64);
      expect(refused.output).to.contain('encoder-decoder');
      expect((await run('list')).output).not.to.contain('my/t5');
    });

    it('checks names and regions before it downloads, and suggests the hf: prefix', async () => {
      hub.seen = [];
      expect((await run(`publish hf:${CHAT_REPOSITORY} --name Bad`)).code).to.equal(64);
      expect((await run(`publish hf:${CHAT_REPOSITORY} --regions americas`)).code).to.equal(1);
      expect((await run(`publish ${CHAT_REPOSITORY}`)).output).to.contain(`write hf:${CHAT_REPOSITORY}`);
      expect(hub.seen).to.deep.equal([]);
    });

    it('checks the signature of a model that is too large to load', async () => {
      const large = join(folder, 'large');
      cpSync(TINY_CHAT, large, { recursive: true });
      truncateSync(join(large, 'onnx/model.onnx_data'), 2 ** 31 + 1);
      for (const [inputs, reason] of [
        [['input_ids'], 'no KV cache'],
        [['pixel_values'], 'takes pixel_values'],
      ] as const) {
        writeFileSync(
          join(large, 'onnx/model.onnx'),
          graphBytes([...inputs], ['logits'], ['model.onnx_data']),
        );
        expect((await run('publish ~/large --name my/large')).output).to.contain(reason);
      }
    });
  });

  describe('live', () => {
    const prepare = (options: Partial<LiveModelOptions>) =>
      prepareLiveModels(loadScenario(CHAT_SCENARIO), {
        pairs: [],
        upstreams: [],
        yes: false,
        isOnCpu: false,
        signal: new AbortController().signal,
        ...options,
      });

    function startLive(...flags: string[]) {
      const words = ['live', CHAT_SCENARIO, '--federation', join(folder, 'live'), '--port', '0', ...flags];
      const child = spawn(process.execPath, [pathOf('cli/watershed.js'), ...words]);
      const live = { child, output: '', closed: once(child, 'close') };
      const reported = new Promise<void>((resolve) => {
        for (const stream of [child.stdout, child.stderr])
          stream.on('data', (data) => (live.output += data).includes('Ctrl-C stops') && resolve());
      });
      return Object.assign(live, { started: Promise.race([reported, live.closed]) });
    }

    it('does not contact the hub for a model that --model or an upstream provides', async () => {
      hub.seen = [];
      expect(await prepare({ pairs: [`${CHAT_MODEL}=${TINY_CHAT}`] })).to.deep.equal({
        [CHAT_MODEL]: { path: TINY_CHAT },
      });
      const upstream = { model: CHAT_MODEL, url: hub.url, upstreamModel: 'm', mayReceivePods: false };
      expect(await prepare({ upstreams: [{ ...upstream, type: 'chat', server: 'generic' }] })).to.deep.equal(
        {},
      );
      expect(hub.seen).to.deep.equal([]);
      writeFileSync(join(folder, 'escape.onnx'), graphBytes(['features'], ['out'], ['../secret']));
      const refusal = await failureOf(prepare({ pairs: [`${CHAT_MODEL}=${join(folder, 'escape.onnx')}`] }));
      expect(refusal.message).to.contain("leaves the model's folder");
    });

    it('says what it would download, and refuses without a terminal or --yes', async () => {
      hub.seen = [];
      const live = startLive();
      expect((await live.closed)[0]).to.equal(64);
      expect(live.output).to.match(/Licence +apache-2\.0\n +Download +\d[^]*Add --yes/);
      expect([hub.downloads, existsSync(join(folder, 'live'))]).to.deep.equal([[], false]);
    });

    it('with --yes starts a federation that chats across clusters, and does not ask the next time', async () => {
      const live = startLive('--yes', '--threads', '2');
      try {
        await live.started;
        expect(live.output).to.contain(`watershed ask "Where does the water go?" --model ${CHAT_MODEL}`);
        const [, gateway] = /OpenAI base URL +(\S+)\/openai\/v1\n/.exec(live.output)!;
        const question = { model: CHAT_MODEL, text: 'Hello', regions: ['eu'] };
        const { body } = await askUntil(gateway!, question, (reply) => reply.status === 200, 60_000);
        expect(body, JSON.stringify(body)).to.include({ cluster: 'germany' });
        expect(body['answer'].text).to.be.a('string').and.not.equal('');
        expect(readSettings(join(folder, 'live/nodes/germany.compute-1')).compute?.threads).to.equal(2);
      } finally {
        live.child.kill('SIGINT');
        await live.closed;
      }
      hub.seen = [];
      expect(await prepare({})).to.have.keys(CHAT_MODEL);
      expect(hub.downloads).to.deep.equal([]);
    });
  });
});
