/** Windows, macOS and exFAT lack things that Linux has. These tests make the same calls fail on the system at hand. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect } from 'chai';
import { RunDestination } from '../../../cli/terminal/run-folder.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { writeDurably, writeOnceDurably } from '../../../live/base/durable-file.ts';
import { withLock } from '../../../live/base/lock.ts';
import { LiveIds, openIdentity } from '../../../live/base/identity.ts';
import { eraseKeyFiles, storeKeyFile } from '../../../live/devices/key-files.ts';
import { appendLine } from '../../../live/devices/record-file.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { lockFolder } from '../../../live/base/folder-lock.ts';

describe('on a system that lacks', () => {
  const real = { ...fs };
  let folder: string;
  let lock: string;

  /** Makes a function of `fs` throw an error with this code whenever its first argument matches. */
  function breakCall(name: keyof typeof fs, code: string, matches: (first: never) => boolean = () => true) {
    const broken = (...args: never[]) => {
      if (matches(args[0]!)) throw Object.assign(new Error(`${code}: ${name}`), { code });
      return (real[name] as (...all: never[]) => unknown)(...args);
    };
    Object.assign(fs, { [name]: broken });
    syncBuiltinESMExports();
  }
  const isFolder = (file: number) => fs.fstatSync(file).isDirectory();

  beforeEach(() => {
    folder = makeFolder();
    lock = join(folder, 'lock');
  });
  afterEach(() => {
    for (const name of Object.keys(real) as (keyof typeof fs)[])
      if (fs[name] !== real[name]) Object.assign(fs, { [name]: real[name] });
    syncBuiltinESMExports();
    removeFolder(folder);
  });

  function useEveryKindOfFile() {
    new RunDestination(join(folder, 'runs', 'one'), true).settle();
    const { id } = openIdentity(join(folder, 'owner'));
    expect(openIdentity(join(folder, 'owner')).id).to.equal(id);
    storeKeyFile(join(folder, 'keys'), `${id}-1`, Buffer.alloc(32, 1));
    eraseKeyFiles(join(folder, 'keys'), [`${id}-1`]);
    expect(fs.readdirSync(join(folder, 'keys'))).to.deep.equal([]);
    expect(withLock(lock, () => 'done')).to.equal('done');
  }

  describe('fsync of folders', () => {
    for (const code of ['EPERM', 'EINVAL'])
      it(`runs and keys are written (${code})`, () => {
        breakCall('fsyncSync', code, isFolder);
        useEveryKindOfFile();
      });

    it('an I/O error, or a failed fsync of a file, is still an error', () => {
      breakCall('fsyncSync', 'EIO', isFolder);
      expect(() => writeDurably(join(folder, 'a'), 'a')).to.throw('EIO');
      breakCall('fsyncSync', 'EPERM', (file) => !isFolder(file));
      expect(() => writeDurably(join(folder, 'b'), 'b')).to.throw('EPERM');
    });
  });

  it('truncation of a file opened for appending, a failed append is undone', async () => {
    const path = join(folder, 'records.log');
    const writes = [{ key: 'a', record: recordOf({ node: { epoch: 7, manifestVersion: 1 } }) }];
    const log = new RecordLog(path, new LiveIds([]));
    await log.append(writes);
    const before = fs.readFileSync(path, 'latin1');
    const appending = new Set<number>();
    const openSync = (file: string, flags: string) => {
      const opened = real.openSync(file, flags);
      if (flags === 'a') appending.add(opened);
      return opened;
    };
    Object.assign(fs, { openSync });
    breakCall('ftruncateSync', 'EPERM', (file) => appending.has(file));
    breakCall('fsyncSync', 'ENOSPC');
    const file = { path, sizeBytes: before.length, ownPrint: '', folderPrint: '', keptReserve: 1 };
    expect(() => appendLine(file, log.lineOf(writes), null)).to.throw('ENOSPC');
    expect(fs.readFileSync(path, 'latin1')).to.equal(before);
  });

  describe('hard links', () => {
    beforeEach(() => breakCall('linkSync', 'EPERM'));

    it('runs and keys are written', useEveryKindOfFile);

    it('the first writer of a file wins, and a folder has one holder', () => {
      const path = join(folder, 'key');
      expect([writeOnceDurably(path, 'first'), writeOnceDurably(path, 'second')]).to.deep.equal([
        true,
        false,
      ]);
      expect(fs.readFileSync(path, 'utf8')).to.equal('first');
      const release = lockFolder(folder);
      expect(() => lockFolder(folder)).to.throw('is in use');
      release();
      expect(fs.readdirSync(folder)).to.deep.equal(['key']);
    });

    it('a lock that its holder has created but not yet written is respected', async () => {
      const own = withLock(lock, () => fs.readFileSync(lock, 'utf8'));
      fs.writeFileSync(lock, '');
      const holder = spawn('sh', ['-c', 'sleep 0.3; printf "$1" > "$0"', lock, own]);
      expect(() => lockFolder(folder)).to.throw(`is in use by process ${process.pid}`);
      await once(holder, 'exit');
    });

    it('a full disk leaves no empty lock behind', () => {
      breakCall('writeFileSync', 'ENOSPC');
      expect(() => lockFolder(folder)).to.throw('ENOSPC');
      expect(fs.readdirSync(folder)).to.deep.equal([]);
    });
  });

  describe('/proc', () => {
    let foreignLock: string;

    beforeEach(() => {
      for (const name of ['readFileSync', 'readlinkSync'] as const)
        breakCall(name, 'ENOENT', (path) => String(path).startsWith('/proc/'));
      const release = lockFolder(folder);
      foreignLock = fs.readFileSync(lock, 'utf8').replace(`${process.pid}`, `${process.ppid}`);
      release();
    });

    it('a lock is taken over if an unrelated process has its id now', () => {
      fs.writeFileSync(lock, foreignLock);
      lockFolder(folder, 200)();
      expect(fs.readdirSync(folder)).to.deep.equal([]);
    });

    it('a lock is respected while its holder touches it', async () => {
      fs.writeFileSync(lock, foreignLock);
      const holder = spawn('sh', ['-c', 'while :; do touch -c "$0"; sleep 0.1; done', lock]);
      try {
        expect(() => lockFolder(folder)).to.throw(`is in use by process ${process.ppid}`);
      } finally {
        holder.kill('SIGKILL');
        await once(holder, 'exit');
      }
    });

    it('a lock of this process is respected', () => {
      const release = lockFolder(folder);
      expect(() => lockFolder(folder, 200)).to.throw('is in use');
      release();
    });
  });
});
