/** The partial build of `npm start`, in a copy of the checkout. Each test continues from the previous one. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { ROOT } from '../support/repository.ts';

const FOLDERS = [
  'core',
  'formats',
  'library',
  'migrations',
  'sim',
  'live',
  'viz',
  'cli',
  'scenarios',
  'examples',
];
const FILES = [
  'index.ts',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
  '.npmrc',
];

describe('the build of npm start', function () {
  this.timeout(300_000);
  let copy: string;
  const npm = (...words: string[]): string =>
    execFileSync('npm', ['--silent', ...words], { cwd: copy, encoding: 'utf8', maxBuffer: 1e8 });
  const buildToRun = (): string => npm('run', 'build', '--', '--to-run');
  const listPacked = (): string[] =>
    JSON.parse(npm('pack', '--dry-run', '--json'))[0]
      .files.map(({ path }: { path: string }) => path)
      .filter((path: string) => path.startsWith('dist/'));

  before(() => {
    copy = mkdtempSync(join(tmpdir(), 'watershed-start-'));
    for (const name of [...FOLDERS, ...FILES])
      cpSync(join(ROOT, name), join(copy, name), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  });
  after(() => rmSync(copy, { recursive: true }));

  it('runs, is not repeated, and is left out of a package', () => {
    expect(buildToRun()).to.contain('building');
    const builtMs = statSync(join(copy, 'dist/bundle/start.js')).mtimeMs;
    expect(
      execFileSync(process.execPath, ['cli/watershed.js', '--help'], { cwd: copy }).toString(),
    ).to.contain('Usage');
    expect(buildToRun()).to.equal('');
    expect(statSync(join(copy, 'dist/bundle/start.js')).mtimeMs).to.equal(builtMs);
    expect(listPacked()).to.deep.equal([]);
  });

  it('follows a change, and is completed by npm run build', () => {
    appendFileSync(join(copy, 'index.ts'), 'export const ADDED = 1;\n');
    expect(buildToRun()).to.contain('building');
    npm('run', 'build');
    expect(readFileSync(join(copy, 'dist/index.d.ts'), 'utf8')).to.contain('ADDED');
    expect(listPacked()).to.include.members(['dist/index.d.ts', 'dist/bundle/start.js']);
  });
});
