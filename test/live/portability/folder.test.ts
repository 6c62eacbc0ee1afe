import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { ArchiveError } from '../../../live/portability/archive-error.ts';
import { readFolder } from '../../../live/portability/folder.ts';

describe('a folder as the tree of a pod', () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-folder-'));
  after(() => rmSync(folder, { recursive: true }));

  /** What of each resource, by its path, is in a folder with these files. */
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

  it('knows endings in any case, and the text in them in UTF-8 and UTF-16', async () => {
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

  it('has one name for the same accents, and nothing that desktops have put there', async () => {
    const files = { 'cafe\u0301/e\u0301te\u0301.txt': '', '.DS_Store': '', 'cafe\u0301/Thumbs.db': '' };
    expect(await packed('accents', files)).to.deep.equal({ 'caf%C3%A9/%C3%A9t%C3%A9.txt': 'text/plain' });
  });

  it('leaves out the file that the tree is written to', async () => {
    await packed('again', { 'a.txt': '', 'again.tree': '' });
    const { resources } = await readFolder(join(folder, 'again'), join(folder, 'again', 'again.tree'));
    expect(resources.map(({ path }) => path)).to.deep.equal(['a.txt']);
  });

  it('is refused with a link in it', async () => {
    await packed('linked', { 'a.txt': '' });
    symlinkSync('a.txt', join(folder, 'linked', 'b.txt'));
    const fault = await readFolder(join(folder, 'linked')).catch((error: Error) => error.message);
    expect(fault).to.match(/b\.txt: is a link/);
  });

  it('is refused with RDF in a form that is not read, and with text in another encoding', async () => {
    const faultOf = async (file: string, text: string | Buffer): Promise<string> => {
      try {
        await packed(`with ${file}`, { [file]: text });
      } catch (error) {
        if (error instanceof ArchiveError) return error.message.slice(folder.length + 1);
        throw error;
      }
      return 'it was packed';
    };
    for (const file of ['a.nt', 'a.N3', 'a.trig', 'a.rdf'])
      expect(await faultOf(file, '')).to.match(
        new RegExp(`^with ${file}/${file}: .* is an unsupported RDF format`),
      );
    expect(await faultOf('old.ttl', Buffer.from('# O\xf9 ?\n', 'latin1'))).to.equal(
      'with old.ttl/old.ttl: this is not UTF-8: line 1 has the byte F9, “ù” in Windows-1252: save it as UTF-8',
    );
  });
});
