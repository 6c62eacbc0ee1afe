import { expect } from 'chai';
import type { LimitUsage } from '../../../live/node/pod-usage.ts';
import type { ClusterView } from '../../../live/ops/cluster-view.ts';
import { checkPodLimits } from '../../../live/ops/pod-limit-checks.ts';

function check(counts: LimitUsage['counts'], used: number, mostOfOneOwner: number, heapPercent = 0): string {
  const usage = { limits: [{ counts, most: 1_000, used, mostOfOneOwner }], awaitingUpgrade: [], heapPercent };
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

  it('warns of a host whose memory is too small for its files', () => {
    expect(check('living', 1, 1, 85)).to.include('85 % of the memory that Node allows b');
  });
});
