import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { isFresh, recordSources } from '../../cli/fresh-build.ts';
import { ROOT } from '../support/repository.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';

const COMPILER = fileURLToPath(import.meta.resolve('typescript/lib/tsc.js'));

describe('a checkout’s build', function () {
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

  it('is reported by the command line once it is outdated, but only in a checkout', () => {
    const home = join(folder, 'checkout');
    for (const file of ['package.json', 'tsconfig.build.json', 'cli/watershed.js', 'dist/cli/fresh-build.js'])
      cpSync(join(ROOT, file), join(home, file));
    for (const name of ['dist/bundle', 'page']) mkdirSync(join(home, name));
    writeFileSync(join(home, 'dist/bundle/start.js'), "console.log('started');");
    writeFileSync(join(home, 'dist/build.tsbuildinfo'), '{ "fileNames": [] }');
    writeFileSync(join(home, 'page/style.css'), '');
    recordSources(pathToFileURL(join(home, 'dist/')), Date.now() + 1_000, ['../page/']);
    const run = () => spawnSync(process.execPath, [join(home, 'cli/watershed.js')], { encoding: 'utf8' });
    expect(run()).to.include({ stdout: 'started\n', stderr: '' });
    writeFileSync(join(home, 'page/style.css'), 'p {}');
    expect(run())
      .to.include({ stdout: 'started\n' })
      .and.have.property('stderr')
      .match(/older than the source.*npm run build/);
    rmSync(join(home, 'tsconfig.build.json'));
    expect(run().stderr).to.equal('');
  });
});
