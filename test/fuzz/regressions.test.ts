import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import type { runUnder } from '../../sim/fuzz/fuzz.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { decisionsOf } from '../../sim/invariants/governance/decision-logs.ts';
import { bundleSources, OUTDATED_PATCH } from '../mutation/bug-runner.ts';
import { combineBugs } from '../mutation/schemata.ts';
import { createScratch } from '../mutation/scratch.ts';
import { ROOT } from '../support/repository.ts';
import { REGRESSIONS, RESTORED_BUGS } from './stored-schedules.ts';

const STALE = 'the schedule no longer exposes its bug; replace it with a direct test or a new schedule';

describe('fault schedules that once exposed a bug', function () {
  this.timeout(120_000);
  /** A copy of the simulator in which `globalThis.activeBug` restores one bug. */
  let simulator: { runUnder: typeof runUnder };

  before(async () => {
    const outfile = join(createScratch(), 'simulator.mjs');
    await bundleSources('sim/fuzz/fuzz.ts', outfile, combineBugs(RESTORED_BUGS));
    simulator = (await import(pathToFileURL(outfile).href)) as typeof simulator;
  });

  afterEach(() => {
    Reflect.deleteProperty(globalThis, 'activeBug');
  });

  for (const { about, bug, mark, file, seed, storm } of REGRESSIONS) {
    it(`pass: ${about}`, () => {
      const scenario = { ...loadScenario(join(ROOT, 'scenarios', file)), seed };
      const fixed = simulator.runUnder(scenario, storm);
      expect(fixed.failure, fixed.reasons.join('\n')).to.equal(null);
      if (mark !== undefined) expect(fixed.marks, STALE).to.include(mark);
      if (bug === undefined) return;
      Object.assign(globalThis, { activeBug: about });
      const broken = simulator.runUnder(scenario, storm);
      expect(broken.failure, STALE).not.to.equal(null);
      expect(broken.reasons[0], 'the patch is outdated').not.to.match(OUTDATED_PATCH);
    });
  }
});

describe('decision chains that fork during a partition', () => {
  it('R8.2-5: converge on one chain after the partition heals, even if they are equally long', () => {
    const simulation = simulate(
      loadScenario(fileURLToPath(new URL('./decided-twice.yaml', import.meta.url))),
    );
    // One of the two decisions is discarded, and the verdict reports that and nothing else.
    const { verdict, reasons } = simulation.verdict();
    expect([verdict, reasons.length]).to.deep.equal(['vacuous', 1]);
    expect(reasons[0]).to.match(/proposal-2 .* lost with a fork/);
    const heads = simulation.world.machines.map((machine) => decisionsOf(machine)!.archive.chain.head);
    expect(new Set(heads).size).to.equal(1);
  });
});

describe('scenarios that once exposed a bug in the core or a checker', () => {
  for (const name of [
    'crossed-twice',
    'drawn-twice',
    'rate-used-up',
    'refused-late',
    'signed-at-removed',
    'test-waits',
  ])
    it(`pass: ${name}`, () => {
      const simulation = simulate(loadScenario(fileURLToPath(new URL(`./${name}.yaml`, import.meta.url))));
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    });
});
