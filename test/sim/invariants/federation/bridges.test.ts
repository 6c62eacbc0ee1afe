import { expect } from 'chai';
import { CLUSTER_NEWS, CROSS, RUN, SESSION } from '../../../../core/schema/kinds.ts';
import type { ClusterRecord } from '../../../../core/schema/border-documents.ts';
import { BridgeSessionsCheck } from '../../../../sim/invariants/federation/bridge-sessions.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { ExportedModelsCheck } from '../../../../sim/invariants/federation/exported-models.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { SingleCrossingCheck } from '../../../../sim/invariants/federation/single-crossing.ts';
import { ClusterRecordsCheck } from '../../../../sim/invariants/federation/cluster-records.ts';
import type { ResolvedPeering } from '../../../../sim/scenario/resolved.ts';
import { Peerings } from '../../../../sim/base/peerings.ts';
import { peeringOf } from '../../support/tiny-scenario.ts';
import {
  FRANCE_COMPUTE,
  FRANCE_FRONT,
  sent,
  createStage,
  US_COMPUTE,
  US_FRONT,
  type Stage,
} from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

describe('exports-honoured', () => {
  const withTerms = (terms: Partial<ResolvedPeering>): Stage =>
    createStage({ peerings: [{ ...peeringOf('france', 'us-east'), ...terms }] });

  /** Delivers France's first request for `b` to a compute node at `atUs`. */
  function run(stage: Stage, from: number, to: number, atUs = 30e6): Invariant {
    const invariant = new ExportedModelsCheck(stage.lineage);
    const { unrestricted, world } = stage;
    world.nowUs = atUs;
    const envelope = sent(unrestricted, { kind: RUN, from, to, body: unrestricted.want });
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
      expect(reported(invariant)[0]).to.match(
        /us-east\/compute computed it for france, but no peering in force/,
      );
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
    const request = mayCross ? stage.unrestricted : stage.european;
    const body = { want: request.want, path };
    invariant.onHandled(stage.world, sent(request, { kind: CROSS, from, to, body }));
    return invariant;
  }

  it('accepts one border crossing and skips messages within a cluster', () => {
    expect(cross(FRANCE_FRONT, US_FRONT, ['france'])).to.include({ checked: 1, violated: 0 });
    expect(cross(FRANCE_COMPUTE, FRANCE_FRONT, [])).to.include({ checked: 0 });
  });

  it('detects a second crossing, a wrong path and a sender that is not a bridge', () => {
    expect(reported(cross(US_FRONT, FRANCE_FRONT, ['us-east']))[0]).to.match(
      /from us-east\/front to france\/front, crossing a second border/,
    );
    expect(reported(cross(FRANCE_FRONT, US_FRONT, ['france', 'brazil']))[0]).to.match(
      /with the wrong path france, brazil/,
    );
    expect(reported(cross(FRANCE_FRONT, US_FRONT, []))[0]).to.match(/with the wrong path \(empty\)/);
    expect(reported(cross(FRANCE_COMPUTE, US_FRONT, ['france']))[0]).to.match(/is not a bridge/);
  });
});

describe('records-authentic', () => {
  /** Has the French bridge pass on a changed record of us-east, and returns the violations. */
  function passOn({ world, lineage }: Stage, change: (record: ClusterRecord) => object): string[] {
    const { entries } = world.machines[FRANCE_FRONT].node.bridge!.directory;
    const { record } = [...entries.values()].find((one) => one.record.genesis.cluster === 'us-east')!;
    const records = [{ record: { ...record, ...change(record) } }];
    const invariant = new ClusterRecordsCheck(lineage);
    invariant.onSent(world, envelopeOf(CLUSTER_NEWS, FRANCE_FRONT, US_FRONT, { records }));
    return reported(invariant);
  }

  it('accepts operator-signed records, including those of newly founded clusters', () => {
    const stage = createStage();
    expect(passOn(stage, () => ({}))).to.deep.equal([]);
    const found = ({ genesis }: ClusterRecord) => ({
      genesis: { ...genesis, operators: [US_COMPUTE] },
      region: 'asia',
    });
    expect(passOn(stage, found)).to.deep.equal([]);
  });

  it('detects a record with a false bridge or the wrong region', () => {
    const stage = createStage();
    const bridges = [{ peer: US_COMPUTE, region: 'americas/us-east', address: '' }];
    expect(passOn(stage, () => ({ bridges }))[0]).to.match(
      /wrongly lists us-east\/compute as a bridge of us-east/,
    );
    expect(passOn(stage, () => ({ region: 'eu/fr' }))[0]).to.match(/lists us-east with the wrong region/);
  });

  it('detects a missing session between bridges of peered clusters, as does bridge-sessions', () => {
    const { world, lineage } = createStage();
    const invariant = new ClusterRecordsCheck(lineage);
    const internal = new BridgeSessionsCheck(lineage);
    const pass = (): string[] => {
      for (let i = 0; i < 2; i++) {
        world.nowUs += 1_000_000;
        internal.onTick(world);
      }
      invariant.onHandled(world, envelopeOf(SESSION, US_FRONT, FRANCE_FRONT, {}));
      return [...reported(invariant), ...reported(internal)];
    };
    invariant.onSent(world, envelopeOf(SESSION, FRANCE_FRONT, US_FRONT, {}));
    expect(pass()).to.deep.equal([]);
    world.machines[FRANCE_FRONT].node.bridge!.sessions.sessions = [];
    world.nowUs += 10_000_000;
    const what = 'france/front has no session with us-east/front although their clusters are peered';
    expect(pass()).to.deep.equal([what, what]);
  });

  it('detects a session with a non-bridge node or without a peering', () => {
    const { world, lineage } = createStage();
    const invariant = new ClusterRecordsCheck(lineage);
    const beat = (to: number): number => {
      invariant.onSent(world, envelopeOf(SESSION, FRANCE_FRONT, to, {}));
      return invariant.violated;
    };
    expect([beat(US_FRONT), beat(US_COMPUTE)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.equal('france/front has an invalid session with us-east/compute');
    Object.assign(world, { peerings: new Peerings({ ...world.scenario, peerings: [] }) });
    expect(beat(US_FRONT)).to.equal(2);
  });
});
