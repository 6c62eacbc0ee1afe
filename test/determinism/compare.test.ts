import { expect } from 'chai';
import { Digest } from '../../core/kernel/digest.ts';
import { compareRuns, type Comparison } from '../../sim/record/compare.ts';
import type { ResolvedFault, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { World, type Watcher } from '../../sim/world/world.ts';
import { faultyScenario } from './faulty-scenario.ts';
import { itLong } from '../support/long.ts';

const SECOND_US = 1_000_000;

/** Compares two runs, creating the second world with `change`. */
function compareWith(change: (scenario: ResolvedScenario, watcher: Watcher | null) => World): Comparison {
  let made = 0;
  return compareRuns(faultyScenario(), (scenario, watcher) =>
    made++ % 2 === 0 ? new World(scenario, watcher) : change(scenario, watcher),
  );
}

function withFault(fault: ResolvedFault): (scenario: ResolvedScenario, watcher: Watcher | null) => World {
  return (scenario, watcher) => new World({ ...scenario, faults: [...scenario.faults, fault] }, watcher);
}

describe('bisecting two runs that differ', function () {
  this.timeout(30_000);
  const onLinks = { from: ['germany'], to: ['us-east'], bothWays: false } as const;

  itLong('replays from the last equal window and names the diverging event', () => {
    const atUs = 52_400_000;
    const { isEqual, parting, replayed, events, digests } = compareWith(
      withFault({ kind: 'cut', atUs, untilUs: 56 * SECOND_US, ...onLinks }),
    );
    expect(isEqual).to.equal(false);
    expect(digests[0]).not.to.equal(digests[1]);
    const [, time] = /^event \d+, (\d+) µs: /.exec(parting!)!;
    expect(Number(time)).to.be.within(atUs, 56 * SECOND_US);
    expect(parting).to.match(/\n {2}in the other run: event \d+/);
    expect(replayed).to.be.within(1, events / 5);
  });

  itLong('names the first input in which two full logs differ', () => {
    const fault: ResolvedFault = { kind: 'cut', atUs: 41_300_000, untilUs: 45 * SECOND_US, ...onLinks };
    const scenario = faultyScenario();
    const [left, right] = [scenario, { ...scenario, faults: [...scenario.faults, fault] }].map((one) => {
      const inputs: { event: number; what: string }[] = [];
      const world = new World(one, {
        onHandled: (at, { kind, from, to, n, attempt, body }, event) =>
          inputs.push({
            event,
            what: JSON.stringify([at.nowUs, kind, from, to, n, attempt, body]),
          }),
      });
      world.start();
      world.run(46 * SECOND_US);
      return inputs;
    });
    const first = left.findIndex(({ what }, i) => what !== right[i].what);
    const [timeUs] = JSON.parse(left[first].what) as [number];
    expect(timeUs).to.be.greaterThan(fault.atUs);
    const { parting } = compareWith(withFault(fault));
    expect(parting).to.match(new RegExp(`^event ${left[first].event}, ${timeUs} µs: `));
  });

  it('names the differing state field when a node’s inputs were equal', () => {
    class Spoilt extends World {
      override start(): void {
        super.start();
        const { node } = this.machines[3];
        node.refusals = node.refusals.with(0, 1);
      }
    }
    const { parting } = compareWith((scenario, watcher) => new Spoilt(scenario, watcher));
    expect(parting)
      .to.match(/^node state diverged before 10000000 µs/)
      .and.to.match(/refusals\[0\]: 0 ≠ 1/);
  });

  it('reports outside randomness when a replay does not reproduce the difference', () => {
    let runs = 0;
    class Moody extends World {
      override run(untilUs: number): void {
        super.run(untilUs);
        // Corrupt the digest once, in the second window of the second world, but not in the replay.
        if (runs++ !== 3) return;
        const [machine] = this.machines;
        machine.keepChain(machine.copyChain(new Digest()).word(1));
      }
    }
    const finding = compareRuns(faultyScenario(), (scenario, watcher) => new Moody(scenario, watcher));
    expect(finding.isEqual).to.equal(false);
    expect(finding.parting).to.match(/randomness from outside/);
  });
});
