import { expect } from 'chai';
import * as kinds from '../../../../core/schema/kinds.ts';
import { EMPTY_CONSENT_LOG } from '../../../../core/schema/consent-documents.ts';
import type { PodCopied, PodKept, PodWritten } from '../../../../core/schema/pod-records.ts';
import { leave, setStorage, startHosts } from '../../../support/large-pods.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../../../support/rig.ts';

const KEPT = 0;

/** Delivers a replica with a new write from another host. */
function bringNewer(rig: Rig, from: number, to: number, n: number): void {
  const reported = rig.sent.findLast(({ kind }) => kind === kinds.POD_COPY)!;
  const { copy, listing, ...rest } = reported.body as PodCopied;
  const [version] = listing?.versions ?? copy.versions;
  const content = { ...version.content, hash: `newer-${n}` };
  const newer = { ...version, dot: { ...version.dot, host: from, n }, content };
  const body = { ...rest, copy: { ...copy, versions: [newer] } };
  rig.deliver(envelopeOf(kinds.POD_COPY, from, to, body, { originBoot: 2, n }));
}

describe('a pod host that drops a replica', () => {
  it('R6.1-6: does not lose a write that it acknowledges while destroying the pod’s keys', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters: { podCopies: 2 } })).start();
    const ann = new PodOwner(rig);
    const sealed = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true });
    ann.write(sealed, 'first', [], 5 * SECOND_US);
    const others = holdersOf(rig, ann.podId());
    const last = ['host-1', 'host-2', 'host-3'].find((name) => !others.includes(name))!;
    for (const other of others) rig.crash(other);
    rig.advance(40 * SECOND_US);
    ann.write(sealed, 'second');
    const [other] = others.map((name) => rig.peer(name));
    let isBrought = false;
    rig.drops = ({ kind, to }) => {
      if (kind === kinds.KEYS_DESTROYED && to === rig.peer(last) && !isBrought) {
        isBrought = true;
        bringNewer(rig, other, to, 999);
      }
      return false;
    };
    for (const name of others) rig.boot(name);
    rig.pump();
    rig.advance(60 * SECOND_US);
    const sent = rig.sent.find(
      ({ kind, from, n }) => kind === kinds.POD_KEPT && from === rig.peer(last) && n === 999,
    );
    expect((sent?.body as PodKept).keeping).to.equal(KEPT);
    for (const name of others) {
      const { copy } = rig.station(name).disk.get(`pod/${ann.podId()}`)!.pod!;
      expect(copy.versions.map(({ content }) => content.hash)).to.include('newer-999');
    }
  });

  it('waits for a new confirmation from every holder, because one may have lost its disk', () => {
    const { rig, ann, home, hosts } = startHosts(Array(3).fill('eu/fr'));
    ann.write(home, 'letter');
    rig.advance(10 * SECOND_US);
    rig.drops = ({ kind, from }) => kind === kinds.POD_KEPT && from === rig.peer('host-2');
    leave(rig, 'host-3');
    rig.advance(10 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(hosts);
    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1', 'host-2']);
  });

  it('R6.2-2: discards pending writes after the owner deletes the pod', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true }), 'first', [], 5 * SECOND_US);
    const [host, other] = ['host-1', 'host-2'].map((name) => rig.peer(name));
    bringNewer(rig, other, host, 98);
    // The second write and the deletion arrive while the first write is being stored.
    bringNewer(rig, other, host, 99);
    const metadata = {
      pod: ann.podId(),
      policy: null,
      deletion: ann.deletion(),
      consentLog: EMPTY_CONSENT_LOG,
    };
    rig.deliver(envelopeOf(kinds.POD_METADATA, other, host, { metadata, seq: 1 }, { originBoot: 1, n: 100 }));
    const before = rig.sent.length;
    rig.pump();
    rig.advance(5 * SECOND_US);
    const written = rig.sent
      .slice(before)
      .filter(({ kind, from }) => kind === kinds.STORE && from === host)
      .flatMap(({ body }) => (body as kinds.Store).writes)
      .filter(({ key }) => key === `pod/${ann.podId()}`);
    expect(written.map(({ record }) => record)).to.deep.equal([null]);
  });
});

describe('a holder that accepts a pod’s key but has no space for the replica', () => {
  it('gets a substitute, however often it acknowledges the key', () => {
    // The test does not know which three hosts are the holders, but one of any two hosts is among them.
    for (const full of ['host-1', 'host-2']) {
      const { rig, ann, home, hosts } = startHosts(Array(4).fill('eu/fr'), { encryptionRequired: true });
      setStorage(rig, full, 1);
      ann.write(home, 'letter');
      const keyAck: PodKept = {
        pod: ann.podId(),
        revision: 0,
        keeping: KEPT,
        keys: [],
        metadata: null,
        isVerified: null,
      };
      for (let i = 0; i < 18; i++) {
        for (const holder of holdersOf(rig, ann.podId())) {
          const { self, bootCount, nextN, pods } = rig.node(holder);
          const body = { ...keyAck, keys: [...pods!.entries.get(ann.podId())!.keys] };
          rig.deliver(
            envelopeOf(kinds.POD_KEPT, rig.peer(full), self, body, {
              origin: self,
              originBoot: bootCount,
              n: nextN - 1,
            }),
          );
        }
        rig.advance(5 * SECOND_US);
      }
      expect(holdersOf(rig, ann.podId())).to.deep.equal(hosts.filter((host) => host !== full));
    }
  });
});

describe('a retried write that a later write has replaced', () => {
  for (const hosts of [1, 2])
    it(`is ${hosts === 1 ? 'fragile on a lone host' : 'durable on two hosts'}`, () => {
      const rig = new Rig(podCluster(Array(hosts).fill('eu/fr'))).start();
      const ann = new PodOwner(rig);
      const policy = signPolicy(rig.cast, ann.peer, 1, 1);
      const { vector } = ann.write(policy, 'first')!.body as PodWritten;
      const retry = rig.sent.findLast(({ kind }) => kind === kinds.POD_WRITE)!;
      ann.write(policy, 'second', vector);
      const [written] = rig.deliver(retry);
      expect(written.body).to.deep.include({ vector: [], isFragile: hosts === 1 });
    });
});
