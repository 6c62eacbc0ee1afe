import { expect } from 'chai';
import { BRANCHES, unseenBranches, UNREACHABLE } from '../../../sim/checks/coverage.ts';
import { Campaign, runUnder } from '../../../sim/fuzz/fuzz.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';
import { MARKS } from '../../../core/kernel/marks.ts';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readSource, ROOT } from '../../support/repository.ts';

describe('the coverage of a campaign', () => {
  it('lists the branches that no run has reached', () => {
    const campaign = new Campaign('tiny');
    const before = campaign.unseen;
    expect(before.length).to.equal(BRANCHES.length - Object.keys(UNREACHABLE).length);
    campaign.add(runUnder(tinyScenario(), { faults: [], malice: [] }));
    expect(campaign.unseen).to.not.include.members(['message: REQUEST/ask', 'served: federation']);
    expect(campaign.unseen).to.include.members(['message: REQUEST/pod-write', 'event: pod-deleted']);
  });

  for (const limit of [{}, { checks: 'guarantees' }] as const)
    it(`counts the runs that reach a mark, ${'checks' in limit ? 'without' : 'with'} internal checks`, () => {
      const tiny = tinyScenario();
      const scenario = { ...tiny, expectations: { ...tiny.expectations, ...limit } };
      const campaign = new Campaign('tiny');
      const leavers = tiny.nodes.filter(({ cluster }) => cluster === 'france').slice(1);
      const orders = leavers.map(({ name }) => ({ kind: 'leave', atUs: 5_000_000, nodes: [name] }) as const);
      campaign.add(runUnder(scenario, { faults: [], malice: [], orders }));
      campaign.add(runUnder(scenario, { faults: [], malice: [] }));
      expect(campaign.marks).to.include({ 'node-isolated': 1, 'chunk-wrong': 0 });
    });

  it('has each mark at exactly one place in the core', () => {
    const files = readdirSync(join(ROOT, 'core'), { recursive: true, encoding: 'utf8' });
    const placed = files
      .filter((file) => file.endsWith('.ts') && !file.endsWith('marks.ts'))
      .flatMap((file) =>
        [...readSource(`core/${file}`).matchAll(/\bmark\(\s*'([\w-]+)'/g)].map(([, name]) => name),
      );
    expect(placed).to.have.members(Object.keys(MARKS));
  });

  it('excludes only existing branches, and lists none once all are reached', () => {
    expect(BRANCHES).to.include.members(Object.keys(UNREACHABLE));
    expect(unseenBranches(new Set(BRANCHES.keys()))).to.deep.equal([]);
  });
});
