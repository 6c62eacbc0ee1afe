import { expect } from 'chai';
import { certificateOf } from '../../../../core/membership/affiliation.ts';
import { unmetByBoards } from '../../../../sim/checks/unmet-boards.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

const SCENARIO = `
scenario: raised-threshold
duration: 40s
boards: true
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france:
    region: eu/fr
    operators: { count: 2, threshold: 1 }
    nodes: { index: 2 }
    governance:
      ballot: 2s
      tracks: { membership: { timelock: 2s } }
      proposals: [{ at: 12s, name: both, threshold: 2, for: [1, 2] }]
`;

describe('the recovery condition on renewed admissions', () => {
  it('expects a node to adopt a later renewal only if it meets the threshold at its date', () => {
    const { world } = simulate(loadScenarioText(SCENARIO, 'raised-threshold.yaml'));
    const [machine] = world.machines;
    const { batches } = world.boards!.replicas[machine.index].board;
    const { fromWallUs, untilWallUs } = certificateOf(machine.node)!;
    const { terms, endorsements } = [...batches.values()].find(
      (one) => one.endorsements.length === 2 && one.terms.admissions.length === 2,
    )!;
    const unmetWith = (signatures: number): string[] => {
      batches.set('later', {
        terms: { ...terms, fromWallUs: fromWallUs + 1, untilWallUs: untilWallUs + 1 },
        endorsements: endorsements.slice(0, signatures),
        isComplete: true,
      });
      return unmetByBoards(world, [machine]);
    };
    expect(unmetWith(1)).to.deep.equal([]);
    expect(unmetWith(2).join()).to.contain('france/index-1 has not replaced its admission');
  });
});
