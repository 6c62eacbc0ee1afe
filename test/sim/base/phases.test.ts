import { expect } from 'chai';
import { phaseAt, type Phase } from '../../../sim/base/phases.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { SECOND_US, at, instantFaultAt, runUntil, withFaults } from '../support/faulty-world.ts';

/** When each phase begins, in seconds. */
function phasesFor(faults: ResolvedFault[], seconds = 60): [Phase, number][] {
  const { world } = runUntil(withFaults(...faults), seconds);
  const changes: [Phase, number][] = [];
  for (let second = 0; second < seconds; second++) {
    const phase = phaseAt(world, second * SECOND_US);
    if (changes.at(-1)?.[0] !== phase) changes.push([phase, second]);
  }
  return changes;
}

const crashAfter = (event: string): ResolvedFault => ({
  kind: 'crash',
  nodes: ['france/compute'],
  atUs: 10 * SECOND_US,
  untilUs: null,
  after: { event, of: [], nth: 1, delayUs: 2 * SECOND_US, forUs: 5 * SECOND_US },
});

describe('the phases of a run', () => {
  it('are before, during, between and after its faults', () => {
    const pause: ResolvedFault = { kind: 'pause', ...at(10, 20) };
    const both = phasesFor([pause, { kind: 'pause', ...at(30, 35) }]);
    expect(both.map(([phase]) => phase)).to.deep.equal(['before', 'during', 'between', 'during', 'after']);
    expect(both.map(([, second]) => second)).to.deep.equal([0, 10, 20, 30, 35]);
    expect(phasesFor([])).to.deep.equal([['before', 0]]);
  });

  it('stay in during until a restarted node has recovered', () => {
    const restarted = phasesFor([{ kind: 'restart', ...instantFaultAt(20) }]);
    expect(restarted.map(([phase]) => phase)).to.deep.equal(['before', 'during', 'after']);
    expect(restarted[2][1]).to.be.within(21, 40);
  });

  it('use a triggered fault’s actual time, and ignore one that never fires', () => {
    const [, [during, from], [after, until]] = phasesFor([crashAfter('request.asked')]);
    expect([during, after]).to.deep.equal(['during', 'after']);
    expect(from).to.be.within(12, 17);
    expect(until).to.be.within(from + 5, from + 25);
    expect(phasesFor([crashAfter('fault.ended')])).to.deep.equal([['before', 0]]);
  });

  it('switch to after on a heal, but not while a fault is active', () => {
    const cut = { kind: 'cut', from: ['france'], to: ['us-east'], bothWays: true } as const;
    const healed: ResolvedFault = { kind: 'heal', atUs: 25 * SECOND_US };
    expect(phasesFor([{ ...cut, atUs: 20 * SECOND_US, untilUs: null }, healed])).to.deep.equal([
      ['before', 0],
      ['during', 20],
      ['after', 25],
    ]);
    expect(phasesFor([{ kind: 'pause', ...at(20) }]).at(-1)).to.deep.equal(['during', 20]);
  });
});
