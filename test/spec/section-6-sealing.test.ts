import { expect } from 'chai';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { type Ref, type Shape, visitRefs } from '../../core/kernel/shape.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import {
  RECORDS_WANTED,
  WANTED,
  type PodDeleted,
  type PodFound,
  type PodKept,
  type PodWritten,
} from '../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, NO_ELIGIBLE_NODE, UNKNOWN_OUTCOME } from '../../core/schema/outcomes.ts';
import {
  contentOf,
  holdersOf,
  podCluster,
  PodOwner,
  signConsent,
  signOpening,
  signPolicy,
} from '../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';
import { testEnvelope } from '../support/test-envelope.ts';

const FRANCE = ['eu/fr', 'eu/fr', 'eu/fr'];

function stage(regions: readonly string[] = FRANCE, policy: Partial<DataLocationPolicy> = {}) {
  const rig = new Rig(podCluster(regions)).start();
  const ann = new PodOwner(rig);
  const sealed = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true, ...policy });
  return { rig, ann, sealed };
}

const bodyOf = <T>(envelope: { body: unknown } | null): T => envelope?.body as T;
const hashesOf = (envelope: Envelope | null): string[] =>
  bodyOf<PodFound>(envelope).copy.versions.map(({ content }) => content.hash);

/** Returns the content references in an envelope. */
function refsOf({ kind, body }: Envelope): Ref[] {
  const found: Ref[] = [];
  visitRefs(KINDS[kind]!.body as Shape, body, (ref) => found.push(ref));
  return found;
}

/** Returns the hosts whose key store (KEYS) holds a key of the pod. */
function keyholdersOf(rig: Rig, pod: string): string[] {
  return [...rig.stations.values()]
    .filter(({ keyring }) => [...keyring.keys.values()].includes(pod))
    .map(({ name }) => name);
}

const ofKind = (rig: Rig, ...of: number[]): Envelope[] => rig.sent.filter(({ kind }) => of.includes(kind));

describe('§6.1 Encryption', () => {
  it('R6.1-4: an encrypted pod’s plaintext reaches no host or disk, and its owner can read it back', () => {
    const { rig, ann, sealed } = stage();
    expect(ann.write(sealed, 'diary')?.kind).to.equal(kinds.POD_WRITTEN);
    rig.advance(20 * SECOND_US);
    const found = ann.read();
    expect(hashesOf(found)).to.deep.equal(['diary']);
    expect(bodyOf<PodFound>(found).keys).to.deep.equal([]);
    const shown = rig.sent.filter((envelope) => refsOf(envelope).some(({ hash }) => hash === 'diary'));
    // The gateway sends plaintext only to its key store, for encryption, and to the owner.
    expect(shown.map(({ kind, from, to }) => [kind, from, to])).to.deep.equal([
      [kinds.SEAL, rig.peer('front'), -4],
      [kinds.POD_FOUND, rig.peer('front'), ann.peer],
    ]);
    for (const { disk } of rig.stations.values())
      for (const { pod } of disk.values())
        for (const { content } of pod?.copy.versions ?? []) expect(content.keyId).to.be.above(0);
    // All holders share one key for the pod, and only the gateway has decrypted anything.
    const names = new Set([...rig.stations.values()].flatMap(({ keyring }) => [...keyring.keys.keys()]));
    expect(names.size).to.equal(1);
    expect(keyholdersOf(rig, ann.podId())).to.deep.equal(holdersOf(rig, ann.podId()));
    expect(ofKind(rig, kinds.OPEN).map(({ from }) => rig.cast.nameOf(from))).to.deep.equal(['front']);
  });

  it('R6.1-4: a gateway gets a key only with an authorisation from the owner that names it', () => {
    const { rig, ann, sealed } = stage();
    const write = { policy: sealed, content: contentOf('diary'), context: [] };
    const another = signOpening(rig.cast, ann.peer, 1, rig.peer('host-1'));
    for (const opening of [null, another])
      expect(bodyOf<kinds.Refused>(ann.say(kinds.POD_WRITE, { ...write, opening })).code).to.equal(
        CONSENT_REQUIRED,
      );
    ann.write(sealed, 'diary');
    const read = { owner: ann.peer, number: 1, consent: null, region: '', agreement: '' };
    for (const opening of [null, another])
      expect(bodyOf<kinds.Refused>(ann.say(kinds.POD_READ, { ...read, opening })).code).to.equal(
        CONSENT_REQUIRED,
      );
    expect(ofKind(rig, kinds.OPEN)).to.deep.equal([]);
    rig.advance(8 * SECOND_US);
    const ben = new PodOwner(rig, 'ben');
    expect(bodyOf<kinds.Refused>(ben.read(ann.peer)).code).to.equal(CONSENT_REQUIRED);
    expect(hashesOf(ben.read(ann.peer, signConsent(rig.cast, ann.peer, 1, ben.peer)))).to.deep.equal([
      'diary',
    ]);
  });

  it('R6.1-4: only hosts that declare encryption support hold an encrypted pod', () => {
    const specs = podCluster([...FRANCE, 'eu/fr']).map((spec) =>
      ['host-2', 'host-3'].includes(spec.name) ? { ...spec, encryption: false } : spec,
    );
    const rig = new Rig(specs).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true }), 'diary');
    ann.write(signPolicy(rig.cast, ann.peer, 2, 1), 'letter');
    rig.advance(30 * SECOND_US);
    expect(holdersOf(rig, ann.podId(1))).to.deep.equal(['host-1', 'host-4']);
    expect(keyholdersOf(rig, ann.podId(1))).to.deep.equal(['host-1', 'host-4']);
    expect(holdersOf(rig, ann.podId(2))).to.have.length(3);
  });

  it('R6.1-4: a plaintext pod becomes encrypted when its versions are overwritten, and then refuses plaintext', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr']);
    const home = signPolicy(rig.cast, ann.peer, 1, 1);
    const ben = new PodOwner(rig, 'ben');
    expect(ben.write(home, 'mine')?.kind).to.equal(kinds.REFUSED);
    const first = bodyOf<PodWritten>(ann.write(home, 'one'));
    const strict = signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true });
    expect(inEnglish(bodyOf<kinds.Refused>(ann.rule(strict)).detail)).to.match(/plaintext versions/);
    expect(inEnglish(bodyOf<kinds.Refused>(ann.write(strict, 'two')).detail)).to.match(/plaintext versions/);
    expect(ann.write(strict, 'two', first.vector)?.kind).to.equal(kinds.POD_WRITTEN);
    expect(ann.rule(strict, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    expect(inEnglish(bodyOf<kinds.Refused>(ann.write(home, 'three')).detail)).to.match(/newer policy/);
    // The host also refuses plaintext from a gateway that skips encryption.
    const time = { timeLeftUs: SECOND_US, notAfterWallUs: rig.nowUs + rig.wallOffsetUs + SECOND_US };
    const open = { policy: strict, content: contentOf('open'), context: [], opening: null, ...time };
    const primary = rig.station(holdersOf(rig, ann.podId())[0]);
    const envelope = {
      ...rig.sent.find(({ kind, origin }) => kind === kinds.POD_WRITE && origin === ann.peer)!,
      n: 999,
      body: open,
    };
    rig.deliver(testEnvelope(envelope, { to: primary.node.self }));
    rig.pump();
    const refused = rig.sent.find(({ kind, n }) => kind === kinds.REFUSED && n === 999)!;
    expect(inEnglish(bodyOf<kinds.Refused>(refused).detail)).to.match(/requires encrypted content/);
    expect(hashesOf(ann.read())).to.deep.equal(['two']);
  });

  it('R6.1-4: a host without encryption drops its plaintext replica once others hold the encrypted successor', () => {
    for (const plain of ['host-1', 'host-2', 'host-3']) {
      const specs = podCluster(FRANCE).map((spec) =>
        spec.name === plain ? { ...spec, encryption: false } : spec,
      );
      const rig = new Rig(specs).start();
      const ann = new PodOwner(rig);
      const first = bodyOf<PodWritten>(
        ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'one', [], 9 * SECOND_US),
      );
      expect(holdersOf(rig, ann.podId())).to.include(plain);
      // The host is down during the change, and loses its knowledge of the other replicas.
      rig.crash(plain);
      rig.advance(20 * SECOND_US);
      const strict = signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true });
      expect(ann.write(strict, 'two', first.vector)?.kind).to.equal(kinds.POD_WRITTEN);
      rig.boot(plain);
      rig.pump();
      rig.advance(20 * SECOND_US);
      expect(ann.rule(strict, 8 * SECOND_US)?.kind, plain).to.equal(kinds.POD_RULED);
      expect(holdersOf(rig, ann.podId()), plain).to.have.length(2).and.not.to.include(plain);
    }
  });

  it('R6.1-4, R6.1-5: a stale plaintext replica kept by a legal hold does not hide later writes', () => {
    for (const plain of ['host-1', 'host-2', 'host-3']) {
      const specs = podCluster(FRANCE).map((spec) =>
        spec.name === plain ? { ...spec, encryption: false } : spec,
      );
      const rig = new Rig(specs).start();
      const ann = new PodOwner(rig);
      const under = (version: number, encryptionRequired: boolean, legalHold: boolean) =>
        signPolicy(rig.cast, ann.peer, 1, version, {
          encryptionRequired,
          retention: { maxDays: null, legalHold },
        });
      const { vector } = bodyOf<PodWritten>(ann.write(under(1, false, false), 'one', [], 9 * SECOND_US));
      rig.crash(plain);
      rig.advance(20 * SECOND_US);
      expect(ann.write(under(2, true, false), 'two', vector)?.kind).to.equal(kinds.POD_WRITTEN);
      ann.rule(under(3, true, true), 8 * SECOND_US);
      rig.boot(plain);
      rig.pump();
      rig.advance(20 * SECOND_US);
      expect(holdersOf(rig, ann.podId())).to.include(plain);
      expect(hashesOf(ann.read()), plain).to.deep.equal(['two']);
    }
  });

  it('R6.1-6: a host chosen only for its encryption support drops its replica after a plaintext overwrite', () => {
    const specs = podCluster([...FRANCE, 'eu/fr']).map((spec) =>
      spec.name === 'host-3' ? { ...spec, encryption: false } : spec,
    );
    const rig = new Rig(specs).start();
    const ann = new PodOwner(rig);
    const sealed = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true });
    const { vector } = bodyOf<PodWritten>(ann.write(sealed, 'one', [], 9 * SECOND_US));
    const free = signPolicy(rig.cast, ann.peer, 1, 2);
    expect(ann.rule(free, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    expect(ann.write(free, 'two', vector)?.kind).to.equal(kinds.POD_WRITTEN);
    rig.advance(120 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(3).and.to.include('host-3');
    expect(hashesOf(ann.read())).to.deep.equal(['two']);
  });

  it('R6.1-4: an empty pod accepts a policy that requires encryption', () => {
    const { rig, ann, sealed } = stage();
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 1, 1), 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    const strict = signPolicy(rig.cast, ann.peer, 1, 2, sealed.terms.policy);
    expect(ann.rule(strict, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    expect(ann.write(strict, 'diary')?.kind).to.equal(kinds.POD_WRITTEN);
    expect(keyholdersOf(rig, ann.podId())).not.to.deep.equal([]);
  });

  it('R6.1-4, R6.1-5: encrypting a plaintext pod is refused under a legal hold, and succeeds once the hold is lifted', () => {
    const { rig, ann } = stage();
    const under = (version: number, encryptionRequired: boolean, legalHold: boolean) =>
      signPolicy(rig.cast, ann.peer, 1, version, {
        encryptionRequired,
        retention: { maxDays: null, legalHold },
      });
    const { vector } = bodyOf<PodWritten>(ann.write(under(1, false, true), 'one'));
    const held = under(2, true, true);
    for (const answer of [ann.rule(held), ann.write(held, 'two', vector)])
      expect(inEnglish(bodyOf<kinds.Refused>(answer).detail)).to.match(/legal hold/);
    // The refused requests had no effect, so the old policy still accepts writes.
    expect(ann.write(under(1, false, true), 'one more', vector)?.kind).to.equal(kinds.POD_WRITTEN);
    const free = under(3, true, false);
    const seen = bodyOf<PodFound>(ann.read()).copy.versions.flatMap(({ context, dot }) => [...context, dot]);
    expect(ann.write(free, 'two', seen.slice(-1))?.kind).to.equal(kinds.POD_WRITTEN);
    expect(ann.rule(free, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.advance(10 * SECOND_US);
    for (const { disk } of rig.stations.values())
      for (const { pod } of disk.values())
        for (const { content } of pod?.copy.versions ?? []) expect(content.keyId).to.be.above(0);
    expect(hashesOf(ann.read())).to.deep.equal(['two']);
  });

  for (const legalHold of [false, true])
    it(`R6.1-5: an overwritten version is ${legalHold ? 'requested under a legal hold' : 'not requested'} by a host that has its successor`, () => {
      const { rig, ann } = stage();
      const lost = { host: rig.peer('host-1'), epoch: 1, n: 1 };
      ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { retention: { maxDays: null, legalHold } }), 'two', [
        lost,
      ]);
      rig.advance(6 * SECOND_US);
      const from = rig.peer('host-1');
      const to = rig.peer('host-2');
      const offer = { pod: ann.podId(), revision: 1, print: 'x', contents: 'y', writes: [lost] };
      rig.deliver(envelopeOf(kinds.POD_OFFER, from, to, offer, { n: 77, originBoot: 1 }));
      rig.pump();
      const kept = rig.sent.find(({ kind, n }) => kind === kinds.POD_KEPT && n === 77);
      expect(bodyOf<PodKept>(kept ?? null).keeping).to.equal(legalHold ? WANTED : RECORDS_WANTED);
    });

  it('R6.1-4: an encrypted write is acknowledged only when a second holder has the key', () => {
    const { rig, ann, sealed } = stage(['eu/fr', 'eu/fr']);
    rig.drops = ({ kind }) => kind === kinds.POD_KEY_COPY;
    const refused = ann.write(sealed, 'diary', [], 11 * SECOND_US);
    expect(bodyOf<kinds.Refused>(refused).code).to.equal(UNKNOWN_OUTCOME);
    expect(holdersOf(rig, ann.podId())).to.have.length(2);
    rig.drops = () => false;
    rig.advance(10 * SECOND_US);
    expect(keyholdersOf(rig, ann.podId())).to.have.length(2);
    expect(bodyOf<PodWritten>(ann.write(sealed, 'diary')).isFragile).to.equal(false);
  });

  it('R6.1-4: a host without the key does not acknowledge a write after the primary crashes', () => {
    const { rig, ann, sealed } = stage(['eu/fr', 'eu/fr']);
    rig.drops = ({ kind }) => kind === kinds.POD_KEY_COPY;
    const opening = ann.opening(1);
    const body = { policy: sealed, content: contentOf('diary'), context: [], opening };
    const n = ann.send(kinds.POD_WRITE, body, 30 * SECOND_US);
    rig.pump();
    rig.advance(SECOND_US);
    const [first] = keyholdersOf(rig, ann.podId());
    expect(holdersOf(rig, ann.podId())).to.have.length(2);
    rig.crash(first);
    rig.advance(32 * SECOND_US);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.REFUSED);
  });

  it('R6.1-4: a lost key or replica is restored, and a surplus replica is dropped with its key', () => {
    const { rig, ann, sealed } = stage([...FRANCE, 'eu/fr']);
    ann.write(sealed, 'diary');
    rig.advance(10 * SECOND_US);
    const [first, second] = holdersOf(rig, ann.podId());
    rig.crash(first);
    rig.station(first).keyring.keys.clear();
    rig.boot(first);
    rig.pump();
    rig.advance(30 * SECOND_US);
    expect(keyholdersOf(rig, ann.podId())).to.include(first);
    rig.crash(second);
    rig.station(second).keyring.keys.clear();
    rig.station(second).disk.clear();
    rig.advance(60 * SECOND_US);
    expect(keyholdersOf(rig, ann.podId())).to.have.length(3);
    rig.boot(second);
    rig.pump();
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(3).and.to.include(second);
    expect(keyholdersOf(rig, ann.podId())).to.deep.equal(holdersOf(rig, ann.podId()));
  });

  it('R6.1-6: every replica of encrypted data keeps its key after the policy stops requiring encryption', () => {
    const hosts = podCluster(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr'], { parameters: { podCopies: 2 } });
    const rig = new Rig(hosts.map((host, i) => ({ ...host, encryption: i < 3 }))).start();
    const ann = new PodOwner(rig);
    const numbers = [1, 2, 3, 4, 5, 6];
    for (const number of numbers) {
      ann.write(signPolicy(rig.cast, ann.peer, number, 1, { encryptionRequired: true }), `diary ${number}`);
      ann.rule(signPolicy(rig.cast, ann.peer, number, 2), 10 * SECOND_US);
    }
    rig.advance(60 * SECOND_US);
    for (const number of numbers) {
      const holders = holdersOf(rig, ann.podId(number));
      expect(holders).to.have.length(2);
      expect(keyholdersOf(rig, ann.podId(number))).to.deep.equal(holders);
    }
  });

  it('R6.1-4: decryption fails if the contents of two versions are swapped', () => {
    const { rig, ann, sealed } = stage();
    ann.write(sealed, 'one');
    ann.write(sealed, 'two');
    rig.drops = (envelope) => {
      if (envelope.kind === kinds.POD_FOUND && envelope.to === rig.peer('front')) {
        const found = bodyOf<PodFound>(envelope);
        const [left, right] = found.copy.versions;
        const versions = [
          { ...left, content: right.content },
          { ...right, content: left.content },
        ];
        envelope.body = { ...found, copy: { ...found.copy, versions } };
      }
      return false;
    };
    const refused = ann.say(
      kinds.POD_READ,
      { owner: ann.peer, number: 1, consent: null, region: '', opening: ann.opening(1), agreement: '' },
      11 * SECOND_US,
    );
    expect(bodyOf<kinds.Refused>(refused).code).to.equal(NO_ELIGIBLE_NODE);
    expect(inEnglish(bodyOf<kinds.Refused>(refused).detail)).to.match(/does not decrypt/);
  });

  it('R6.2-2: deletion stores the tombstone, destroys the key, then erases the replica, and resumes after a crash', () => {
    const { rig, ann, sealed } = stage(['eu/fr', 'eu/fr']);
    ann.write(sealed, 'diary');
    rig.advance(10 * SECOND_US);
    const from = rig.sent.length;
    const [one, two] = holdersOf(rig, ann.podId());
    // Crash the second host after it has stored the tombstone.
    rig.drops = ({ kind, to }) => {
      if (kind === kinds.KEYS_DESTROYED && to === rig.peer(two)) rig.crash(two);
      return false;
    };
    const n = ann.send(kinds.POD_DELETE, { deletion: ann.deletion(), knownHosts: [] }, 8 * SECOND_US);
    rig.pump();
    rig.advance(9 * SECOND_US);
    const acts = rig.sent.slice(from).filter(({ from: who, to }) => who === rig.peer(one) && to < 0);
    const reported = acts.flatMap(({ kind, body }) => {
      if (kind === kinds.DESTROY_KEYS) return ['key'];
      const writes = kind === kinds.STORE ? bodyOf<kinds.Store>({ body }).writes : [];
      return writes.flatMap(({ key, record }) =>
        record === null ? [`no ${key.split('/')[0]}`] : record.podMetadata?.deletion ? ['tombstone'] : [],
      );
    });
    expect(reported).to.deep.equal(['tombstone', 'key', 'no pod']);
    expect(bodyOf<PodDeleted>(ann.answerTo(n)).missing).to.deep.equal([rig.peer(two)]);
    rig.drops = () => false;
    rig.boot(two);
    rig.pump();
    rig.advance(5 * SECOND_US);
    expect(keyholdersOf(rig, ann.podId())).to.deep.equal([]);
    expect(bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US)).isCertified).to.equal(true);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.2-2: a deletion is not certified while a key may remain, and a restored backup is unreadable', () => {
    const { rig, ann, sealed } = stage(['eu/fr', 'eu/fr']);
    ann.write(sealed, 'diary');
    rig.advance(10 * SECOND_US);
    const [one] = holdersOf(rig, ann.podId());
    const { keyring, disk } = rig.station(one);
    const backup = new Map(disk);
    // The host's key store never confirms that it has destroyed the key.
    rig.drops = ({ kind, from, to }) => kind === kinds.KEYS_DESTROYED && from < 0 && to === rig.peer(one);
    expect(bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US)).missing).to.deep.equal([rig.peer(one)]);
    rig.drops = () => false;
    rig.crash(one);
    rig.boot(one);
    rig.pump();
    rig.advance(8 * SECOND_US);
    expect(bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US)).isCertified).to.equal(true);
    // The restored replica is encrypted and has no key. The host erases it when it learns of the deletion.
    rig.crash(one);
    for (const [key, record] of backup) disk.set(key, record);
    rig.boot(one);
    rig.pump();
    expect(holdersOf(rig, ann.podId())).to.deep.equal([one]);
    expect([...keyring.keys.keys()]).to.deep.equal([]);
    const asked = ann.read();
    expect(asked?.kind).to.equal(kinds.REFUSED);
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });
});
