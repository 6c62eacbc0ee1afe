import { expect } from 'chai';
import { findBatchWarnings } from '../../../cli/cluster/batch-warnings.ts';
import { relationsOf } from '../../../core/board/relations.ts';
import { agendaAt } from '../../../core/board/renewal.ts';
import { ownTrust, VERIFIED } from '../../../core/trust/attestation.ts';
import { presentSinceWallUs } from '../../../core/trust/genesis.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import type { World } from '../../../sim/world/world.ts';

const QUICK = 'discussion: 0s, ballot: 3s, swing: 0s';

/** Runs a cluster named `coop`, and checks that the run passes. */
function run(cluster: string, rest: string): World {
  const text = `
scenario: routine
start: settled
include: [regions.yaml, models.yaml, machines.yaml]
clusters: { coop: { region: eu/fr, ${cluster.replaceAll('\n', ' ')} } }
${rest.replaceAll(/^ +/gm, '')}`;
  const simulation = simulate(loadScenarioText(text, 'routine.yaml'));
  expect(simulation.verdict().reasons).to.deep.equal([]);
  return simulation.world;
}

function find({ machines }: World, name: string): Machine {
  return machines.find(({ spec }) => spec.name === `coop/${name}`)!;
}

function levelOf(world: World, name: string): number {
  const machine = find(world, name);
  return ownTrust(machine.node, world.stepper.clockOf(machine));
}

describe('a cluster that its operators govern', () => {
  it('reports a setting whose timelock ends during a slow boot', () => {
    const world = run(
      `nodes: { gateway: 1, index: 1 },
       governance: { from: 5s, tracks: { policy: { ${QUICK}, timelock: 10s } },
         proposals: [{ at: 10s, name: more, track: policy, parameters: { retries: 4 }, for: [1] }] }`,
      `duration: 40s
       faults: [{ at: 17s, for: 10s, stalledDisk: coop/index-1 }, { at: 17s, restart: coop/index-1 }]`,
    );
    expect(find(world, 'index-1').node.config.parameters.retries).to.equal(4);
  });

  it('repeats an operator’s lapsed removal without another vote in between', () => {
    const removal = 'track: emergency, remove: 3, for: [1, 2, 3]';
    const world = run(
      `operators: { count: 3, threshold: 2 }, nodes: { gateway: 1, index: 2 },
       governance: { from: 1s, looks: 1s, tracks: { emergency: { ${QUICK}, lasts: 10s } },
         proposals: [{ at: 3s, name: first, ${removal} }, { at: 20s, name: again, ${removal} }] }`,
      'duration: 28s',
    );
    for (const { node } of world.machines) expect(node.config.genesis.operators).to.have.length(2);
  });

  it('gives a returning node the admission that it missed before the operators changed', () => {
    const world = run(
      `operators: { count: 3, threshold: 3 },
       nodes: { gateway: 1, index: 3, late: { like: index, joins: 3s } },
       governance: { from: 1s, ballot: 4s, proposals: [{ at: 12s, name: out, remove: 3, for: [1, 2, 3] }] }`,
      `duration: 40s
       boards: true
       faults: [{ at: 2s, for: 23s, crash: coop/index-3 }]`,
    );
    expect(new Set(world.boards!.replicas.map(({ board }) => board.complete.length)).size).to.equal(1);
  });

  it('has the operators in office admit a joining node, and supplies that admission', () => {
    const world = run(
      `operators: { count: 2, threshold: 1 },
       nodes: { gateway: 1, index: 1, late: { like: index, joins: 14s }, asked: { like: index, joins: 3s, approvedAfter: 1s } },
       governance: { from: 1s, ballot: 3s, proposals: [{ at: 6s, name: out, remove: 2, for: [1, 2] }] }`,
      `duration: 25s
       boards: false
       orders: [{ at: 1s, supplyDocuments: coop/index-1 }]`,
    );
    const { config, membership } = find(world, 'index-1').node;
    expect([config.admitted!.length, membership!.table.liveCount]).to.deep.equal([4, 4]);
    expect(find(world, 'late-1').node.affiliation!.certificate!.fromWallUs)
      .to.equal(presentSinceWallUs(config.genesis))
      .and.be.above(0);
  });

  it('reads an adopted tariff from a gateway whose clock is late', () => {
    const world = run(
      `nodes: { gateway: 1, index: 1 },
       economy: { fixed: 9EUR, tariffs: { fair: { from: 40s, fixed: 1EUR } } },
       governance: { from: 1s, tracks: { policy: { ${QUICK}, timelock: 22s } },
         proposals: [{ at: 10s, tariff: fair, for: [1] }] }`,
      `duration: 41s
       parameters: { billingMonth: 30s, billingDay: 10s }
       faults: [{ at: 20s, clock: { nodes: coop/gateway-1, step: -13s } }]`,
    );
    expect(world.payers.tariffsOf(0, world.operators.firstPeer)).to.have.length(2);
  });

  describe('under required audits', () => {
    const audited = (term: string): World =>
      run(
        `operators: { count: 1, threshold: 1, ${term} }, nodes: { gateway: 1, index: 1, pods: 1 },
         governance: { from: 1s, ballot: 3s,
           proposals: [{ at: 3s, name: audits, requireAudits: true, auditors: { coop/index-1: true }, for: [1] }] }`,
        'duration: 50s\nboards: true',
      );
    function warningIn({ boards }: World): string {
      const [{ machine, board }] = boards!.replicas;
      const agenda = agendaAt(machine.node, board);
      return findBatchWarnings(agenda, agenda.draftRenewal()).join();
    }

    it('postpones a renewal that warns of failing writes', () => {
      const world = audited('term: 3600s, renewBefore: 3560s');
      expect(warningIn(world)).to.match(/pods-1 will count as community.*all pod writes will fail/);
      expect(levelOf(world, 'pods-1')).to.equal(VERIFIED);
    });

    it('has the pod hosts audited if the renewal cannot wait', () => {
      const world = audited('term: 45s, renewBefore: 25s');
      expect(warningIn(world))
        .to.contain('index-1')
        .and.not.to.match(/pods-1|writes/);
      expect(levelOf(world, 'pods-1')).to.equal(VERIFIED);
    });
  });

  it('renews a promotion, and restores a level after a renewed demotion', () => {
    const world = run(
      `operators: { count: 1, threshold: 1, term: 3600s, renewBefore: 3590s },
       nodes: { gateway: 1, index: 1, pods: 1, helper: 1 }`,
      `duration: 18s
       boards: true
       orders: [{ at: 2s, verify: { nodes: coop/helper-1, for: 5s } }, { at: 2s, demote: { nodes: coop/pods-1, to: peer } }, { at: 14s, demote: { nodes: coop/pods-1, to: verified } }]`,
    );
    const { grants } = world.boards!.replicas[0].board;
    expect([...grants.values()].find(({ name }) => name === 'helper-1')!.trust).to.equal(VERIFIED);
    expect(levelOf(world, 'pods-1')).to.equal(VERIFIED);
  });
});

describe('two clusters that renew their admissions at the same time', () => {
  it('let a peering end at the time that the scenario sets', () => {
    const cluster = `{ region: eu/fr, nodes: { gateway: 1, index: 1, bridge: 1 },
      operators: { count: 1, threshold: 1, term: 3600s, renewBefore: 3590s } }`;
    const text = `
scenario: ending
start: settled
duration: 20s
boards: true
include: [regions.yaml, models.yaml, machines.yaml]
clusters: { north: ${cluster}, south: ${cluster} }
peerings: [{ between: [north, south], until: 15s }]`;
    const { world } = simulate(loadScenarioText(text, 'ending.yaml'));
    for (const { board } of world.boards!.replicas) {
      expect(board.complete.length, 'batches').to.be.above(1);
      expect(relationsOf(board)[0]).to.include({ isPeered: false, open: null });
    }
  });
});
