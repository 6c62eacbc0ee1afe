import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { makeFolder, removeFolder, until } from '../support/pilot.ts';
import { lockFolder } from '../../../live/base/folder-lock.ts';

describe('a folder lock', () => {
  const folder = makeFolder();
  const lock = join(folder, 'lock');
  after(() => removeFolder(folder));

  it('is exclusive until its holder releases it', () => {
    const release = lockFolder(folder);
    expect(() => lockFolder(folder)).to.throw(`${folder} is in use by process ${process.pid}`);
    release();
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('can be taken over from a dead holder whose pid has been reused', () => {
    // A killed container that restarts on the same volume reuses the same pids.
    const release = lockFolder(folder);
    const own = readFileSync(lock, 'utf8');
    release();
    const earlier = own.replace(/ \d+@/, ' 1@');
    for (const left of [String(process.pid), ...(earlier === own ? [] : [earlier]), '']) {
      writeFileSync(lock, left);
      lockFolder(folder, 200)();
    }
  });

  it('can be taken over after a power cut has shortened it to the pid of a running process', () => {
    writeFileSync(lock, '1');
    utimesSync(lock, new Date(0), new Date(0));
    lockFolder(folder, 200)();
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('is respected while a holder in another pid namespace is alive, and taken over afterwards', () => {
    writeFileSync(lock, `${process.pid} 1@boot boot/pid:[1]`);
    const holder = spawn('sh', ['-c', 'while :; do touch "$0"; sleep 0.1; done', lock]);
    try {
      expect(() => lockFolder(folder)).to.throw(/is in use by process \d+ of another container or machine/);
    } finally {
      holder.kill('SIGKILL');
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
    lockFolder(folder, 300)();
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('is touched regularly, for processes that cannot see its holder', async () => {
    const release = lockFolder(folder);
    const before = statSync(lock).mtimeMs;
    expect(await until(() => statSync(lock).mtimeMs > before, 2_000)).to.equal(true);
    release();
  });
});
