import { expect } from 'chai';
import { DISK_FULL } from '../../core/schema/disk-conditions.ts';
import { outlivesBackup } from '../../core/schema/disk-records.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type {
  PodConsented,
  PodDeleted,
  PodFound,
  PodWritten,
  Receipt,
} from '../../core/schema/pod-records.ts';
import { holdersOf, podCluster, PodOwner, signConsent, signPolicy } from '../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

/** Starts three pod hosts that are also gateways and index nodes. */
function trio(): Rig {
  const hosts = podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { types: ['gateway', 'index', 'pod-host'] }).slice(1);
  return new Rig(hosts).start();
}

function crash(rig: Rig, ...names: string[]): void {
  for (const name of names) rig.crash(name);
}

function bootOnNewDisk(rig: Rig, ...names: string[]): void {
  for (const name of names) rig.station(name).disk.clear();
  for (const name of names) rig.boot(name);
  rig.pump();
  rig.advance(15 * SECOND_US);
}

describe('pod hosts that have lost their disks', () => {
  it('R6.2-2: refuse writes while only other wiped hosts can confirm that a pod was not deleted', () => {
    const rig = trio();
    const ann = new PodOwner(rig);
    ann.gateway = 'host-2';
    const policy = signPolicy(rig.cast, ann.peer, 1, 1);
    expect(ann.write(policy, 'diary')?.kind).to.equal(kinds.POD_WRITTEN);
    expect((ann.delete()?.body as PodDeleted).isCertified).to.equal(true);
    crash(rig, 'host-1', 'host-2', 'host-3');
    bootOnNewDisk(rig, 'host-2', 'host-3');
    // Simulates a write that has been delayed since before the deletion.
    expect(ann.write(policy, 'diary', [], 11 * SECOND_US)?.kind).to.equal(kinds.REFUSED);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
    rig.boot('host-1');
    rig.pump();
    rig.advance(15 * SECOND_US);
    const refused = ann.write(policy, 'diary', [], 5 * SECOND_US);
    expect(
      inEnglish((refused?.body as kinds.Refused).detail),
      'the intact host has replicated the deletion',
    ).to.match(/deleted/);
  });

  it('R6.2-2: certify no deletion until every configured seed host has responded', () => {
    const rig = trio();
    const ann = new PodOwner(rig);
    ann.gateway = 'host-2';
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary', [], 5 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(3);
    crash(rig, 'host-1', 'host-2', 'host-3');
    bootOnNewDisk(rig, 'host-2');
    rig.advance(90 * SECOND_US);
    const { isCertified, missing } = ann.delete(1, 11 * SECOND_US)?.body as PodDeleted;
    const names = missing.map((peer) => rig.cast.nameOf(peer)).sort();
    expect([isCertified, names]).to.deep.equal([false, ['host-1', 'host-3']]);
  });

  it('R6.2-2: are asked again to confirm a deletion when an old backup has brought the pod back', () => {
    const rig = trio();
    const ann = new PodOwner(rig);
    ann.gateway = 'host-1';
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary', [], 5 * SECOND_US);
    const { disk } = rig.station('host-3');
    const backup = [...disk].filter(([, record]) => outlivesBackup(record));
    crash(rig, 'host-2');
    const isCertified = (): boolean =>
      (ann.delete(1, 11 * SECOND_US)?.body as PodDeleted).isCertified === true;
    expect(isCertified()).to.equal(false);
    crash(rig, 'host-3');
    disk.clear();
    for (const [key, record] of backup) disk.set(key, record);
    rig.station('host-3').bootCount += 100;
    // The host receives the deletion but cannot erase its replica.
    rig.failsToStore = ({ from, body }) =>
      from === rig.peer('host-3') && (body as kinds.Store).writes.some(({ key }) => key.includes(ann.podId()))
        ? DISK_FULL
        : null;
    for (const name of ['host-2', 'host-3']) rig.boot(name);
    rig.pump();
    rig.advance(15 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-3']);
    expect(isCertified()).to.equal(false);
    rig.failsToStore = () => null;
    expect(isCertified()).to.equal(true);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.1-6: overwrite no version when a lost fsync makes them reuse a write number', () => {
    const rig = trio();
    const ann = new PodOwner(rig);
    ann.gateway = 'host-1';
    const home = signPolicy(rig.cast, ann.peer, 1, 1);
    const { primary } = ann.write(home, 'one')?.body as PodWritten;
    const { name, disk } = [...rig.stations.values()].find(({ node }) => node.self === primary)!;
    const synced = [...disk];
    ann.write(home, 'two');
    rig.crash(name);
    disk.clear();
    for (const [key, record] of synced) disk.set(key, record);
    rig.boot(name);
    rig.pump();
    rig.advance(4 * SECOND_US);
    expect(ann.write(home, 'three', [], 10 * SECOND_US)?.kind).to.equal(kinds.POD_WRITTEN);
    const { versions } = (ann.read()?.body as PodFound).copy;
    expect(versions.map(({ content }) => content.hash)).to.have.members(['one', 'two', 'three']);
  });

  it('R6.2-1: show the owner both receipts when a lost fsync makes them reuse a receipt number', () => {
    const rig = trio();
    const [ann, ben] = ['ann', 'ben'].map((name) => new PodOwner(rig, name));
    for (const person of [ann, ben]) person.gateway = 'host-1';
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    rig.advance(6 * SECOND_US);
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const synced = new Map([...rig.stations.values()].map(({ name, disk }) => [name, [...disk]]));
    const uses = (): Receipt[] => (ann.consent()?.body as PodConsented).receipts;
    expect(ben.read(ann.peer, consent)?.kind).to.equal(kinds.POD_FOUND);
    const [{ dot }] = uses();
    const { name, disk } = [...rig.stations.values()].find(({ node }) => node.self === dot.host)!;
    rig.crash(name);
    disk.clear();
    for (const [key, record] of synced.get(name)!) disk.set(key, record);
    // The read arrives before the other hosts have restored the lost receipt.
    rig.drops = ({ kind, to }) => kind === kinds.POD_OFFER && to === dot.host;
    rig.boot(name);
    rig.pump();
    rig.advance(4 * SECOND_US);
    expect(ben.read(ann.peer, consent)?.kind).to.equal(kinds.POD_FOUND);
    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    expect(uses().map((one) => one.dot)).to.deep.equal([dot, dot]);
  });

  it('accept writes once all hosts have reported that they have no metadata', () => {
    const hosts = podCluster(Array.from({ length: 6 }, () => 'eu/fr'));
    const rig = new Rig(hosts).start();
    const ann = new PodOwner(rig);
    expect(ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary')?.kind).to.equal(kinds.POD_WRITTEN);
  });

  it('R6.1-3: ignore a lease reply to a request from before their restart', () => {
    const rig = trio();
    rig.crash('host-1');
    rig.boot('host-1');
    rig.drops = ({ kind }) => kind === kinds.LEASED;
    rig.advance(2 * SECOND_US);
    const { node } = rig.station('host-1');
    const other = rig.peer('host-2');
    const known = (): { askedN: number; grantedUs: number } => node.pods!.peerHosts.get(other)!;
    const answer = rig.sent.find(
      ({ kind, from, to }) => kind === kinds.LEASED && from === other && to === node.self,
    )!;
    const hear = (originBoot: number): void => {
      const body = { ...(answer.body as object), isComplete: true };
      rig.deliver(
        envelopeOf(kinds.LEASED, other, node.self, body, {
          origin: node.self,
          originBoot,
          n: known().askedN,
        }),
      );
    };
    hear(node.bootCount - 1);
    expect(known().grantedUs).to.equal(-1);
    hear(node.bootCount);
    expect(known().grantedUs).to.be.at.least(0);
  });

  it('R6.1-3: get no metadata reply from a host that does not yet know them as pod hosts', () => {
    const rig = new Rig(podCluster(['eu/fr'])).start();
    const ask = (wantsMetadata: boolean): number[] => {
      const body = { boot: 0, seen: 0, wantsMetadata, region: 'eu/fr', wantsClock: null };
      const asking = envelopeOf(kinds.LEASE, rig.peer('front'), rig.peer('host-1'), body);
      return rig.deliver(asking).map(({ kind }) => kind);
    };
    expect([ask(false), ask(true)]).to.deep.equal([[kinds.LEASED], []]);
  });
});
