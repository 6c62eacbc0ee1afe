/** Applies the code in docs/internals/extending.md to a copy of the checkout and tests it. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readSource, ROOT } from '../support/repository.ts';

/** The parts of the checkout that the examples need. */
const COPIED = ['index.ts', 'core', 'formats', 'sim', 'live', 'viz', 'test', 'package.json', 'tsconfig.json'];
/** Type-checked separately, with the DOM library. */
const PAGE = 'viz/page/';

describe('docs/internals/extending.md', function () {
  this.timeout(120_000);
  let copy: string;

  before(() => {
    copy = mkdtempSync(join(tmpdir(), 'watershed-extend-'));
    for (const path of COPIED) cpSync(join(ROOT, path), join(copy, path), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  });

  after(() => rmSync(copy, { recursive: true, force: true }));

  it('has examples that type-check and pass their tests', () => {
    const written: string[] = [];
    for (const [, language, text] of readSource('docs/internals/extending.md').matchAll(
      /^```(ts|diff)\n([^]*?)^```$/gm,
    )) {
      if (language === 'ts') {
        const [first, ...lines] = text!.split('\n');
        const path = first!.replace('// ', '');
        mkdirSync(dirname(join(copy, path)), { recursive: true });
        writeFileSync(join(copy, path), lines.join('\n'));
        written.push(path);
      } else {
        const [file, ...lines] = text!.trimEnd().split('\n');
        const side = (other: string): string =>
          lines
            .filter((line) => !line.startsWith(other))
            .map((line) => `${line.slice(1)}\n`)
            .join('');
        const path = join(copy, file!.replace('--- ', ''));
        const source = readFileSync(path, 'utf8');
        expect(source.split(side('+')), `the diff must match ${path} exactly once`).to.have.length(2);
        writeFileSync(
          path,
          source.replace(side('+'), () => side('-')),
        );
      }
    }
    const run = (program: string, ...words: string[]): void => {
      const { status, stdout, stderr } = spawnSync(join(copy, 'node_modules/.bin', program), words, {
        cwd: copy,
        encoding: 'utf8',
      });
      expect(status, stdout + stderr).to.equal(0);
    };
    writeFileSync(
      join(copy, 'tsconfig.pages.json'),
      JSON.stringify({
        extends: './tsconfig.json',
        include: written.filter((path) => !path.startsWith(PAGE)),
      }),
    );
    run('tsc', '-p', 'tsconfig.pages.json');
    run('tsc', '-p', PAGE);
    // Set the timeout here, because .mocharc.json is not copied.
    run(
      'mocha',
      '--import=tsx/esm',
      '--timeout=20000',
      ...written.filter((path) => path.endsWith('.test.ts')),
    );
  });
});
