import { expect } from 'chai';
import fc from 'fast-check';
import { DRAWN_KINDS, schedulesOver } from '../../../sim/generators/independent.ts';
import { underSchedule, type MaliciousRole, type Storm } from '../../../sim/generators/fault-schedule.ts';
import { MALICIOUS_ROLES } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { World } from '../../../sim/world/world.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { podScenario, withPodUsers } from '../support/pod-scenario.ts';
import { load } from '../support/scenario-text.ts';
import { tinyAgents, tinyNode, tinyScenario } from '../support/tiny-scenario.ts';
import { describeLong } from '../../support/long.ts';

/**
 * Fault schedules sampled per fault kind and per role. With fewer, all might have no effect: for example, a
 * lying holder matters only during a download.
 */
const SCHEDULES = 60;

describeLong('random fault schedules', function () {
  this.timeout(120_000);

  /** Simulates each schedule. `inspect` checks the run and returns its affected count. */
  function expectTouch(
    scenario: ResolvedScenario,
    schedules: fc.Arbitrary<Storm>,
    inspect: (schedule: Storm, world: World) => number,
  ): void {
    let affected = 0;
    for (const schedule of fc.sample(schedules, { seed: 7, numRuns: SCHEDULES }))
      affected += inspect(schedule, simulate(underSchedule(scenario, schedule)).world);
    expect(affected).to.be.greaterThan(0);
  }

  for (const kind of DRAWN_KINDS) {
    it(`${kind}: fires inside the fault window and has an effect`, () => {
      const scenario = kind === 'damage' ? podScenario() : tinyScenario();
      expectTouch(scenario, schedulesOver(scenario, [kind], []), ({ malice: adversaries }, world) => {
        expect(adversaries).to.deep.equal([]);
        let touched = 0;
        for (const { fault, fired, affected } of world.faults.counts) {
          // Faults that show only at boot come with a restart, and a heal comes with a partition.
          expect(fault.kind).to.be.oneOf([kind, kind === 'heal' ? 'cut' : 'restart']);
          expect(fired).to.be.greaterThan(0);
          expect(fault.atUs).to.be.within(scenario.durationUs / 10, 0.6 * scenario.durationUs);
          if (fault.kind === kind) touched += affected;
        }
        return touched;
      });
    });
  }

  for (const role of MALICIOUS_ROLES) {
    it(`${role}: appears at most once per run and has an effect`, () => {
      const scenario = groundFor(role);
      expectTouch(scenario, schedulesOver(scenario, [], [role]), ({ faults, malice: adversaries }, world) => {
        expect(faults).to.deep.equal([]);
        expect(adversaries).to.have.length.of.at.most(1);
        for (const adversary of world.adversaries) expect(adversary.role.as).to.equal(role);
        return world.adversaries.reduce((sum, { affected }) => sum + affected, 0);
      });
    });
  }
});

/** Returns a scenario in which the role can have an effect. */
function groundFor(role: MaliciousRole): ResolvedScenario {
  if (role === 'lying-holder') return withMovingModel();
  if (role === 'keeping-holder') return podScenario({ deletesPpm: 300_000, fromUs: 5_000_000 });
  if (role === 'region-lying-host') return podScenario();
  if (role === 'consent-forger') return withPodUsers();
  if (['double-teller', 'document-forger', 'key-thief'].includes(role)) return load(DECISIONS);
  const base = tinyScenario({ agents: [tinyAgents()] });
  if (role !== 'address-borrower') return base;
  const newcomer = tinyNode('france/newcomer', 'france', 'eu/fr', ['compute'], ['a']);
  return { ...base, nodes: [...base.nodes, { ...newcomer, joinsUs: 10e6 }] };
}

/** Adds two French nodes that hold a model, and one that downloads it. */
function withMovingModel(): ResolvedScenario {
  const scenario = tinyScenario();
  const moves = {
    chunkBytes: 1e7,
    licence: '',
    purpose: '',
    regions: ['eu'],
    keptIn: [],
    versions: [{ sizeBytes: 2e9, slowPpm: 1_000_000, failsPpm: 0 }],
  };
  const rates = { requiredMemoryBytes: 8e9, readTokensPerSecond: 8_000, writeTokensPerSecond: 60 };
  const follower = (name: string) => ({
    ...tinyNode(name, 'france', 'eu/fr', ['compute']),
    wantedModels: ['m'],
  });
  const holders = ['first', 'second'].map((name) => ({
    ...follower(`france/${name}`),
    stockedModels: ['m'],
  }));
  return {
    ...scenario,
    models: [...scenario.models, { name: 'm', ...rates, moves }],
    nodes: [...scenario.nodes, ...holders, follower('france/newcomer')],
  };
}
