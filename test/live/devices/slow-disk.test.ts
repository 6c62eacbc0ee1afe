/** The DISK device while its thread is stuck in a system call, as it is during a slow sync. */
import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { UsageTables } from '../../../core/economy/usage/tables.ts';
import { DISK_FINE } from '../../../core/schema/disk-conditions.ts';
import { recordOf, type DiskWrite } from '../../../core/schema/disk-records.ts';
import { LOAD, type Loaded } from '../../../core/schema/kinds.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import { ContentFiles } from '../../../live/devices/content-files.ts';
import { onDiskThread } from '../../../live/devices/disk-thread.ts';
import { UsagePages } from '../../../live/devices/usage-pages.ts';
import { ANN, cast, useOf, writeOf } from '../../core/economy/fixtures.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { PodDisk, refOf, replicaOf } from '../support/pod-disk.ts';

const COUNT = 40;

describe('a disk device whose thread waits', function () {
  this.timeout(60_000);
  let folder: string;
  let disk: PodDisk;
  let resume = (): void => undefined;

  before(function () {
    if (process.platform === 'win32') this.skip();
  });
  beforeEach(async () => {
    folder = makeFolder();
    disk = new PodDisk(folder);
    await disk.store([], versionOf(0));
  });
  afterEach(async () => {
    resume();
    await disk.disk.close();
    removeFolder(folder);
  });

  const versionOf = (manifestVersion: number): DiskWrite => ({
    key: 'node',
    record: recordOf({ node: { epoch: 1, manifestVersion } }),
  });

  /** Opening a named pipe for writing blocks until it has a reader. */
  function stall(): void {
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const opened = onDiskThread('createFile', pipe, 0o600);
    resume = () => {
      resume = () => undefined;
      const reader = openSync(pipe, 'r+');
      void opened.then(() => closeSync(reader));
    };
  }

  /** Sends each write in its own turn of the event loop, and checks that none is answered before `resume`. */
  async function storeWhileStalled(writes: readonly DiskWrite[], check = (): unknown => null): Promise<void> {
    stall();
    const conditions: number[] = [];
    const stored: Promise<unknown>[] = [];
    for (const write of writes) {
      stored.push(disk.store([], write).then((condition) => conditions.push(condition)));
      await nextTurn();
    }
    expect(conditions).to.deep.equal([]);
    check();
    resume();
    await Promise.all(stored);
    expect(conditions).to.deep.equal(writes.map(() => DISK_FINE));
  }

  it('lets waiting records share one sync, and keeps their order', async () => {
    const countLines = (): number => readFileSync(join(folder, 'records.log'), 'latin1').split('\n').length;
    const before = countLines();
    await storeWhileStalled(Array.from({ length: COUNT }, (_, i) => versionOf(i + 1)));
    expect(countLines() - before, 'one line for the first write, and one for the others').to.equal(2);
    const { entries } = await new PodDisk(folder).ask<Loaded>(LOAD, { after: '' });
    expect(entries).to.deep.equal([versionOf(COUNT)]);
  });

  it('lets waiting usage records share one commit, and shows them only after it', async () => {
    const [first, ...uses] = Array.from({ length: COUNT }, (_, i) => useOf(ANN, '2026-01-05', i));
    const tables = new UsageTables(disk.disk.usage, cast);
    const findAll = (): unknown[] => uses.flatMap(({ id }) => tables.find(id) ?? []);
    await disk.store([], writeOf(first));
    const pages = new UsagePages(join(folder, 'usage.mdb'));
    const before = pages.commits;
    await storeWhileStalled(
      uses.map((use) => writeOf(use)),
      () => expect(findAll()).to.deep.equal([]),
    );
    expect(findAll()).to.deep.equal(uses);
    expect(pages.commits - before).to.equal(2);
    pages.close();
  });

  it('answers a LOAD only after the earlier STOREs', async () => {
    stall();
    const stored = disk.store([], versionOf(1));
    await nextTurn();
    const loaded = disk.ask<Loaded>(LOAD, { after: '' });
    await nextTurn();
    resume();
    expect((await loaded).entries).to.deep.equal([versionOf(1)]);
    await stored;
  });

  it("does not let a pod's later STORE overtake one that writes chunks", async () => {
    const pod = hashBytes('a pod');
    const bytes = Buffer.from('Dear diary');
    const replica = replicaOf(pod, [refOf(bytes)]);
    await Promise.all([disk.store([bytes], replica), disk.store([], { key: replica.key, record: null })]);
    expect((await disk.ask<Loaded>(LOAD, { after: '' })).entries).to.deep.equal([versionOf(0)]);
  });

  it('does not take a write in progress for damage', async () => {
    const log = disk.disk.migrate();
    for (let i = 1; i <= COUNT; i++) {
      const [isIntact] = await Promise.all([log.verify('all'), log.append([versionOf(i)]), log.rewrite()]);
      expect(isIntact).to.equal(true);
    }
  });

  it('keeps a blob whose last record is replaced while a new record for it waits', async () => {
    const files = new ContentFiles(join(folder, 'blobs'));
    const bytes = Buffer.from('a chunk');
    const blob = refOf(bytes);
    const { record } = replicaOf(hashBytes('any record with a blob'), [blob]);
    await files.write(blob, bytes);
    await files.replace([], [record]);
    await files.hold([blob], async () => {
      await files.replace([record], []);
      await files.replace([], [record]);
    });
    expect(files.lies(blob)).to.equal(true);
    await files.hold([blob], () => files.replace([record], []));
    expect(existsSync(join(folder, 'blobs', blob.hash))).to.equal(false);
  });
});
