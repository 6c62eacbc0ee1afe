import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { ROOT } from '../support/repository.ts';

/** Prints the flags that the module sets. */
const SPY = `
  import v8 from 'node:v8';
  import { syncBuiltinESMExports } from 'node:module';
  v8.setFlagsFromString = console.log;
  syncBuiltinESMExports();
  await import('./cli/engine-flags.ts');
`;

describe('the flags that the CLI gives a running V8', () => {
  it('leave the size limit for inlining unchanged, because a concurrent optimisation would abort the process', () => {
    const words = ['--import=tsx/esm', '--input-type=module', '--eval', SPY];
    const flags = execFileSync(process.execPath, words, { cwd: ROOT, encoding: 'utf8' });
    expect(flags).to.contain('--semi-space-growth-factor').and.not.contain('--max-inlined-bytecode-size=');
  });
});
