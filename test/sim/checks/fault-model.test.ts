import { expect } from 'chai';
import fc from 'fast-check';
import { STORE } from '../../../core/schema/kinds.ts';
import { keepWithinModel } from '../../../sim/generators/faults/within-model.ts';
import { healthyForUs, isSettled, isSteady } from '../../../sim/invariants/fault-model/settled.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../sim/scenario/faults/resolved-faults.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import type { Watcher } from '../../../sim/world/watcher.ts';
import { podScenario } from '../support/pod-scenario.ts';
import { testSeed } from '../../support/seeds.ts';
import { withChecks } from '../../../sim/checks/suspensions.ts';
import { presentTimes } from '../../../sim/invariants/fault-model/written-rulings.ts';

const S = 1_000_000;
const HOSTS = ['host-1', 'host-2', 'host-3', 'abroad'].map((name) => `france/${name}`);

const wipe = (atS: number, ...hosts: number[]): ResolvedFault => ({
  kind: 'wipe',
  atUs: atS * S,
  untilUs: (atS + 1) * S,
  nodes: hosts.map((i) => HOSTS[i]),
});
const UPLINK = { atUs: S, untilUs: null, from: [HOSTS[2]], to: ['france'], bothWays: true };
const HOME = [
  { kind: 'delay', ...UPLINK, addUs: 75_000 },
  { kind: 'bandwidth', ...UPLINK, bytesPerSecond: 625_000, queueBytes: 5_000_000 },
] as const satisfies ResolvedFault[];
const run = (faults: ResolvedFault[], seconds = 60) =>
  simulate(podScenario({}, { faults, durationUs: seconds * S }));
const exceededBy = (faults: ResolvedFault[], seconds?: number): string[] =>
  run(faults, seconds).world.faultModel.excesses.map(({ limit }) => limit);

describe('the fault model', () => {
  it('includes one lost disk, and another after the time for repair', () => {
    const summary = run([wipe(20, 0), wipe(100, 1)], 110).summary();
    expect([summary.verdict, summary.beyondModel, summary.warnings]).to.deep.equal([
      'pass',
      undefined,
      undefined,
    ]);
  });

  it('does not count on a surplus replica that was dropped just before all others were damaged', () => {
    const crash: ResolvedFault = { kind: 'crash', atUs: 3 * S, untilUs: 30 * S, nodes: [HOSTS[0]] };
    const scenario = podScenario({ untilUs: 25 * S }, { faults: [crash], durationUs: 60 * S });
    const parameters = { ...scenario.parameters, podCopies: 2 };
    let droppedUs = Infinity;
    const watcher: Watcher = {
      onSent({ nowUs }, envelope) {
        if (envelope.kind !== STORE || nowUs < 30 * S) return;
        if (envelope.body.writes.some(({ key, record }) => key.startsWith('pod/') && !record?.pod))
          droppedUs = Math.min(droppedUs, nowUs);
      },
    };
    simulate({ ...scenario, parameters }, { watchers: [watcher] });
    expect(droppedUs).to.be.below(Infinity);
    const damage: ResolvedFault = {
      kind: 'damage',
      atUs: droppedUs + 20_000,
      nodes: HOSTS,
      chunksPpm: 1e6,
      keysPpm: 0,
    };
    const { verdict, reasons } = simulate({ ...scenario, parameters, faults: [crash, damage] }).summary();
    expect(verdict).to.equal('unknown');
    expect(reasons.join()).to.include('Lost beyond the fault model (writes-survive)');
  });

  it('includes one lost disk after a handover, unless no second host was eligible', () => {
    const afterLeaving = (...nodes: string[]) =>
      simulate(
        podScenario(
          { untilUs: 20 * S },
          { faults: [wipe(35, 2)], orders: [{ kind: 'leave', atUs: 25 * S, nodes }] },
        ),
      ).summary();
    const { verdict, beyondModel } = afterLeaving(HOSTS[0]);
    expect([verdict, beyondModel]).to.deep.equal(['pass', undefined]);
    expect(afterLeaving(HOSTS[0], HOSTS[1]).warnings!.join()).to.include('had no second host');
  });

  it('counts a loss as repaired when the disks show it, however much time has passed', () => {
    const pause: ResolvedFault = { kind: 'pause', atUs: 22 * S, untilUs: 101 * S, nodes: [HOSTS[0]] };
    expect(exceededBy([wipe(20, 0), pause, wipe(100, 1)], 110)).to.deep.equal(['pods']);
    expect(exceededBy([wipe(20, 0), wipe(45, 1)])).to.deep.equal([]);
  });

  it('reports a repair that never comes, also on a home connection', () => {
    const scenario = podScenario(
      { untilUs: 18 * S },
      { faults: [...HOME, wipe(20, 0)], durationUs: 100 * S },
    );
    const stopRepair: Watcher = {
      onStep({ nowUs }, { node: { pods } }) {
        if (pods !== null && nowUs > 20 * S) pods.unstoredBytes = 1e9;
      },
    };
    const reasonsOf = (...watchers: Watcher[]): string =>
      simulate(
        withChecks({ ...scenario, pods: [{ ...scenario.pods![0], sizeBytes: 100_000 }] }, 'guarantees'),
        { watchers },
      )
        .verdict()
        .reasons.join();
    expect(reasonsOf()).to.equal('');
    expect(reasonsOf(stopRepair)).to.match(/writes-survive: .* on 2 disks instead of 3/);
  });

  it('demands pod service beside a home connection or a failing accelerator, but not beside a worse link', () => {
    const steadyFor = (...faults: ResolvedFault[]): boolean[] => {
      const { world } = run(faults, 20);
      return (['pods', 'any'] as const).map((work) => isSteady(world, 0, world.nowUs, work));
    };
    const [delay, bandwidth] = HOME;
    const failing: ResolvedFault = { kind: 'outOfMemory', atUs: S, untilUs: null, nodes: [HOSTS[0]] };
    expect(steadyFor(delay, bandwidth)).to.deep.equal([true, false]);
    expect(steadyFor(failing)).to.deep.equal([true, false]);
    expect(steadyFor({ ...delay, addUs: 76_000 })).to.deep.equal([false, false]);
    expect(steadyFor({ ...bandwidth, queueBytes: 0 }), 'the queue overflows').to.deep.equal([false, false]);
  });

  it('gives a node one grace period after its clock was corrected', () => {
    const span = { atUs: 5 * S, untilUs: 45 * S, nodes: [HOSTS[0]] };
    const behind: ResolvedFault = { kind: 'clock', ...span, offsetUs: -3_800_000, stepUs: 0, driftPpm: 0 };
    const lagAt = (seconds: number): number => {
      const { world } = run([behind], seconds);
      const host = world.machines[1];
      return world.stepper.clockOf(host).wallUs - Math.min(...presentTimes(world, host));
    };
    expect([40, 46, 80].map(lagAt)).to.deep.equal([2 * S, 32 * S, 2 * S]);
  });

  it('includes a lost disk beside a forging host, unless it had the only honest replica', () => {
    const causesWith = (podCopies: number): string[] => {
      const forger = {
        node: HOSTS[0],
        as: 'document-forger',
        fromUs: 0,
        untilUs: null,
        sharePpm: 0,
        region: '',
      } as const;
      const scenario = podScenario(
        { people: 6, untilUs: 25 * S },
        { faults: [wipe(30, 1)], malice: [forger], durationUs: 35 * S },
      );
      const { world } = simulate({ ...scenario, parameters: { ...scenario.parameters, podCopies } });
      return world.faultModel.excesses.map(({ cause }) => cause);
    };
    expect(causesWith(3)).to.deep.equal([]);
    expect(causesWith(2).join()).to.include('had become Byzantine');
  });

  it('holds policies and revocations until every host has lost its disk', () => {
    expect(exceededBy([wipe(45, 0, 1, 2)])).to.deep.equal(['pods']);
    expect(exceededBy([wipe(45, 0, 1, 2, 3)])).to.deep.equal(['pods', 'policies', 'consents']);
  });

  it('cancels only the earlier promises of the cluster that lost the disks', () => {
    const { faultModel } = run([wipe(45, 0, 1)]).world;
    const promises = [{ by: 'france', atUs: 44 * S }, { by: 'france', atUs: 46 * S }, { by: 'us-east' }];
    expect(promises.map((one) => faultModel.isExceeded(['pods'], one))).to.deep.equal([true, false, false]);
  });

  it('allows clocks to differ by 30 seconds', () => {
    const clock = (offsetUs: number): ResolvedFault[] => [
      { kind: 'clock', atUs: 45 * S, untilUs: null, nodes: [HOSTS[0]], offsetUs, stepUs: 0, driftPpm: 0 },
    ];
    expect([exceededBy(clock(29 * S)), exceededBy(clock(40 * S))]).to.deep.equal([[], ['clocks']]);
  });

  it('tells a scenario beyond it which guarantees lapsed, and what was lost', () => {
    const { verdict, reasons, beyondModel, warnings } = run([wipe(45, 0, 1, 2)]).summary();
    expect(verdict).to.equal('unknown');
    expect(reasons.join('\n')).to.include('Lost beyond the fault model (writes-survive)');
    expect(beyondModel!.lapsed).to.include('writes-survive').and.not.include('pods-at-home');
    expect(beyondModel!.losses.filter(({ invariant }) => invariant === 'writes-survive')).to.have.length(2);
    expect(warnings![0]).to.match(
      /at 45.0 s, france\/host-1, .* lost data .* no longer applied .*writes-survive/,
    );
    expect(warnings!.join('\n')).to.match(/\(writes-survive\): pod .* no disk has it any more/);
  });

  it('counts the return of a deleted pod as a loss, once every record of the deletion is gone', () => {
    const scenario = loadScenario('scenarios/pods-at-home.yaml');
    const nodes = scenario.nodes.map(({ name }) => name);
    const faults: ResolvedFault[] = [{ kind: 'wipe', atUs: 40 * S, untilUs: 42 * S, nodes }];
    const { breaches, beyondModel } = simulate({ ...scenario, faults }).summary();
    expect(breaches).to.deep.equal([]);
    expect(beyondModel!.losses.map(({ invariant }) => invariant)).to.include('deletion-true');
  });

  it('is not exceeded by the losses that the injector keeps', () => {
    const losses = fc.tuple(fc.integer({ min: 12, max: 25 }), fc.subarray([0, 1, 2, 3], { minLength: 1 }));
    const property = fc.property(fc.array(losses, { minLength: 2, maxLength: 4 }), (drawn) => {
      const faults = drawn.map(([atS, hosts]) => wipe(atS, ...hosts));
      const kept = keepWithinModel(podScenario(), faults, faults);
      expect(kept).not.to.have.length(0);
      expect(exceededBy(kept, 30)).to.deep.equal([]);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 8 });
  });

  it('lets the injector keep scripted losses, and a later one after repair', () => {
    const faults = [wipe(10, 0, 1), wipe(20, 2), wipe(200, 2)];
    expect(keepWithinModel(podScenario(), faults, faults.slice(1))).to.deep.equal([faults[0], faults[2]]);
  });

  it('calls a cluster steady, but not settled, once a host has been off for a while', () => {
    const { world } = run([{ kind: 'crash', atUs: 10 * S, untilUs: null, nodes: [HOSTS[0]] }]);
    expect([isSteady(world, 0, 50 * S), isSteady(world, 0, 60 * S)]).to.deep.equal([false, true]);
    expect([isSettled(world, 0, 60 * S), isSettled(world, 1, 60 * S)]).to.deep.equal([false, true]);
  });

  it('gives a cluster time after a decision has taken effect', () => {
    const { world } = simulate({ ...loadScenario('scenarios/split-decision.yaml'), faults: [] });
    const { own } = world.writtenDecisions.heardBy(world.machines[0], 0);
    const decidedUs = own.at(-1)!.fromWallUs - WALL_EPOCH_US;
    expect([5, 15].map((afterS) => isSettled(world, 0, decidedUs + afterS * S))).to.deep.equal([false, true]);
  });

  it('regards a node as healthy during its own step, but not with a backlog', () => {
    const { world } = run([], 20);
    const [machine] = world.machines;
    machine.busyUntilUs = world.nowUs + 100;
    expect(healthyForUs(world, machine)).to.be.above(10 * S);
    machine.busyUntilUs = world.nowUs + S;
    expect(healthyForUs(world, machine)).to.equal(0);
  });
});
