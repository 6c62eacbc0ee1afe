import { expect } from 'chai';
import { explainFailure } from '../../../../sim/fuzz/explanation/explanation.ts';
import { runAndExplain, runSeed } from '../../../../sim/fuzz/fuzz.ts';
import { findChecker } from '../../../../sim/checks/checker-first.ts';
import { AssertedInvariant } from '../../../../sim/invariants/asserted.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Watcher } from '../../../../sim/world/watcher.ts';
import { load, TOWN } from '../../support/scenario-text.ts';

const USERS =
  'users: [{ in: france, people: 3, from: 1s, rate: 1/s, deadline: 5s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]';
const town = (more: string) => load(`scenario: town\nduration: 40s${TOWN}${USERS}\n${more}`);
const NO_FAULTS = 'swarm: { most: 0, malice: 0, orders: 0 }';

describe('the explanation of a failure', () => {
  it("has a violation's event, and the named node's decisions and the faults up to it", () => {
    const scenario = town(
      'faults: [{ at: 1s, for: 30s, crash: france/node-3 }, { at: 25s, for: 1s, pause: france/node-1 }]',
    );
    const violator: Watcher = {
      onStep(world, machine) {
        if (world.nowUs <= 20e6 || machine.index !== 0) return;
        const invariant = findChecker(world.watcher)!.invariants.find(
          (one) => one instanceof AssertedInvariant,
        )!;
        invariant.record(world, machine, 'is wrong');
      },
    };
    const run = simulate(scenario, { watchers: [violator] });
    const [{ atUs, event }] = run.checker.breaches();
    const explanation = explainFailure(() => scenario, run.verdict().reasons[0], [violator])!;
    expect(explanation).to.deep.include({
      atUs,
      event,
      stopUs: 21e6,
      faults: [{ atUs: 1e6, untilUs: null, text: 'crash france/node-3' }],
    });
    const [{ name, activity }] = explanation.nodes;
    expect(name).to.equal('france/node-1');
    expect(activity.map(({ text }) => text).join()).to.include('declared dead france/node-3');
    expect(activity.at(-1)!.atUs).to.be.at.most(atUs);
  });

  it('has the time and the node of a stall', () => {
    // This crash is not in the fault schedule, so nothing ends or excuses it.
    const saboteur: Watcher = {
      onAnnounced({ machines: [, victim], stepper, nowUs }, event) {
        if (event === 'request.asked' && nowUs > 5e6 && victim.isUp) stepper.crash(victim);
      },
    };
    const scenario = town('calm: { at: 10s, within: 10s }\nexpect: { suspends: [final-audit] }');
    const guarded = {
      ...scenario,
      expectations: { ...scenario.expectations, checks: 'guarantees' as const },
    };
    const { verdict, reasons } = simulate(guarded, { watchers: [saboteur] }).verdict();
    expect(verdict, reasons[0]).to.equal('stalled');
    const { atUs, event, recoveryUs, nodes } = explainFailure(() => guarded, reasons[0], [saboteur])!;
    expect({ event, recoveryUs }).to.deep.equal({ event: null, recoveryUs: 10e6 });
    expect(atUs).to.be.above(20e6);
    expect(nodes[0]).to.include({ name: 'france/node-2', isNamed: true });
    expect(nodes[0].activity).not.to.deep.equal([]);
  });

  it('finds the refusal behind a failure that names no node', () => {
    const users = USERS.replace('a-v1 }', 'a-v1, minTrust: verified }');
    const nodes = TOWN.replace('count: 3, gpu', 'count: 3, trust: community, gpu');
    const scenario = load(
      `scenario: town\nduration: 20s${nodes}${users}\nexpect: { never: [TRUST_TOO_LOW] }`,
    );
    const explanation = explainFailure(() => scenario, simulate(scenario).verdict().reasons[0])!;
    expect(explanation.atUs).to.be.below(5e6);
    expect(explanation.nodes[0].activity.at(-1)!.text).to.match(
      /^request r\d: refused a client with TRUST_TOO_LOW: .+ \[[a-z-]+\]$/,
    );
  });

  it('has the time of an exception, and is absent if the failure does not recur', () => {
    const thrower: Watcher = {
      onStep({ nowUs }) {
        if (nowUs > 2e6) throw new Error('france/node-2 is broken');
      },
    };
    const { isAborted, atUs } = runAndExplain(town(NO_FAULTS), 1, [thrower]).explanation!;
    expect(isAborted).to.equal(true);
    expect(atUs).to.be.within(2e6, 4e6);
    expect(explainFailure(() => town(''), 'another failure', [thrower])).to.equal(null);
  });

  it('costs a passing seed no further step', () => {
    const [plain, explained] = [runSeed, runAndExplain].map((run) => {
      let steps = 0;
      run(town(NO_FAULTS), 1, [{ onStep: () => steps++ }]);
      return steps;
    });
    expect(explained).to.equal(plain);
  });
});
