import { expect } from 'chai';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isReachable, keyFolder } from '../../../cli/connection/cluster-client.ts';

describe('operator key lookup by number', () => {
  it('finds the key folder of a running or stopped federation', () => {
    const before = process.cwd();
    const folder = mkdtempSync(join(tmpdir(), 'watershed-keys-'));
    process.chdir(folder);
    try {
      const own = join('runs', 'live-story', 'operators', 'france', '2');
      mkdirSync(own, { recursive: true });
      expect([isReachable({}), keyFolder({ key: '2' }, 'france')]).to.deep.equal([false, own]);
      expect(() => keyFolder({ key: '4' }, 'france')).to.throw('no such operator key for france in runs/');
      writeFileSync(join('runs', 'live-story', 'federation.json'), '{ "nodes": [] }');
      expect([isReachable({}), keyFolder({ key: '2' }, 'france')]).to.deep.equal([true, own]);
    } finally {
      process.chdir(before);
      rmSync(folder, { recursive: true });
    }
  });
});
