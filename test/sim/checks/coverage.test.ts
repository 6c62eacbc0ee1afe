import { expect } from 'chai';
import { BRANCHES, unseenBranches, UNREACHABLE } from '../../../sim/checks/coverage.ts';
import { Campaign, runUnder } from '../../../sim/fuzz/fuzz.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

describe('the coverage of a campaign', () => {
  it('lists the branches that no run has reached', () => {
    const campaign = new Campaign('tiny');
    const before = campaign.unseen;
    expect(before.length).to.equal(BRANCHES.length - Object.keys(UNREACHABLE).length);
    campaign.add(runUnder(tinyScenario(), { faults: [], malice: [] }));
    expect(campaign.unseen).to.not.include.members(['message: REQUEST/ask', 'served: federation']);
    expect(campaign.unseen).to.include.members(['message: REQUEST/pod-write', 'event: pod-deleted']);
  });

  it('excludes only existing branches, and lists none once all are reached', () => {
    expect(BRANCHES).to.include.members(Object.keys(UNREACHABLE));
    expect(unseenBranches(new Set(BRANCHES.keys()))).to.deep.equal([]);
  });
});
