/** The models of a `node start` process, against a scripted hub. Each test continues from the previous one. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { clientFetch } from '../../live/base/http-client.ts';
import { statusOf } from '../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { readFiles, ScriptedHub, type Files } from '../live/models/scripted-hub.ts';

const TINY_EMBED = fileURLToPath(new URL('../tiny-models/tiny-embed', import.meta.url));
const CLS_POOLING = { '1_Pooling/config.json': '{"pooling_mode_cls_token": true}' };

describe('the models in node.yaml', function () {
  this.timeout(120_000);
  let hosts: Hosts, host: Host, hub: ScriptedHub;
  let token: string;
  let vector: number[];

  function publish(changes: Files): string {
    hub.repositories.set('acme/embed', { files: { ...readFiles(TINY_EMBED), ...changes } });
    return hub.commitOf('acme/embed');
  }
  const embed = (model = 'a/hub'): Promise<number[]> =>
    eventually(`an embedding from ${model}`, async () => {
      const response = await clientFetch(`${host.url}/openai/v1/embeddings`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ model, input: 'Where does the water go?' }),
      });
      const text = await response.text();
      expect(response.status, text + hosts.problems()).to.equal(200);
      return JSON.parse(text).data[0].embedding as number[];
    });
  const update = (model = 'a/hub') => cli('node', 'update-model', host.folder, model);
  const states = async () => (await statusOf(host.folder)).models.map(({ state }) => state);
  const pins = (): string => join(host.folder, 'model-pins.json');
  async function restart(): Promise<void> {
    await host.stop();
    await host.start().until(true);
  }

  before(async () => {
    hosts = new Hosts();
    hub = await ScriptedHub.open();
    const local = join(hosts.root, 'local');
    cpSync(TINY_EMBED, local, { recursive: true });
    writeFileSync(join(local, 'tokenizer.json'), 'damaged');
    host = await hosts.init(
      'all',
      'gateway,index,compute',
      '--model',
      'a/hub=hf:acme/embed',
      `a/local=${local}`,
      'a/small=built-in',
    );
    host.launcher = [
      'env',
      `HF_ENDPOINT=${hub.url}`,
      `HF_HUB_CACHE=${join(hosts.root, 'cache')}`,
      'no_proxy=*',
    ];
    const [key] = (await hosts.form('france', [host])).keys;
    host.trust();
    token = (
      await eventually('a key', () =>
        must('key', 'create', 'k', '--rate', '1000', '--owner', key!, ...host.gateway),
      )
    ).out.trim();
  });
  after(async () => {
    await hosts.close();
    hub.close();
  });

  it('do not stop the node if they are unavailable, and appear in its status and metrics', async () => {
    await embed('a/small');
    expect(await states()).to.deep.equal(['missing', 'unloadable', 'loaded']);
    const { code, output } = await cli('node', 'status', host.folder);
    expect(code).to.equal(2);
    expect(output).to.match(/a\/hub is unavailable: acme\/embed was not found[^]*a\/local is unavailable/);
    const metrics = await fetch(`http://127.0.0.1:${host.ports.metrics}/metrics`);
    expect(await metrics.text()).to.contain('watershed_models_unavailable 2');
  });

  it('are served once they become available', async () => {
    const commit = publish({});
    vector = await embed();
    cpSync(TINY_EMBED, join(hosts.root, 'local'), { recursive: true });
    expect((await update('a/local')).code).to.equal(0);
    expect(await embed('a/local')).to.deep.equal(vector);
    expect((await cli('node', 'status', host.folder)).out)
      .to.contain(commit)
      .and.not.contain('is unavailable');
  });

  it('keep the cached commit after an upgrade from a release without pins', async () => {
    const pinned = readFileSync(pins(), 'utf8');
    rmSync(pins());
    publish(CLS_POOLING);
    await restart();
    expect(await embed()).to.deep.equal(vector);
    expect(readFileSync(pins(), 'utf8')).to.equal(pinned);
  });

  it('stay unchanged if an update fails, and restart without asking the hub', async () => {
    hub.repositories.clear();
    expect((await update()).output).to.contain('a/hub was not updated: acme/embed was not found');
    // This download also moves the branch in the cache, so only the pin names the working commit.
    publish({ 'tokenizer.json': 'damaged' });
    expect((await update()).code).to.equal(1);
    expect(await embed()).to.deep.equal(vector);
    hub.seen = [];
    await restart();
    expect(await embed()).to.deep.equal(vector);
    expect(hub.seen).to.deep.equal([]);
  });

  it('move to the newest commit on command', async () => {
    const commit = publish(CLS_POOLING);
    expect((await update()).output).to.contain(`now runs commit ${commit}`);
    expect(await embed()).not.to.deep.equal(vector);
    expect(readFileSync(pins(), 'utf8')).to.contain(commit);
    expect((await update()).output).to.contain('is up to date');
    expect((await update('a/typo')).output).to.contain('a/hub, a/local, a/small');
  });

  it('are downloaded in the background at the pinned commit if the cache is lost', async () => {
    rmSync(join(hosts.root, 'cache'), { recursive: true });
    hub.seen = [];
    hub.intercept = () => true;
    await restart();
    await embed('a/small');
    expect(await states()).to.deep.equal(['loading', 'loaded', 'loaded']);
    expect(hub.seen[0]!.path).to.contain(hub.commitOf('acme/embed'));
  });

  it('are not replaced if their pins are damaged', async () => {
    writeFileSync(pins(), '{');
    await restart();
    expect((await statusOf(host.folder)).models[0]!.problem).to.contain('model-pins.json is damaged');
  });
});
