import { expect } from 'chai';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import {
  EVIDENCE,
  FOUND,
  MANIFEST,
  NOTE_JOINED,
  NOTE_QUARANTINED,
  NOTED,
  ROWS,
  type Announcement,
} from '../../../../core/schema/kinds.ts';
import { ManifestAuthenticityCheck } from '../../../../sim/invariants/discovery/manifest-authenticity.ts';
import { EquivocationCheck } from '../../../../sim/invariants/discovery/equivocation.ts';
import { DirectoryMergeCheck } from '../../../../sim/invariants/discovery/directory-merge.ts';
import { FIND_UNMET } from '../../../../sim/checks/unmet.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, createStage, type Stage } from '../stage.ts';

/** Returns the French compute node's announcement and a conflicting one with the same version. */
function facesOf({ world }: Stage): [Announcement, Announcement] {
  const { directory } = world.machines[FRANCE_FRONT].node.index!;
  const first = directory.at(directory.slotOf(FRANCE_COMPUTE));
  return [first, { ...first, manifest: { ...first.manifest, claimedTrust: 1 } }];
}

const sent = (kind: number, from: number, to: number, body: unknown): TestEnvelope =>
  testEnvelope({ kind, from, to, body });

describe('registry invariants', () => {
  it('manifests-authentic detects a listed manifest that its node never announced', () => {
    const stage = createStage();
    const { world, lineage } = stage;
    const invariant = new ManifestAuthenticityCheck(lineage);
    for (const { node } of world.machines) {
      const body = {
        manifest: node.config.manifest,
        version: { epoch: node.epoch, version: node.manifestVersion },
      };
      invariant.onSent(world, sent(MANIFEST, node.self, FRANCE_FRONT, body));
    }
    const [genuine, forged] = facesOf(stage);
    const { region, compute } = genuine.manifest;
    const list = (announced: Announcement, offered: string): number => {
      const candidates = [{ peer: FRANCE_COMPUTE, region: offered, gpuMemoryBytes: compute!.gpuMemoryBytes }];
      invariant.onSent(world, sent(ROWS, FRANCE_FRONT, FRANCE_FRONT, { rows: [{ announced }] }));
      invariant.onSent(world, sent(FOUND, FRANCE_FRONT, FRANCE_FRONT, { candidates }));
      return invariant.violated;
    };
    invariant.onSent(world, sent(MANIFEST, FRANCE_FRONT, FRANCE_FRONT, forged));
    expect([list(genuine, region), list(forged, region), list(genuine, 'asia')]).to.deep.equal([0, 1, 2]);
    expect(invariant.breaches[0].what).to.equal(
      'france/front lists a manifest that france/compute never announced',
    );
  });

  const ways: [string, (faces: [Announcement, Announcement]) => [number, unknown]][] = [
    ['by a manifest', ([, second]) => [MANIFEST, second]],
    ['by another index node', ([, second]) => [ROWS, { rows: [{ announced: second }] }]],
    ['by evidence', ([first, second]) => [EVIDENCE, { evidence: { first, second } }]],
  ];
  for (const [what, tell] of ways) {
    it(`quarantine-holds detects a node that is offered after its equivocation was revealed ${what}`, () => {
      const stage = createStage();
      const { world, lineage } = stage;
      const invariant = new EquivocationCheck(lineage);
      const faces = facesOf(stage);
      const [kind, body] = tell(faces);
      Object.assign(world, { adversaries: [{}] });
      world.machines[FRANCE_COMPUTE].adversary = {} as never;
      for (const chosen of [FRANCE_FRONT, FRANCE_COMPUTE])
        invariant.onNoted(world, sent(NOTED, FRANCE_FRONT, -1, { note: NOTE_JOINED, chosen }));
      const offer = (): number => {
        const found = { candidates: [{ peer: FRANCE_COMPUTE }], bridges: [FRANCE_FRONT] };
        invariant.onSent(world, sent(FOUND, FRANCE_FRONT, FRANCE_FRONT, found));
        return invariant.violated;
      };
      invariant.onHandled(world, sent(kind, FRANCE_FRONT, FRANCE_FRONT, body));
      expect(offer(), 'the node has not sent both manifests').to.equal(0);
      for (const face of faces) invariant.onSent(world, sent(MANIFEST, FRANCE_COMPUTE, FRANCE_FRONT, face));
      invariant.onHandled(world, sent(MANIFEST, FRANCE_COMPUTE, FRANCE_FRONT, faces[0]));
      expect(offer(), 'the index node has one manifest').to.equal(0);
      invariant.onHandled(world, sent(kind, FRANCE_FRONT, FRANCE_FRONT, body));
      expect(offer()).to.equal(1);
      expect(invariant.breaches[0].what).to.equal(
        'france/front offers france/compute, which it has seen equivocate',
      );
      world.machines[FRANCE_FRONT].startCount++;
      expect(offer(), 'a crash clears unstored evidence').to.equal(1);
      const key = `evidence/${world.identities.idOf(FRANCE_COMPUTE)}`;
      const evidence = { first: faces[0], second: faces[1] };
      world.machines[FRANCE_FRONT].disk.records.set(key, recordOf({ evidence }));
      expect(offer(), 'the evidence is on disk').to.equal(2);
    });
  }

  it('quarantine-holds detects the quarantine of an honest node', () => {
    const { world, lineage } = createStage();
    const invariant = new EquivocationCheck(lineage);
    invariant.onNoted(
      world,
      sent(NOTED, FRANCE_FRONT, -1, { note: NOTE_QUARANTINED, chosen: FRANCE_COMPUTE }),
    );
    expect(invariant.breaches[0].what).to.match(/quarantines france\/compute, which has not equivocated/);
  });

  it('directory-merge detects a node that is not quarantined despite evidence', () => {
    const { world, lineage } = createStage();
    const invariant = new DirectoryMergeCheck(lineage);
    const index = world.machines[FRANCE_FRONT].node.index!;
    index.evidence.set(FRANCE_COMPUTE, {} as never);
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.match(/does not quarantine france\/compute despite proof/);
    index.directory.quarantine(
      world.machines[FRANCE_FRONT].node.pure,
      index.directory.slotOf(FRANCE_COMPUTE),
    );
    invariant.onTick(world);
    expect([invariant.checked, invariant.violated]).to.deep.equal([2, 1]);
  });

  it('manifests-authentic detects a manifest version that does not increase after a restart', () => {
    const stage = createStage();
    const { world, lineage } = stage;
    const invariant = new ManifestAuthenticityCheck(lineage);
    const [{ manifest }] = facesOf(stage);
    const say = (epoch: number, version: number, bootUs = 0): number => {
      world.machines[FRANCE_COMPUTE].anchorUs = world.nowUs - bootUs;
      world.machines[FRANCE_COMPUTE].startCount++;
      const body = { manifest, version: { epoch, version } };
      invariant.onSent(world, sent(MANIFEST, FRANCE_COMPUTE, FRANCE_FRONT, body));
      return invariant.violated;
    };
    expect([say(9, 1), say(9, 2), say(9, 2), say(1, 3), say(10, 1)]).to.deep.equal([0, 0, 1, 2, 2]);
    // Epochs are in seconds, so two disk losses within one second are indistinguishable.
    expect(say(10, 1)).to.equal(2);
    world.nowUs += 1_000_000;
    expect(say(10, 1, 1_000_000), 'a slow boot in that second').to.equal(2);
    expect(say(10, 1)).to.equal(3);
  });

  it('manifests-authentic detects a changed manifest with an unchanged version', () => {
    const stage = createStage();
    const invariant = new ManifestAuthenticityCheck(stage.lineage);
    const [first, second] = facesOf(stage);
    const say = (face: Announcement, later = 0): number => {
      const version = { ...face.version, version: face.version.version + later };
      invariant.onSent(stage.world, sent(MANIFEST, FRANCE_COMPUTE, FRANCE_FRONT, { ...face, version }));
      return invariant.violated;
    };
    expect([say(first), say(first), say(second, 1), say(first, 2)]).to.deep.equal([0, 0, 0, 0]);
    expect(say(second, 2)).to.equal(1);
    expect(invariant.breaches[0].what).to.match(
      /^france\/compute announces a changed manifest under the previous/,
    );
  });

  it('directories-converge is unmet while two index nodes list different versions of a node', () => {
    const nodes = [...tinyScenario().nodes, tinyNode('france/index', 'france', 'eu/fr', ['index'])];
    const { world } = createStage({ nodes });
    const owed = (): string[] => FIND_UNMET['directories-converge'](world, world.machines);
    expect(owed()).to.deep.equal([]);
    const { node } = world.machines[FRANCE_FRONT];
    const { directory } = node.index!;
    const known = directory.at(directory.slotOf(FRANCE_COMPUTE));
    const { epoch } = known.version;
    directory.put(node.pure, { ...known, version: { epoch, version: 7 } }, 'hash', 0, 0);
    expect(owed()).to.deep.equal([
      `france/front lists france/compute in version ${epoch}.7, france/index in version ${epoch}.1`,
    ]);
    directory.drop(node.pure, directory.slotOf(FRANCE_COMPUTE));
    expect(owed()[0]).to.match(/lists france\/compute not at all, /);
  });
});
