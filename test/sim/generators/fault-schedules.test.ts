import { expect } from 'chai';
import fc from 'fast-check';
import { drawKinds, DRAWN_KINDS, drawRoles, schedulesOver } from '../../../sim/generators/independent.ts';
import {
  drawFaultSchedule,
  underSchedule,
  type MaliciousRole,
} from '../../../sim/generators/fault-schedule.ts';
import { drawAbsence } from '../../../sim/generators/membership/absences.ts';
import { STREAM_KEYS } from '../../../sim/generators/base/random-streams.ts';
import { MALICIOUS_ROLES } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import { runSeed, runUnder } from '../../../sim/fuzz/fuzz.ts';
import { arbitraries } from '../../../sim/fuzz/property/arbitraries.ts';
import { checkProperty } from '../../../sim/fuzz/property/property.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { tinyScenario, tinyAgents } from '../support/tiny-scenario.ts';
import { drawHabits } from '../../../sim/generators/workload/habits.ts';
import { drawExtraPods } from '../../../sim/generators/pods/extra-pods.ts';
import { drawTargetedPodFaults } from '../../../sim/generators/pods/targeted-faults.ts';
import { findPolicyError } from '../../../core/schema/location-policy.ts';
import { podScenario } from '../support/pod-scenario.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { itLong } from '../../support/long.ts';

const SEEDS = Array.from({ length: 200 }, (_, i) => i + 1);

describe('the nemesis', () => {
  it('generates fault schedules that are repeatable and vary by seed', () => {
    const schedules = SEEDS.map((seed) => JSON.stringify(drawFaultSchedule(tinyScenario(), seed)));
    expect(SEEDS.map((seed) => JSON.stringify(drawFaultSchedule(tinyScenario(), seed)))).to.deep.equal(
      schedules,
    );
    expect(new Set(schedules).size).to.be.greaterThan(150);
  });

  it('starts every generated fault before the recovery phase, whether or not the scenario sets its time', () => {
    const recovery = { fromUs: 12_000_000, withinUs: 30_000_000, clusters: null, settled: null };
    const shipped = ['own-data', 'billed-once', 'split-decision'].map((name) =>
      loadScenario(`scenarios/${name}.yaml`),
    );
    for (const scenario of [...shipped, tinyScenario({ calm: recovery })])
      for (const seed of SEEDS.slice(0, 40)) {
        const schedule = drawFaultSchedule(scenario, seed);
        const { faults } = underSchedule({ ...scenario, seed }, schedule);
        const dropped = schedule.faults.filter(
          ({ kind, atUs }) => !faults.some((one) => one.kind === kind && one.atUs === atUs),
        );
        expect(dropped, `${scenario.name}, seed ${seed}`).to.deep.equal([]);
      }
  });

  it('uses a distinct random stream for each part of a schedule', () => {
    const numbers = Object.values(STREAM_KEYS);
    expect(new Set(numbers).size).to.equal(numbers.length);
  });

  it('enables about half of the fault kinds per run, and every kind in some runs', () => {
    const drawn = SEEDS.map((seed) => drawKinds(seed));
    const mean = drawn.reduce((sum, kinds) => sum + kinds.length, 0) / drawn.length;
    expect(mean / DRAWN_KINDS.length).to.be.within(0.4, 0.6);
    for (const kind of DRAWN_KINDS) {
      const runs = drawn.filter((kinds) => kinds.includes(kind)).length;
      expect(runs, kind).to.be.within(60, 140);
    }
    const roles = SEEDS.flatMap((seed) => drawRoles(seed));
    expect(roles.length / SEEDS.length / MALICIOUS_ROLES.length).to.be.within(0.4, 0.6);
  });

  it('gives each node at most one clock fault, within the assumed skew bound', () => {
    for (const { faults } of fc.sample(schedulesOver(tinyScenario(), ['clock']), { seed: 3, numRuns: 100 })) {
      const affected = faults.flatMap((fault) => (fault.kind === 'clock' ? fault.nodes : []));
      expect(new Set(affected).size).to.equal(affected.length);
      for (const fault of faults) {
        if (fault.kind !== 'clock') continue;
        expect(Math.abs(fault.offsetUs) + Math.abs(fault.stepUs)).to.be.at.most(15_000_000);
        expect(Math.abs(fault.driftPpm)).to.be.at.most(150);
      }
    }
  });

  it('restarts late joiners while they are away, and always has them rejoin', () => {
    const scenario = tinyScenario({ durationUs: 120e6 });
    const [newcomer] = scenario.nodes;
    const nodes = scenario.nodes.with(0, { ...newcomer, joinsUs: 10e6 });
    const span = { fromUs: 0, untilUs: 70e6 };
    const drawn = SEEDS.map((seed) => drawAbsence({ ...scenario, nodes }, span, seed));
    const absences = drawn.filter(({ faults }) => faults.length > 0);
    expect(absences.length / SEEDS.length).to.be.within(0.2, 0.5);
    expect(new Set(absences.map(({ orders }) => orders.length))).to.have.keys([2, 4]);
    for (const { orders, faults } of absences) {
      const times = orders.map(({ atUs }) => atUs);
      const [left, back] = times.slice(-2);
      expect(times).to.deep.equal(times.toSorted((one, other) => one - other));
      expect(orders.map(({ kind }) => kind).slice(-2)).to.deep.equal(['leave', 'join']);
      expect(faults[0].atUs).to.be.within(left + 1e6, back);
      expect(back).to.be.at.most(span.untilUs);
      if (orders.length === 2) expect(left).to.be.above(10e6);
    }
  });

  it('adds owners with valid policies and an extra host, only in scenarios with pods', () => {
    const beginning = { start: 'cold', durationUs: 60e6 } as const;
    const drawn = SEEDS.map((seed) => drawExtraPods(podScenario(), beginning, seed));
    const owners = drawn.flatMap((more) => more.owners ?? []);
    const hosts = drawn.flatMap((more) => more.host ?? []);
    expect(owners.length / SEEDS.length).to.be.within(0.55, 0.8);
    expect(hosts.length / SEEDS.length).to.be.within(0.45, 0.65);
    for (const { homeRegion, policies } of owners)
      for (const policy of policies) expect(findPolicyError(homeRegion, policy)).to.equal(null);
    expect(new Set(hosts.map(({ attestedTrust }) => attestedTrust))).to.have.keys([2, 3, 4]);
    for (const seed of SEEDS) expect(drawExtraPods(tinyScenario(), beginning, seed)).to.deep.equal({});
  });

  it('targets pods only once they are in use, and only if there are any', () => {
    const scenario = podScenario();
    const drawn = SEEDS.map((seed) => drawTargetedPodFaults(scenario, seed));
    expect(drawn.filter(({ faults }) => faults.length > 0).length / SEEDS.length).to.be.within(0.75, 0.92);
    const all = drawn.flatMap(({ faults, orders }) => [...faults, ...orders]);
    for (const { atUs } of all) expect(atUs).to.be.within(scenario.pods![0].fromUs, scenario.durationUs);
    expect(all.map(({ kind }) => kind)).to.include.members([
      'hold',
      'fullDisk',
      'deletePods',
      'takeReceipts',
    ]);
    for (const seed of SEEDS) expect(drawTargetedPodFaults(tinyScenario(), seed).faults).to.deep.equal([]);
  });

  it('gives agents the exact token budget for some of their steps, or one token less', () => {
    const scenario = tinyScenario({ agents: [tinyAgents()] });
    const budgets = SEEDS.flatMap((seed) => drawHabits(scenario, seed).agentHabits?.budgetTokens ?? []);
    expect(new Set(budgets)).to.have.keys([69, 70, 139, 140, 209, 210]);
  });

  it('exempts only the roles that are known to break a guarantee, and suspends no invariant', () => {
    const by = (as: MaliciousRole) =>
      underSchedule(tinyScenario(), {
        faults: [],
        malice: [{ node: 'us-east/compute', as, fromUs: 0, untilUs: null, sharePpm: 1, region: '' }],
      });
    for (const role of [
      'region-liar',
      'region-lying-host',
      'equivocating-index',
      'keeping-holder',
    ] as const) {
      expect(by(role).malice![0].isExempt, role).to.equal(true);
      expect(by(role).expectations.suspends, role).to.equal(undefined);
    }
    expect(by('forger').malice![0].isExempt).to.equal(undefined);
  });

  itLong('runs a seed to the same result twice, and every request ends', () => {
    // Long enough to finish jobs that started on a slowed accelerator.
    const scenario = tinyScenario({ durationUs: 90e6 });
    for (const seed of SEEDS.slice(0, 10)) {
      const result = runSeed(scenario, seed);
      expect(runSeed(scenario, seed)).to.deep.equal(result);
      expect(result.failure, `seed ${seed}: ${result.reasons.join('; ')}`).to.equal(null);
    }
  });

  it('reports a failed internal assertion as a violation', () => {
    const scenario = tinyScenario();
    const broken = { ...scenario, nodes: [...scenario.nodes, scenario.nodes[0]] };
    const { verdict, failure } = runUnder(broken, { faults: [], malice: [] });
    expect(verdict).to.equal('violated');
    expect(failure).to.match(/^assertion: no two names of a world /);
  });
});

describe('checkProperty', () => {
  it('does not throw if the property holds', () => {
    // Long enough for the last request to time out.
    checkProperty(tinyScenario({ durationUs: 90e6 }), ({ world }) => world.users.open === 0, { runs: 20 });
  });

  it('rejects arguments that would make it pass without checking', () => {
    expect(() => checkProperty(tinyScenario(), (async () => false) as never)).to.throw(/must not be async/);
    expect(() => checkProperty(tinyScenario(), () => false, { runs: 0 })).to.throw(/at least 1/);
    expect(() => checkProperty(tinyScenario(), () => true, { kinds: ['crashes' as never] })).to.throw(
      /unknown fault kind crashes/,
    );
  });

  itLong('reports the seed and a minimal fault schedule if the property fails', () => {
    const neverUnreachable = (): void =>
      checkProperty(
        tinyScenario(),
        ({ world }) => world.users.requests.every(({ code }) => ERROR_CODES[code] !== 'CLUSTER_UNREACHABLE'),
        { runs: 50, kinds: ['cut', 'pause', 'duplicate'] },
      );
    expect(neverUnreachable).to.throw(/tiny fails under seed \d+: the property is false/);
    expect(neverUnreachable).to.throw(/^ {2}\{"kind":"(cut|pause)"/m);
    try {
      neverUnreachable();
    } catch (error) {
      const faults = (error as Error).message.split('\n').filter((line) => line.startsWith('  {'));
      expect(faults).to.have.length(1);
    }
  });

  it('exposes fault schedules as arbitraries for custom properties', () => {
    const [schedule] = fc.sample(arbitraries.storms(tinyScenario(), ['crash']), { seed: 3, numRuns: 1 });
    expect(schedule.faults).to.have.length.greaterThan(0);
    for (const { kind } of schedule.faults) expect(kind).to.be.oneOf(['crash', 'restart']);
  });
});
