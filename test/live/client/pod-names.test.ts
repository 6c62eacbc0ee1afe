import { join } from 'node:path';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { PodRecords } from '../../../live/client/pod-records.ts';
import { AT_HOME } from '../../support/pods.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const COMPOSED = 'caf\u00e9';
const DECOMPOSED = 'cafe\u0301';

describe('pod names with accents', () => {
  let folder: string;
  beforeEach(() => (folder = makeFolder()));
  afterEach(() => removeFolder(folder));

  /** Records that were stored with these names, numbered from 1, and read back. */
  function recordsOf(...names: string[]): PodRecords {
    const owner = new PodOwner(openIdentity(join(folder, 'key')), []);
    const records = new PodRecords(folder, owner);
    names.forEach((name, i) => records.add(name, owner.signPolicy(i + 1, 1, 'eu/fr', AT_HOME)));
    return new PodRecords(folder, owner);
  }

  for (const [form, stored, typed] of [
    ['composed', COMPOSED, DECOMPOSED],
    ['decomposed', DECOMPOSED, COMPOSED],
  ] as const)
    it(`a name stored ${form} is found, and taken, in the other form`, () => {
      const records = recordsOf(stored);
      expect(records.find(typed).name).to.equal(stored);
      expect(() => records.begin(typed, () => expect.fail('signed a second pod'))).to.throw('already');
      expect(records.lookUp('cafe')).to.equal(undefined);
    });

  it('two pods whose names differ only in form both stay reachable', () => {
    const records = recordsOf(COMPOSED, DECOMPOSED);
    expect([COMPOSED, DECOMPOSED].map((name) => records.find(name).number)).to.deep.equal([1, 2]);
  });
});
