import { expect } from 'chai';
import type { NodeType } from '../../../core/schema/manifest.ts';
import type { MemberView } from '../../../live/ops/cluster-view.ts';
import { findMissingPaths } from '../../../live/ops/missing-paths.ts';
import { checkPaths } from '../../../live/ops/path-checks.ts';

describe('missing paths in the status', () => {
  it('need a lasting failure, and another end that runs and does not contradict it', () => {
    const count = (isLasting: boolean, state: MemberView['state'], missedByOther?: string[]): number =>
      findMissingPaths(
        [
          { id: 'b', state, unreached: missedByOther?.map((id) => ({ id, isLasting: false })) },
          { id: 'a', state: 'alive', unreached: [{ id: 'b', isLasting }] },
        ],
        ({ unreached }) => unreached,
      ).length;
    expect(count(true, 'suspect', ['a']), 'confirmed').to.equal(1);
    expect(count(true, 'alive'), 'no report').to.equal(1);
    expect(count(false, 'alive', ['a']), 'one lost probe').to.equal(0);
    expect(count(true, 'alive', []), 'just restarted').to.equal(0);
    expect(count(true, 'dead'), 'stopped').to.equal(0);
  });

  it('are problems only if the roles need them', () => {
    const member = (role: NodeType) => ({ name: role, types: [role], address: 'none' }) as MemberView;
    const check = (left: NodeType, right: NodeType) => [
      ...checkPaths({ missingPaths: [[member(left), member(right)]] }),
    ];
    expect(check('compute', 'compute')).to.deep.equal([]);
    expect(check('compute', 'gateway')[0]!.message).to.include("serve members' requests");
  });
});
