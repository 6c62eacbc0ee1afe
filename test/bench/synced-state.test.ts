/** The power-cut model of `bench crashes`. If it kept unsynced data, the benchmark could not fail. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { SyncedState } from '../../bench/crashes/synced-state.ts';

describe('a simulated power cut', () => {
  let root: string, folder: string, state: SyncedState;
  const at = (name: string) => join(folder, name);
  const files = () =>
    Object.fromEntries(fs.readdirSync(folder).map((name) => [name, fs.readFileSync(at(name), 'utf8')]));

  beforeEach(() => {
    root = fs.mkdtempSync(join(tmpdir(), 'power-'));
    folder = join(root, 'node');
    fs.mkdirSync(folder);
    fs.writeFileSync(at('log'), 'old');
    state = new SyncedState(join(root, 'synced'));
    state.recordAll(folder);
  });
  afterEach(() => fs.rmSync(root, { recursive: true }));

  it('keeps an append up to its last sync', () => {
    fs.appendFileSync(at('log'), ' synced');
    state.record(at('log'));
    fs.appendFileSync(at('log'), ' lost');
    expect(state.cutPower(folder, null)).to.equal(1);
    expect(files()).to.deep.equal({ log: 'old synced' });
  });

  it('keeps what was written before the latest finished sync started', () => {
    const finishFirst = state.startSync(at('log'));
    fs.appendFileSync(at('log'), ' synced');
    const finishSecond = state.startSync(at('log'));
    fs.appendFileSync(at('log'), ' lost');
    state.startSync(at('log'));
    finishSecond();
    finishFirst();
    state.cutPower(folder, null);
    expect(files()).to.deep.equal({ log: 'old synced' });
  });

  it('can tear an unsynced append', () => {
    fs.appendFileSync(at('log'), ' torn');
    state.cutPower(folder, (most) => Math.min(most, 3));
    expect(files()).to.deep.equal({ log: 'old to' });
  });

  it('leaves a mix of old and new sectors in a file that was changed in place', () => {
    fs.writeFileSync(at('log'), 'o'.repeat(1_024));
    state.record(at('log'));
    fs.writeFileSync(at('log'), 'n'.repeat(1_024));
    const rolls = [0, 0, 1];
    state.cutPower(folder, () => rolls.shift()!);
    expect(files()).to.deep.equal({ log: 'o'.repeat(512) + 'n'.repeat(512) });
  });

  it('reverts a rename to the original inode if the folder was not synced', () => {
    const { ino } = fs.statSync(at('log'));
    fs.writeFileSync(at('aside'), 'new');
    state.record(at('aside'));
    fs.renameSync(at('aside'), at('log'));
    state.cutPower(folder, null);
    expect(files()).to.deep.equal({ log: 'old' });
    expect(fs.statSync(at('log')).ino).to.equal(ino);
  });

  it('leaves an empty file if only the folder was synced', () => {
    fs.writeFileSync(at('aside'), 'new');
    fs.renameSync(at('aside'), at('log'));
    state.record(folder);
    state.cutPower(folder, null);
    expect(files()).to.deep.equal({ log: '' });
  });

  it('reverts an unsynced deletion and an unsynced subfolder', () => {
    fs.rmSync(at('log'));
    fs.mkdirSync(at('contents'));
    fs.writeFileSync(at('contents/blob'), 'synced');
    state.recordAll(at('contents'));
    state.cutPower(folder, null);
    expect(files()).to.deep.equal({ log: 'old' });
  });
});
