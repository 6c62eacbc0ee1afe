import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect } from 'chai';
import { findDeniedFiles } from '../../../live/host/file-access.ts';

describe('the check of file permissions in a node’s folder', () => {
  let folder = '';
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'access-'));
    mkdirSync(join(folder, 'keys'));
    const modes = {
      'cluster.json': 0o640,
      'node.yaml': 0o644,
      'records.log': 0o644,
      'keys/a': 0o600,
      'a.backup': 0o600,
    };
    for (const name of Object.keys(modes)) writeFileSync(join(folder, name), '');
    for (const [name, mode] of Object.entries({ ...modes, '': 0o777, keys: 0o777 }))
      chmodSync(join(folder, name), mode);
  });
  after(() => rmSync(folder, { recursive: true }));

  const deniedTo = (uid: number, ...groups: number[]) =>
    findDeniedFiles(folder, { uid, groups })?.paths.map((path) => relative(folder, path));

  it('names another user’s files that the node must read or change', () => {
    const { uid, gid } = statSync(folder);
    expect(deniedTo(uid + 1)).to.deep.equal(['cluster.json', 'keys/a', 'records.log']);
    expect(deniedTo(uid + 1, gid)).to.deep.equal(['keys/a', 'records.log']);
  });

  it('finds nothing for the owner of the files', () => {
    expect(findDeniedFiles(folder)).to.equal(null);
  });
});
