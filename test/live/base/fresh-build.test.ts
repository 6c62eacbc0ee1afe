import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { isFresh, recordSources } from '../../../live/base/fresh-build.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const COMPILER = fileURLToPath(import.meta.resolve('typescript/lib/tsc.js'));

describe('the build that live nodes run', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  after(() => removeFolder(folder));

  it('is fresh only while it matches the sources', () => {
    const build = pathToFileURL(join(folder, 'dist/'));
    expect(isFresh(build), 'no build exists').to.equal(false);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 1;\n');
    writeFileSync(join(folder, 'main.ts'), "export { part } from './part.js';\n");
    const options = ['--incremental', '--tsBuildInfoFile', 'dist/build.tsbuildinfo', '--outDir', 'dist'];
    const plain = ['--noLib', '--noCheck', '--module', 'nodenext', '--ignoreConfig'];
    // With --noLib, tsc reports errors but still emits.
    spawnSync(process.execPath, [COMPILER, ...options, ...plain, 'main.ts'], { cwd: folder });
    expect(isFresh(build), 'the sources are not recorded').to.equal(false);
    recordSources(build, 0);
    expect(isFresh(build), 'the sources changed after the build started').to.equal(false);
    recordSources(build, Date.now() + 1_000);
    expect(isFresh(build)).to.equal(true);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 2;\n');
    expect(isFresh(build), 'a source was changed').to.equal(false);
    writeFileSync(join(folder, 'part.ts'), 'export const part = 1;\n');
    expect(isFresh(build), 'the change was reverted').to.equal(true);
  });
});
