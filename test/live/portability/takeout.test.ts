import { expect } from 'chai';
import { unzipSync } from 'fflate';
import { assignPaths } from '../../../live/portability/takeout-paths.ts';
import { ZipParts } from '../../../live/portability/zip-parts.ts';

async function* twice(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
  if (text === 'broken') throw new Error('the download failed');
  yield Buffer.from(text);
}

describe('a takeout', () => {
  it('gives every file its own path inside the folder', () => {
    const paths = ['a.txt', 'A.txt', 'b', 'b/c', 'B/d', '../e', `${'河'.repeat(200)}.jpg`];
    expect([...assignPaths(paths.map((path, number) => ({ number, path }))).values()]).to.deep.equal([
      'a.txt',
      'A (1).txt',
      'b (2)',
      'b/c',
      'b/d',
      '_/e',
      `${'河'.repeat(66)}~598b108f.jpg`,
    ]);
  });

  for (const limits of [
    { bytes: 4, files: 99 },
    { bytes: 99, files: 2 },
  ])
    it(`is split into ZIP files at ${JSON.stringify(limits)}, without a failed download`, async () => {
      const parts: Blob[] = [];
      const target = new ZipParts((part) => parts.push(part), limits);
      await Promise.allSettled(['a', 'broken', 'b', 'é'].map((name) => target.save(name, twice(name), 0)));
      await target.close();
      const found = [];
      for (const part of parts) {
        const files = Object.entries(unzipSync(new Uint8Array(await part.arrayBuffer())));
        found.push(files.map(([name, bytes]) => `${name}=${Buffer.from(bytes).toString()}`));
      }
      expect(found).to.deep.equal([['a=aa', 'b=bb'], ['é=éé']]);
    });
});
