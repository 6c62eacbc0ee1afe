import { expect } from 'chai';
import {
  chmodSync,
  closeSync,
  lstatSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeOutput } from '../../cli/terminal/files.ts';
import { UsageError } from '../../cli/terminal/usage.ts';

describe('a file that a command writes', () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-output-'));
  const path = join(folder, 'mine.zip');
  after(() => rmSync(folder, { recursive: true }));
  beforeEach(() => writeFileSync(path, 'kept for years'));

  it('replaces an older one only when it lies whole beside it', () => {
    const older = openSync(path, 'r');
    writeOutput(path, Buffer.from('new'), true);
    // Whoever holds the older one open still has all of it: it was not emptied to be written anew.
    expect(readFileSync(older, 'utf8')).to.equal('kept for years');
    closeSync(older);
    expect(readFileSync(path, 'utf8')).to.equal('new');
    expect(readdirSync(folder)).to.deep.equal(['mine.zip']);
  });

  it('leaves the older one alone if it is not told to replace it', () => {
    expect(() => writeOutput(path, Buffer.from('new'))).to.throw(UsageError, /use --force to overwrite it/);
    expect(readFileSync(path, 'utf8')).to.equal('kept for years');
  });

  it('keeps who may read the older one, and a link to it', () => {
    chmodSync(path, 0o640);
    const link = join(folder, 'link.zip');
    symlinkSync('mine.zip', link);
    writeOutput(link, Buffer.from('new'), true, 0o600);
    expect(lstatSync(link).isSymbolicLink()).to.equal(true);
    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).to.deep.equal(['new', 0o640]);
  });
});
