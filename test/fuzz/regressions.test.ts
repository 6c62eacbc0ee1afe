import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { runUnder } from '../../sim/fuzz/fuzz.ts';
import type { Storm } from '../../sim/generators/fault-schedule.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { usersStopUs } from '../../sim/scenario/places/workload-context.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { decisionsOf } from '../../sim/invariants/governance/decision-logs.ts';
import { itLong } from '../support/long.ts';
import type { Mark } from '../../core/kernel/marks.ts';

/** A failure found by fuzzing. The fault schedule is stored, because a seed's schedule changes with the generator. */
interface Regression {
  readonly about: string;
  /** Path relative to `scenarios/`. */
  readonly file: string;
  /** Shortens the scenario to this duration. */
  readonly lastsUs?: number;
  /** If set, the case runs only under `npm run test:long`. */
  readonly isLong?: true;
  /** The coverage mark of the bug's situation. The case fails once its schedule no longer reaches it. */
  readonly mark?: Mark;
  readonly seed: number;
  readonly storm: Storm;
}

const REGRESSIONS = JSON.parse(
  readFileSync(new URL('./regressions.json', import.meta.url), 'utf8'),
) as Regression[];

function endAt(scenario: ResolvedScenario, durationUs: number): ResolvedScenario {
  const workloads = scenario.workloads.map((users) => {
    const untilUs = Math.min(users.untilUs, usersStopUs(durationUs, users.deadlineUs));
    return { ...users, untilUs };
  });
  return { ...scenario, durationUs, workloads };
}

describe('fault schedules that once exposed a bug', function () {
  this.timeout(120_000);

  for (const { about, file, lastsUs, isLong, mark, seed, storm } of REGRESSIONS) {
    (isLong ? itLong : it)(`pass: ${about}`, () => {
      const shipped = loadScenario(fileURLToPath(new URL(`../../scenarios/${file}`, import.meta.url)));
      const scenario = lastsUs === undefined ? shipped : endAt(shipped, lastsUs);
      const { failure, reasons, kinds, roles, marks } = runUnder({ ...scenario, seed }, storm);
      expect(failure, reasons.join('\n')).to.equal(null);
      expect(kinds.length + roles.length, 'at least one fault or adversary took effect').to.be.greaterThan(0);
      if (mark !== undefined) expect(marks, 'the marks that the run reached').to.include(mark);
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
  for (const name of ['crossed-twice', 'drawn-twice', 'rate-used-up', 'refused-late', 'test-waits'])
    itLong(`pass: ${name}`, () => {
      const simulation = simulate(loadScenario(fileURLToPath(new URL(`./${name}.yaml`, import.meta.url))));
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    });
});
