/**
 * Adds the option `--long` to Mocha. By default, long tests are deferred. `--long=also` runs them with the others, and
 * `--long=only` runs nothing else. Mocha runs no hooks for a suite whose tests have all been removed.
 */
import Mocha from 'mocha';
import { isLong } from './long.ts';

/** Removes the matching tests from a suite and its descendants, and returns them. */
function removeTests(suite: Mocha.Suite, matches: (test: Mocha.Test) => boolean): Mocha.Test[] {
  const removed = suite.tests.filter(matches);
  suite.tests = suite.tests.filter((test) => !matches(test));
  return [...removed, ...suite.suites.flatMap((child) => removeTests(child, matches))];
}

function selectTests(root: Mocha.Suite, mode: unknown): void {
  if (mode === undefined) {
    // The reporter counts these placeholders. Unlike a counter, they also reach it from parallel workers.
    for (const test of removeTests(root, isLong))
      root.addTest(new Mocha.Test(`deferred: ${test.fullTitle()}`));
  } else if (mode === 'only') {
    removeTests(root, (test) => !isLong(test));
  } else if (mode !== 'also') {
    throw new Error('write --long=also or --long=only');
  }
}

const { run } = Mocha.prototype;
Mocha.prototype.run = function (this: Mocha, done) {
  selectTests(this.suite, Reflect.get(this.options, 'long'));
  return run.call(this, done);
};
