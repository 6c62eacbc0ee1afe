/** Runs inside each Mocha process, and keeps the name of its current test or hook in a file for `watchdog.ts`. */
import { rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import Mocha from 'mocha';

const path = join(process.env['TEST_PROGRESS_FOLDER']!, String(process.pid));

const { run } = Mocha.Runnable.prototype;
Mocha.Runnable.prototype.run = function (this: Mocha.Runnable, done) {
  const place = this.file === undefined ? '' : ` (${relative('.', this.file)})`;
  writeFileSync(path, this.fullTitle() + place);
  run.call(this, done);
};

export const mochaHooks = {
  // A parallel worker that has no more files is idle, not hung.
  afterAll: (): void => rmSync(path),
};
