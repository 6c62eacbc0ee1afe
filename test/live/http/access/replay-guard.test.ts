import { readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ReplayGuard } from '../../../../live/http/access/replay-guard.ts';
import { diskThreadDone } from '../../support/disk-thread.ts';
import { makeFolder, removeFolder } from '../../support/pilot.ts';

/** Returns hashes that all map to the same row of the table. */
const hashOf = (n: number): string => String(n).padStart(32, '0').padEnd(64, '0');

describe('the replay guard', () => {
  const folder = makeFolder();
  after(() => removeFolder(folder));

  it('remembers requests across restarts until they expire, and then reuses their slots', async () => {
    const received = new ReplayGuard(folder);
    for (let n = 0; n < 8; n++) expect(received.take(hashOf(n), 100 + n, 50)).to.equal('new');
    expect(received.take(hashOf(8), 200, 50)).to.equal('full');
    await diskThreadDone();
    const next = new ReplayGuard(folder);
    for (let n = 0; n < 8; n++) expect(next.take(hashOf(n), 100 + n, 99)).to.equal('heard');
    expect(next.take(hashOf(8), 200, 100)).to.equal('new');
    expect(next.take(hashOf(1), 101, 100)).to.equal('heard');
    await diskThreadDone();
  });

  it('recreates a truncated table, and falls back to memory if it cannot write the file', async () => {
    truncateSync(join(folder, 'heard-requests'), 1_000);
    const received = new ReplayGuard(folder);
    expect([received.take(hashOf(1), 101, 50), received.take(hashOf(1), 101, 50)]).to.deep.equal([
      'new',
      'heard',
    ]);
    await diskThreadDone();
    expect(readFileSync(join(folder, 'heard-requests')).length).to.equal(8_192 * 8 * 16);
    const nowhere = new ReplayGuard(join(folder, 'none'));
    expect([nowhere.take(hashOf(1), 9, 5), nowhere.take(hashOf(1), 9, 5)]).to.deep.equal(['new', 'heard']);
  });
});
