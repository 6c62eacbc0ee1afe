import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { isFresh, recordSources } from '../../live/base/fresh-build.ts';
import { makeFolder, removeFolder } from './pilot.ts';

const COMPILER = fileURLToPath(import.meta.resolve('typescript/lib/tsc.js'));

describe('a build that live nodes are started from', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  after(() => removeFolder(folder));

  it('is fresh while it is of these very sources', () => {
    const build = pathToFileURL(join(folder, 'dist/'));
    expect(isFresh(build), 'there is none').to.equal(false);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 1;\n');
    writeFileSync(join(folder, 'main.ts'), "export { part } from './part.js';\n");
    const options = ['--incremental', '--tsBuildInfoFile', 'dist/build.tsbuildinfo', '--outDir', 'dist'];
    const plain = ['--noLib', '--noCheck', '--module', 'nodenext', '--ignoreConfig'];
    // Without the library it complains, and compiles all the same.
    spawnSync(process.execPath, [COMPILER, ...options, ...plain, 'main.ts'], { cwd: folder });
    expect(isFresh(build), 'it is not said of which sources').to.equal(false);
    recordSources(build, 0);
    expect(isFresh(build), 'they were changed after it began').to.equal(false);
    recordSources(build, Date.now() + 1_000);
    expect(isFresh(build)).to.equal(true);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 2;\n');
    expect(isFresh(build), 'a source was changed').to.equal(false);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 1;\n');
    expect(isFresh(build), 'and changed back').to.equal(true);
  });
});
