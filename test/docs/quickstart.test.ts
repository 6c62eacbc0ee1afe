import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { PINNED } from '../scenarios/pinned-scenarios.ts';
import { readSource, ROOT } from '../support/repository.ts';

describe(`the quickstart on Node ${parseInt(process.versions.node)}`, () => {
  it('prints its pinned digest, and every line that README.md shows', () => {
    const shown = /^quickstart, seed 1[^`]*/m.exec(readSource('README.md'))![0].split('\n');
    const cwd = mkdtempSync(join(tmpdir(), 'watershed-quickstart-'));
    try {
      const words = [join(ROOT, 'cli/watershed.js'), 'run', join(ROOT, 'scenarios/quickstart.yaml')];
      const printed = execFileSync(process.execPath, words, { cwd, encoding: 'utf8' });
      expect(printed).to.include(PINNED['quickstart.yaml'].digest);
      for (const line of shown) if (line !== '…') expect(printed.split('\n'), printed).to.include(line);
    } finally {
      rmSync(cwd, { recursive: true, force: true });
    }
  }).timeout(600_000);
});
