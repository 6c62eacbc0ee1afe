import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { pathInFolder } from '../../../../cli/federation/pods/local-disk.ts';
import { TargetFolder } from '../../../../cli/federation/pods/local-folders.ts';
import { saveStream } from '../../../../cli/federation/pods/transfers.ts';
import { piecesOf, sourceOf } from '../../../../live/base/byte-source.ts';
import { makeFolder, removeFolder } from '../../../live/support/pilot.ts';

describe('saving files on a local disk', () => {
  let root: string;
  beforeEach(() => (root = makeFolder()));
  afterEach(() => removeFolder(root));

  it('renames only a name that the disk rejects, and finds the file again', () => {
    const paths = ['19:30.txt', `${'x'.repeat(300)}.txt`];
    const target = new TargetFolder(root, paths);
    for (const path of paths) writeFileSync(target.prepare(path).local, path);
    expect(target.notes).to.have.length(1);
    expect(readdirSync(root)).to.have.members([paths[0], basename(pathInFolder(root, paths[1]!))]);
    const again = new TargetFolder(root, paths);
    expect(paths.map((path) => readFileSync(again.prepare(path).local, 'utf8'))).to.deep.equal(paths);
  });

  it('keeps files whose dates the disk refuses, with one note', async () => {
    const handle = await open(root);
    await handle.close();
    const prototype = Object.getPrototypeOf(handle);
    const { utimes } = prototype;
    const { error } = console;
    const notes: string[] = [];
    prototype.utimes = () => Promise.reject(Object.assign(new Error('not permitted'), { code: 'EPERM' }));
    console.error = (text) => notes.push(text);
    try {
      for (const name of ['a', 'b'])
        await saveStream(join(root, name), piecesOf(sourceOf(Buffer.from(name))), { modifiedMs: 0 });
    } finally {
      prototype.utimes = utimes;
      console.error = error;
    }
    expect(readdirSync(root)).to.have.members(['a', 'b']);
    expect(notes.join().match(/EPERM/g)).to.have.length(1);
  });
});
