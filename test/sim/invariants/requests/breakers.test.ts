import { expect } from 'chai';
import { DEAD } from '../../../../core/membership/member.ts';
import type { Search } from '../../../../core/requests/search-state.ts';
import { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  ANSWER,
  BEAT,
  INFER,
  INFERRED,
  MANIFEST,
  MANIFEST_WANTED,
  NOTED,
  NOTE_EJECTED,
  NOTE_REJECTED,
  ROWS,
  RUN,
  type Noted,
} from '../../../../core/schema/kinds.ts';
import type { Target } from '../../../../core/requests/breaker.ts';
import { BreakerTransitionsCheck } from '../../../../sim/invariants/requests/breaker-state.ts';
import { DirectoryMergeCheck } from '../../../../sim/invariants/discovery/directory-merge.ts';
import { ServiceTimeEstimateCheck } from '../../../../sim/invariants/requests/service-time-estimate.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { envelopeOf } from '../../../support/rig.ts';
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

describe('peer tracking invariants', () => {
  let stage: Stage;
  before(() => (stage = createStage()));

  it('breakers-true detects a missing ejection, a short ejection and an uncounted timeout', () => {
    const { world, lineage } = stage;
    const { targets } = world.machines[FRANCE_FRONT].node.gateway!.searcher;
    const invariant = new BreakerTransitionsCheck(lineage);
    const target: Target = {
      ...{ rttUs: 0, failures: 2, ejections: 0, ejectedUntilUs: 0, isOnTrial: false, lastAskedUs: 0 },
    };
    targets.clear();
    targets.set(FRANCE_COMPUTE, target);
    invariant.onTick(world);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    target.failures = 3;
    invariant.onTick(world);
    expect(told(invariant)[0]).to.match(/has ejected france\/compute 0 times after 3 consecutive failures/);
    const note = (changes: Partial<Noted>): void =>
      invariant.onNoted(
        world,
        envelopeOf(NOTED, FRANCE_FRONT, -3, { chosen: FRANCE_COMPUTE, code: 0, ...changes }),
      );
    Object.assign(target, { ejections: 2, ejectedUntilUs: world.nowUs + 10_000_000 });
    note({ note: NOTE_EJECTED });
    expect(invariant.violated).to.equal(1);
    target.ejectedUntilUs = world.nowUs + 5_000_000;
    note({ note: NOTE_EJECTED });
    expect(told(invariant)[1]).to.match(/does not eject france\/compute for the correct time/);
    world.nowUs += 1_000_000;
    Object.assign(target, { ejections: 3, ejectedUntilUs: world.nowUs + 20_000_000 });
    note({ note: NOTE_EJECTED });
    expect(told(invariant)[2]).to.match(/ejects france\/compute again during an ejection/);
    target.failures = 0;
    note({ note: NOTE_REJECTED });
    expect(told(invariant)[3]).to.match(/does not count the timeout of france\/compute as a failure/);
    const refuse = (failures: number, code: number, stage = 1): number => {
      const before = invariant.violated;
      Object.assign(target, { failures, ejections: 0, ejectedUntilUs: 0 });
      note({ note: NOTE_REJECTED, code, stage });
      return invariant.violated - before;
    };
    const FULL = 3;
    const NOT_READY = 10;
    expect([refuse(0, FULL), refuse(1, FULL), refuse(1, NOT_READY), refuse(0, NOT_READY)]).to.deep.equal([
      0, 1, 0, 1,
    ]);
    expect(told(invariant)[4]).to.match(/wrongly counts a failure for france\/compute after error 3/);
    expect([refuse(1, 1), refuse(0, 1, 2)], 'a missing model is not a bridge failure').to.deep.equal([0, 0]);
    targets.clear();
  });

  it('breakers-true detects a call to an ejected node, unless all alternatives are known to be dead', () => {
    const { world, lineage, worldly } = createStage();
    const { gateway, membership } = world.machines[FRANCE_FRONT].node;
    const { searches, targets } = gateway!.searcher;
    const { user: origin, n, want } = worldly;
    const load = { draining: false, room: 1 };
    const candidates = [FRANCE_COMPUTE, US_COMPUTE].map((peer) => ({
      ...{ peer, region: want.allowedRegions[0], trust: 4, gpuMemoryBytes: 24e9, isOffered: true, load },
    }));
    const asked = { asked: US_COMPUTE, tried: [US_FRONT, US_COMPUTE], candidates };
    searches.add({ key: searches.takeKey(), origin, originBoot: 0, n, ...asked } as unknown as Search, 1);
    const ejectedUntilUs = world.nowUs + 10_000_000;
    targets.set(US_COMPUTE, {
      ...{ rttUs: 0, failures: 3, ejections: 1, ejectedUntilUs, isOnTrial: false, lastAskedUs: 0 },
    });
    const invariant = new BreakerTransitionsCheck(lineage);
    const run = said(worldly, { kind: RUN, from: FRANCE_FRONT, to: US_COMPUTE });
    invariant.onSent(world, run);
    expect(told(invariant)).to.deep.equal([
      'france/front calls the ejected node us-east/compute although others are available',
    ]);
    const { table } = membership!;
    const row = table.find(FRANCE_COMPUTE);
    table.setState(row, world.identities.rank(FRANCE_COMPUTE), table.incarnationAt(row), DEAD);
    invariant.onSent(world, run);
    expect(invariant.violated).to.equal(1);
  });

  it('directories-joined detects an index node that ignores an announcement', () => {
    const { world, lineage } = stage;
    const machine = world.machines[FRANCE_FRONT];
    const { manifest, version } = machine.node.index!.directory.get(FRANCE_COMPUTE)!;
    const invariant = new DirectoryMergeCheck(lineage);
    const bring = (later: number): string[] => {
      const announced = { manifest, version: { ...version, version: version.version + later } };
      const rows = [{ announced, load: null, ageUs: 0, hopsLeft: 0 }];
      invariant.onHandled(world, envelopeOf(ROWS, FRANCE_COMPUTE, FRANCE_FRONT, { rows }));
      invariant.onStep(world, machine);
      return told(invariant);
    };
    expect(bring(0)).to.deep.equal([]);
    expect(bring(1)[0]).to.match(/front received an announcement of france\/compute but does not list/);
  });

  it('directories-joined detects a missing manifest request, and stale gossip that refreshes an entry', () => {
    const { world, lineage } = stage;
    const machine = world.machines[FRANCE_FRONT];
    const { directory } = machine.node.index!;
    const { manifest, version } = directory.get(FRANCE_COMPUTE)!;
    const invariant = new DirectoryMergeCheck(lineage);
    const beat = (later: number, isAsked: boolean): string[] => {
      const body = { version: { ...version, version: version.version + later } };
      invariant.onHandled(world, envelopeOf(BEAT, FRANCE_COMPUTE, FRANCE_FRONT, body));
      if (isAsked) invariant.onSent(world, envelopeOf(MANIFEST_WANTED, FRANCE_FRONT, FRANCE_COMPUTE, {}));
      world.events++;
      invariant.onStep(world, machine);
      return told(invariant);
    };
    expect([beat(0, false), beat(1, true)]).to.deep.equal([[], []]);
    expect(beat(1, false)[0]).to.match(/heartbeat from france\/compute but does not request the manifest/);
    const rows = [{ announced: { manifest, version }, load: null, ageUs: 4_000_000, hopsLeft: 0 }];
    invariant.onHandled(world, envelopeOf(ROWS, FRANCE_COMPUTE, FRANCE_FRONT, { rows }));
    directory.hear(machine.node.pure, directory.slotOf(FRANCE_COMPUTE), null, world.nowUs * 2);
    invariant.onStep(world, machine);
    expect(told(invariant)[1]).to.match(/advances the last-heard time of france\/compute/);
  });

  it('directories-joined detects an announcement that is not forwarded to other index nodes', () => {
    const { world, lineage } = createStage();
    const machine = world.machines[FRANCE_FRONT];
    const { directory, pending } = machine.node.index!;
    machine.node.membership!.indexNodes.push(FRANCE_COMPUTE);
    const invariant = new DirectoryMergeCheck(lineage);
    const announce = (isPassedOn: boolean): string[] => {
      const before = directory.at(directory.slotOf(FRANCE_COMPUTE));
      const version = { ...before.version, version: before.version.version + 1 };
      const announced = { ...before, version };
      invariant.onHandled(world, envelopeOf(MANIFEST, FRANCE_COMPUTE, FRANCE_FRONT, announced));
      directory.put(machine.node.pure, announced, '', 0, 0);
      pending.clear();
      if (isPassedOn) pending.set(FRANCE_COMPUTE, 1);
      invariant.onStep(world, machine);
      return told(invariant);
    };
    expect(announce(true)).to.deep.equal([]);
    expect(announce(false)).to.deep.equal([
      'france/front does not forward the new announcement of france/compute',
    ]);
  });

  it('services-timed detects a service time estimate above every measured duration', () => {
    const { world, lineage } = createStage();
    const invariant = new ServiceTimeEstimateCheck(lineage);
    const { compute } = world.machines[FRANCE_COMPUTE].node;
    const job = { from: FRANCE_COMPUTE, to: FRANCE_COMPUTE, n: 900 };
    invariant.onSent(world, Object.assign(new Envelope(), { ...job, kind: INFER, body: {} }));
    world.nowUs += 500_000;
    invariant.onHandled(world, Object.assign(new Envelope(), { ...job, kind: INFERRED, body: {} }));
    for (const [serviceUs, violated] of [
      [500_000, 0],
      [600_000, 1],
    ]) {
      Object.assign(compute!, { serviceUs });
      const body = { servedBy: FRANCE_COMPUTE };
      invariant.onSent(world, Object.assign(new Envelope(), { ...job, kind: ANSWER, body }));
      expect(invariant.violated).to.equal(violated);
    }
  });
});
