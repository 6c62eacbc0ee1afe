import { expect } from 'chai';
import { CHANGES } from '../../../core/governance/documents/changes.ts';
import { drawAgendas } from '../../../sim/generators/governance/agendas.ts';
import { drawFork } from '../../../sim/generators/governance/forks.ts';
import { swarmOf } from '../../../sim/generators/independent.ts';
import { underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { decidingNodes, decisionsOf } from '../../../sim/invariants/governance/decision-logs.ts';

const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

function seededCopies(name: string, durationUs: number) {
  const scenario = loadScenario(`scenarios/${name}.yaml`);
  return SEEDS.map((seed) => ({ ...scenario, seed, durationUs }));
}

describe('governance generators', function () {
  this.timeout(120_000);

  for (const [title, loss, isForked] of [
    ['fork a decision log by losing synced writes', 'lostWrite', true],
    ['restore a sole validator without forking its log', 'restore', false],
  ] as const)
    it(`${title}, and all nodes end on one branch`, () => {
      const forkOf = (one: (typeof copies)[number]) => drawFork(one, swarmOf(one));
      const copies = seededCopies('neighbour-owes', 70e6);
      const scenario = copies.find((one) => forkOf(one)?.faults.some(({ kind }) => kind === loss))!;
      const simulation = simulate(underSchedule(scenario, { ...forkOf(scenario)!, malice: [] }));
      const { world, checker } = simulation;
      expect(simulation.verdictOfChecks().reasons).to.deep.equal([]);
      expect('decision-contested' in checker.witnesses(world)).to.equal(isForked);
      const heads = world.machines.flatMap((machine) => decisionsOf(machine)?.archive.chain.head ?? []);
      expect(new Set(heads).size).to.equal(1);
    });

  it('lead a council to change the protocol and release a model within a short run', () => {
    const scenario = seededCopies('protocol-change-waits', 45e6).find((one) => {
      const proposals = drawAgendas(one).deciding?.['council'].proposals ?? [];
      return proposals.some(({ changes }) => changes[0].what === 'release');
    })!;
    const simulation = simulate(
      underSchedule(scenario, { faults: [], malice: [], ...drawAgendas(scenario) }),
    );
    expect(simulation.verdict().reasons).to.deep.equal([]);
    const decided = decidingNodes(simulation.world).flatMap(({ held }) => held.archive.chain.effects);
    expect(decided.map(({ change }) => CHANGES[change.what])).to.include.members(['protocol', 'release']);
  });
});
