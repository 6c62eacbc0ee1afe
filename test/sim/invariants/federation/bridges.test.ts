import { expect } from 'chai';
import { CROSS, RUN } from '../../../../core/schema/kinds.ts';
import { ExportedModelsCheck } from '../../../../sim/invariants/federation/exported-models.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { SingleCrossingCheck } from '../../../../sim/invariants/federation/single-crossing.ts';
import { ClusterRecordsCheck } from '../../../../sim/invariants/federation/cluster-records.ts';
import type { ResolvedPeering } from '../../../../sim/scenario/resolved.ts';
import { Peerings } from '../../../../sim/base/peerings.ts';
import type { World } from '../../../../sim/world/world.ts';
import { peeringOf } from '../../support/tiny-scenario.ts';
import {
  FRANCE_COMPUTE,
  FRANCE_FRONT,
  said,
  createStage,
  US_COMPUTE,
  US_FRONT,
  type Stage,
} from '../stage.ts';

const told = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

describe('exports-honoured', () => {
  const withTerms = (terms: Partial<ResolvedPeering>): Stage =>
    createStage({ peerings: [{ ...peeringOf('france', 'us-east'), ...terms }] });

  /** Delivers France's first request for `b` to a compute node at `atUs`. */
  function run(stage: Stage, from: number, to: number, atUs = 30e6): Invariant {
    const invariant = new ExportedModelsCheck(stage.lineage);
    const { worldly, world } = stage;
    world.nowUs = atUs;
    const envelope = said(worldly, { kind: RUN, from, to, body: worldly.want });
    invariant.onHandled(world, envelope);
    return invariant;
  }

  it('skips local requests and accepts a model that the peering exports', () => {
    const stage = withTerms({});
    expect(run(stage, FRANCE_FRONT, FRANCE_COMPUTE)).to.include({ checked: 0, violated: 0 });
    expect(run(stage, US_FRONT, US_COMPUTE)).to.include({ checked: 1, violated: 0 });
    expect(run(withTerms({ exports: [[], ['b']] }), US_FRONT, US_COMPUTE)).to.include({ violated: 0 });
  });

  it('detects a job for a model that is not exported in that direction', () => {
    for (const exports of [
      [['*'], ['a']],
      [['*'], []],
    ] as const) {
      const invariant = run(withTerms({ exports }), US_FRONT, US_COMPUTE);
      expect(told(invariant)[0]).to.match(/us-east\/compute computed it for france, but no peering in force/);
    }
    expect(run(createStage({ peerings: [] }), US_FRONT, US_COMPUTE).violated).to.equal(1);
  });

  it('detects a job before a peering starts or after all its requests must have expired', () => {
    const stage = withTerms({ fromUs: 10e6, untilUs: 20e6 });
    const at = (atUs: number): number => run(stage, US_FRONT, US_COMPUTE, atUs).violated;
    expect([at(9.9e6), at(10e6), at(79.9e6), at(80e6)]).to.deep.equal([1, 0, 0, 1]);
  });
});

describe('one-crossing', () => {
  function cross(from: number, to: number, path: string[], mayCross = true): Invariant {
    const stage = createStage();
    const invariant = new SingleCrossingCheck(stage.lineage);
    const request = mayCross ? stage.worldly : stage.european;
    const body = { want: request.want, path };
    invariant.onHandled(stage.world, said(request, { kind: CROSS, from, to, body }));
    return invariant;
  }

  it('accepts one border crossing and skips messages within a cluster', () => {
    expect(cross(FRANCE_FRONT, US_FRONT, ['france'])).to.include({ checked: 1, violated: 0 });
    expect(cross(FRANCE_COMPUTE, FRANCE_FRONT, [])).to.include({ checked: 0 });
  });

  it('detects a second crossing, a wrong path and a sender that is not a bridge', () => {
    expect(told(cross(US_FRONT, FRANCE_FRONT, ['us-east']))[0]).to.match(
      /from us-east\/front to france\/front, crossing a second border/,
    );
    expect(told(cross(FRANCE_FRONT, US_FRONT, ['france', 'brazil']))[0]).to.match(
      /with the wrong path france, brazil/,
    );
    expect(told(cross(FRANCE_FRONT, US_FRONT, []))[0]).to.match(/with the wrong path \(empty\)/);
    expect(told(cross(FRANCE_COMPUTE, US_FRONT, ['france']))[0]).to.match(/is not a bridge/);
  });
});

describe('records-authentic', () => {
  const judge = (world: World): Invariant => {
    const invariant = new ClusterRecordsCheck(createStage().lineage);
    invariant.onTick!(world);
    return invariant;
  };
  /** Returns the French bridge's directory entry for us-east. */
  function heard(world: World) {
    const { entries } = world.machines[FRANCE_FRONT].node.bridge!.directory;
    return [...entries.values()].find(({ record }) => record.genesis.cluster === 'us-east')!;
  }

  it('accepts operator-signed records, including those of newly founded clusters', () => {
    const { world } = createStage();
    const own = heard(world);
    const operators = [world.machines[US_COMPUTE].peer];
    const genesis = { ...own.record.genesis, operators };
    const founded = { ...own, record: { ...own.record, genesis, bridges: [] } };
    world.machines[FRANCE_FRONT].node.bridge!.directory.entries.set('another', founded);
    const invariant = judge(world);
    expect(invariant.checked).to.be.greaterThan(3);
    expect(told(invariant)).to.deep.equal([]);
  });

  it('detects a record with a false bridge or the wrong region', () => {
    const bridge = { peer: US_COMPUTE, region: 'americas/us-east', address: '' };
    const changes = [
      [{ bridges: [bridge] }, /wrongly lists us-east\/compute as a bridge of us-east/],
      [{ region: 'eu/fr' }, /lists us-east with the wrong region/],
    ] as const;
    for (const [change, what] of changes) {
      const { world } = createStage();
      const entry = heard(world);
      entry.record = { ...entry.record, ...change } as typeof entry.record;
      expect(told(judge(world))[0]).to.match(what);
    }
  });

  it('detects a missing session between bridges of peered clusters', () => {
    const { world, lineage } = createStage();
    const invariant = new ClusterRecordsCheck(lineage);
    const { bridge } = world.machines[FRANCE_FRONT].node;
    const pass = (): string[] => {
      for (let i = 0; i < 5; i++) {
        world.nowUs += 1_000_000;
        invariant.onTick(world);
      }
      return told(invariant);
    };
    expect(pass()).to.deep.equal([]);
    bridge!.sessions.sessions = [];
    expect(pass()[0]).to.equal(
      'france/front has no session with us-east/front although their clusters are peered',
    );
  });

  it('detects a session with a non-bridge node or without a peering', () => {
    const { world } = createStage();
    const [session] = world.machines[FRANCE_FRONT].node.bridge!.sessions.sessions;
    session.peer = US_COMPUTE;
    expect(told(judge(world))[0]).to.equal(
      'france/front has an invalid session with us-east/compute for us-east',
    );
    const other = createStage().world;
    Object.assign(other, { peerings: new Peerings({ ...other.scenario, peerings: [] }) });
    expect(judge(other).violated, 'from both sides').to.equal(2);
  });
});
