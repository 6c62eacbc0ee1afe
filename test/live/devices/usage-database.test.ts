import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect } from 'chai';
import { keyRangeBetween, END_US, keyOfUse, UsageTables } from '../../../core/economy/usage/tables.ts';
import type { Tables } from '../../../core/feature/archive.ts';
import { UsageDatabase, withStablePages } from '../../../live/devices/usage-database.ts';
import { SimulatedArchive } from '../../../sim/devices/archive.ts';
import { ANN, BEN, cast, useOf, writeOf } from '../../core/economy/fixtures.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('the usage database', () => {
  const uses = Array.from({ length: 200 }, (_, i) =>
    useOf(i % 2 === 0 ? ANN : BEN, `2026-0${1 + (i % 9)}-05`, i),
  );
  const writes = uses.map((use) => writeOf(use));
  let folder: string;
  let path: string;
  let database: UsageDatabase;

  function listIn(tables: Tables, range = keyRangeBetween(0, END_US)): unknown[] {
    const usage = new UsageTables(tables, cast);
    return usage.subscribers().flatMap((subscriber) => usage.list(usage.codeOf(subscriber), range));
  }

  beforeEach(() => {
    folder = makeFolder();
    path = join(folder, 'usage.mdb');
    database = new UsageDatabase(path);
  });
  afterEach(() => {
    database.close();
    removeFolder(folder);
  });

  it('is created by the first write, for its owner only', () => {
    expect([listIn(database), existsSync(path)]).to.deep.equal([[], false]);
    database.write(cast, writes);
    expect(statSync(path).mode & 0o777).to.equal(0o600);
  });

  it('returns the same ranges as the simulated archive', () => {
    const all = [...writes, { key: writes[7]!.key, record: null }];
    database.write(cast, all);
    const simulated = new SimulatedArchive().apply(cast, all);
    const bounds = ['', keyOfUse(uses[2]!), `${keyOfUse(uses[2]!)}\0`, keyOfUse(uses[5]!), '~'];
    for (const [from, before] of bounds.flatMap((one) => bounds.map((other) => [one, other] as const)))
      for (const isReversed of [false, true])
        for (const limit of [1, Infinity]) {
          const range = { from, before, isReversed, limit };
          expect(listIn(database, range), JSON.stringify(range)).to.deep.equal(listIn(simulated, range));
        }
  });

  it('can be copied while it is being changed', () => {
    database.write(cast, writes);
    const before = listIn(database);
    const pieces = withStablePages(path, function* () {
      const start = readFileSync(path).subarray(0, 32_768);
      yield start;
      for (const { key } of writes.slice(0, 30)) database.write(cast, [{ key, record: null }]);
      yield readFileSync(path).subarray(start.length);
    });
    writeFileSync(join(folder, 'copy.mdb'), Buffer.concat([...pieces]));
    database.close();
    database = new UsageDatabase(join(folder, 'copy.mdb'));
    expect(listIn(database)).to.deep.equal(before);
  });

  it('streams a consistent copy while it is being changed, and still reads its newest records', async () => {
    database.write(cast, writes);
    const before = listIn(database);
    const pieces: Buffer[] = [];
    for await (const piece of database.copy())
      if (pieces.push(piece as Buffer) === 1)
        for (const { key } of writes.slice(0, 30)) database.write(cast, [{ key, record: null }]);
    expect([pieces.length > 1, listIn(database).length]).to.deep.equal([true, before.length - 30]);
    writeFileSync(join(folder, 'copy.mdb'), Buffer.concat(pieces));
    database.close();
    database = new UsageDatabase(join(folder, 'copy.mdb'));
    expect(listIn(database)).to.deep.equal(before);
  });

  it('fails a copy if it is closed, because its next user would reuse pages', async () => {
    database.write(cast, writes);
    const copy = database.copy();
    database.close();
    expect(await buffer(copy).catch(() => 'failed')).to.equal('failed');
  });

  /** Returns by how many bytes the file grows in 100 commits that add no data. */
  function measureGrowth(): number {
    const before = statSync(path).size;
    for (let i = 0; i < 100; i++)
      database.write(cast, [i % 2 ? writes[0]! : { key: writes[0]!.key, record: null }]);
    return statSync(path).size - before;
  }

  it('reuses its pages again once a copy is abandoned', async () => {
    database.write(cast, writes);
    const copy = database.copy();
    const held = measureGrowth();
    await once(copy.destroy(), 'close');
    expect(measureGrowth()).to.be.below(held / 10);
  });

  it('reuses its pages again once another process is killed while it reads the file', async () => {
    database.write(cast, writes);
    const script = `const database = require('lmdb').open({ path: process.argv[1], noSubdir: true, readOnly: true });
      database.get('n/', { transaction: (globalThis.held = database.useReadTransaction()) });
      console.log('reading');
      process.stdin.resume();`;
    const reader = spawn(process.execPath, ['--input-type=commonjs', '-e', script, path]);
    await once(reader.stdout, 'data');
    const held = measureGrowth();
    reader.kill('SIGKILL');
    await once(reader, 'exit');
    expect(measureGrowth()).to.be.below(held / 10);
  });

  for (const [damage, change] of Object.entries({
    'a changed record': (bytes: Buffer) =>
      Buffer.from(bytes.toString('latin1').replaceAll('france', 'frince'), 'latin1'),
    'an overwritten header': (bytes: Buffer) => bytes.fill('x', 0, 8_192),
    'a missing end': (bytes: Buffer) => bytes.subarray(0, 16_384),
    'no contents': () => Buffer.alloc(0),
  }))
    it(`names the file and the remedy if it has ${damage}`, () => {
      database.write(cast, writes);
      database.close();
      writeFileSync(path, change(readFileSync(path)));
      expect(() => listIn(database)).to.throw(/usage\.mdb is damaged .* Restore a backup/);
    });
});
