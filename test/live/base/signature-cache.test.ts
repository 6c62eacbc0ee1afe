import { join } from 'node:path';
import { expect } from 'chai';
import { hashBytes, LiveIds, openIdentity, signHash } from '../../../live/base/identity.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('a signature that a live node has verified', () => {
  let folder: string;
  before(() => (folder = makeFolder()));
  after(() => removeFolder(folder));

  it('stays invalid for any other document or signer', () => {
    const [ann, ben] = ['ann', 'ben'].map((name) => openIdentity(join(folder, name)));
    const ids = new LiveIds([]);
    const signature = signHash(ann, hashBytes('policy'));
    for (let round = 0; round < 2; round++) {
      expect(ids.verify(ids.peerOf(ann.id), hashBytes('policy'), signature)).to.equal(true);
      expect(ids.verify(ids.peerOf(ann.id), hashBytes('deletion'), signature)).to.equal(false);
      expect(ids.verify(ids.peerOf(ben.id), hashBytes('policy'), signature)).to.equal(false);
    }
  });
});
