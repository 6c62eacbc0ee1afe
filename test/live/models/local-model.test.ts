import {
  mkdirSync,
  readdirSync,
  realpathSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { unpackModel } from '../../../live/models/archive.ts';
import { ModelError } from '../../../live/models/file-names.ts';
import { openLocalModel } from '../../../live/models/local-model.ts';
import { locateModel, packModel, type ModelFiles } from '../../../live/models/model-files.ts';
import { withEmbeddingOptions } from '../../../live/models/pooling-files.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { failureOf, graphBytes } from './graph-bytes.ts';
import { readFiles, type Files } from './scripted-hub.ts';

const GRAPH = graphBytes(['input_ids'], ['logits']);
const CONFIGURATION: Files = { 'tokenizer.json': '{}', 'config.json': '{}' };
const SMALLEST: Files = { ...CONFIGURATION, 'model.onnx': GRAPH };
const POINTER = 'version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 9\n';

describe('local models', () => {
  let root: string;
  let count = 0;
  before(() => (root = realpathSync(makeFolder())));
  after(() => removeFolder(root));

  function folderOf(files: Files): string {
    const folder = join(root, `model ${count++}`);
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), content);
    }
    return folder;
  }

  async function bytesOf(model: ModelFiles, chunkBytes = 50): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for await (const chunk of packModel(model).chunks(chunkBytes)) chunks.push(Buffer.from(chunk));
    expect(chunks.slice(0, -1).every(({ length }) => length === chunkBytes)).to.equal(true);
    expect(Buffer.concat(chunks)).to.have.length(packModel(model).sizeBytes);
    return Buffer.concat(chunks);
  }

  async function refusalOf(path: string, variant?: string): Promise<string> {
    const error = await failureOf(openLocalModel(path, variant));
    expect(error).to.be.instanceOf(ModelError);
    return error.message;
  }

  it('R7.1-2: pack only the needed files, to the same bytes wherever and whenever they were saved', async () => {
    const needed: Files = {
      'onnx/model.onnx': graphBytes(['input_ids'], ['logits'], ['model.onnx_data']),
      'onnx/model.onnx_data': 'weights',
      ...CONFIGURATION,
      'tokenizer_config.json': '',
      'chat_template.jinja': '{{ messages }}',
      '1_Pooling/config.json': '{}',
      LICENSE: 'MIT',
    };
    const others = {
      'onnx/model_q4.onnx': GRAPH,
      'model.safetensors': 'x',
      '.env': 'secret',
      'onnx/._model.onnx': '',
    };
    const full = folderOf({ ...others, ...needed });
    const bare = folderOf(needed);
    utimesSync(join(bare, 'LICENSE'), 0, 0);
    const bytes = await bytesOf(await openLocalModel(full));
    expect(await bytesOf(await openLocalModel(bare), 7)).to.deep.equal(bytes);
    expect(await bytesOf(await openLocalModel(join(full, 'onnx', 'model.onnx')))).to.deep.equal(bytes);
    const { path } = await unpackModel([bytes], join(root, 'unpacked'));
    expect(readFiles(path)).to.deep.equal(readFiles(bare));
  });

  it('pack a lone graph as the plain file, even beside a tokenizer', async () => {
    const graph = graphBytes(['features'], ['embedding']);
    const folder = folderOf({ ...SMALLEST, 'my.bin': graph });
    expect(await bytesOf(await openLocalModel(join(folder, 'my.bin')))).to.deep.equal(Buffer.from(graph));
  });

  it('choose a graph by path, name or suffix, and list the choices otherwise', async () => {
    const folder = folderOf({
      ...CONFIGURATION,
      'onnx/model_q4.onnx': GRAPH,
      'onnx/model_q4f16.onnx': GRAPH,
    });
    for (const variant of ['q4', 'model_q4', 'model_q4.onnx', './onnx/model_q4.onnx', 'onnx\\model_q4.onnx'])
      expect((await openLocalModel(folder, variant)).graph, variant).to.equal('onnx/model_q4.onnx');
    const choices = 'Choose one with --file:\n  onnx/model_q4.onnx\n  onnx/model_q4f16.onnx';
    expect(await refusalOf(folder)).to.contain(`several graphs. ${choices}`);
    expect(await refusalOf(folder, 'q8')).to.contain(`no graph named q8. ${choices}`);
    const nested = await openLocalModel(
      folderOf({
        'cpu/int4/model.onnx': GRAPH,
        'cpu/int4/tokenizer.json': '{}',
        'cpu/int4/config.json': '{}',
      }),
    );
    expect(nested.files.map(({ name }) => name)).to.deep.equal([
      'model.onnx',
      'config.json',
      'tokenizer.json',
    ]);
  });

  it('refuse unsupported input with its cause and remedy', async () => {
    const split = graphBytes(['input_ids'], ['logits'], ['w']);
    const cases: [Files, string, RegExp][] = [
      [{ 'model.safetensors': 'x' }, '', /no ONNX graph[^]*optimum-cli export onnx[^]*--model '.*model \d+'/],
      [{ 'model.safetensors': 'x' }, 'model.safetensors', /optimum-cli export onnx/],
      [{ 'm.gguf': 'GGUF' }, '', /GGUF.*llama-server/],
      [{ 'm.gguf': 'GGUF' }, 'm.gguf', /GGUF.*llama-server/],
      [{ 'notes.txt': '' }, '', /has no \.onnx file/],
      [{ 'model.onnx': GRAPH }, '', /no tokenizer\.json[^]*save_pretrained/],
      [{ 'model.onnx': GRAPH, 'tokenizer.json': '{}' }, '', /no config\.json/],
      [{ 'model.onnx': GRAPH }, 'model.onnx', /no tokenizer\.json/],
      [{ ...SMALLEST, 'model.onnx': POINTER }, '', /model\.onnx is a Git LFS pointer.*git lfs pull/],
      [{ ...SMALLEST, 'model.onnx': split, w: POINTER }, '', /w is a Git LFS pointer/],
      [{ ...SMALLEST, 'model.onnx': split }, '', /"w", which is missing/],
      [{ ...SMALLEST, 'model.onnx': GRAPH.subarray(0, -1) }, '', /not an ONNX model, or is truncated/],
    ];
    for (const [files, name, expected] of cases)
      expect(await refusalOf(join(folderOf(files), name))).to.match(expected);
    const chat = await openLocalModel(folderOf(SMALLEST));
    expect(() => withEmbeddingOptions(chat, { pooling: 'mean' })).to.throw('--pooling does not apply');
  });

  it('follow links inside the folder, but publish no file from outside it', async () => {
    const folder = folderOf({ ...SMALLEST, 'saved.json': '{"a": 1}' });
    expect(await locateModel(await openLocalModel(folder), root)).to.deep.equal({
      path: folder,
      graph: 'model.onnx',
    });
    symlinkSync('saved.json', join(folder, 'generation_config.json'));
    const copies = join(root, 'copies');
    const { path } = await locateModel(await openLocalModel(folder), copies);
    expect(dirname(path)).to.equal(copies);
    expect(readdirSync(path, { withFileTypes: true }).filter((entry) => entry.isFile())).to.have.length(4);
    writeFileSync(join(root, 'private'), 'secret');
    symlinkSync('../private', join(folder, 'LICENSE'));
    expect(await refusalOf(folder)).to.contain("LICENSE is a link that leaves the model's folder");
    const split = folderOf({
      ...SMALLEST,
      'model.onnx': graphBytes(['input_ids'], ['logits'], ['up/private']),
    });
    symlinkSync('..', join(split, 'up'));
    expect(await refusalOf(split)).to.contain("is a link that leaves the model's folder");
  });

  it('read the licence from model cards as people save them', async () => {
    const card = '---\nlanguage: en\nlicense: apache-2.0\n---\n# Model\n';
    const cases: [string | Buffer, string | undefined][] = [
      [card, 'apache-2.0'],
      [`\ufeff${card.replaceAll('\n', '\r\n')}`, 'apache-2.0'],
      [Buffer.from(`\ufeff${card}`, 'utf16le'), 'apache-2.0'],
      ['---\nlicense:\n- mit\n- cc-by-4.0\n---', 'mit, cc-by-4.0'],
      ['---\nlicense: other\nlicense_name: qwen-research\n---', 'qwen-research'],
      ['---\nlicense: "\\e[2J"\n---', undefined],
      ['# Model\nlicense: mit\n', undefined],
    ];
    for (const [text, licence] of cases)
      expect((await openLocalModel(folderOf({ ...SMALLEST, 'README.md': text }))).licence).to.equal(licence);
  });

  it('notice a file that shrinks while it is packed', async () => {
    const folder = folderOf(SMALLEST);
    const model = await openLocalModel(folder);
    truncateSync(join(folder, 'model.onnx'), 1);
    expect((await failureOf(bytesOf(model))).message).to.contain(
      'model.onnx changed while it was being read',
    );
  });
});
