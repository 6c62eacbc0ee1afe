import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { mayRead } from '../../../../core/economy/settlement/parties.ts';
import type { SettlementStep } from '../../../../core/economy/settlement/state.ts';
import { sessionWith } from '../../../../core/peering/sessions.ts';
import { mayForward } from '../../../../core/requests/bridge-choice.ts';
import { COMMUNITY } from '../../../../core/trust/attestation.ts';
import { ownPeerOf } from '../../../../sim/invariants/support/node-conditions.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { World } from '../../../../sim/world/world.ts';

const TEXT = readFileSync('test/fuzz/last-bridge.yaml', 'utf8');
const REMOVAL = '{ at: 15s, name: stolen, nodes: { lab/gpu-1: false }, for: [1, 2, 3] }';
const UNRELATED = '{ at: 15s, name: retries, parameters: { retries: 1 } }';

/** Runs the scenario with other proposals, and further top-level keys. */
function run(untilS: number, more = '', proposals = [REMOVAL]): ReturnType<typeof simulate> {
  const text = TEXT.replace(REMOVAL, proposals.join('\n        - ')) + more;
  return simulate(loadScenarioText(text, 'last-bridge.yaml'), { untilUs: untilS * 1e6 });
}

function partnerBridges({ machines }: World): Machine[] {
  return machines.filter(({ spec, node }) => spec.cluster === 'town' && node.bridge !== null);
}

/** Returns, for each of the partner's bridges, whether it would send a personal prompt to the bridge of `lab`. */
function wouldSend(world: World): boolean[] {
  const { peer } = world.machines.find(({ spec }) => spec.name === 'lab/gpu-1')!;
  return partnerBridges(world).map((machine) => {
    const session = sessionWith(machine.node.bridge!.sessions, ownPeerOf(world, machine, peer));
    return session !== null && mayForward(machine.node, session, { minTrust: COMMUNITY });
  });
}

describe('R5.2-7: a partner', function () {
  this.timeout(60_000);

  it('sends no prompt to a last bridge that has been removed', () => {
    const { world, checker } = run(45);
    expect(checker.counts()['removals-delivered']!.checked).to.be.above(0);
    expect(checker.breaches()).to.deep.equal([]);
    expect(wouldSend(world)).to.deep.equal([false, false]);
  });

  it('violates removals-delivered if boards are turned off, because nobody then tells it', () => {
    const { hasBoards, ...withoutBoards } = loadScenarioText(TEXT, 'last-bridge.yaml');
    expect(hasBoards).to.equal(true);
    const { checker } = simulate(withoutBoards, { untilUs: 60e6 });
    expect(checker.counts()['removals-delivered']!.violated).to.be.above(0);
  });

  it('learns of the removal only once a member has a path to it', () => {
    const cut = 'faults: [{ at: 5s, for: 35s, cut: { between: [lab/office, town] } }]\n';
    const { world, checker } = run(39, cut);
    expect(wouldSend(world)).to.deep.equal([true, true]);
    expect(checker.breaches()).to.deep.equal([]);
    world.run(60e6);
    expect(wouldSend(world)).to.deep.equal([false, false]);
  });

  it('accepts a last bridge again once it has been readmitted', () => {
    const { world } = run(29, '', [
      REMOVAL,
      '{ at: 30s, name: back, nodes: { lab/gpu-1: true }, for: [1, 2, 3] }',
    ]);
    expect(wouldSend(world)).to.deep.equal([false, false]);
    world.run(80e6);
    expect(wouldSend(world)).to.deep.equal([true, true]);
  });

  describe('of a cluster whose only bridge tells it nothing', () => {
    const silent = (more: string): string =>
      `boards: true\nfaults: [{ at: 5s, for: 80s, cut: { between: [lab/gpu, town] } }]\n${more}\n`;

    it("learns of the bridge's demotion, and of its promotion", () => {
      const orders = [
        '{ at: 10s, demote: { nodes: lab/gpu-1, to: experimental } }',
        '{ at: 20s, demote: { nodes: lab/gpu-1, to: verified } }',
      ];
      const { world } = run(19, silent(`orders: [${orders.join(', ')}]`), [UNRELATED]);
      expect(wouldSend(world)).to.deep.equal([false, false]);
      world.run(29e6);
      expect(wouldSend(world)).to.deep.equal([true, true]);
    });

    it('learns of the end of the peering', () => {
      const { world } = run(25, silent('orders: [{ at: 10s, unpeer: [lab, town] }]'), [UNRELATED]);
      expect(wouldSend(world)).to.deep.equal([false, false]);
    });

    it('stops showing the settlement statements to a removed founder', () => {
      const { world } = run(14, silent(''), ['{ at: 15s, by: 2, name: out, remove: 1, for: [2, 3] }']);
      const founders = world.operators.genesisOf(world.machines[0]).operators;
      const [bridge] = partnerBridges(world);
      const { own, held } = bridge.node.bridge!.agreements;
      const account = { left: own, right: [...held.keys()][0], currency: 'EUR' };
      const readers = (): boolean[] =>
        founders.map((one) =>
          mayRead(
            bridge as Pick<SettlementStep, 'node'> as SettlementStep,
            account,
            ownPeerOf(world, bridge, one),
          ),
        );
      expect(readers()).to.deep.equal([true, true, true]);
      world.run(35e6);
      expect(readers()).to.deep.equal([false, true, true]);
    });
  });
});
