import { expect } from 'chai';
import { BEAT, MANIFEST, MANIFEST_WANTED, ROWS } from '../../../../core/schema/kinds.ts';
import { DirectoryMergeCheck } from '../../../../sim/invariants/discovery/directory-merge.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, createStage, type Stage } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

describe('directory-merge', () => {
  let stage: Stage;
  before(() => (stage = createStage()));

  it('detects an index node that ignores an announcement', () => {
    const { world, lineage } = stage;
    const machine = world.machines[FRANCE_FRONT];
    const { manifest, version } = machine.node.index!.directory.get(FRANCE_COMPUTE)!;
    const invariant = new DirectoryMergeCheck(lineage);
    const bring = (later: number): string[] => {
      const announced = { manifest, version: { ...version, version: version.version + later } };
      const rows = [{ announced, load: null, ageUs: 0, hopsLeft: 0 }];
      invariant.onHandled(world, envelopeOf(ROWS, FRANCE_COMPUTE, FRANCE_FRONT, { rows }));
      invariant.onStep(world, machine);
      return reported(invariant);
    };
    expect(bring(0)).to.deep.equal([]);
    expect(bring(1)[0]).to.match(/front received an announcement of france\/compute but does not list/);
  });

  it('detects a missing manifest request, and stale gossip that refreshes an entry', () => {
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
      return reported(invariant);
    };
    expect([beat(0, false), beat(1, true)]).to.deep.equal([[], []]);
    expect(beat(1, false)[0]).to.match(/heartbeat from france\/compute but does not request the manifest/);
    const rows = [{ announced: { manifest, version }, load: null, ageUs: 4_000_000, hopsLeft: 0 }];
    invariant.onHandled(world, envelopeOf(ROWS, FRANCE_COMPUTE, FRANCE_FRONT, { rows }));
    directory.hear(machine.node.pure, directory.slotOf(FRANCE_COMPUTE), null, world.nowUs * 2);
    invariant.onStep(world, machine);
    expect(reported(invariant)[1]).to.match(/advances the last-heard time of france\/compute/);
  });

  it('detects an announcement that is not forwarded to other index nodes', () => {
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
      return reported(invariant);
    };
    expect(announce(true)).to.deep.equal([]);
    expect(announce(false)).to.deep.equal([
      'france/front does not forward the new announcement of france/compute',
    ]);
  });
});
