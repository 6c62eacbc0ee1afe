import { expect } from 'chai';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Checkpoint } from '../../sim/world/checkpoint.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { World, type Watcher } from '../../sim/world/world.ts';
import { BRIEF_CUT_US, briefQuickstart } from './brief-quickstart.ts';
import { fingerprintOf } from './fingerprint.ts';
import { outcomesOf } from './outcomes.ts';
import { faultyScenario } from './faulty-scenario.ts';
import { itLong } from '../support/long.ts';

const SECOND_US = 1_000_000;

function begin(scenario: ResolvedScenario, watcher: Watcher | null = null, isChecking = false): World {
  const world = new World(scenario, watcher, isChecking);
  world.start();
  return world;
}

/** Runs a scenario with periodic checkpoints, and returns them with the final world. */
function runWithCheckpoints(
  scenario: ResolvedScenario,
  everySeconds: number,
  isChecking = false,
): { world: World; checkpoints: Checkpoint[] } {
  const world = begin(scenario, null, isChecking);
  const checkpoints = [world.checkpoint()];
  for (let atUs = everySeconds * SECOND_US; atUs < scenario.durationUs; atUs += everySeconds * SECOND_US) {
    world.run(atUs);
    checkpoints.push(world.checkpoint());
  }
  world.run(scenario.durationUs);
  return { world, checkpoints };
}

function finish(world: World): World {
  world.run(world.scenario.durationUs);
  return world;
}

class Log implements Watcher {
  readonly lines: string[] = [];

  onHandled(world: World, { kind, from, to, n }: Envelope, event: number, cause: number): void {
    this.lines.push(`${world.nowUs}: ${event} by ${cause}: ${kind} from ${from} to ${to}, ${n}`);
  }
}

describe('a checkpoint', function () {
  this.timeout(60_000);

  itLong('resumes to the same result as the original run, at any point of a fault schedule', () => {
    const { world, checkpoints } = runWithCheckpoints(faultyScenario(), 13);
    const straight = finish(begin(faultyScenario()));
    expect(world.windows, 'taking checkpoints does not affect the run').to.deep.equal(straight.windows);
    expect(checkpoints).to.have.length(5);
    for (const checkpoint of checkpoints) {
      const restored = finish(World.restore(checkpoint));
      expect(restored.digest(), `from ${checkpoint.nowUs} µs`).to.equal(straight.digest());
      expect(restored.windows).to.deep.equal(straight.windows);
      expect(restored.events).to.equal(straight.events);
      expect(outcomesOf([restored])).to.deep.equal(outcomesOf([straight]));
    }
  });

  itLong('resumes to the same digest with self-checks enabled', () => {
    const { world, checkpoints } = runWithCheckpoints(faultyScenario({ seed: 2 }), 30, true);
    expect(world.digest()).to.equal(finish(begin(faultyScenario({ seed: 2 }))).digest());
    for (const checkpoint of checkpoints) {
      expect(finish(World.restore(checkpoint)).digest()).to.equal(world.digest());
    }
  });

  itLong('preserves pending event-triggered faults and their event counts', () => {
    const after = { event: 'node.down', of: [], nth: 3, delayUs: 400_000, forUs: 2 * SECOND_US };
    const late = { kind: 'crash', nodes: ['germany/front-2'], atUs: 0, untilUs: null, after } as const;
    const schedule = faultyScenario();
    const { world, checkpoints } = runWithCheckpoints(
      { ...schedule, faults: [...schedule.faults, late] },
      20,
    );
    expect(world.faults.counts.at(-1)).to.include({ fired: 1, affected: 1 });
    for (const checkpoint of checkpoints) {
      const restored = finish(World.restore(checkpoint));
      expect(restored.digest()).to.equal(world.digest());
      expect(outcomesOf([restored])).to.deep.equal(outcomesOf([world]));
    }
  });

  itLong('resumes to the quickstart’s digest when taken during the partition', () => {
    const world = begin(briefQuickstart());
    world.run(BRIEF_CUT_US + 10 * SECOND_US);
    const restored = World.restore(world.checkpoint());
    expect(finish(restored).digest()).to.equal(finish(world).digest());
  });

  itLong('can be taken of a run that was itself restored', () => {
    const world = begin(faultyScenario());
    world.run(13 * SECOND_US);
    const second = World.restore(world.checkpoint());
    second.run(23 * SECOND_US);
    const third = World.restore(second.checkpoint());
    expect(finish(third).digest()).to.equal(finish(world).digest());
  });

  it('replays the same events and causes to a new watcher, without calling the original one', () => {
    const log = new Log();
    const later = new Log();
    const world = begin(faultyScenario(), log);
    world.run(30 * SECOND_US);
    const checkpoint = world.checkpoint();
    const seen = log.lines.length;
    finish(World.restore(checkpoint, later));
    expect(log.lines).to.have.length(seen);
    finish(world);
    expect(later.lines.length).to.be.greaterThan(1_000);
    expect(later.lines).to.deep.equal(log.lines.slice(seen));
  });

  it('isolates forks, so a crash in one affects neither the run, the checkpoint nor another fork', () => {
    const world = begin(faultyScenario());
    world.run(19 * SECOND_US);
    const checkpoint = world.checkpoint();
    const before = [fingerprintOf(world), fingerprintOf(checkpoint)];
    const affected = World.restore(checkpoint);
    affected.stepper.crash(affected.machines[0]);
    finish(affected);
    expect([fingerprintOf(world), fingerprintOf(checkpoint)]).to.deep.equal(before);
    const unharmed = finish(World.restore(checkpoint));
    expect(unharmed.digest()).to.equal(finish(world).digest());
    expect(affected.digest()).not.to.equal(world.digest());
    expect(fingerprintOf(checkpoint)).to.equal(before[1]);
  });

  it('throws if the world holds a function, whose state cannot be copied', () => {
    const world = begin(faultyScenario());
    Object.assign(world.users, { drawDemand: () => 1 });
    expect(() => world.checkpoint()).to.throw('a checkpoint holds no function');
  });
});
