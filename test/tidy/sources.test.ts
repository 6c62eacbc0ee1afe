import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { VERSION } from '../../core/node/version.ts';
import { readSource as read, ROOT } from '../support/repository.ts';
import { findFolderCycle } from './folder-cycles.ts';
import { GENERATED, isCode, isSource, listTrackedFiles, TOP_LEVEL } from './tracked-files.ts';

const tracked = listTrackedFiles();
const sources = tracked.filter(isSource);
const tests = tracked.filter((path) => path.startsWith('test/'));

describe('the repository', () => {
  it('has only the listed entries and dot-files at its top level', () => {
    const entries = new Set(tracked.map((path) => path.split('/')[0]));
    expect([...entries].filter((name) => !name.startsWith('.'))).to.have.members(TOP_LEVEL);
  });

  it('lists generated folders in .gitignore', () => {
    const ignored = read('.gitignore').split('\n');
    for (const name of GENERATED) expect(ignored).to.include(`${name}/`);
  });

  it('has the same version in the source, package.json and the lock file', () => {
    const { version } = JSON.parse(read('package.json')) as { version: string };
    expect(version).to.equal(VERSION);
    const lock = JSON.parse(read('package-lock.json')) as { version: string };
    expect(lock.version).to.equal(VERSION);
  });

  it('pins the packages that decide digests, replay tokens and model outputs to the tested versions', () => {
    type Versions = Record<string, string>;
    const manifest = JSON.parse(read('package.json')) as Record<string, Versions>;
    const { packages } = JSON.parse(read('package-lock.json')) as { packages: Record<string, Versions> };
    const wanted = { ...manifest['dependencies'], ...manifest['optionalDependencies'] };
    // pure-rand is the generator of fast-check, and graphology finds the routes between regions.
    const pinned = [
      'seedrandom',
      'fast-check',
      'pure-rand',
      'graphology',
      'graphology-shortest-path',
      'onnxruntime-node',
    ];
    for (const name of pinned)
      expect(wanted[name], name).to.equal(packages[`node_modules/${name}`]['version']);
  });

  it('names its files and folders in kebab-case', () => {
    const code = [...sources, ...tests].filter(isCode);
    expect(code.length).to.be.greaterThan(80);
    const odd = code.filter(
      (path) => !path.split('/').every((part) => /^[a-z0-9]+([-.][a-z0-9]+)*$/.test(part)),
    );
    expect(odd).to.deep.equal([]);
  });

  it('has no folder or file with a generic name such as utils', () => {
    const forbidden = /^(utils?|helpers?|common|shared|misc|managers?|services?|lib)$/;
    const parts = [...sources, ...tests].flatMap((path) =>
      path.split('/').map((part) => ({ path, part: basename(part).replace(/(\.test)?\.[a-z]+$/, '') })),
    );
    expect(parts.filter(({ part }) => forbidden.test(part)).map(({ path }) => path)).to.deep.equal([]);
    expect(forbidden.test('helpers'), 'the pattern matches a generic name').to.equal(true);
  });

  it('has no to-do markers in its sources', () => {
    const marked = sources.filter((path) => isCode(path) && /\b(TODO|FIXME|XXX|HACK)\b/.test(read(path)));
    expect(marked).to.deep.equal([]);
  });

  it('has no test marked with .only', () => {
    const single = tests.filter((path) => isCode(path) && /\b(it|describe)\.only\(/.test(strip(read(path))));
    expect(single).to.deep.equal([]);
  });

  it('imports only existing files, with their extensions', () => {
    const missing: string[] = [];
    for (const path of [...sources, ...tests].filter((path) => path.endsWith('.ts'))) {
      for (const [, to] of strip(read(path)).matchAll(/^(?:import|export)[^'"`;]*? from '(\.[^']*)';/gm)) {
        if (!existsSync(join(ROOT, path, '..', to))) missing.push(`${path}: ${to}`);
        else if (!/\.(ts|js|mjs|json|css)$/.test(to)) missing.push(`${path}: ${to} has no extension`);
      }
    }
    expect(missing).to.deep.equal([]);
  });

  it('keeps core/ free of comments that switch rules off', () => {
    const off = sources
      .filter((path) => path.startsWith('core/'))
      .filter((path) => /eslint-disable|@ts-(ignore|expect-error|nocheck)|\bas any\b/.test(read(path)));
    expect(off).to.deep.equal([]);
  });
});

describe('the layers', () => {
  const code = new Map(sources.filter(isCode).map((path) => [path, read(path)]));

  it('have no folders that import each other at run time', () => {
    expect(findFolderCycle(code)).to.deep.equal([]);
  }).timeout(60_000);

  it('have no comment that switches their lint rules off', () => {
    const directive = /eslint-disable(-next-line|-line)? *($|--|\*\/)|eslint.*no-restricted-imports/m;
    expect([...code].filter(([, text]) => directive.test(text)).map(([path]) => path)).to.deep.equal([]);
  });

  for (const [file, text, length] of [
    ['x/b/a.ts', `import { type A } from '../a/a.ts';`, 2],
    ['x/b/deep/a.ts', `const a = () => import('../../a/other.ts');`, 2],
    ['x/a/deep/a.ts', `export * from '../a.ts';`, 2],
    ['x/c/a.ts', `import '../a/a.ts';`, 3],
    ['x/b/a.ts', `import type { A } from '../a/a.ts';`, 0],
  ] as const) {
    it(`would have ${length === 0 ? 'no' : 'a'} cycle with ${file}: ${text}`, () => {
      const files = new Map([
        ['x/a/a.ts', `import '../b/b.ts'; import './deep/a.ts';`],
        ['x/b/b.ts', `import '../c/c.ts';`],
        [file, text],
      ]);
      expect(findFolderCycle(files)).to.have.length(length);
    });
  }
});

/** Empties template literals, so that code quoted in a test is not checked. */
function strip(source: string): string {
  return source.replace(/`(?:[^`\\]|\\.)*`/g, '``');
}
