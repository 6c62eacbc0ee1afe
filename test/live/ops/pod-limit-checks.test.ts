import { expect } from 'chai';
import type { LimitUsage, PodUsage } from '../../../live/node/pod-usage.ts';
import type { ClusterView } from '../../../live/ops/cluster-view.ts';
import { checkPodLimits } from '../../../live/ops/pod-limit-checks.ts';

function check(counts: LimitUsage['counts'], used: number, mostOfOneOwner: number, heapPercent = 0): string {
  return problemsOf({ limits: [{ counts, most: 1_000, used, mostOfOneOwner }], heapPercent });
}

function checkSpace(usedMB: number, ownerMB: number, maxPodBytes = 3e6): string {
  return problemsOf({
    space: { most: 30e6, used: usedMB * 1e6, mostOfOneOwner: ownerMB * 1e6, maxPodBytes },
  });
}

function problemsOf(given: Partial<PodUsage>): string {
  const space = { most: 1e9, used: 0, mostOfOneOwner: 0, maxPodBytes: 1e6 };
  const usage = { limits: [], space, heapPercent: 0, ...given };
  const members = ['a', 'b'].map((name) => ({ name, report: { pods: { usage } } }));
  const problems = [...checkPodLimits({ members } as unknown as ClusterView)];
  return problems.map(({ severity, message, remedy }) => `${severity}: ${message} ${remedy}`).join('\n');
}

describe('the status of the pod limits', () => {
  it('warns once before the cluster reaches a limit, and reports an error at it', () => {
    expect(check('living', 799, 10)).to.equal('');
    expect(check('living', 800, 10)).to.match(
      /^warning: .* 800 of at most 1,000 files.* --set maxPods=1500$/,
    );
    expect(check('deleted', 1_000, 10)).to.match(/^error: .*deleted files.* --set maxTombstones=1500$/);
  });

  it('warns before a sole member reaches their share, which is below the limit', () => {
    expect(check('living', 639, 639)).to.equal('');
    expect(check('living', 640, 640)).to.include('room for only 160 more');
    expect(check('living', 800, 800)).to.include('has used up their share');
  });

  it('proposes a limit that ends the warning, even if a vote has set the current one below the usage', () => {
    const most = Number(/maxPods=(\d+)/.exec(check('living', 5_000, 4_900))![1]);
    expect(problemsOf({ limits: [{ counts: 'living', most, used: 5_000, mostOfOneOwner: 4_900 }] })).to.equal(
      '',
    );
  });

  it('warns of a host whose memory is too small for its files', () => {
    expect(check('living', 1, 1, 85)).to.include('85 % of the memory that Node allows b');
  });

  it("warns before a host's space, or a member's share of it, runs out", () => {
    expect(checkSpace(19, 19) + checkSpace(23, 1)).to.equal('');
    expect(checkSpace(20, 20)).to.include('room for only 4 MB more');
    expect(checkSpace(24, 24)).to.include('has used up their share');
    expect(checkSpace(24, 1)).to.include('24 MB of 30 MB').and.include('podStorage.size');
    // A share always has room for the largest pod.
    expect(checkSpace(20, 20, 30e6)).to.equal('');
  });
});
