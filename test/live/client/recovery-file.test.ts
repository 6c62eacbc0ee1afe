import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { policyOf } from '../../../cli/federation/pods/policy-options.ts';
import { ephemeralIdentity, KeyError, openIdentity, readIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { PodRecords } from '../../../live/client/pod-records.ts';
import { formatRecoveryFile, readRecoveryFile, restoreAccount } from '../../../live/client/recovery-file.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('a recovery file', () => {
  let root: string, text: string, owner: PodOwner;
  const read = (contents: string, encoding?: BufferEncoding) =>
    readRecoveryFile(Buffer.from(contents, encoding), 'file');
  const changed = (fields: object) => JSON.stringify({ ...JSON.parse(text), ...fields });

  before(() => {
    root = makeFolder();
    owner = new PodOwner(openIdentity(root), []);
    new PodRecords(root, owner).add('été 1.txt', owner.signPolicy(7, 1, 'eu/fr', policyOf('eu/fr', {})));
    text = formatRecoveryFile(root, 'https://ai.example.org');
  });
  after(() => removeFolder(root));

  it('restores a private key and its pod names once, however often it is imported', () => {
    const folder = join(root, 'new');
    for (let i = 0; i < 2; i++) restoreAccount(folder, read(text));
    expect(readIdentity(folder).id).to.equal(owner.id);
    expect(statSync(join(folder, 'key.pem')).mode & 0o077).to.equal(0);
    expect(new PodRecords(folder, owner).pods.map(({ name, number }) => [name, number])).to.deep.equal([
      ['été 1.txt', 7],
    ]);
  });

  it('never replaces another key', () => {
    const folder = join(root, 'taken');
    const { id } = openIdentity(folder);
    expect(() => restoreAccount(folder, read(text))).to.throw(KeyError, 'already holds another key');
    expect(readIdentity(folder).id).to.equal(id);
  });

  it('opens after a Windows editor has saved it', () => {
    for (const encoding of ['utf8', 'utf16le'] as const)
      expect(read(`\ufeff${text.replaceAll('\n', '\r\n')}`, encoding).identity.id).to.equal(owner.id);
  });

  it('is refused if it is truncated, altered, newer or a bare key', () => {
    const key = ephemeralIdentity().privateKey.export({ type: 'pkcs8', format: 'pem' });
    for (const [contents, message] of [
      [text.slice(0, -20), 'not a complete recovery file'],
      [readFileSync(join(root, 'key.pem'), 'utf8'), 'not a complete recovery file'],
      [changed({ key, pods: [] }), 'damaged'],
      [text.replace('eu/fr', 'eu/de'), 'damaged'],
      [changed({ version: 2 }), 'newer version'],
    ])
      expect(() => read(contents)).to.throw(KeyError, message);
  });
});
