import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { listTrackedFiles } from './tracked-files.ts';

describe('a copy of the repository without git', () => {
  it('has the files of the known entries checked, but no saved scenario or generated file', () => {
    const root = mkdtempSync(join(tmpdir(), 'watershed-tracked-'));
    for (const path of ['core/a/b.ts', 'README.md', 'my-scenario.yaml', 'test/node_modules/c.js']) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), '');
    }
    const files = listTrackedFiles(root);
    rmSync(root, { recursive: true });
    expect(files).to.have.members(['core/a/b.ts', 'README.md']);
  });
});
