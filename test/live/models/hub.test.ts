import {
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  downloadHubModel,
  fetchHubModel,
  type DownloadPlan,
  type HubOptions,
} from '../../../live/models/hub-model.ts';
import { parseHubSource, readHubSettings } from '../../../live/models/hub-settings.ts';
import { openLocalModel } from '../../../live/models/local-model.ts';
import { BUILDER } from '../inference/tiny-models.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { failureOf, graphBytes } from './graph-bytes.ts';
import { ScriptedHub, readFiles, type Files } from './scripted-hub.ts';

const WEIGHTS = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251));
const CONFIGURATION: Files = { 'tokenizer.json': '{}', 'config.json': '[]' };
const CHAT: Files = {
  'README.md': '---\nlicense: mit\n---\n',
  'config.json': '{"model_type": "llama"}',
  'tokenizer.json': '{"model": {}}',
  'model.safetensors': 'not needed',
  'onnx/model.onnx': graphBytes(['input_ids'], ['logits'], ['model.onnx_data']),
  'onnx/model.onnx_data': WEIGHTS,
  'onnx/model_q4.onnx': graphBytes(['input_ids'], ['logits']),
};
const EMBED: Files = {
  ...CONFIGURATION,
  'onnx/model.onnx': graphBytes(['input_ids'], ['last_hidden_state']),
};
const POOLING = '{"pooling_mode_cls_token": true}';

describe('downloads from the hub', () => {
  let hub: ScriptedHub;
  let home: string;
  beforeEach(async () => {
    home = makeFolder();
    hub = await ScriptedHub.open();
    hub.repositories.set('acme/chat', { files: CHAT, cardData: { license: 'mit' } });
  });
  afterEach(() => {
    hub.close();
    removeFolder(home);
  });

  const optionsOf = (environment: object = {}, options: HubOptions = {}): HubOptions => ({
    settings: {
      ...readHubSettings({ HF_HOME: home, HF_ENDPOINT: `${hub.url}/`, ...environment }),
      retryMs: 1,
    },
    ...options,
  });
  const download = (options: HubOptions = {}, source = 'hf:acme/chat') =>
    downloadHubModel(source, optionsOf({}, options));
  const refusalOf = async (source = 'hf:acme/chat'): Promise<string> =>
    (await failureOf(download({}, source))).message;
  const cached = (...parts: string[]): string => join(home, 'hub', 'models--acme--chat', ...parts);
  const weightsPath = (): string => cached('snapshots', hub.commitOf('acme/chat'), 'onnx', 'model.onnx_data');
  const weightRanges = (): unknown[] =>
    hub.seen.filter(({ path, isCdn }) => isCdn && path.endsWith('_data')).map(({ range }) => range);
  /** Answers the next request for the weights with `act`. */
  const onceForWeights = (act: (response: Parameters<ScriptedHub['intercept']>[1]) => void): void => {
    hub.intercept = (request, response, isCdn) => {
      if (!isCdn || !request.url!.endsWith('_data')) return false;
      hub.intercept = () => false;
      act(response);
      return true;
    };
  };

  it("fetches all of a builder's export, which has no config.json", async () => {
    const files = readFiles(join(BUILDER, 'llama-int4-cpu'));
    hub.repositories.set('acme/built', { files });
    const { path } = await fetchHubModel('hf:acme/built', optionsOf());
    expect(readFiles(path)).to.deep.include(files);
  });

  it('fetch only what the version needs, into the standard cache layout, after asking once', async () => {
    const plans: DownloadPlan[] = [];
    const confirm = (plan: DownloadPlan): void => {
      expect(hub.downloads).to.deep.equal([]);
      plans.push(plan);
    };
    const model = await download({ confirm });
    const commit = hub.commitOf('acme/chat');
    const needed = ['config.json', 'onnx/model.onnx', 'onnx/model.onnx_data', 'tokenizer.json'];
    expect(model.files.map(({ name }) => name)).to.have.members(needed);
    expect(hub.downloads).to.have.members(['README.md', ...needed]);
    expect(model).to.deep.include({ licence: 'mit', origin: { repository: 'acme/chat', commit } });
    const bytes = hub.downloads.reduce((sum, name) => sum + CHAT[name]!.length, 0);
    expect(plans.map((plan) => [plan.bytes, plan.licence])).to.deep.equal([[bytes, 'mit']]);
    expect(readFileSync(cached('refs', 'main'), 'utf8')).to.equal(commit);
    expect(readlinkSync(weightsPath())).to.match(/^\.\.\/\.\.\/\.\.\/blobs\/[0-9a-f]{64}$/);

    hub.seen = [];
    await download({ confirm }, `hf:acme/chat@${commit}`);
    expect([plans.length, hub.downloads], 'a cached model needs no question').to.deep.equal([1, []]);
    const snapshot = await openLocalModel(cached('snapshots', commit));
    expect(snapshot).to.deep.include({ files: model.files, licence: 'mit', origin: model.origin });
  });

  it('choose a variant, and give the runtime a folder without links', async () => {
    expect((await download({ file: 'q4' })).graph).to.equal('onnx/model_q4.onnx');
    expect(hub.downloads).not.to.include('onnx/model.onnx_data');
    const { path, graph } = await fetchHubModel('hf:acme/chat', optionsOf());
    expect(lstatSync(join(path, `${graph}_data`)).isFile()).to.equal(true);
    expect(readFileSync(join(path, `${graph}_data`)).equals(WEIGHTS)).to.equal(true);
    expect((await fetchHubModel('hf:acme/chat', optionsOf())).path).to.equal(path);
  });

  it('ask again if the graph needs more than was confirmed', async () => {
    const files = {
      ...CONFIGURATION,
      'model.onnx': graphBytes(['input_ids'], ['logits'], ['w']),
      w: WEIGHTS,
    };
    hub.repositories.set('acme/chat', { files });
    const confirm = ({ bytes }: DownloadPlan): void => {
      if (bytes >= WEIGHTS.length) throw new Error('declined');
    };
    expect((await failureOf(download({ confirm }))).message).to.equal('declined');
    expect(hub.downloads).to.have.members(['tokenizer.json', 'config.json', 'model.onnx']);
  });

  it('send the token to the endpoint, and never across a redirect to another origin', async () => {
    writeFileSync(join(home, 'token'), '\ufeffhf_from_file\r\n');
    await download();
    const tokens = (isCdn: boolean): unknown[] => [
      ...new Set(hub.seen.filter((seen) => seen.isCdn === isCdn).map(({ authorization }) => authorization)),
    ];
    expect([tokens(false), tokens(true)]).to.deep.equal([['Bearer hf_from_file'], [undefined]]);
    expect(optionsOf({ HF_TOKEN: 'hf_given' }).settings!.token).to.equal('hf_given');
    expect(() => optionsOf({ HF_TOKEN: 'hf_se cret' })).to.throw(
      /^HF_TOKEN must hold only the access token, without spaces$/,
    );
  });

  it('resume after a dropped connection', async () => {
    let drop = (): void => undefined;
    onceForWeights((response) => {
      response.writeHead(200, { 'content-length': WEIGHTS.length }).write(WEIGHTS.subarray(0, 10_000));
      drop = () => response.destroy();
    });
    await download({
      onProgress: (done, total) => void (total - done === WEIGHTS.length - 10_000 && drop()),
    });
    expect(weightRanges()).to.deep.equal([undefined, 'bytes=10000-']);
    expect(readFileSync(weightsPath()).equals(WEIGHTS)).to.equal(true);
  });

  for (const then of ['honours the range', 'ignores the range', 'finds the partial file damaged'] as const)
    it(`stop when interrupted, and finish if the next attempt ${then}`, async () => {
      const interrupt = new AbortController();
      onceForWeights((response) => response.writeHead(200).write(WEIGHTS.subarray(0, 10_000)));
      const onProgress = (done: number, total: number): void =>
        void (total - done === WEIGHTS.length - 10_000 && interrupt.abort());
      expect((await failureOf(download({ signal: interrupt.signal, onProgress }))).name).to.equal(
        'AbortError',
      );
      const partial = readdirSync(cached('blobs')).find((name) => name.endsWith('.incomplete'))!;
      if (then === 'ignores the range') onceForWeights((response) => response.end(WEIGHTS));
      if (then === 'finds the partial file damaged')
        writeFileSync(cached('blobs', partial), Buffer.alloc(10_000));
      hub.seen = [];
      await download({ confirm: ({ bytes }) => void expect(bytes).to.equal(WEIGHTS.length - 10_000) });
      expect(weightRanges()).to.deep.equal([
        'bytes=10000-',
        ...(then.includes('damaged') ? [undefined] : []),
      ]);
      expect(readFileSync(weightsPath()).equals(WEIGHTS)).to.equal(true);
    });

  it('share one cache between simultaneous downloads', async () => {
    const locations = await Promise.all([1, 2, 3].map(() => fetchHubModel('hf:acme/chat', optionsOf())));
    for (const { path } of locations)
      expect(readFileSync(join(path, 'onnx/model.onnx_data')).equals(WEIGHTS)).to.equal(true);
  });

  for (const name of ['config.json', 'onnx/model.onnx_data'])
    it(`discard ${name} if it does not match its hash or size`, async () => {
      for (const extra of [0, 1]) {
        hub.intercept = (request, response) =>
          request.url!.endsWith(`/${name}`) &&
          Boolean(response.end(Buffer.alloc(CHAT[name]!.length + extra)));
        expect(await refusalOf()).to.contain(`${name} does not match the hash`);
        expect(existsSync(cached('snapshots', hub.commitOf('acme/chat'), name))).to.equal(false);
        expect(readdirSync(cached('blobs')).join()).not.to.contain('incomplete');
      }
    });

  it('replace a cached file that was damaged', async () => {
    await download();
    writeFileSync(weightsPath(), Buffer.alloc(WEIGHTS.length));
    const offline = downloadHubModel('hf:acme/chat', optionsOf({ HF_HUB_OFFLINE: '1' }));
    expect((await failureOf(offline)).message).to.contain('no intact copy of onnx/model.onnx_data');
    await download();
    expect(readFileSync(weightsPath()).equals(WEIGHTS)).to.equal(true);
  });

  it('work from the cache when the hub is down or times out, even if another library filled it', async () => {
    hub.intercept = (_request, response) => Boolean(response.writeHead(503).end());
    expect(await refusalOf()).to.match(/HTTP 503, and acme\/chat is not in the cache/);
    hub.intercept = () => false;
    const { files } = await download();
    hub.intercept = () => true;
    const notes: string[] = [];
    const options = optionsOf({ HF_HUB_DOWNLOAD_TIMEOUT: '0.1' }, { onNote: (note) => notes.push(note) });
    expect((await downloadHubModel('hf:acme/chat', options)).files).to.deep.equal(files);
    expect(notes.join()).to.match(/no data for 0.1 s\); using the cached copy/);
    rmSync(cached('watershed'), { recursive: true });
    hub.seen = [];
    const model = await downloadHubModel('hf:acme/chat', optionsOf({ HF_HUB_OFFLINE: '1' }));
    expect([model.files, model.licence, hub.seen]).to.deep.equal([files, 'mit', []]);
  });

  it("use the cache after a refusal or a firewall's page, but not for a deleted branch or an update", async () => {
    const { files } = await download();
    for (const status of [401, 403, 404, 200]) {
      hub.intercept = (_request, response) => Boolean(response.writeHead(status).end('<html>'));
      expect((await download()).files, `${status}`).to.deep.equal(files);
      expect((await failureOf(download({ resolve: 'newest' }))).name).to.equal('HubError');
    }
    hub.intercept = (_request, response) =>
      Boolean(response.writeHead(404, { 'x-error-code': 'RevisionNotFound' }).end());
    expect(await refusalOf()).to.contain('has no branch');
  });

  for (const name of ['1_Pooling/config.json', 'config.json'])
    it(`repeat pinned commits without a request, if the base model has only ${name}`, async () => {
      hub.repositories.set('acme/embed', { files: EMBED, cardData: { base_model: 'acme/base' } });
      hub.repositories.set('acme/base', { files: { [name]: POOLING } });
      const { files, commits } = await download({}, 'hf:acme/embed');
      hub.repositories.set('acme/base', { files: { '1_Pooling/config.json': '{}' } });
      expect((await download({}, 'hf:acme/embed')).files).not.to.deep.equal(files);
      hub.seen = [];
      expect((await download({ commits }, 'hf:acme/embed')).files).to.deep.equal(files);
      expect(hub.seen).to.deep.equal([]);
    });

  for (const part of ['/revision/', '/config.json'])
    it(`retry ${part} five times`, async () => {
      let statuses = [408, 429, 500, 502, 503, 504];
      hub.intercept = ({ url }, response) =>
        url!.includes(part) && statuses.length > 0 && Boolean(response.writeHead(statuses.shift()!).end());
      expect(await refusalOf()).to.contain('HTTP 504');
      statuses = [408, 429, 500, 502, 503];
      expect((await download()).graph).to.equal('onnx/model.onnx');
    });

  it('wait as long as a rate limit asks, unless they are interrupted', async () => {
    for (const headers of [{ ratelimit: '"api";r=0;t=200' }, { 'retry-after': '200' }]) {
      hub.intercept = (_request, response) => Boolean(response.writeHead(429, headers).end());
      const interrupt = new AbortController();
      const { cause } = await failureOf(
        download({ signal: interrupt.signal, onNote: (note) => interrupt.abort(note) }),
      );
      expect(cause).to.contain('HTTP 429; retrying in 201 s');
    }
  });

  it('follow HTTP_PROXY, HTTPS_PROXY and NO_PROXY', async () => {
    const seen: unknown[] = [];
    const proxy = createServer(({ url }, response) => {
      seen.push(url);
      get(url!, (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers)));
    }).on('connect', ({ url, headers }, socket) => {
      seen.push([url, headers['proxy-authorization'], headers.authorization]);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const using = (environment: object) =>
      downloadHubModel('hf:acme/chat', optionsOf(environment, { resolve: 'newest' }));
    try {
      await using({ http_proxy: address });
      expect(seen.splice(0)).to.have.length(hub.seen.length);
      await using({ HTTP_PROXY: address, NO_PROXY: '127.0.0.1' });
      expect(seen).to.deep.equal([]);
      const { host } = new URL(hub.url);
      const secure = {
        HF_ENDPOINT: `https://${host}`,
        HF_TOKEN: 'hf_a',
        HTTPS_PROXY: `http://ann:secret@${address}`,
      };
      expect((await failureOf(using(secure))).message)
        .to.match(/Proxy.*403/)
        .and.not.contain('secret');
      expect(seen[0]).to.deep.equal([host, `Basic ${btoa('ann:secret')}`, undefined]);
      expect((await failureOf(using({ ALL_PROXY: `socks4://${address}` }))).message).to.contain(
        'must name an HTTP proxy',
      );
    } finally {
      proxy.close().closeAllConnections();
    }
  });

  it('explain missing, gated and unsupported repositories before downloading anything', async () => {
    expect(await refusalOf('hf:acme/typo')).to.match(/acme\/typo was not found .* set HF_TOKEN/);
    expect(await refusalOf('hf:acme/chat@v9')).to.equal('acme/chat has no branch, tag or commit v9');
    hub.repositories.set('acme/torch', { files: { 'model.safetensors': 'x', 'tokenizer.json': '{}' } });
    expect(await refusalOf('hf:acme/torch')).to.match(/optimum-cli export onnx[^]*--model acme\/torch/);
    expect(hub.downloads).to.deep.equal([]);
    hub.intercept = (request, response) =>
      request.url!.includes('/resolve/') &&
      Boolean(response.writeHead(401, { 'x-error-code': 'GatedRepo' }).end());
    expect(await refusalOf()).to.contain(`is gated. Accept its terms at ${hub.url}/acme/chat`);
  });

  it('trust no name, commit or hash from the hub', async () => {
    hub.repositories.set('acme/chat', { files: { ...CONFIGURATION, '../../../../escaped.onnx': 'x' } });
    expect(await refusalOf()).to.contain('has no .onnx file');
    const outside = graphBytes(['input_ids'], ['logits'], ['../../token']);
    hub.repositories.set('acme/chat', { files: { ...CONFIGURATION, 'model.onnx': outside } });
    expect(await refusalOf()).to.contain("leaves the model's folder");
    for (const [part, answer, reason] of [
      ['/revision/', { sha: '../../escaped' }, 'names no commit'],
      ['/tree/', [{ type: 'file', path: 'model.onnx', size: 1, oid: '../../escaped' }], 'has no hash'],
    ] as const) {
      hub.intercept = (request, response) =>
        request.url!.includes(part) && Boolean(response.end(JSON.stringify(answer)));
      expect(await refusalOf()).to.contain(reason);
    }
    expect(readdirSync(home, { recursive: true }).join()).not.to.contain('escaped');
  });

  it("take an embedding model's pooling from its base model, or from the user", async () => {
    hub.repositories.set('acme/embed', { files: EMBED, cardData: { base_model: 'acme/base' } });
    const poolingOf = async (options: HubOptions): Promise<unknown> => {
      const { path } = await fetchHubModel('hf:acme/embed', optionsOf({}, options));
      return JSON.parse(readFileSync(join(path, '1_Pooling/config.json'), 'utf8'));
    };
    expect(await refusalOf('hf:acme/embed')).to.match(/acme\/base was not found[^]*--pooling/);
    expect(await poolingOf({ pooling: 'mean' })).to.include({ pooling_mode_mean_tokens: true });
    hub.repositories.set('acme/base', {
      files: { '1_Pooling/config.json': POOLING, 'model.safetensors': 'x' },
    });
    expect(await poolingOf({})).to.deep.equal(JSON.parse(POOLING));
    expect(await poolingOf({ pooling: 'last' })).to.include({
      pooling_mode_cls_token: false,
      pooling_mode_lasttoken: true,
    });
    expect(hub.downloads).not.to.include('model.safetensors');
  });

  it('read sources and cache settings as the hub writes them', () => {
    expect(parseHubSource('hf://a/b.c@refs/pr/1')).to.deep.equal({
      repository: 'a/b.c',
      revision: 'refs/pr/1',
    });
    for (const source of ['hf:gpt2', 'hf:a/b/c', 'hf:a/..', 'hf:a--b/c', 'hf:a/b@', 'hf:a/b@../x'])
      expect(() => parseHubSource(source), source).to.throw('expected hf:OWNER/NAME');
    expect(readHubSettings({ XDG_CACHE_HOME: home }).cache).to.equal(join(home, 'huggingface', 'hub'));
    expect(optionsOf({ HF_HUB_CACHE: join(home, 'x') }).settings!.cache).to.equal(join(home, 'x'));
    expect(() => optionsOf({ HF_ENDPOINT: 'mirror.example' })).to.throw('HF_ENDPOINT must be a URL');
  });
});
