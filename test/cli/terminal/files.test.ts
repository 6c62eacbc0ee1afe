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
import { writeOutput } from '../../../cli/terminal/files.ts';
import { UsageError } from '../../../cli/terminal/usage.ts';

describe('writeOutput', () => {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-output-'));
  const path = join(folder, 'mine.zip');
  after(() => rmSync(folder, { recursive: true }));
  beforeEach(() => writeFileSync(path, 'kept for years'));

  it('replaces an existing file atomically', () => {
    const older = openSync(path, 'r');
    writeOutput(path, Buffer.from('new'), true);
    // An open descriptor still reads the old contents, so the file was not truncated in place.
    expect(readFileSync(older, 'utf8')).to.equal('kept for years');
    closeSync(older);
    expect(readFileSync(path, 'utf8')).to.equal('new');
    expect(readdirSync(folder)).to.deep.equal(['mine.zip']);
  });

  it('keeps an existing file without --force', () => {
    expect(() => writeOutput(path, Buffer.from('new'))).to.throw(UsageError, /use --force to overwrite it/);
    expect(readFileSync(path, 'utf8')).to.equal('kept for years');
  });

  it("preserves the file's permissions and a symlink to it", () => {
    chmodSync(path, 0o640);
    const link = join(folder, 'link.zip');
    symlinkSync('mine.zip', link);
    writeOutput(link, Buffer.from('new'), true, 0o600);
    expect(lstatSync(link).isSymbolicLink()).to.equal(true);
    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).to.deep.equal(['new', 0o640]);
  });
});
