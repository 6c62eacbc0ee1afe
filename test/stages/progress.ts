/** Runs inside each Mocha process, and keeps the name of its current test or hook in a file for `watchdog.ts`. */
import fs from 'node:fs';
import { join, relative } from 'node:path';
import Mocha from 'mocha';

// Some tests replace these functions, which would also change named imports.
const { rmSync, writeFileSync } = fs;
const path = join(process.env['TEST_PROGRESS_FOLDER']!, String(process.pid));

const { run } = Mocha.Runnable.prototype;
Mocha.Runnable.prototype.run = function (this: Mocha.Runnable, done) {
  const place = this.file === undefined ? '' : ` (${relative('.', this.file)})`;
  writeFileSync(path, this.fullTitle() + place);
  run.call(this, done);
};

// A parallel worker that has no more files is idle, not hung. A file that remains shows a run that ended early.
const { run: runAll } = Mocha.Runner.prototype;
Mocha.Runner.prototype.run = function (this: Mocha.Runner, ...given) {
  this.once('end', () => rmSync(path, { force: true }));
  return runAll.apply(this, given);
};
