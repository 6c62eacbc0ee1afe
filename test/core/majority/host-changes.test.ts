import { expect } from 'chai';
import { NOTE_POD_OVERRIDE, REFUSED, type Noted } from '../../../core/schema/kinds.ts';
import { HostCluster } from './host-cluster.ts';
import { holdersOf, PodOwner, podCluster, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';

const [first, second, third, fourth, fifth] = new HostCluster().ranked;

/** Returns three hosts of which only `first` runs. It has missed the revocations of Ben's grant and of the key. */
function withStaleHost() {
  const cluster = new HostCluster().found(first, second, third);
  expect(accessAt(cluster, first)).to.deep.equal(GRANTED);
  cluster.stop(first);
  cluster.wait(15);
  expect([cluster.unshare(second), cluster.revokeKey(second)]).to.deep.equal([true, true]);
  cluster.stop(second, third);
  cluster.restart(first);
  cluster.wait(15);
  return cluster;
}

const GRANTED = { pod: true, key: true };
const REFUSING = { pod: false, key: false };

function accessAt(cluster: HostCluster, name: string) {
  return { pod: cluster.reads(cluster.ben, name), key: cluster.acceptsKey(name) };
}

describe('majorities while the hosts change', () => {
  const CHANGES: Record<string, (cluster: HostCluster) => void> = {
    'one host is added': (cluster) => cluster.add(fourth),
    'two hosts are added': (cluster) => cluster.add(fourth, fifth),
    'a host is wiped': (cluster) => cluster.wipe(second),
    'a host is restored': (cluster) => cluster.restore(second),
    'both other hosts are restored': (cluster) => [second, third].forEach((name) => cluster.restore(name)),
    'both other hosts are removed': (cluster) => [second, third].forEach((name) => cluster.remove(name)),
  };
  for (const [title, change] of Object.entries(CHANGES))
    it(`R6.1-11: a host that missed a revocation serves only the owner after ${title}`, () => {
      const cluster = withStaleHost();
      change(cluster);
      cluster.wait(120);
      for (const name of cluster.running) expect(accessAt(cluster, name), name).to.deep.equal(REFUSING);
      expect(cluster.reads(cluster.ann, first)).to.equal(true);
    });

  it('R6.1-11: a cluster grows from one host, replaces it and shrinks again without an order', () => {
    const cluster = new HostCluster().found(first);
    cluster.add(second, third, fourth);
    cluster.wait(15);
    expect(cluster.leave(first, second)).to.equal(true);
    expect(cluster.leave(third)).to.equal(true);
    cluster.restart(fourth);
    cluster.wait(10);
    expect(accessAt(cluster, fourth)).to.deep.equal(GRANTED);
  });

  it('R6.1-11: three hosts lose their disks one after another without an order', () => {
    const cluster = new HostCluster().found(first, second, third);
    for (const name of [first, second, third]) {
      cluster.wipe(name);
      cluster.wait(20);
    }
    cluster.stop(first);
    cluster.wait(40);
    expect(accessAt(cluster, second)).to.deep.equal(GRANTED);
  });

  it('R6.1-11: one of two hosts needs an order after a wipe only if it could confirm changes alone', () => {
    const cluster = new HostCluster().found(first, second);
    cluster.wipe(second);
    cluster.wait(20);
    expect(accessAt(cluster, second)).to.deep.equal(GRANTED);
    cluster.wipe(first);
    cluster.wait(20);
    expect(accessAt(cluster, second)).to.deep.equal({ pod: false, key: true });
    expect(holdersOf(cluster, cluster.ann.podId()), 'repair within the region').to.have.members([
      first,
      second,
    ]);
    expect(cluster.reset(second).body).to.deep.equal({ podHosts: 1, keyHosts: null });
    cluster.wait(10);
    expect(cluster.isLeased(first)).to.equal(true);
    expect(accessAt(cluster, first), 'only grants are void').to.deep.equal({ pod: false, key: true });
  });

  it('R6.1-11: nothing moves to another region after the disk that broke ties is lost', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/de'])).start();
    const ann = new PodOwner(rig);
    const anywhere = { allowedRegions: ['eu'], crossBorderAllowed: true };
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, anywhere), 'diary');
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1', 'host-2']);
    rig.station('host-2').disk.clear();
    rig.boot('host-2');
    rig.pump();
    rig.advance(120 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
  });

  it('R6.1-11: a restored sole host shares its pods again, unless the cluster has grown since the backup', () => {
    const cluster = new HostCluster().found(first);
    cluster.restore(first);
    cluster.wait(10);
    expect(accessAt(cluster, first)).to.deep.equal({ pod: true, key: false });
    cluster.add(second, third);
    cluster.wait(15);
    cluster.stop(second, third);
    cluster.restore(first);
    cluster.wait(120);
    expect(accessAt(cluster, first)).to.deep.equal(REFUSING);
  });
});

describe('majorities after unusual histories', () => {
  it('keep a key revoked if its hosts are restored beside one that never heard of it', () => {
    const cluster = new HostCluster().foundWith([first, second, third], [third]);
    expect(cluster.revokeKey(first)).to.equal(true);
    cluster.stop(first, second);
    for (const name of [first, second]) cluster.restore(name);
    cluster.restart(third);
    cluster.wait(40);
    expect(cluster.running.filter((name) => cluster.acceptsKey(name))).to.deep.equal([]);
  });

  it('do not let a founder confirm alone after it was restored from its first backup', () => {
    const cluster = new HostCluster().found(first);
    cluster.add(second, third);
    cluster.wait(15);
    cluster.cutOff = [first];
    cluster.restore(first);
    cluster.wait(15);
    expect(cluster.revokeKey(first)).to.equal(false);
  });

  it('survive a departure while the host that missed the first key is still down', () => {
    const cluster = new HostCluster().foundWith([first, second, third], [third]);
    // A replica would make the departure wait for the third host (R6.1-9).
    cluster.ann.delete();
    cluster.wait(40);
    expect(cluster.leave(second)).to.equal(true);
    cluster.restart(third);
    cluster.wait(40);
    expect([cluster.isLeased(third), cluster.acceptsKey(third)]).to.deep.equal([true, true]);
  });

  it('stop counting a host that has given up its roles', () => {
    const cluster = new HostCluster().found(first, second, third);
    cluster.restartAs(first, ['bridge']);
    cluster.wait(40);
    expect(cluster.leave(second)).to.equal(true);
    cluster.wait(40);
    expect(accessAt(cluster, third)).to.deep.equal(GRANTED);
  });

  it('make two of four hosts postpone their departures until a third is back', () => {
    const cluster = new HostCluster().found(first, second, third, fourth);
    cluster.stop(fourth);
    cluster.wait(40);
    expect(cluster.leave(first, second)).to.equal(false);
    expect(accessAt(cluster, third)).to.deep.equal(GRANTED);
    cluster.restart(fourth);
    expect(cluster.leave(first, second)).to.equal(true);
    cluster.wait(40);
    expect(accessAt(cluster, third)).to.deep.equal(GRANTED);
  });
});

describe('the order to reset a majority', () => {
  const logged = ({ notes }: HostCluster) =>
    notes.filter(({ body }) => (body as Noted).note === NOTE_POD_OVERRIDE);

  it('R6.1-11: is logged, voids earlier grants and API keys, and holds after a restart', () => {
    const cluster = withStaleHost();
    expect(cluster.reset(first).body).to.deep.equal({ podHosts: 2, keyHosts: 2 });
    expect(logged(cluster)).to.have.length(2);
    cluster.wait(1);
    cluster.restart(first);
    cluster.wait(10);
    expect(cluster.isLeased(first)).to.equal(true);
    expect(accessAt(cluster, first)).to.deep.equal(REFUSING);
    expect(cluster.createKey(first) && cluster.acceptsKey(first)).to.equal(true);
  });

  it('R6.1-11: keeps the policies that owners repeated while there was no majority', () => {
    const cluster = withStaleHost();
    expect(cluster.setPolicy(first, 2)).to.equal(false);
    cluster.reset(first);
    cluster.wait(5);
    const { policy } = cluster.node(first).pods!.entries.get(cluster.ann.podId())!.metadata;
    expect(policy!.terms.version).to.equal(2);
  });

  it('R6.1-11: makes returning hosts catch up, and restores their revocations', () => {
    const cluster = withStaleHost();
    cluster.reset(first);
    expect(cluster.setPolicy(first, 2)).to.equal(true);
    cluster.restart(second, third);
    cluster.wait(15);
    expect(accessAt(cluster, first)).to.deep.equal(REFUSING);
    cluster.stop(first);
    cluster.wait(15);
    expect(cluster.isLeased(second)).to.equal(true);
    expect(
      cluster.node(second).pods!.entries.get(cluster.ann.podId())!.metadata.policy!.terms.version,
    ).to.equal(2);
  });

  it('lets the survivor of two hosts confirm its first API key', () => {
    const cluster = new HostCluster();
    cluster.add(first, second);
    cluster.wait(15);
    expect(cluster.reset(first).body).to.deep.equal({ podHosts: null, keyHosts: null });
    cluster.stop(second);
    cluster.wait(30);
    expect(cluster.reset(first).body).to.deep.equal({ podHosts: null, keyHosts: 1 });
    cluster.wait(1);
    expect(cluster.createKey(first)).to.equal(true);
    cluster.restart(second);
    cluster.wait(20);
    expect(cluster.acceptsKey(second)).to.equal(true);
  });

  it('changes nothing as a preview, from a user, just after a start, or beside a majority', () => {
    const cluster = withStaleHost();
    expect(cluster.reset(first, true).body).to.deep.equal({ podHosts: 2, keyHosts: 2 });
    expect(cluster.reset(first, false, 'mallory').kind).to.equal(REFUSED);
    cluster.restart(first);
    expect(cluster.reset(first).kind).to.equal(REFUSED);
    cluster.wait(10);
    expect(cluster.isLeased(first)).to.equal(false);
    cluster.restart(second);
    cluster.wait(15);
    expect(cluster.reset(first).body).to.deep.equal({ podHosts: null, keyHosts: null });
    expect(logged(cluster)).to.deep.equal([]);
  });
});
