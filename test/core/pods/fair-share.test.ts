import { expect } from 'chai';
import fc from 'fast-check';
import { POD_DELETE, POD_WRITE, POD_WRITTEN, type Refused } from '../../../core/schema/kinds.ts';
import type { Vector } from '../../../core/schema/pod-version.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { testSeed } from '../../support/seeds.ts';

/** Starts one host per size. A pod may have 200 bytes. */
function start(sizes: readonly number[], maxPods = 100) {
  const rig = new Rig(
    podCluster(
      sizes.map(() => 'eu/fr'),
      { parameters: { maxPods } },
    ),
  ).start();
  const resize = (host: number, availableBytes: number) => {
    const node = rig.node(`host-${host}`);
    const manifest = {
      ...node.config.manifest,
      podStorage: { availableBytes, maxPodBytes: 200, encryption: true },
    };
    Object.assign(node, { config: { ...node.config, manifest } });
  };
  for (const [i, size] of sizes.entries()) resize(i + 1, size);
  const vectors = new Map<string, Vector>();
  const owners = ['ann', 'ben', 'mallory'].map((name) => new PodOwner(rig, name));
  /** Overwrites a pod, and returns 'written' or the reason code of the refusal. */
  const write = (owner: PodOwner, number: number, sizeBytes: number) => {
    const policy = signPolicy(rig.cast, owner.peer, number, 1);
    const content = { hash: `content-${rig.nowUs}`, sizeBytes, keyId: 0 };
    const context = vectors.get(owner.podId(number)) ?? [];
    const { kind, body } = owner.say(POD_WRITE, { policy, content, context, opening: null })!;
    if (kind !== POD_WRITTEN) return codeOf((body as Refused).detail);
    vectors.set(owner.podId(number), body.vector);
    return 'written';
  };
  return { rig, owners, write, resize, usedOn: (host: number) => rig.node(`host-${host}`).pods!.usedBytes };
}

describe('an owner’s share of a pod host', () => {
  it('leaves a fifth of the remaining space to other owners', () => {
    const sizes = fc.array(fc.integer({ min: 100, max: 200 }), { minLength: 10, maxLength: 14 });
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 40 }), sizes, (fifth, flood) => {
        const { owners, write } = start([1_000]);
        const [ann, ben, mallory] = owners;
        write(ann, 1, 5 * fifth);
        expect(flood.map((bytes, i) => write(mallory, i + 1, bytes))).to.include('owner-space-share');
        expect(write(ben, 1, 200 - fifth)).to.equal('written');
      }),
      { seed: testSeed(1), numRuns: 15 },
    );
  });

  it('keeps the pods of an owner above its share, who can overwrite, shrink and delete them', () => {
    const {
      rig,
      owners: [ann],
      write,
      resize,
      usedOn,
    } = start([10_000]);
    for (const number of [1, 2, 3, 4, 5]) write(ann, number, 190);
    resize(1, 1_000);
    rig.advance(60 * SECOND_US);
    expect(usedOn(1)).to.equal(950);
    expect([191, 190, 180].map((bytes) => write(ann, 2, bytes))).to.deep.equal([
      'owner-space-share',
      'written',
      'written',
    ]);
    ann.say(POD_DELETE, { deletion: ann.deletion(), knownHosts: [] });
    expect(write(ann, 2, 200)).to.equal('written');
  });

  it('always covers one pod of the largest size', () => {
    const { owners, write } = start([200]);
    expect(write(owners[0], 1, 200)).to.equal('written');
  });

  it('also limits the replicas that larger hosts send to a small one', () => {
    const { rig, owners, write, usedOn } = start([10_000, 10_000, 1_000]);
    for (let number = 1; number <= 20; number++) write(owners[0], number, 200);
    rig.advance(30 * SECOND_US);
    expect(usedOn(1)).to.be.above(1_000);
    expect(usedOn(3)).to.equal(800);
  });

  it('also limits the number of pods', () => {
    const {
      owners: [ann, ben],
      write,
    } = start([10_000], 5);
    const replies = [1, 2, 3, 4, 5].map((number) => write(ann, number, 1));
    expect(replies.slice(3)).to.deep.equal(['written', 'owner-pod-share']);
    expect([write(ann, 1, 2), write(ben, 1, 1)]).to.deep.equal(['written', 'written']);
  });
});
