import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { collect, piecesOf, sourceOf } from '../../../live/base/byte-source.ts';
import { measureLarge, packArchive } from '../../../live/portability/large-archive.ts';
import { contentOfTree } from '../../../live/portability/pod-content.ts';
import { createTree } from '../../../live/portability/tree.ts';
import { ZipParts } from '../../../live/portability/zip-parts.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { Owners } from './sample-pods.ts';

type Files = (readonly [path: string, bytes: Buffer])[];

const READERS: Record<string, (zip: string, folder: string) => string[]> = {
  unzip: (zip, folder) => ['-q', zip, '-d', folder],
  python3: (zip, folder) => ['-m', 'zipfile', '-e', zip, folder],
  java: (zip, folder) => [fileURLToPath(new URL('Unzip.java', import.meta.url)), zip, folder],
};
const FILES: Files = [
  ['Été à Zürich/写真 🌊.txt', Buffer.from('a photo')],
  ['empty', Buffer.of()],
];
/** Sizes around the boundaries of deflate's blocks and of the downloaded pieces. */
const SIZES = [8_191, 32_768, 65_535, 65_536, 98_304, 131_070, 2 ** 20, 2 ** 22 + 1, 9e6];

describe('every kind of ZIP file opens in', function () {
  this.timeout(120_000);
  const root = makeFolder();
  const owners = new Owners();
  const expected = new Map<string, Files>();

  function add(kind: string, zip: Uint8Array, files: Files): void {
    writeFileSync(join(root, `${kind}.zip`), zip);
    expected.set(kind, files);
  }

  before(async () => {
    const parts: Blob[] = [];
    const target = new ZipParts((part) => parts.push(part));
    const files = FILES.concat(SIZES.map((size) => [`${size}.bin`, randomBytes(size)]));
    for (const [path, bytes] of files) await target.save(path, piecesOf(sourceOf(bytes)));
    await target.close();
    add('download', new Uint8Array(await parts[0]!.arrayBuffer()), files);

    const ann = owners.of('ann');
    const tree = createTree(
      FILES.map(([path, bytes]) => ({
        kind: 'bytes',
        path: encodeURI(path),
        mediaType: 'text/plain',
        bytes,
      })),
    );
    const archive = owners.archive(ann, tree);
    add(
      'archive',
      await collect(await packArchive(archive, ann, owners.ids)),
      FILES.map(([path, bytes]) => [`tree/${path}`, bytes]),
    );
    add(
      'packed',
      await contentOfTree(tree),
      FILES.map(([path, bytes]) => [`tree/${encodeURI(path)}`, bytes]),
    );
    const large = files.at(-1)![1];
    const contents = await measureLarge(sourceOf(large), {});
    add('large', await collect(await packArchive({ ...archive, contents }, ann, owners.ids)), [
      ['tree/content', large],
    ]);
  });
  after(() => {
    owners.close();
    removeFolder(root);
  });

  for (const [program, argumentsFor] of Object.entries(READERS))
    it(program, function () {
      // Running a Java source file needs the compiler.
      if (spawnSync(program === 'java' ? 'javac' : program, ['--help']).error) this.skip();
      for (const [kind, files] of expected) {
        const folder = join(root, `${program}-${kind}`);
        execFileSync(program, argumentsFor(join(root, `${kind}.zip`), folder), {
          env: { ...process.env, LC_ALL: 'C.UTF-8' },
        });
        for (const [path, bytes] of files)
          expect(readFileSync(join(folder, path)).equals(bytes), `${kind}: ${path}`).to.equal(true);
      }
    });
});
