import { expect } from 'chai';
import { collect, sourceOf } from '../../../live/base/byte-source.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import type { PodArchive } from '../../../live/portability/archive.ts';
import { ArchiveError } from '../../../live/portability/archive-error.ts';
import {
  measureLarge,
  openArchive,
  packArchive,
  restoreLarge,
} from '../../../live/portability/large-archive.ts';
import { MAX_RESOURCE_BYTES } from '../../../live/portability/limits.ts';
import { packFiles, unpackFiles } from '../../../live/portability/packing.ts';
import { accessOf } from '../../../live/portability/solid-access.ts';
import { getLargeContents, readFromSolidServer } from '../../../live/portability/solid-server.ts';
import { putOnSolidServer } from '../../../live/portability/solid-upload.ts';
import { createTree } from '../../../live/portability/tree.ts';
import { Owners } from './sample-pods.ts';
import { SmallSolidServer, type ServerQuirks } from './small-solid-server.ts';

const ANN = 'https://ann.example/card#me';
const FILE = { name: 'river.mp4', type: 'video/mp4', modifiedMs: 1_700_000_000_000 };

describe('the archive of a large file', function () {
  this.timeout(60_000);
  const owners = new Owners();
  const ann = owners.of('ann');
  const servers: SmallSolidServer[] = [];
  let video: Buffer;
  let archive: PodArchive;
  let bytes: Uint8Array;

  before(async () => {
    video = Buffer.alloc(MAX_RESOURCE_BYTES + 1, 'by the river.');
    const contents = await measureLarge(sourceOf(video), {});
    archive = { ...owners.archive(ann, createTree([])), contents, file: FILE };
    bytes = await collect(await packArchive(archive, ann, owners.ids));
  });

  after(() => {
    for (const server of servers) server.stop();
    owners.close();
  });

  async function carry(quirks: ServerQuirks = {}) {
    const server = await new SmallSolidServer(quirks).start();
    servers.push(server);
    const place = { url: `${server.url}/pod/`, headers: { authorization: `WebID ${ANN}` } };
    const { packed } = await openArchive(sourceOf(bytes), owners.ids);
    const changed = await putOnSolidServer(packed, archive, place, accessOf([], ANN, new Map(), 0)).catch(
      String,
    );
    return { server, place, changed };
  }

  it('R6.2-3: is the ZIP that the in-memory writer makes, and is read in pieces, with its details', async () => {
    const files = unpackFiles(bytes);
    expect([hashBytes(packFiles(files)), hashBytes(files.get('tree/content')!)]).to.deep.equal([
      hashBytes(bytes),
      hashBytes(video),
    ]);
    const read = (start: number, end: number): Promise<Uint8Array> => {
      expect(end - start).to.be.at.most(1024 * 1024);
      return sourceOf(bytes).read(start, end);
    };
    const { archive: back } = await openArchive({ size: bytes.length, read }, owners.ids);
    expect(back.file).to.deep.equal(FILE);
    expect(back.contents).to.include({ kind: 'large', sha256: hashBytes(video) });
  });

  it('is rejected after any change, truncation or addition', async () => {
    const flipped = (at: number): Buffer => Buffer.from(bytes).fill(bytes.at(at)! ^ 1, at, at + 1);
    const text = Buffer.from(bytes.subarray(0, 10_000));
    const places = [
      12,
      text.indexOf('river.mp4'),
      text.indexOf('by the river') - 28,
      9_000_000,
      bytes.length - 60,
    ];
    const cuts = [
      bytes.subarray(0, -1),
      bytes.subarray(0, text.indexOf('manifest.sig')),
      Buffer.concat([bytes, Buffer.of(0)]),
    ];
    for (const [i, changed] of [...places.map(flipped), ...cuts].entries()) {
      const error = await openArchive(sourceOf(changed), owners.ids).catch((thrown: unknown) => thrown);
      expect(error instanceof ArchiveError, `change ${i}`).to.equal(true);
    }
  });

  it('R6.2-3: returns from a Solid server unchanged, and is unsigned once its contents differ', async () => {
    const { place, changed } = await carry();
    expect(changed).to.deep.equal([]);
    const { large } = await readFromSolidServer(place, 'turtle', owners.ids);
    const source = sourceOf(await collect(getLargeContents(place)));
    expect(hashBytes(await collect((await restoreLarge(large!, source, owners.ids, {}))!))).to.equal(
      hashBytes(bytes),
    );
    expect(await restoreLarge(large!, sourceOf(video.subarray(1)), owners.ids, {})).to.equal(null);
  });

  it('is rolled back on a Solid server if it cannot be read back', async () => {
    const { server, changed } = await carry({ breaksAt: '/pod/content' });
    expect(changed).to.match(/^SolidError: .*\/pod\/content: /);
    expect([...server.stored.keys()]).to.deep.equal([]);
  });
});
