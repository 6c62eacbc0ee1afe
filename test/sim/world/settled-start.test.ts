import { expect } from 'chai';
import type { Fact } from '../../../sim/record/frame.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { ResolvedFault, ResolvedScenario, StartKind } from '../../../sim/scenario/resolved.ts';
import { SETTLING_US } from '../../../sim/world/event-loop.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

const PILOT = loadScenario(new URL('../../../scenarios/pilot-three-clusters.yaml', import.meta.url).pathname);

/** Returns a node's phase and its known members, sessions and clusters. */
function known({ node: { phase, membership, index, bridge } }: Machine) {
  const table = membership?.table;
  const rows = Array.from({ length: table?.count ?? 0 }, (_, row) => row);
  return {
    phase,
    members: rows.map((row) => [table!.peerAt(row), table!.stateAt(row), table!.incarnationAt(row)]).sort(),
    listed: index?.directory.members().map(({ manifest }) => manifest.id),
    sessions: bridge?.sessions.sessions.map(({ peer, isUp, models }) => ({ peer, isUp, models })),
    clusters: [...(bridge?.directory.entries.keys() ?? [])].sort(),
  };
}

function worldAt(scenario: ResolvedScenario, start: StartKind, untilUs: number): World {
  const world = new World({ ...scenario, start });
  world.start();
  world.run(untilUs);
  return world;
}

describe('a settled start', () => {
  it('gives nodes at time 0 the view that they reach after a cold start', () => {
    const settled = worldAt(PILOT, 'settled', 0);
    const cold = worldAt({ ...PILOT, workloads: [] }, 'cold', SETTLING_US);
    expect(settled.machines.map(known)).to.deep.equal(cold.machines.map(known));
    expect(known(cold.machines[0]).members).to.have.length(3);
    expect(worldAt(PILOT, 'cold', 0).machines.map(known)).not.to.deep.equal(cold.machines.map(known));
  });

  it('has no requests or faults before time 0', () => {
    const restart: ResolvedFault = { kind: 'restart', nodes: ['france/compute'], atUs: 0 };
    const facts: Fact[] = [];
    const reel = { frame: () => {}, story: () => {}, fact: (fact: Fact) => facts.push(fact) };
    const scenario = { ...tinyScenario(), start: 'settled' } as const;
    const { world } = simulate({ ...scenario, faults: [restart] }, { reel });
    expect(world.faults.counts[0]).to.include({ fired: 1, affected: 1 });
    expect(world.users.requests.length).to.be.greaterThan(0);
    expect(Math.min(...world.users.requests.map(({ askedUs }) => askedUs))).to.be.at.least(0);
    expect(Math.min(...facts.map(({ timeUs }) => timeUs))).to.equal(0);
  });

  it('keeps the digest in checking mode, and differs from a cold start', () => {
    const scenario = { ...tinyScenario(), start: 'settled' } as const;
    const digest = simulate(scenario).world.digest();
    expect(simulate(scenario, { isChecking: true }).world.digest()).to.equal(digest);
    expect(simulate(tinyScenario()).world.digest()).not.to.equal(digest);
  });
});
