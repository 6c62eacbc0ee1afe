import { expect } from 'chai';
import type { ClusterView } from '../../../live/ops/cluster-view.ts';
import { findRemovalSteps } from '../../../live/ops/removal-steps.ts';
import { LosingAssembly } from '../../core/governance/log/lost-validators.ts';

/** Returns the step before a vote on a node without a log. The other members report logs of these lengths. */
function adviceBeside(...lengths: number[]): string {
  const { rig } = new LosingAssembly(3);
  const members = [0, ...lengths].map((decisions, i) => ({
    name: `n${i + 1}`,
    types: ['gateway'],
    state: 'alive',
    report: { records: { decisions } },
  }));
  const view = {
    node: rig.node('n1'),
    now: { monoUs: 0 },
    members,
    applicants: [],
  } as unknown as ClusterView;
  return findRemovalSteps(view, null, 'DIR').beforeVote!.advice;
}

describe('the step before a removal, on a node without a decision log', () => {
  it('is a charter if no member has a log', () => {
    expect(adviceBeside(0, 0)).to.include('watershed cluster sign --approve charter');
  });

  it('is to wait if another member has one', () => {
    const advice = adviceBeside(0, 3);
    expect(advice).to.include('has not yet received the decision log that n3 has');
    expect(advice).not.to.include('--approve charter');
  });
});
