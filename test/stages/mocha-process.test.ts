import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { runMocha } from './mocha-process.ts';
import { findHang } from './watchdog.ts';

const HOUR_MS = 3_600_000;

describe('a Mocha process under the watchdog', () => {
  let folder: string;
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'watershed-runner-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  it('counts deferred tests from parallel workers, and runs none of their hooks', async () => {
    const output = openSync(join(folder, 'log'), 'a');
    const words = ['--parallel', '--jobs', '2', 'test/stages/fixtures/mixed.ts'];
    const isOk = await runMocha({ words, hangMinutes: 40, isUntimed: true, output });
    closeSync(output);
    const log = readFileSync(join(folder, 'log'), 'utf8');
    expect(isOk, log).to.equal(true);
    expect(log.match(/ran \w+/g)).to.deep.equal(['ran quick']);
    expect(log).to.match(/^2 deferred.*\n1 passed, 0 failed, 0 skipped\n$/m);
  });

  it('fails and names the test if the process ends early, even with exit code 0', async () => {
    const output = openSync(join(folder, 'log'), 'a');
    const words = ['--long=also', 'test/stages/fixtures/early-exit.ts'];
    const isOk = await runMocha({ words, hangMinutes: 40, output });
    closeSync(output);
    expect(isOk).to.equal(false);
    expect(readFileSync(join(folder, 'log'), 'utf8')).to.include('ended during: exits with code 0');
  });

  it('is hung as soon as one worker is overdue, even if another makes progress', () => {
    writeFileSync(join(folder, '1'), 'first');
    writeFileSync(join(folder, '2'), 'second');
    expect(findHang(folder, HOUR_MS)).to.equal(undefined);
    utimesSync(join(folder, '2'), 0, 0);
    expect(findHang(folder, HOUR_MS)).to.equal('second');
  });

  it('is hung if no test starts', () => {
    expect(findHang(folder, HOUR_MS)).to.equal(undefined);
    utimesSync(folder, 0, 0);
    expect(findHang(folder, HOUR_MS)).to.equal('the loading of a test file');
  });
});
