import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { mintPeering, registrarOf } from '../../../../sim/base/agreements.ts';
import { unmetByBoards } from '../../../../sim/checks/unmet-boards.ts';
import { loadScenario, loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { World } from '../../../../sim/world/world.ts';

const FILE = fileURLToPath(new URL('../../../../scenarios/signed-boards.yaml', import.meta.url));

describe('simulated boards', () => {
  const scenario = loadScenario(FILE);

  function worldAt(atUs: number): World {
    const world = new World(scenario);
    world.start();
    world.run(atUs);
    return world;
  }

  it('admit a node, and bring a peering to a bridge that was down while an operator was removed', () => {
    const world = worldAt(15e6);
    const unmetAt = (atUs: number): string[] => {
      world.run(atUs);
      return unmetByBoards(world, world.machines);
    };
    expect(unmetAt(15e6).join()).to.contain('france/newcomer-1 is not a member');
    expect(unmetAt(30e6)).to.include('france/bridge-1 lacks version 2 of the peering with germany');
    expect(unmetAt(200e6).filter((line) => !line.includes('lacks signatures'))).to.deep.equal([]);
    for (const { node, spec } of world.machines.filter(({ cluster }) => cluster === 0))
      expect(
        [node.config.genesis.operators.length, node.membership?.table.liveCount],
        spec.name,
      ).to.deep.equal([3, 7]);
  });

  it('continue identically from a checkpoint', () => {
    const world = worldAt(16e6);
    const copy = World.restore(world.checkpoint());
    for (const one of [world, copy]) one.run(40e6);
    expect(copy.digest()).to.equal(world.digest());
  });

  for (const [record, violation] of [
    ['batchSigners', 'accepts a batch'],
    ['offerSigners', 'accepts a peering offer'],
  ] as const)
    it(`violate boards-signed if a node ${violation} that the operators have not signed`, () => {
      const watchers = [{ onStep: ({ boards }: World) => boards!.signers[record].clear() }];
      expect(simulate(scenario, { untilUs: 1e6, watchers }).verdict().reasons.join()).to.contain(violation);
    });

  it('extend a peering with the admissions, and violate boards-signed if a renewal shortens it', () => {
    const { world, checker } = simulate(scenario, { untilUs: 70e6 });
    const [{ peering }] = world.machines.at(-1)!.node.bridge!.agreements.held.values();
    const agreed = mintPeering(world.peerings.signed[1]!, registrarOf(world));
    expect(peering.untilWallUs).to.be.above(agreed.untilWallUs);
    expect(checker.breaches()).to.deep.equal([]);
    world.boards!.signers.extensions.push({
      renewed: { ...peering, untilWallUs: agreed.untilWallUs },
      agreed,
    });
    checker.onTick(world);
    expect(checker.breaches()[0]!.what).to.contain('does not give it its full lifetime again');
  });

  it('violate signatures-spread if nodes stop exchanging them, and operators do not sign again', () => {
    const onStep = ({ boards, nowUs }: World): void => {
      if (nowUs > 25e6) boards!.calls.begin = () => {};
    };

    const { checker, world } = simulate(
      { ...scenario, faults: [] },
      { untilUs: 39e6, watchers: [{ onStep }] },
    );
    expect(checker.counts()['signatures-spread']!.violated).to.be.above(0);
    const late = world.boards!.signers.given.filter(({ atUs }) => atUs >= 30e6);
    expect(new Set(late.map(({ hash }) => hash)).size).to.equal(1);
    expect(new Set(late.map(({ signature }) => signature)).size).to.equal(late.length);
  });

  it('are refused in a cluster without a member list', () => {
    const text = readFileSync(FILE, 'utf8').replace('region: eu/de', '$&\n    detector: heartbeat');
    expect(() => loadScenarioText(text, FILE)).to.throw('boards need a member list');
  });
});
