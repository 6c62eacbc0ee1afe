import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { DiskSpace, keepReserve, withReserve } from '../../../live/devices/reserve.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('the reserve for a full disk', () => {
  let folder: string;
  const path = (): string => join(folder, 'reserve');
  /** Simulates a small write that succeeds only while the reserve file is deleted. */
  const writeLittle = (): string => {
    if (existsSync(path())) throw Object.assign(new Error('no room'), { code: 'ENOSPC' });
    return 'written';
  };

  beforeEach(() => {
    folder = makeFolder();
  });

  afterEach(() => removeFolder(folder));

  it('is released for an essential write, and restored afterwards', () => {
    keepReserve(folder);
    const { size } = statSync(path());
    expect([1, 2].map(() => withReserve(folder, writeLittle))).to.deep.equal(['written', 'written']);
    expect(statSync(path()).size).to.equal(size).and.to.be.above(100_000);
  });

  it('is not released for other errors, or for a write that may not use that much of it', () => {
    keepReserve(folder);
    const { ino } = statSync(path());
    const fail = (): never => {
      throw new Error('broken');
    };
    expect(() => withReserve(folder, fail)).to.throw('broken');
    expect(() => withReserve(folder, writeLittle, 1)).to.throw('no room');
    expect(statSync(path()).ino).to.equal(ino);
  });

  it('keeps its size after a check for free space', async () => {
    keepReserve(folder);
    const { size } = statSync(path());
    const room = new DiskSpace(folder);
    room.doubt();
    await room.look();
    expect([room.isFull, statSync(path()).size]).to.deep.equal([false, size]);
  });
});
