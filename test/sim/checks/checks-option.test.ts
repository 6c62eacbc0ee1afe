import { expect } from 'chai';
import { fileURLToPath } from 'node:url';
import { DISK } from '../../../core/kernel/peers.ts';
import { STORE } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import { withChecks } from '../../../sim/checks/suspensions.ts';
import { healthyForUs } from '../../../sim/invariants/fault-model/settled.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { simulate, Simulation } from '../../../sim/run/simulate.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { expectSameResults } from './checks-comparison.ts';
import { podScenario } from '../support/pod-scenario.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

const SECOND_US = 1_000_000;
const DAY_US = 86_400 * SECOND_US;

describe('checking only guarantees', () => {
  it('changes no digest, metric or table of a billing run with crashes, or of a run with pods', () => {
    expectSameResults(
      loadScenario(fileURLToPath(new URL('../../../scenarios/billed-once.yaml', import.meta.url))),
    );
    expectSameResults(podScenario());
  }).timeout(60_000);

  it('reports the setting, and lists only the invariants that ran', () => {
    const [all, fewer] = [{}, { checks: 'guarantees' as const }].map((options) =>
      simulate(tinyScenario(), options).summary(),
    );
    const tiersOf = ({ invariants }: typeof all) =>
      new Set(Object.values(invariants).map(({ tier }) => tier));
    expect([all.checks, fewer.checks]).to.deep.equal(['all', 'guarantees']);
    expect([...tiersOf(all)]).to.have.members(['guarantee', 'internal']);
    expect([...tiersOf(fewer)]).to.deep.equal(['guarantee']);
  });

  it('changes the scenario hash, which `all` restores', () => {
    const scenario = tinyScenario();
    const fewer = withChecks(scenario, 'guarantees');
    expect(hashScenario(fewer)).not.to.equal(hashScenario(scenario));
    expect(hashScenario(withChecks(fewer, 'all'))).to.equal(hashScenario(scenario));
  });

  it('rejects an unknown setting', () => {
    expect(() => simulate(tinyScenario(), { checks: 'none' as never })).to.throw(/'all' or 'guarantees'/);
  });

  it('still samples the health of nodes on every tick', () => {
    const simulation = new Simulation(tinyScenario({ workloads: [] }), { checks: 'guarantees' });
    const { world } = simulation;
    const [machine] = world.machines;
    for (let second = 1; second <= 8; second++) {
      machine.pauses = second === 5 ? 1 : 0;
      simulation.advance();
    }
    expect(healthyForUs(world, machine)).to.equal(3 * SECOND_US);
  });

  for (const [isExtended, verdict] of [
    [true, 'violated'],
    [false, 'pass'],
  ] as const)
    it(`gives ${verdict} if a host erases an expired pod whose retention was ${isExtended ? '' : 'not '}extended`, () => {
      const simulation = simulate(podScenario({ people: 1 }), { checks: 'guarantees' });
      const { world, checker } = simulation;
      const [pod] = world.podOwners.pods;
      const host = world.machines.find(({ disk }) => disk.records.has(`pod/${pod.id}`))!;
      const { terms } = pod.policies[0].document;
      const expired = {
        ...terms,
        policy: { ...terms.policy, retention: { maxDays: 1, legalHold: false } },
        sinceWallUs: WALL_EPOCH_US + world.nowUs - DAY_US - 2 * SECOND_US,
        version: isExtended ? terms.version - 1 : terms.version,
      };
      Object.assign(host.disk.records.get(`pod-law/${pod.id}`)!.podMetadata!, { policy: { terms: expired } });
      const body = { writes: [{ key: `pod/${pod.id}`, record: null }] };
      const invariant = checker.invariants.find(({ name }) => name === 'writes-survive')!;
      invariant.onSent!(world, testEnvelope({ kind: STORE, from: host.peer, to: DISK, body }));
      expect(simulation.verdict().verdict).to.equal(verdict);
      if (isExtended)
        expect(simulation.verdict().reasons[0]).to.match(/a later policy extends its retention/);
    });
});
