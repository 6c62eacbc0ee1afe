// Extends the spec reporter with a machine-readable summary line, and fails if a test is skipped without a reason.
// test/skips.json maps a test's full title to the reason. A key such as `@browser` covers every test with that tag in
// its title, and its reason is printed once.
import { readFileSync } from 'node:fs';
import mocha from 'mocha';

const allowed = JSON.parse(readFileSync(new URL('./skips.json', import.meta.url), 'utf8'));

export default class CountingReporter extends mocha.reporters.Spec {
  constructor(runner, options) {
    super(runner, options);
    const unexplained = [];
    const skippedTags = new Set();
    runner.on('pending', (test) => {
      const title = test.fullTitle();
      const tag = title.match(/@\w+/g)?.find((word) => word in allowed);
      if (tag !== undefined) skippedTags.add(tag);
      else if (!(title in allowed)) unexplained.push(title);
    });
    runner.once('end', () => {
      const { passes, failures, pending } = this.stats;
      for (const tag of skippedTags) console.log(`skipped the ${tag} tests: ${allowed[tag]}`);
      for (const title of unexplained) console.error(`skipped without a reason in test/skips.json: ${title}`);
      if (unexplained.length > 0) process.exitCode = 1;
      const failed = failures + unexplained.length;
      const skipped = pending - unexplained.length;
      process.on('exit', () => {
        if (unexplained.length > 0) process.exitCode = 1;
        console.log(`${passes} passed, ${failed} failed, ${skipped} skipped`);
      });
    });
  }
}
