import { expect } from 'chai';
import fc from 'fast-check';
import { hasLease } from '../../../core/pods/metadata/lease.ts';
import { POD_DELETED, POD_WRITE, REFUSED } from '../../../core/schema/kinds.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { metadataKey } from '../../../core/schema/pod-records.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { contentOf, podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { testSeed } from '../../support/seeds.ts';

const HOSTS = ['host-1', 'host-2', 'host-3'];

function start(parameters: Partial<Parameters>) {
  const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters }));
  rig.start().advance(5 * SECOND_US);
  const owners = ['ann', 'ben', 'mallory'].map((name) => new PodOwner(rig, name));
  /** Returns 'written' or the reason code of the refusal. */
  const write = (owner: PodOwner, number: number) => {
    const { kind, body } = owner.write(
      signPolicy(rig.cast, owner.peer, number, 1),
      `file-${number}`,
      [],
      3 * SECOND_US,
    )!;
    return kind === REFUSED ? codeOf(body.detail) : 'written';
  };
  const remove = (owner: PodOwner, number: number) =>
    expect(owner.delete(number, 10 * SECOND_US)!.kind).to.equal(POD_DELETED);
  const restart = (...names: string[]) => {
    for (const name of names) {
      rig.crash(name);
      rig.boot(name);
    }
    rig.advance(40 * SECOND_US);
  };
  return { rig, owners, write, remove, restart };
}

/** Ann uses up her share of five pods, and deletes them. */
function startWithTombstones() {
  const cluster = start({ maxPods: 5, maxTombstones: 10 });
  const [ann] = cluster.owners;
  for (const number of [1, 2, 3, 4]) expect(cluster.write(ann, number)).to.equal('written');
  for (const number of [1, 2, 3, 4]) cluster.remove(ann, number);
  return { ...cluster, ann };
}

describe('the limits on the number of pods', () => {
  it('R6.1-13: count deleted pods under their own limit, at which only new pods are refused', () => {
    const { owners, write, remove, restart } = startWithTombstones();
    const [ann, ben, mallory] = owners;
    for (const number of [5, 6, 7, 8]) expect(write(ann, number)).to.equal('written');
    expect([write(ann, 9), write(ben, 1), write(mallory, 1)]).to.deep.equal([
      'owner-pod-share',
      'written',
      'pod-limit',
    ]);
    for (const number of [5, 6, 7, 8]) remove(ann, number);
    restart(...HOSTS);
    expect(write(ann, 9)).to.equal('owner-tombstone-share');
    for (const number of [2, 3, 4]) expect(write(ben, number)).to.equal('written');
    for (const number of [1, 2, 3]) remove(ben, number);
    expect([write(mallory, 1), write(ben, 4), write(ann, 1)]).to.deep.equal([
      'tombstone-limit',
      'written',
      'pod-deleted',
    ]);
  });

  it('cost no host a record or its lease when hosts accept pods at the same time', () => {
    const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 1_000 }), { minLength: 12, maxLength: 20 });
    fc.assert(
      fc.property(numbers, (burst) => {
        const { rig, owners } = start({ maxPods: 2, maxTombstones: 2 });
        const pods = burst.map((number, i) => {
          const owner = owners[i % owners.length];
          const policy = signPolicy(rig.cast, owner.peer, number, 1);
          owner.send(POD_WRITE, { policy, content: contentOf('file'), context: [], opening: null });
          return owner.podId(number);
        });
        rig.advance(30 * SECOND_US);
        const stations = HOSTS.map((name) => rig.station(name));
        const accepted = pods.filter((pod) => stations.some(({ disk }) => disk.has(metadataKey(pod))));
        expect(accepted.length).to.be.within(3, 6);
        for (const station of stations) {
          expect([...station.disk.keys()]).to.include.members(accepted.map(metadataKey));
          expect(hasLease(station.node, station.node.pods!, rig.nowOf(station))).to.equal(true);
        }
      }),
      { seed: testSeed(1), numRuns: 8 },
    );
  });
});
