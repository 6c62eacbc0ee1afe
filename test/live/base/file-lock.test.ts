import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { writeOnceDurably } from '../../../live/base/durable-file.ts';
import { withLock } from '../../../live/base/lock.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('a file that several processes change', () => {
  const folder = makeFolder();
  const lock = join(folder, 'book.lock');
  after(() => removeFolder(folder));

  it('is locked during a change, and unlocked afterwards even if the change throws', () => {
    withLock(lock, () => expect(readFileSync(lock, 'utf8')).to.match(new RegExp(`^${process.pid} `)));
    expect(() =>
      withLock(lock, () => {
        throw new Error('half-way');
      }),
    ).to.throw('half-way');
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('is not blocked by the lock of a dead process', () => {
    const { pid } = spawnSync(process.execPath, ['-e', '']);
    writeFileSync(lock, String(pid));
    expect(withLock(lock, () => 'done')).to.equal('done');
    expect(existsSync(lock)).to.equal(false);
  });

  it('is never taken from a running holder, however slow', () => {
    withLock(lock, () => {
      utimesSync(lock, new Date(0), new Date(0));
      expect(() => withLock(lock, () => 'done', 100)).to.throw(`is held by process ${process.pid}`);
    });
  });

  it("keeps the first writer's contents with writeOnceDurably", () => {
    const path = join(folder, 'key');
    expect([writeOnceDurably(path, 'first'), writeOnceDurably(path, 'second')]).to.deep.equal([true, false]);
    expect(readFileSync(path, 'utf8')).to.equal('first');
    expect(readdirSync(folder)).to.deep.equal(['key']);
  });
});
