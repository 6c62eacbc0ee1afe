/** Applies the code in docs/internals/extending.md to a copy of the checkout and tests it. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { extendCheckout } from './extended-checkout.ts';
import { describeLong } from '../support/long.ts';

/** Type-checked separately, with the DOM library. */
const PAGE = 'viz/page/';

describeLong('docs/internals/extending.md', function () {
  this.timeout(120_000);
  let copy: string;
  let written: string[];

  before(() => void ({ copy, written } = extendCheckout()));

  after(() => rmSync(copy, { recursive: true, force: true }));

  it('has examples that type-check and pass their tests', () => {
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
