import { expect } from 'chai';
import { zipSync } from 'fflate';
import { readArchive, writeArchive } from '../../../live/portability/archive.ts';
import { findUnportableNames } from '../../../live/portability/file-names.ts';
import { RDF_FORMATS } from '../../../live/portability/rdf-formats.ts';
import { unpackFiles } from '../../../live/portability/packing.ts';
import { createTree, type Resource, type ResourceTree } from '../../../live/portability/tree.ts';
import { graphAt, Owners } from './sample-pods.ts';

describe('file names in an archive', () => {
  const owners = new Owners();
  after(() => owners.close());

  const note = (name: string): Resource => ({
    kind: 'bytes',
    path: name.split('/').map(encodeURIComponent).join('/'),
    mediaType: 'text/plain',
    bytes: Buffer.from(name),
  });

  async function packed(tree: ResourceTree) {
    const ann = owners.of('ann');
    const archive = owners.archive(ann, tree);
    const bytes = await writeArchive(archive, ann, owners.ids);
    expect(await readArchive(bytes, owners.ids)).to.deep.equal(archive);
    const files = unpackFiles(bytes);
    const { version } = JSON.parse(Buffer.from(files.get('manifest.json')!).toString()) as {
      version: number;
    };
    return { version, names: [...files.keys()].slice(2), bytes: Buffer.from(bytes) };
  }

  it('are still read from an archive of 0.5.0, whose entries are marked as made on MS-DOS', async () => {
    const { bytes } = await packed(createTree([note('Zürich.txt')]));
    const earlier = zipSync(Object.fromEntries(unpackFiles(bytes)), {
      level: 0,
      mtime: new Date(1980, 0, 1, 12),
    });
    expect(bytes.equals(earlier)).to.equal(false);
    expect(await readArchive(Buffer.from(earlier), owners.ids)).to.deep.equal(
      await readArchive(bytes, owners.ids),
    );
  });

  it('R6.2-3: match the original names, without percent-encoding', async () => {
    const names = ['100% sure?.txt', 'été/au lac.txt', '水.txt'];
    const tree = createTree([...names.map(note), await graphAt('caf%C3%A9', '<> <x:a> 1 .')]);
    const found = await packed(tree);
    expect(found.names).to.have.members([...names.map((name) => `tree/${name}`), 'tree/café$.ttl']);
    expect(found.version).to.equal(2);
  });

  it('R6.2-3: use archive version 1 unless a name needs version 2', async () => {
    expect(await packed(createTree([note('plain.txt')]))).to.deep.include({
      version: 1,
      names: ['tree/plain.txt'],
    });
  });

  it('cause a warning if they collide or are invalid on Windows or macOS', async () => {
    const lost = (...names: string[]): string[] => findUnportableNames(names.map(note), RDF_FORMATS.turtle);
    expect(lost('a/Notes.txt', 'a/notes.txt', 'b/notes.txt')).to.deep.equal([
      'a/Notes.txt and a/notes.txt are the same name on Windows and macOS, where one would overwrite the other',
    ]);
    expect(lost('é', 'e\u0301')).to.have.length(1);
    for (const name of ['aux', 'Con.txt', 'what?.txt', 'a /b', 'end.', 'com1'])
      expect(lost(name), name).to.deep.equal([
        `${name} is not a valid name on Windows, and may be missing there`,
      ]);
    expect(lost('auxiliary', 'com10', 'a.b', '.hidden', 'été')).to.deep.equal([]);
  });
});
