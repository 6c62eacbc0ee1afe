import { expect } from 'chai';
import type { Node } from '../../../../core/node/node-state.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT } from '../stage.ts';

/** Makes a field ignore all writes. */
function freeze(state: object, field: string, value: unknown): void {
  Object.defineProperty(state, field, { get: () => value, set: () => {} });
}

const CASES: [failure: string, node: number, corrupt: (node: Node) => unknown][] = [
  [
    'the count of retries in flight is wrong',
    FRANCE_FRONT,
    ({ gateway }) => gateway!.searcher.retriesInFlight++,
  ],
  ['the size of the directory is wrong', FRANCE_FRONT, ({ index }) => index!.directory.size++],
  ['a live index node is not listed', FRANCE_COMPUTE, ({ membership }) => membership!.indexNodes.pop()],
  ['running jobs are miscounted', FRANCE_COMPUTE, ({ compute }) => compute!.running++],
  ['the service time is wrong', FRANCE_COMPUTE, ({ compute }) => freeze(compute!.times[0], 'paceNs', 0)],
  [
    'a breaker is not reset',
    FRANCE_FRONT,
    ({ gateway }) => freeze(gateway!.searcher.targets.get(FRANCE_COMPUTE)!, 'failures', 1),
  ],
];

describe('assertions about counters and circuit breakers', () => {
  for (const [failure, node, corrupt] of CASES)
    it(`report that ${failure}`, () => {
      const simulation = new Simulation(tinyScenario({ faults: [] }));
      const { world, checker } = simulation;
      while (
        !world.users.requests.some(({ answer }) => answer?.servedBy === FRANCE_COMPUTE && answer.stage === 1)
      )
        simulation.advance();
      corrupt(world.machines[node].node);
      while (!simulation.isDone) simulation.advance();
      expect(
        checker.invariants.flatMap(({ breaches }) => breaches.map(({ what }) => what)).join(),
      ).to.include(failure);
    });
});
