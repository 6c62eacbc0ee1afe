import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import { podScenario } from '../support/pod-scenario.ts';

describe('the recording of quarantined pod hosts', () => {
  it('lists a returning host until the last absent host has answered', () => {
    const crash = (node: string, untilUs: number) => ({
      kind: 'crash' as const,
      atUs: 15e6,
      untilUs,
      nodes: [node],
    });
    const scenario = podScenario(
      {},
      { faults: [crash('france/host-1', 25e6), crash('france/abroad', 45e6)] },
    );
    const frames: Frame[] = [];
    simulate(
      { ...scenario, parameters: { ...scenario.parameters, podAwayUs: 6e6 } },
      { reel: { frame: (frame) => frames.push(frame), story: () => undefined, fact: () => undefined } },
    );
    const namesAt = (timeUs: number) =>
      frames
        .findLast((frame) => frame.timeUs <= timeUs)!
        .quarantined?.map((node) => scenario.nodes[node].name);
    expect(namesAt(20e6)).to.equal(undefined);
    expect(namesAt(40e6)).to.deep.equal(['france/host-1']);
    expect(namesAt(Infinity)).to.equal(undefined);
  });
});
