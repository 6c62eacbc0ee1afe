import { expect } from 'chai';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodFound, PodWritten } from '../../../../core/schema/pod-records.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';

const HOSTS = ['host-1', 'host-2', 'host-3'];

interface Cluster {
  readonly rig: Rig;
  readonly ann: PodOwner;
  readonly others: readonly string[];
  readonly last: string;
}

/** Starts three hosts with a pod on two of them. `last` is the host without a replica. */
function withSubstitute(): Cluster {
  const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters: { podCopies: 2 } })).start();
  const ann = new PodOwner(rig);
  ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'first', [], 5 * SECOND_US);
  const others = holdersOf(rig, ann.podId());
  const [last] = HOSTS.filter((name) => !others.includes(name));
  return { rig, ann, others, last };
}

/** Crashes the preferred hosts and writes to the substitute. */
function writeAtLast({ rig, ann, others, last }: Cluster, name: string): void {
  for (const other of others) rig.crash(other);
  rig.advance(40 * SECOND_US);
  const written = ann.write(signPolicy(rig.cast, ann.peer, 1, 1), name);
  expect(written?.kind).to.equal(kinds.POD_WRITTEN);
  expect((written?.body as PodWritten).primary).to.equal(rig.peer(last));
}

function bootOthers({ rig, others }: Cluster): void {
  for (const other of others) rig.boot(other);
  rig.pump();
  rig.advance(60 * SECOND_US);
}

/** Boots the last host on a disk that cannot read one of its records. */
function bootWithout({ rig, last }: Cluster, key: string): void {
  const { disk } = rig.station(last);
  expect([...disk.keys()]).to.include(key);
  rig.damage.corrupt.add(disk.get(key)!);
  rig.boot(last);
  rig.pump();
}

function contentsOf({ ann }: Cluster): string[] {
  const { copy } = ann.read()?.body as PodFound;
  return copy.versions.map(({ content }) => content.hash);
}

describe('a pod host that loses its disk while all other hosts are declared dead', () => {
  it('R6.2-2: accepts no writes until it has recovered metadata from another host', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr'], { seeds: ['front'] })).start();
    const ann = new PodOwner(rig);
    const write = () => ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'first', [], 5 * SECOND_US)?.kind;
    rig.crash('host-2');
    rig.advance(40 * SECOND_US);
    rig.crash('host-1');
    rig.station('host-1').disk.clear();
    rig.boot('host-1');
    rig.pump();
    rig.advance(15 * SECOND_US);
    write();
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
    rig.boot('host-2');
    rig.pump();
    rig.advance(15 * SECOND_US);
    expect(write()).to.equal(kinds.POD_WRITTEN);
  });
});

describe('a pod host that receives a previously dropped pod', () => {
  it('R6.1-6: does not reuse write numbers from before the drop', () => {
    const cluster = withSubstitute();
    const { rig, ann, others, last } = cluster;
    for (const name of ['second', 'third', 'fourth']) {
      writeAtLast(cluster, name);
      bootOthers(cluster);
      expect(holdersOf(rig, ann.podId())).to.have.members(others);
      // The write counter must survive a restart.
      if (name === 'third') rig.crash(last);
      if (name === 'third') rig.boot(last);
    }
    expect(contentsOf(cluster)).to.have.members(['first', 'second', 'third', 'fourth']);
  });

  it('R6.1-6: does not reuse the number of a write that its disk lost', () => {
    const cluster = withSubstitute();
    const { rig, ann, last } = cluster;
    writeAtLast(cluster, 'second');
    bootOthers(cluster);
    writeAtLast(cluster, 'third');
    rig.crash(last);
    for (const kind of ['pod', 'pod-past']) bootWithout(cluster, `${kind}/${ann.podId()}`);
    rig.advance(20 * SECOND_US);
    writeAtLast(cluster, 'fourth');
    bootOthers(cluster);
    expect(contentsOf(cluster)).to.have.members(['first', 'second', 'fourth']);
  });

  it('R6.2-2: erases its write counter when the pod is deleted', () => {
    const cluster = withSubstitute();
    const { rig, ann, last } = cluster;
    const { disk } = rig.station(last);
    writeAtLast(cluster, 'second');
    bootOthers(cluster);
    const past = `pod-past/${ann.podId()}`;
    expect(disk.has(past)).to.equal(true);
    ann.delete(1, 10 * SECOND_US);
    expect(disk.has(past)).to.equal(false);
  });
});
