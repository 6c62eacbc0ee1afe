/** Chunk files under the power-cut model of `bench crashes`. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { SyncedState } from '../../../bench/crashes/synced-state.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { ROOT } from '../../support/repository.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

/** The disk thread inherits NODE_OPTIONS, but not the options of the command line. */
const PRELOAD = '--import tsx/esm --import ./bench/crashes/preload.ts';
const PROGRAM = `
  const { ChunkFiles } = await import('./live/devices/chunk-files.ts');
  const files = new ChunkFiles(process.argv[1]);
  await files.write('pod', { hash: 'early' }, Buffer.from('synced'));
  await files.sync();
  await files.write('pod', { hash: 'late' }, Buffer.from('not synced'));
`;

describe('chunk files after a power cut', function () {
  this.timeout(60_000);
  let root: string;
  before(() => (root = makeFolder()));
  after(() => removeFolder(root));

  it('are those that were written before the last sync', function () {
    if (process.platform !== 'linux') this.skip();
    const folder = join(root, 'node');
    const store = join(root, 'synced');
    mkdirSync(folder);
    execFileSync(process.execPath, ['--input-type=module', '-e', PROGRAM, folder], {
      cwd: ROOT,
      env: { ...process.env, CRASHES_STORE: store, NODE_OPTIONS: PRELOAD },
    });
    new SyncedState(store).cutPower(folder, null);
    expect(readFileSync(join(folder, chunkPathOf('pod', 'early')), 'utf8')).to.equal('synced');
    expect(existsSync(join(folder, chunkPathOf('pod', 'late')))).to.equal(false);
  });
});
