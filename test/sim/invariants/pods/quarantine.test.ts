import { expect } from 'chai';
import type { PodHost } from '../../../../core/pods/base/state.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../../sim/scenario/faults/resolved-faults.ts';
import { drawPodAbsences } from '../../../../sim/generators/pods/long-absences.ts';
import { HOME, podScenario } from '../../support/pod-scenario.ts';

const SECOND_US = 1_000_000;
const HOSTS = ['host-1', 'host-2', 'host-3', 'abroad'].map((name) => `france/${name}`);

function crash(nodes: string[], untilSeconds: number): ResolvedFault {
  return { kind: 'crash', atUs: 15 * SECOND_US, untilUs: untilSeconds * SECOND_US, nodes };
}

/** Returns the violations of a run in which `sabotage` overrides the state of every pod host. */
function violationsOf(scenario: ReturnType<typeof podScenario>, sabotage: Partial<PodHost>): string {
  const simulation = new Simulation({
    ...scenario,
    parameters: { ...scenario.parameters, podAwayUs: 6 * SECOND_US },
  });
  while (!simulation.isDone) {
    for (const { node } of simulation.world.machines)
      for (const [name, value] of Object.entries(node.pods === null ? {} : sabotage))
        Object.defineProperty(node.pods, name, { get: () => value, set: () => undefined });
    simulation.advance();
  }
  return simulation.verdict().reasons.join('\n');
}

describe('pods-quarantined', () => {
  it('detects a host that serves before it has heard from all others', () => {
    const scenario = podScenario({}, { faults: [crash(HOSTS.slice(0, 3), 25), crash(HOSTS.slice(3), 45)] });
    expect(violationsOf(scenario, {})).to.equal('');
    expect(violationsOf(scenario, { isQuarantined: false })).to.match(/serves a pod after a long absence/);
  });

  it('detects a suspended host that serves before it has heard from all others', () => {
    const pause: ResolvedFault = {
      kind: 'pause',
      atUs: 15 * SECOND_US,
      untilUs: 25 * SECOND_US,
      nodes: HOSTS.slice(0, 3),
    };
    const scenario = podScenario({}, { faults: [pause, crash(HOSTS.slice(3), 45)] });
    expect(violationsOf(scenario, {})).to.equal('');
    expect(violationsOf(scenario, { isQuarantined: false })).to.match(/serves a pod after a long absence/);
  });

  it('detects a quarantine that never ends', () => {
    // Peer 0 is the gateway, which never sends metadata.
    expect(violationsOf(podScenario(), { isQuarantined: true, absent: [0], readyUs: 0 })).to.match(
      /stays in quarantine/,
    );
  });

  it('detects an erasure that only a clock jump caused', () => {
    const policies = [{ ...HOME, retention: { maxDays: 1, legalHold: false } }];
    const span = { atUs: 30 * SECOND_US, untilUs: 50 * SECOND_US, nodes: [HOSTS[0]] };
    const jump: ResolvedFault = { kind: 'clock', ...span, driftPpm: 0, offsetUs: 15 * SECOND_US, stepUs: 0 };
    const scenario = podScenario({ policies, ageUs: (86_400 - 45) * SECOND_US }, { faults: [jump] });
    expect(violationsOf(scenario, {})).to.equal('');
    expect(violationsOf(scenario, { unconfirmedUs: 0 })).to.match(/expired only by its own clock/);
  });

  it('is exercised by the fuzzer, which draws absences, clock jumps and releases', () => {
    const drawn = Array.from({ length: 100 }, (_, seed) => drawPodAbsences(podScenario(), seed));
    const kinds = drawn.flatMap(({ faults, orders }) => [...faults, ...orders].map(({ kind }) => kind));
    expect(kinds).to.include.members(['crash', 'restart', 'clock', 'deletePods', 'releasePods']);
    expect(drawn.filter(({ parameters }) => 'podAwayUs' in parameters).length).to.be.within(15, 40);
  });
});
