import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { ArchiveError } from '../../../live/portability/archive-error.ts';
import { readFolder } from '../../../live/portability/folder.ts';

describe('packing a folder into a pod tree', () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-folder-'));
  after(() => rmSync(folder, { recursive: true }));

  /** Packs a folder with these files, and returns each resource's triples or media type by path. */
  async function packed(name: string, files: Readonly<Record<string, string | Buffer>>): Promise<unknown> {
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name, file)), { recursive: true });
      writeFileSync(join(folder, name, file), text);
    }
    const { resources } = await readFolder(join(folder, name));
    return Object.fromEntries(
      resources.map((one) => [one.path, one.kind === 'graph' ? one.canonical : one.mediaType]),
    );
  }

  it('recognises extensions in any case, and reads UTF-8 and UTF-16', async () => {
    const triple = '<x:a> <x:b> "\u00f9" .\n';
    const files = {
      'CARD.TTL': Buffer.from(`\ufeff${triple}`, 'utf16le'),
      'bare$.Ttl': `\ufeff${triple}`,
      'a.NQ': triple,
      'b.JsonLd': '{"@id": "x:a", "x:b": "\u00f9"}',
      'c.JPG': '',
    };
    expect(await packed('endings', files)).to.deep.equal({
      'CARD.TTL': triple,
      'a.NQ': triple,
      'b.JsonLd': triple,
      bare: triple,
      'c.JPG': 'image/jpeg',
    });
  });

  it('normalises accents in names, and skips desktop metadata files', async () => {
    const files = { 'cafe\u0301/e\u0301te\u0301.txt': '', '.DS_Store': '', 'cafe\u0301/Thumbs.db': '' };
    expect(await packed('accents', files)).to.deep.equal({ 'caf%C3%A9/%C3%A9t%C3%A9.txt': 'text/plain' });
  });

  it('skips its own output file', async () => {
    await packed('again', { 'a.txt': '', 'again.tree': '' });
    const { resources } = await readFolder(join(folder, 'again'), join(folder, 'again', 'again.tree'));
    expect(resources.map(({ path }) => path)).to.deep.equal(['a.txt']);
  });

  it('rejects a symlink', async () => {
    await packed('linked', { 'a.txt': '' });
    symlinkSync('a.txt', join(folder, 'linked', 'b.txt'));
    const problem = await readFolder(join(folder, 'linked')).catch((error: Error) => error.message);
    expect(problem).to.match(/b\.txt: is a link/);
  });

  it('rejects unsupported RDF formats and text encodings', async () => {
    const errorOf = async (file: string, text: string | Buffer): Promise<string> => {
      try {
        await packed(`with ${file}`, { [file]: text });
      } catch (error) {
        if (error instanceof ArchiveError) return error.message.slice(folder.length + 1);
        throw error;
      }
      return 'it was packed';
    };
    for (const file of ['a.nt', 'a.N3', 'a.trig', 'a.rdf'])
      expect(await errorOf(file, '')).to.match(
        new RegExp(`^with ${file}/${file}: .* is an unsupported RDF format`),
      );
    expect(await errorOf('old.ttl', Buffer.from('# O\xf9 ?\n', 'latin1'))).to.equal(
      'with old.ttl/old.ttl: this is not UTF-8: see line 1: save it as UTF-8',
    );
  });
});
