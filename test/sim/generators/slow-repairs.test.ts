import { expect } from 'chai';
import { drawSlowRepairs } from '../../../sim/generators/faults/slow-repairs.ts';
import { swarmOf } from '../../../sim/generators/independent.ts';
import { FAULTABLE_MESSAGES } from '../../../sim/scenario/faults/faultable-messages.ts';
import { podScenario } from '../support/pod-scenario.ts';

describe('slow repairs', () => {
  it('sometimes hold back one kind of message to a node from the moment of its return', () => {
    const scenario = podScenario();
    const nodes = ['france/host-1'];
    const holds = Array.from({ length: 60 }, (_, seed) =>
      drawSlowRepairs(scenario, swarmOf(scenario), seed, [
        { kind: 'wipe', atUs: 10e6, untilUs: 12e6, nodes },
        { kind: 'crash', atUs: 20e6, untilUs: null, nodes },
      ]),
    ).flat();
    expect(holds.length).to.be.within(30, 55);
    for (const hold of holds) expect(hold).to.deep.include({ kind: 'hold', atUs: 12e6, to: nodes });
    const kinds = holds.flatMap((hold) => ('only' in hold ? (hold.only ?? []) : []));
    expect(kinds).to.have.length(holds.length).and.to.include('REPLICATE/pod-chunk');
    expect(FAULTABLE_MESSAGES).to.include.members(kinds);
  });
});
