import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import type { World } from '../../../sim/world/world.ts';
import { pricedClusters } from '../support/priced-clusters.ts';

function settledBy({ machines }: World): number[] {
  return machines.flatMap(({ node }) => {
    const state = node.features.settlement;
    return [...(state?.accounts.values() ?? [])].map(({ statements }) =>
      statements.reduce((sum, { leftMicros, rightMicros }) => sum + leftMicros + rightMicros, 0),
    );
  });
}

describe('settlement between clusters', () => {
  it('R2-9: all bridges agree on the amount settled for cross-cluster work', () => {
    const simulation = simulate(pricedClusters());
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const settled = settledBy(simulation.world);
    expect(settled).to.have.length(4);
    expect(new Set(settled).size).to.equal(1);
    expect(settled[0]).to.be.greaterThan(0);
    expect(simulation.checker.counts()['settlements-true']!.checked).to.be.greaterThan(3);
  });

  it('R2-9: a month is settled soon after it ends, even if traffic has stopped', () => {
    const row = pricedClusters({ durationUs: 58e6 });
    const workloads = row.workloads.map((group) => ({ ...group, untilUs: 35e6 }));
    const { machines } = simulate({ ...row, workloads }).world;
    const counts = machines.flatMap(({ node }) => {
      const state = node.features.settlement;
      return [...(state?.accounts.values() ?? [])].map(({ statements }) => statements.length);
    });
    expect(counts).to.deep.equal([2, 2, 2, 2]);
  });

  it('R2-9: a debtor is reminded, then limited, and fully served again after paying', () => {
    const at = { afterUs: 0, fromUs: 60e6, sharePpm: 1e6 };
    const row = pricedClusters({ durationUs: 90e6 });
    const { world, checker } = simulate({
      ...row,
      workloads: row.workloads.map((group) => ({ ...group, untilUs: 85e6 })),
      peerings: row.peerings.map((peering) => ({ ...peering, pays: [at, at] as const })),
      parameters: { ...row.parameters, debtDueUs: 5e6, debtNoticeUs: 15e6 },
    });
    expect(checker.witnesses(world)).to.include.keys('noted-reminded', 'noted-limited', 'noted-paid');
    expect(checker.counts()['debtors-warned']).to.deep.include({ violated: 0 });
    const isOk = (fromUs: number, untilUs: number): boolean[] =>
      world.users.requests
        .filter(({ askedUs }) => askedUs >= fromUs && askedUs < untilUs)
        .map(({ code }) => code === 0);
    expect(new Set(isOk(0, 30e6)), 'at first').to.deep.equal(new Set([true]));
    expect(isOk(30e6, 60e6), 'while it owes').to.include(false);
    expect(new Set(isOk(80e6, 90e6)), 'when it has paid').to.deep.equal(new Set([true]));
    const { remitted } = world.creditors;
    const paid = remitted.reduce((sum, { micros }) => sum + micros, 0);
    expect(paid).to.be.within(1, Math.max(...settledBy(world)));
    expect(Math.min(...remitted.map(({ atUs }) => atUs))).to.be.at.least(60e6);
  });
});
