import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { upgradeParameters } from '../../migrations/nodes/folders.ts';

describe('the stored parameters of a cluster', () => {
  it('get the current limit on pods in place of the default of 0.5.0', () => {
    expect(upgradeParameters({ maxPods: 65_536 })).to.deep.equal(DEFAULT_PARAMETERS);
  });

  it('keep a limit that the operators chose', () => {
    expect(upgradeParameters({ maxPods: 1_000 })).to.include({ maxPods: 1_000 });
    expect(upgradeParameters({ maxPods: 65_536, maxTombstones: 9 })).to.include({ maxPods: 65_536 });
  });
});
