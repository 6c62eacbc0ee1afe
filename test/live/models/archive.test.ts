import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import fc from 'fast-check';
import { concat, encodeBytes, encodeTag } from '../../../live/models/onnx-writer.ts';
import { encodeHeader, unpackModel } from '../../../live/models/archive.ts';
import { ModelError } from '../../../live/models/file-names.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { externalTensor, failureOf, graphBytes, nest } from './graph-bytes.ts';
import { testSeed } from '../../support/seeds.ts';

const GRAPH = graphBytes(['input_ids'], ['logits']);

/** An archive with any table, including those that `encodeHeader` refuses to write. */
function rawArchive(table: unknown, ...bodies: Uint8Array[]): Buffer {
  const json = Buffer.from(JSON.stringify(table));
  const size = Buffer.alloc(4);
  size.writeUInt32BE(json.length);
  return Buffer.concat([Buffer.from('\0WSMODEL'), size, json, ...bodies]);
}

function archiveOf(files: [string, Uint8Array][]): Buffer {
  const listed = files.map(([name, bytes]) => ({ name, size: bytes.length }));
  return rawArchive({ format: 1, graph: files[0]![0], files: listed }, ...files.map(([, bytes]) => bytes));
}

/** Cuts bytes into chunks that share one buffer, as the publisher's do. */
function* cut(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  const buffer = new Uint8Array(size);
  for (let at = 0; at < bytes.length; at += size) {
    const piece = bytes.subarray(at, at + size);
    buffer.set(piece);
    yield buffer.subarray(0, piece.length);
  }
}

describe('model archives', () => {
  let root: string;
  let folder: string;
  before(() => (folder = join((root = makeFolder()), 'version')));
  after(() => removeFolder(root));

  async function refusalOf(bytes: Uint8Array): Promise<string> {
    const error = await failureOf(unpackModel([bytes], folder));
    expect(error).to.be.instanceOf(ModelError);
    expect(readdirSync(root), 'nothing is left behind').to.deep.equal([]);
    return error.message;
  }

  it('R7.1-2: unpack to the files that were packed, wherever the chunks end', async () => {
    const bodies = fc.array(fc.uint8Array({ maxLength: 200 }), { minLength: 3, maxLength: 3 });
    const property = fc.asyncProperty(bodies, fc.integer({ min: 1, max: 900 }), async (contents, size) => {
      const names = ['onnx/model.onnx', 'onnx/poids é.data', 'tokenizer.json', '1_Pooling/config.json'];
      const all = [graphBytes(['input_ids'], ['logits'], ['./poids é.data']), ...contents];
      const files = names.map((name, i) => ({ name, size: all[i]!.length }));
      const bytes = concat([encodeHeader({ graph: names[0]!, files }), ...all]);
      expect(await unpackModel(cut(bytes, size), folder)).to.deep.equal({ path: folder, graph: names[0] });
      for (const [i, name] of names.entries()) expect(readFileSync(join(folder, name))).to.deep.equal(all[i]);
    });
    await fc.assert(property, { seed: testSeed(1), numRuns: 40 });
  });

  it("unpack an earlier release's plain ONNX file, and a graph without a tokenizer, to the graph's path", async () => {
    const plain = await unpackModel(cut(GRAPH, 3), folder);
    expect(plain).to.deep.equal({ path: join(folder, 'model.onnx') });
    expect(readFileSync(plain.path)).to.deep.equal(GRAPH);
    const split = archiveOf([
      ['my.onnx', graphBytes(['features'], ['out'], ['w'])],
      ['w', GRAPH],
    ]);
    expect(await unpackModel([split], folder)).to.deep.equal({ path: join(folder, 'my.onnx') });
    expect(existsSync(plain.path), 'the folder is fresh').to.equal(false);
  });

  it("pass the source's errors through", async () => {
    const gone = new Error('chunk gone');
    function* failing(): Generator<Uint8Array> {
      yield archiveOf([['m.onnx', GRAPH]]).subarray(0, -2);
      throw gone;
    }
    expect(await failureOf(unpackModel(failing(), folder))).to.equal(gone);
    expect(existsSync(folder)).to.equal(false);
  });

  for (const [name, reason] of [
    [join('/', 'absolute'), 'absolute path'],
    ['C:/x', 'absolute path'],
    ['../escaped', "leaves the model's folder"],
    ['a/../../escaped', "leaves the model's folder"],
    ['a\\b', 'backslash'],
    ['M.ONNX', 'appears twice'],
    ['m.onnx', 'appears twice'],
    ['m.onnx/x', 'both a file and a folder'],
    ['a//b', 'not a portable'],
    ['./m.onnx', 'not a portable'],
    ['a\0b', 'not a portable'],
    ['nul.txt', 'not a portable'],
    ['', 'not a portable'],
    ['x'.repeat(256), 'too long'],
  ] as const)
    it(`refuse the name ${JSON.stringify(name.slice(0, 20))}`, async () => {
      const files: [string, Uint8Array][] = ['m.onnx', name].map((one) => [one, GRAPH]);
      expect(await refusalOf(archiveOf(files))).to.contain(reason);
    });

  it('refuse links, absurd tables and wrong lengths', async () => {
    const graph = { name: 'm.onnx', size: GRAPH.length };
    const withFiles = (...more: unknown[]): Buffer =>
      rawArchive({ format: 1, graph: 'm.onnx', files: [graph, ...more] }, GRAPH);
    const many = Array.from({ length: 5_000 }, (_, i) => ({ name: `f${i}`, size: 0 }));
    const whole = withFiles();
    const cases: [Uint8Array, string][] = [
      [withFiles({ name: 'l', size: 0, link: '../key.pem' }), 'not a plain file'],
      [withFiles({ name: 'l', size: -1 }), 'not a plain file'],
      [withFiles(null), 'not a plain file'],
      [withFiles({ name: 'l', size: 2 ** 50 }), 'limit of 256 GiB'],
      [withFiles(...many), 'the limit is 4096'],
      [Buffer.from('\0WSMODEL\xff\xff\xff\xff', 'latin1'), 'larger than 1 MiB'],
      [rawArchive(null), 'lacks format'],
      [rawArchive({ format: 2 }), 'upgrade Watershed'],
      [archiveOf([['m.ort', GRAPH]]), 'not one of its .onnx files'],
      [whole.subarray(0, 10), 'ends inside its header'],
      [whole.subarray(0, 20), 'not JSON'],
      [whole.subarray(0, -1), 'ends inside m.onnx'],
      [Buffer.concat([whole, Buffer.of(0)]), 'bytes after its last file'],
    ];
    for (const [bytes, reason] of cases) expect(await refusalOf(bytes)).to.contain(reason);
  });

  for (const [place, fields] of Object.entries({
    'an initializer': [7, 5],
    "a sparse initializer's values": [7, 15, 1],
    "a sparse initializer's indices": [7, 15, 2],
    'a tensor attribute': [7, 1, 5, 5],
    'a list of tensors': [7, 1, 5, 10],
    'a sparse attribute': [7, 1, 5, 22, 1],
    'a list of sparse tensors': [7, 1, 5, 23, 1],
    'a subgraph': [7, 1, 5, 6, 5],
    'a list of subgraphs': [7, 1, 5, 11, 1, 5, 5],
    "a function's node": [25, 7, 5, 5],
    "a function's default attribute": [25, 11, 5],
    'a training graph': [20, 1, 5],
  }))
    it(`refuse external data outside the version in ${place}`, async () => {
      const graph = (location: string): Uint8Array => concat([GRAPH, nest(fields, externalTensor(location))]);
      expect(await refusalOf(graph('../key.pem'))).to.contain("leaves the model's folder");
      expect(await refusalOf(archiveOf([['m.onnx', graph('/key.pem')]]))).to.contain('absolute path');
      expect(await refusalOf(archiveOf([['m.onnx', graph('other')]]))).to.contain('is missing');
    });

  it('refuse truncated weights, and graphs that could hide a tensor from the scanner', async () => {
    const long = nest([7, 5], externalTensor('w', { offset: '4', length: '8' }));
    const short = archiveOf([
      ['m.onnx', long],
      ['w', new Uint8Array(11)],
    ]);
    expect(await refusalOf(short)).to.contain('it has 11 of 12 bytes');
    const unflagged = nest([7, 5], externalTensor('../key.pem').subarray(0, -2));
    expect(await refusalOf(unflagged)).to.contain('leaves');
    const afterWeights = nest(
      [7, 5],
      concat([encodeBytes(9, new Uint8Array(200_000)), externalTensor('..')]),
    );
    expect(await refusalOf(afterWeights)).to.contain('leaves');
    const deep = nest([7, ...Array.from({ length: 40 }, () => [1, 5, 6]).flat()], new Uint8Array());
    expect(await refusalOf(deep)).to.contain('too deeply');
    const group = concat([GRAPH, encodeTag(99, 3), encodeTag(99, 4)]);
    const wrappingTag = concat([GRAPH, encodeBytes(2 ** 29 + 7, new Uint8Array())]);
    for (const bytes of [group, wrappingTag, new Uint8Array(), Buffer.from('# No model\n')])
      expect(await refusalOf(bytes)).to.contain('is not an ONNX model');
  });
});
