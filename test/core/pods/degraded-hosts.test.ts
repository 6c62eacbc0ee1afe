import { expect } from 'chai';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { DISK_FAILED, DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import { NOT_READY, OVERLOADED, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { KEPT, UNABLE } from '../../../core/schema/pod-records.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { rankHosts } from '../../../core/pods/base/placement.ts';
import {
  download,
  fileOf,
  look,
  MIB,
  refusalIn,
  setStorage,
  startHosts,
  Upload,
} from '../../support/large-pods.ts';
import { holdersOf, PodOwner, signConsent, signPolicy } from '../../support/pods.ts';
import { SECOND_US, type Rig } from '../../support/rig.ts';

/** Starts the hosts, and names them in their order of preference for the owner's first pod. */
function start(count: number, policy: Partial<DataLocationPolicy> = {}) {
  const started = startHosts(Array<string>(count).fill('eu/fr'), policy);
  const { rig, ann, hosts } = started;
  const places = hosts.map((name) => ({ name, peer: rig.peer(name) }));
  return { ...started, hosts: rankHosts(rig.node('front'), ann.podId(), places).map(({ name }) => name) };
}

function failWrites(rig: Rig, hosts: readonly string[], condition: number): void {
  rig.failsToStore = ({ from }) => (hosts.some((host) => rig.peer(host) === from) ? condition : null);
}

function stallDisks(rig: Rig, hosts: readonly string[]): void {
  rig.drops = ({ kind, to }) => kind === kinds.STORED && hosts.some((host) => rig.peer(host) === to);
}

function offer(rig: Rig, hosts: readonly string[], availableBytes: number, maxPodBytes: number): void {
  for (const host of hosts) setStorage(rig, host, availableBytes, maxPodBytes);
  rig.advance(2 * SECOND_US);
}

const FAULTS: Record<string, (rig: Rig, hosts: readonly string[]) => void> = {
  'has a full disk': (rig, hosts) => failWrites(rig, hosts, DISK_FULL),
  'has a failing disk': (rig, hosts) => failWrites(rig, hosts, DISK_FAILED),
  'has a stalled disk': stallDisks,
  'offers little space': (rig, hosts) => offer(rig, hosts, 500, 100 * MIB),
  'accepts only small pods': (rig, hosts) => offer(rig, hosts, 100 * MIB, 500),
};
const WAIT_US = 9 * SECOND_US;
const IN_FRANCE = { crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' };

function written(answer: Envelope | null) {
  if (answer?.kind !== kinds.POD_WRITTEN) throw new Error(refusalIn(answer));
  return answer.body;
}

function refusalOf(answer: Envelope | null) {
  return answer?.kind === kinds.REFUSED ? [answer.body.code, codeOf(answer.body.detail)] : answer?.kind;
}

for (const [fault, degrade] of Object.entries(FAULTS))
  describe(`R3-9: a pod host that ${fault}`, () => {
    for (const encryptionRequired of [false, true])
      it(`leaves a new ${encryptionRequired ? 'encrypted' : 'plaintext'} pod to the other hosts`, () => {
        const { rig, ann, home, hosts } = start(3, { encryptionRequired });
        degrade(rig, [hosts[0]]);
        expect(written(ann.write(home, 'one', [], WAIT_US))).to.include({
          isFragile: false,
          primary: rig.peer(hosts[1]),
        });
      });

    it('leaves an upload to the other hosts, and is not sent its further chunks', () => {
      const { rig, ann, home, hosts } = start(3);
      degrade(rig, [hosts[0]]);
      const file = fileOf('film', 4);
      const upload = new Upload(ann, home, file);
      expect(upload.sendChunk(0, WAIT_US)?.body).to.deep.equal({ chunks: 1 });
      const sentBefore = rig.sent.length;
      expect([1, 2].map((i) => upload.sendChunk(i, 1_000)?.body)).to.deep.equal([
        { chunks: 2 },
        { chunks: 3 },
      ]);
      expect(written(upload.complete()).isFragile).to.equal(false);
      const writes = rig.sent.slice(sentBefore).filter(({ kind }) => kind === kinds.POD_WRITE);
      expect(writes.map(({ to }) => to)).not.to.include(rig.peer(hosts[0]));
      expect(download(ann)).to.deep.equal([file.map(({ hash }) => hash)]);
    });

    it('R3-9: is replaced as the second host', () => {
      const { rig, ann, home, hosts } = start(4);
      degrade(rig, hosts.slice(1, 3));
      expect(written(ann.write(home, 'one', [], WAIT_US)).isFragile).to.equal(false);
      expect(holdersOf(rig, ann.podId())).to.include.members([hosts[0], hosts[3]]);
    });

    it('makes a write fragile if there is no other second host, as a dead one does', () => {
      const { rig, ann, home, hosts } = start(2);
      degrade(rig, [hosts[1]]);
      expect(written(ann.write(home, 'one', [], WAIT_US)).isFragile).to.equal(true);
      const second = signPolicy(rig.cast, ann.peer, 1, 1);
      expect(written(new Upload(ann, second, fileOf('film', 4)).run(null, WAIT_US)).isFragile).to.equal(true);
    });
  });

describe('R3-9: several pod hosts without room', () => {
  it('delay the third replica no longer than one does', () => {
    const { rig, ann, home, hosts } = start(6);
    offer(rig, hosts.slice(2, 5), 500, 100 * MIB);
    written(ann.write(home, 'one', [], WAIT_US));
    const { podRepairAfterUs, podRepairUs } = rig.node(hosts[0]).config.parameters;
    rig.advance(podRepairAfterUs + 5 * podRepairUs);
    expect(holdersOf(rig, ann.podId())).to.have.members([hosts[0], hosts[1], hosts[5]]);
  });

  it('leave an encrypted pod to a substitute that has room again, although it keeps dropping the key', () => {
    const { rig, ann, home, hosts } = start(5, { encryptionRequired: true });
    offer(rig, hosts.slice(2), 500, 100 * MIB);
    written(ann.write(home, 'one', [], WAIT_US));
    const { podRepairAfterUs } = rig.node(hosts[0]).config.parameters;
    rig.advance(3 * podRepairAfterUs);
    offer(rig, [hosts[4]], 100 * MIB, 100 * MIB);
    rig.advance(2 * podRepairAfterUs);
    expect(holdersOf(rig, ann.podId())).to.have.members([hosts[0], hosts[1], hosts[4]]);
  });
});

describe('R3-9: a pod host whose disk fails later', () => {
  for (const fault of ['has a full disk', 'has a stalled disk']) {
    it(`leaves an update to the other hosts if it ${fault}, and readers get the update`, () => {
      const { rig, ann, home, hosts } = start(3);
      const { vector } = written(ann.write(home, 'old'));
      FAULTS[fault](rig, [hosts[0]]);
      expect(written(ann.write(home, 'new', vector, WAIT_US)).isFragile).to.equal(false);
      expect(download(ann)).to.deep.equal([['new']]);
    });

    it(`does not hold up the receipt of a read if it ${fault}`, () => {
      const { rig, ann, home, hosts } = start(2);
      ann.write(home, 'one');
      FAULTS[fault](rig, [hosts[1]]);
      const ben = new PodOwner(rig, 'ben');
      const permission = signConsent(rig.cast, ann.peer, 1, ben.peer);
      expect(download(ben, { owner: ann, permission, waitUs: WAIT_US })).to.deep.equal([['one']]);
    });
  }

  it('is replaced as the holder of a receipt even if the pod changes before it declines', () => {
    const { rig, ann, home, hosts } = start(4);
    ann.write(home, 'one');
    rig.advance(10 * SECOND_US);
    failWrites(rig, hosts.slice(1, 3), DISK_FULL);
    const ben = new PodOwner(rig, 'ben');
    const read = { owner: ann, permission: signConsent(rig.cast, ann.peer, 1, ben.peer), waitUs: 0 };
    const declined: Envelope[] = [];
    rig.drops = (envelope) =>
      envelope.kind === kinds.POD_KEPT && envelope.body.keeping === UNABLE && declined.push(envelope) > 0;
    look(ben, read);
    look(ben, read);
    rig.drops = () => false;
    const sentBefore = rig.sent.length;
    for (const envelope of declined) rig.deliver(envelope);
    rig.advance(3 * SECOND_US);

    const sent = rig.sent.slice(sentBefore);
    const keptAt = sent.findIndex(
      ({ kind, from, body }) =>
        kind === kinds.POD_KEPT && from === rig.peer(hosts[3]) && body.keeping === KEPT,
    );
    expect(keptAt).to.be.at.least(0);
    expect(sent.findIndex(({ kind }) => kind === kinds.POD_FOUND)).to.be.above(keptAt);
    expect(rig.mail.filter(({ kind }) => kind === kinds.POD_FOUND)).to.have.length(2);
  });

  it('R6.1-8: marks a retried read whose receipt lacks a version that has arrived since', () => {
    const { rig, ann, home } = start(2);
    ann.write(home, 'one');
    const ben = new PodOwner(rig, 'ben');
    look(ben, { owner: ann, permission: signConsent(rig.cast, ann.peer, 1, ben.peer) });
    const asked = rig.sent.findLast(({ kind }) => kind === kinds.POD_READ)!;
    ann.write(home, 'concurrent');
    const sentBefore = rig.sent.length;
    rig.deliver(asked);
    rig.advance(SECOND_US);
    const found = rig.sent.slice(sentBefore).find(({ kind }) => kind === kinds.POD_FOUND)!;
    expect(found.body).to.have.nested.property('copy.versions.length', 1);
    expect(found.body).to.include({ mayBeStale: true });
  });

  it('R6.2-2: does not confirm a deletion while it is still storing the key', () => {
    const { rig, ann, home, hosts } = start(3, { encryptionRequired: true });
    const stalled: Envelope[] = [];
    rig.drops = (envelope) =>
      envelope.kind === kinds.KEYED && envelope.to === rig.peer(hosts[2]) && stalled.push(envelope) > 0;
    written(ann.write(home, 'one'));
    const isCertified = (): boolean =>
      rig.mail.some(({ kind, body }) => kind === kinds.POD_DELETED && body.isCertified);
    ann.delete();
    expect(isCertified()).to.equal(false);
    rig.drops = () => false;
    for (const envelope of stalled) rig.deliver(envelope);
    rig.advance(WAIT_US);
    expect(isCertified()).to.equal(true);
  });

  it('stores a replica whose last chunk arrived during a stall as soon as it is offered again', () => {
    const { rig, ann, home, hosts } = start(3);
    const held: Envelope[] = [];
    const release = (kind: number): void => {
      for (const envelope of held.filter((one) => one.kind === kind)) rig.deliver(envelope);
    };
    rig.drops = (envelope) =>
      (envelope.kind === kinds.STORED || envelope.kind === kinds.POD_CHUNK) &&
      envelope.to === rig.peer(hosts[2]) &&
      held.push(envelope) > 0;
    written(new Upload(ann, home, fileOf('photo', 1)).run(null, SECOND_US));
    rig.advance(3 * SECOND_US);
    release(kinds.POD_CHUNK);
    rig.drops = () => false;
    release(kinds.STORED);
    rig.advance(7 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.members(hosts);
  });

  it('R3-9: restarts an upload on the next host', () => {
    const { rig, ann, home, hosts } = start(3);
    const upload = new Upload(ann, home, fileOf('film', 4));
    upload.sendChunk(0, SECOND_US);
    failWrites(rig, [hosts[0]], DISK_FULL);
    expect(upload.sendChunk(1, SECOND_US)?.body).to.deep.equal({ chunks: 0 });
    rig.failsToStore = () => null;
    expect(written(upload.run()).primary).to.equal(rig.peer(hosts[1]));
  });

  it('is the primary again once it has room', () => {
    const { rig, ann, home, hosts } = start(3);
    failWrites(rig, [hosts[0]], DISK_FULL);
    const { vector } = written(ann.write(home, 'old'));
    rig.failsToStore = () => null;
    expect(written(ann.write(home, 'new', vector)).primary).to.equal(rig.peer(hosts[0]));
  });

  it('does not conclude from its missing replica that the pod has no plaintext', () => {
    const { rig, ann, home, hosts } = start(3);
    offer(rig, [hosts[0]], 500, MIB);
    ann.write(home, 'one', [], 3 * SECOND_US);
    const sealed = signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true });
    expect(refusalIn(ann.rule(sealed))).to.include('the pod has plaintext versions');
  });
});

describe('R3-9: a write that too few pod hosts can take', () => {
  for (const large of [0, 1, 2])
    it(`is refused at once with the limit of the largest host, at rank ${large}`, () => {
      const { rig, ann, home, hosts } = start(3);
      offer(rig, hosts.toSpliced(large, 1), 500, MIB);
      failWrites(rig, [hosts[large]], DISK_FULL);
      expect(refusalOf(ann.write(home, 'one'))).to.deep.equal([OVERLOADED, 'pod-disk-full']);
    });

  it('is refused with the largest limit on the size of a pod', () => {
    const { rig, ann, home, hosts } = start(2);
    offer(rig, [hosts[0]], MIB, 500);
    offer(rig, [hosts[1]], MIB, 900);
    expect(refusalIn(ann.write(home, 'one'))).to.equal('a pod may have 900 bytes here');
  });

  it('is refused as temporary while a larger host is down', () => {
    const { rig, ann, home, hosts } = start(2);
    offer(rig, [hosts[0]], 500, MIB);
    ann.write(home, 'one');
    rig.crash(hosts[1]);
    rig.advance(20 * SECOND_US);
    const answer = ann.write(home, 'two', [], 11 * SECOND_US);
    expect(refusalOf(answer)).to.deep.equal([NOT_READY, 'larger-host-timed-out']);
  });

  it('is refused at once if the primary is full and the policy requires two replicas', () => {
    const { rig, ann, home, hosts } = start(2, IN_FRANCE);
    failWrites(rig, [hosts[0]], DISK_FULL);
    expect(refusalOf(ann.write(home, 'one'))).to.deep.equal([OVERLOADED, 'pod-disk-full']);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('names the full second host if the policy requires two replicas', () => {
    const { rig, ann, home, hosts } = start(2, IN_FRANCE);
    failWrites(rig, [hosts[1]], DISK_FULL);
    const answer = ann.write(home, 'one', [], 11 * SECOND_US);
    expect(refusalOf(answer)).to.deep.equal([UNKNOWN_OUTCOME, 'second-host-unable']);
  });

  for (const fault of ['has a full disk', 'offers little space'])
    it(`is refused without effect once the required second host is known to be unable, as it ${fault}`, () => {
      const { rig, ann, home, hosts } = start(2, IN_FRANCE);
      FAULTS[fault](rig, [hosts[1]]);
      ann.write(home, 'one', [], 11 * SECOND_US);
      const answer = ann.write(home, 'two', [], 11 * SECOND_US);
      expect(refusalOf(answer)).to.deep.equal([OVERLOADED, 'no-second-host-able']);
      expect(download(ann)).to.deep.equal([['one']]);

      // By now, repair has slowed down its offers to that host.
      rig.advance(60 * SECOND_US);
      rig.failsToStore = () => null;
      setStorage(rig, hosts[1], MIB, MIB);
      expect(written(ann.write(home, 'three', [], 2 * SECOND_US)).isFragile).to.equal(false);
    });

  it('has an unknown outcome if a stalled disk may still store it', () => {
    const { rig, ann, home, hosts } = start(2);
    stallDisks(rig, [hosts[0]]);
    failWrites(rig, [hosts[1]], DISK_FULL);
    expect(ann.write(home, 'one', [], 11 * SECOND_US)?.body).to.include({ code: UNKNOWN_OUTCOME });
  });
});
