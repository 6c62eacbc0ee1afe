import { expect } from 'chai';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { SLOW_REPAIR_US } from '../../../../sim/invariants/fault-model/limits.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../../sim/scenario/resolved.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { load, TOWN } from '../../support/scenario-text.ts';

const RETURN_US = 50_000_000;
const DURATION_US = 400_000_000;
const PUSHES = { atUs: 0, bothWays: false, only: ['REPLICATE/uses'], from: ['france/node-1'] };
/** The first gateway loses its disk before its records have left it. Its delayed messages then reach only one keeper. */
const FAULTS: ResolvedFault[] = [
  { kind: 'hold', ...PUSHES, to: ['france/node-2'], untilUs: RETURN_US },
  { kind: 'cut', ...PUSHES, to: ['france/node-3'], untilUs: 20_000_000 },
  { kind: 'wipe', nodes: ['france/node-1'], atUs: 15_000_000, untilUs: 20_000_000 },
];
const SCENARIO = `
scenario: late-records
duration: ${DURATION_US / 1e6}s
${TOWN}users: [{ in: france, people: 6, rate: 120/min, from: 1s, until: 10s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy: { lifeline: 100 }
calm: { at: 51s }
`;

function findViolationTimes(...watchers: Watcher[]): number[] {
  const { checker } = simulate(withChecks({ ...load(SCENARIO), faults: FAULTS }, 'guarantees'), { watchers });
  const { checked, breaches } = checker.invariants.find(({ name }) => name === 'bills-complete')!;
  expect(checked).to.be.above(0);
  return breaches.map(({ atUs }) => atUs);
}

describe('bills-complete, when a delayed message brings back records that every disk had lost', () => {
  it('accepts bills that lack them until anti-entropy has run', () => {
    expect(findViolationTimes()).to.deep.equal([]);
  });

  it('detects bills that still lack them when repair is due', () => {
    const stopAntiEntropy: Watcher = {
      onStep(_, { node: { features } }) {
        if (features.usage !== null) features.usage.nextRoundUs = 2 * DURATION_US;
      },
    };
    const [firstUs] = findViolationTimes(stopAntiEntropy);
    expect(firstUs).to.be.closeTo(RETURN_US + SLOW_REPAIR_US, 10_000_000);
  });
});
