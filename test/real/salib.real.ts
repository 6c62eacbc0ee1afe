import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PYTHON = process.env['PYTHON'] ?? 'python3';

describe('the sensitivity example', () => {
  it('ranks the outage first with SALib', function () {
    this.timeout(240_000);
    if (spawnSync(PYTHON, ['-c', 'import pandas, SALib']).status !== 0) this.skip();
    const cwd = mkdtempSync(join(tmpdir(), 'watershed-salib-'));
    const words = [
      join(ROOT, 'examples/sensitivity/morris.py'),
      process.execPath,
      join(ROOT, 'cli/watershed.js'),
    ];
    const { status, stdout, stderr } = spawnSync(PYTHON, words, { cwd, encoding: 'utf8' });
    rmSync(cwd, { recursive: true });
    expect(status, stderr).to.equal(0);
    expect(stdout).to.contain('means of 24 design rows');
    const [, effect] = /mu_star_conf\nfaults\.0\.for \(s\) +(\S+)/.exec(stdout) ?? expect.fail(stdout);
    // An outage that is 23 s longer loses a corresponding share of the 75 s or so in which users send requests.
    expect(Number(effect)).to.be.within(-45, -15);
  });
});
