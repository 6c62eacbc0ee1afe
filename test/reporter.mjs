// Extends the spec reporter with the slowest files, the skipped and deferred tests, and a machine-readable summary line.
// test/skips.json gives the reasons for skips. A key is the start of a full title, or a tag such as `@browser`. A skip
// counts as a failure if it has no reason, or if CI is set and its reason is under `installedInCi`.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import mocha from 'mocha';

const { installedInCi, optional } = JSON.parse(
  readFileSync(new URL('./skips.json', import.meta.url), 'utf8'),
);
const SLOW_FILE_MS = 30_000;

function findReason(reasons, title) {
  const covers = (key) => (key.startsWith('@') ? title.includes(key) : title.startsWith(key));
  return Object.entries(reasons).find(([key]) => covers(key))?.[1];
}

function explainSkip(title) {
  const missingTool = findReason(installedInCi, title);
  if (missingTool !== undefined && process.env.CI)
    return { isAllowed: false, line: `skipped, which CI forbids: ${title}: ${missingTool}` };
  const reason = missingTool ?? findReason(optional, title);
  if (reason === undefined)
    return { isAllowed: false, line: `skipped without a reason in test/skips.json: ${title}` };
  return { isAllowed: true, line: `skipped: ${title}: ${reason}` };
}

export default class CountingReporter extends mocha.reporters.Spec {
  #skips = [];
  #deferred = 0;

  constructor(runner, options) {
    super(runner, options);
    const msByFile = new Map();
    runner.on('pending', (test) => this.#countPending(test.fullTitle()));
    runner.on('pass', ({ file, duration = 0 }) => msByFile.set(file, (msByFile.get(file) ?? 0) + duration));
    runner.once('end', () => {
      for (const [file, ms] of [...msByFile].sort((a, b) => b[1] - a[1]).slice(0, 10))
        if (ms >= SLOW_FILE_MS) console.log(`slow: ${Math.round(ms / 1_000)} s in ${relative('.', file)}`);
      for (const { line } of this.#skips) console.log(line);
      console.log(`${this.#deferred} deferred to npm run test:long`);

      const { passes, failures, pending } = this.stats;
      const forbidden = this.#countForbidden();
      console.log(`${passes} passed, ${failures + forbidden} failed, ${pending - forbidden} skipped`);
    });
  }

  /** Mocha derives its exit code from the number that this method passes on. */
  done(failures, finish) {
    finish(failures + this.#countForbidden());
  }

  /** test/support/long-selection.ts replaces each deferred test with a pending one, which is not a skip. */
  #countPending(title) {
    if (title.startsWith('deferred: ')) {
      this.#deferred++;
      this.stats.pending--;
    } else {
      this.#skips.push(explainSkip(title));
    }
  }

  #countForbidden() {
    return this.#skips.filter(({ isAllowed }) => !isAllowed).length;
  }
}
