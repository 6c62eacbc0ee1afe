import { expect } from 'chai';
import type { Fact } from '../../../sim/record/frame.ts';
import { simulate } from '../../../sim/explore/simulate.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import { drawStorm } from '../../../sim/explore/generators/storm.ts';
import { loadScenario } from '../../../sim/explore/load.ts';
import type { ResolvedFault, ResolvedScenario, StartKind } from '../../../sim/scenario/resolved.ts';
import { SETTLING_US, World } from '../../../sim/world/world.ts';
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

  const seeds = Array.from({ length: 200 }, (_, i) => i + 1);

  it('is sampled for about half of the seeds, unless the scenario sets start', () => {
    const settled = seeds.filter((seed) => drawStorm(PILOT, seed).start === 'settled');
    expect(settled.length).to.be.within(70, 130);
    const cold: ResolvedScenario = { ...PILOT, start: 'cold' };
    expect(seeds.every((seed) => drawStorm(cold, seed).start === 'cold')).to.equal(true);
  });

  it('run setup shortens large scenarios but not short ones', () => {
    const nodes = Array.from({ length: 100 }, () => PILOT.nodes[0]);
    const large: ResolvedScenario = { ...PILOT, start: 'cold', nodes, durationUs: 1_200_000_000 };
    const lengths = seeds.map((seed) => drawStorm(large, seed).durationUs);
    expect(new Set(lengths)).to.deep.equal(new Set([40_000_000, 120_000_000, 300_000_000]));
    expect(lengths.filter((us) => us === 40_000_000).length).to.be.within(75, 125);
    expect(lengths.filter((us) => us === 300_000_000).length).to.be.within(18, 50);
    const short: ResolvedScenario = { ...PILOT, start: 'cold', durationUs: 30_000_000 };
    expect(seeds.every((seed) => drawStorm(short, seed).durationUs === 30_000_000)).to.equal(true);
  });
});
