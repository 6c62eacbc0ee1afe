import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { POD_WRITE } from '../../../core/schema/kinds.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { podScenario } from '../support/pod-scenario.ts';

describe('simulated transfers that outlast the timeout for a silent host', () => {
  it('R5.2-5: a write that takes 4 s to each host is sent to one primary, and succeeds', () => {
    const base = podScenario({ sizeBytes: 4_000_000, readsPpm: 0 });
    const nodes = base.nodes.map((node) => ({ ...node, bandwidthBytesPerSecond: 1_000_000 }));
    const attempts = new Set<number>();
    const simulation = simulate(
      { ...base, nodes },
      {
        watchers: [
          {
            onSent({ nowUs }, { kind, from, attempt }) {
              if (kind === POD_WRITE && from < nodes.length && nowUs > 15 * SECOND_US) attempts.add(attempt);
            },
          },
        ],
      },
    );
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    expect([...attempts]).to.deep.equal([1]);
    expect(simulation.world.podOwners.requests.map(({ code }) => code)).to.include(OK);
  });
});
