import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { runModelVerb } from '../../../../cli/federation/models/model.ts';
import { findEmptyRegions } from '../../../../cli/federation/models/inspect.ts';
import { PUBLISHER_FOLDER } from '../../../../live/pilot/layout.ts';
import { openIdentity } from '../../../../live/base/identity.ts';
import { listModelsAt } from '../../../../live/client/publisher.ts';
import { MODEL, ModelCluster, modelClusterNode, writeModel } from '../../../live/support/model-cluster.ts';
import { BUILDER } from '../../../live/inference/tiny-models.ts';
import { pilotNode } from '../../../live/support/pilot.ts';
import { writeSplitModel } from '../../../live/support/split-model.ts';
import { freePort } from '../../../support/free-port.ts';
import { reportError } from '../../../../cli/terminal/failure.ts';

/** The output of the commands that publish and deploy models. */
describe('watershed model', function () {
  this.timeout(90_000);
  let town: ModelCluster;
  let output: string[] = [];

  before(async () => {
    const front = pilotNode('france/front', 'eu/fr', ['gateway', 'index']);
    town = await ModelCluster.open([
      front,
      ...['one', 'two'].map((name) => modelClusterNode(`france/${name}`)),
    ]);
  });
  after(() => town?.close());

  async function type(verb: string, node: string, key: string, ...words: unknown[]): Promise<number> {
    return listen(() => runModelVerb(verb, { node: town.node(node).url, key: town.path(key) }, words));
  }

  async function listen(act: () => Promise<number>): Promise<number> {
    output = [];
    const { log, error } = console;
    console.log = console.error = (line: string) => void output.push(line.trim());
    try {
      return await act().catch(reportError);
    } finally {
      Object.assign(console, { log, error });
    }
  }

  const OPERATOR = join('operators', 'france', '1');
  const published = {
    name: MODEL,
    licence: 'MIT',
    purpose: '',
    regions: ['eu'],
    replicateIn: ['eu/fr'],
    promote: true,
  };

  it('R7.1-1: publish signs and uploads a file, which versions and list then show', async () => {
    writeModel(town.path('one.onnx'), 3e6);
    expect(await type('publish', 'one', PUBLISHER_FOLDER, town.path('one.onnx'), published)).to.equal(0);
    expect(output.join(' ')).to.match(
      /^lifeos\/sense-maker-v1@sha256:[0-9a-f]{64} is version 1, at france\/one To run it .* watershed model pull lifeos\/sense-maker-v1 --node http/,
    );
    expect(await type('versions', 'one', PUBLISHER_FOLDER, MODEL)).to.equal(0);
    expect(output[0]).to.match(/^1 {2}lifeos\/sense-maker-v1@sha256:[0-9a-f]{64}$/);
    expect(output[1]).to.equal('stable');
    expect(output.join(' ')).to.match(/3\.1 MB in 1 chunk, 6\.3 MB of memory; licence MIT; in eu/);
    expect(await type('list', 'one', PUBLISHER_FOLDER)).to.equal(0);
    expect(output[0]).to.equal(MODEL);
    expect(output[1]).to.match(/has 1$/);
  });

  it('R7.2-1: pull, check, update and remove each report their result', async () => {
    expect(await type('pull', 'one', OPERATOR, MODEL)).to.equal(0);
    expect(output.join(' ')).to.match(/france\/one (runs|has) version 1/);
    expect(output.join(' ')).to.match(/watershed ask ".*" --model lifeos\/sense-maker-v1 .*--region eu$/);
    // The other node learns of the model in the next registry sync.
    const receivedBy = Date.now() + 15_000;
    while ((await type('pull', 'two', OPERATOR, MODEL)) !== 0) expect(Date.now()).to.be.below(receivedBy);
    writeModel(town.path('two.onnx'), 3e6, 2);
    const held = { ...published, promote: false };
    expect(await type('publish', 'one', PUBLISHER_FOLDER, town.path('two.onnx'), held)).to.equal(0);
    expect(output.join(' ')).to.match(/No node runs it yet/);
    expect(await type('check', 'two', OPERATOR, MODEL)).to.equal(0);
    expect(output.join(' ')).to.match(/the stable version is 1/);
    expect(await type('promote', 'one', PUBLISHER_FOLDER, MODEL, 2)).to.equal(0);
    expect(await type('update', 'one', OPERATOR, MODEL)).to.equal(0);
    expect(output.join(' ')).to.match(/france\/one runs version 2, loaded,/);
    // Update first: the node would not remove the region's only required replica of version 1.
    expect(await type('update', 'two', OPERATOR, MODEL)).to.equal(0);
    expect(await type('remove', 'two', OPERATOR, MODEL)).to.equal(0);
    expect(output.join(' ')).to.match(/about to remove .* france\/two runs no version/);
  });

  it("R7.2-2: revoke withdraws a version, and fails without the publisher's key", async () => {
    expect(await type('revoke', 'one', PUBLISHER_FOLDER, MODEL, 1, 60)).to.equal(0);
    expect(await type('versions', 'one', PUBLISHER_FOLDER, MODEL)).to.equal(0);
    expect(output.join('\n')).to.match(/revoked from/);
    openIdentity(town.path('stranger'));
    expect(await type('revoke', 'one', 'stranger', MODEL, 2, 60)).to.equal(1);
    expect(output.join(' ')).to.match(/using its publisher's key/);
    expect(await type('pull', 'one', 'stranger', MODEL)).to.equal(1);
    expect(output[0]).to.match(/^NOT_ADMITTED/);
    expect(await type('promote', 'one', PUBLISHER_FOLDER, MODEL, 9)).to.equal(64);
    expect(output.join(' ')).to.match(/has no version 9; it has 2, 1/);
  });

  it('publish includes external weights, or names the missing file', async () => {
    writeSplitModel(town.folder, 'split.onnx');
    const held = { ...published, name: 'my/split-v1', promote: false };
    expect(await type('publish', 'one', PUBLISHER_FOLDER, town.path('split.onnx'), held)).to.equal(0);
    const [model] = (await listModelsAt(town.node('one').url)).filter(({ name }) => name === held.name);
    expect(model!.versions[0]!.sizeBytes).to.be.above(statSync(town.path('split.onnx.data')).size);
    rmSync(town.path('split.onnx.data'));
    expect(await type('publish', 'one', PUBLISHER_FOLDER, town.path('split.onnx'), held)).to.equal(64);
    expect(output.join(' ')).to.match(/split\.onnx keeps weights in "split\.onnx\.data", which is missing/);
  });

  it('publish rejects invalid model files, names and regions', async () => {
    const publish = (file: string, changes: object): Promise<number> =>
      type('publish', 'one', PUBLISHER_FOLDER, file, { ...published, version: 9, ...changes });
    writeFileSync(town.path('text.onnx'), '# No model\n');
    expect(await publish(town.path('text.onnx'), {})).to.equal(64);
    expect(output.join(' ')).to.match(/^text\.onnx is not an ONNX model/);
    writeModel(town.path('own.onnx'), 1e6, 3);
    expect(await publish(town.path('own.onnx'), { name: 'bad name!' })).to.equal(64);
    expect(output.join(' ')).to.equal('--name bad name!: expected a name such as lifeos/sense-maker-v1');
    expect(await publish(town.path('own.onnx'), { regions: ['eu', 'Mars!'] })).to.equal(64);
    expect(output.join(' ')).to.equal('Mars!: expected a region, e.g. eu or eu/fr');
    writeFileSync(
      town.path('lfs.onnx'),
      'version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 9\n',
    );
    expect(await publish(town.path('lfs.onnx'), {})).to.equal(64);
    expect(output.join(' ')).to.contain('git lfs pull');
    expect(await publish(town.path('own.onnx'), { regions: ['americas'], replicateIn: [] })).to.equal(1);
    expect(output.join(' ')).to.contain('is not allowed in eu/fr, the region of france/one');
    expect(findEmptyRegions(['eu', 'nowhere/x', 'e'], ['eu/fr', 'us'])).to.deep.equal(['nowhere/x', 'e']);
    await type('versions', 'one', PUBLISHER_FOLDER, MODEL);
    expect(output.join(' ')).not.to.match(/^9/);
  });

  it('publish warns of narrower regions, an impossible replica and a duplicate version number', async () => {
    const wide = { ...published, name: 'my/wide-v1', promote: false };
    writeModel(town.path('wide.onnx'), 1e6, 4);
    const publish = (changes: object): Promise<number> =>
      type('publish', 'one', PUBLISHER_FOLDER, town.path('wide.onnx'), { ...wide, ...changes });
    expect(await publish({})).to.equal(0);
    expect(await publish({ regions: undefined, replicateIn: ['eu'] })).to.equal(0);
    expect(output.join(' ')).to.contain('allowed only in eu/fr, whereas version 1 is allowed in eu');
    expect(await publish({ regions: undefined })).to.equal(0);
    expect(output.join(' ')).not.to.contain('warning');
    expect(await publish({ version: 1, replicateIn: ['asia-pac'], promote: true })).to.equal(0);
    expect(output.join(' '))
      .to.contain('no replica can be kept in asia-pac')
      .and.to.contain('version 1 already exists');
  });

  it('R7.2-2: revoke withdraws all versions with the given number, and warns if one is the stable version', async () => {
    expect(await type('revoke', 'one', PUBLISHER_FOLDER, 'my/wide-v1', 1, 0)).to.equal(0);
    expect(output.join(' ')).to.contain('still the stable version');
    const model = (await listModelsAt(town.node('one').url)).find(({ name }) => name === 'my/wide-v1')!;
    const withdrawn = model.versions.filter(({ withdrawnFrom }) => withdrawnFrom !== null);
    expect(withdrawn.map(({ version }) => version)).to.deep.equal([1, 1]);
    expect(await type('revoke', 'one', PUBLISHER_FOLDER, 'my/wide-v1', 1, 86_400)).to.equal(0);
    expect(output.join(' '), 'the earlier revocation date applies').to.contain(withdrawn[0]!.withdrawnFrom);
    expect(await type('promote', 'one', PUBLISHER_FOLDER, 'my/wide-v1', 1)).to.equal(0);
    expect(output.join(' ')).to.contain('it is revoked');
  });

  it("publish accepts a builder's export, and warns if only a GPU could test it", async () => {
    for (const [name, message] of [
      ['llama-int4-cpu', /Tested: a language model with a chat template, for up to 512 tokens/],
      ['qwen3-int4-cuda', /was not tested.*model\s+diagnose/s],
    ] as const) {
      const held = { ...published, name: `my/${name}`, promote: false };
      expect(await type('publish', 'one', PUBLISHER_FOLDER, join(BUILDER, name), held)).to.equal(0);
      expect(output.join(' ').replace(/\s+/g, ' ')).to.match(message);
    }
  });

  it('creates no key at a mistyped path, and explains an unreachable node', async () => {
    expect(await type('pull', 'one', 'nobody', MODEL)).to.equal(64);
    expect(output.join(' ')).to.match(/nobody: there is no key\.pem/);
    expect(existsSync(town.path('nobody'))).to.equal(false);
    const url = `http://127.0.0.1:${await freePort()}`;
    for (const [verb, ...words] of [['pull', MODEL], ['list'], ['versions', MODEL]] as const) {
      const code = await listen(() => runModelVerb(verb, { node: url, key: town.path(OPERATOR) }, words));
      expect([verb, code]).to.deep.equal([verb, 75]);
      expect(output.join(' ')).to.contain(`no node answers at ${url}: `);
    }
  });
});
