import { expect } from 'chai';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { DISK_FULL } from '../../core/schema/disk-conditions.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { EMPTY_CONSENT_LOG, type Permission } from '../../core/schema/consent-documents.ts';
import {
  CONSENT_REQUIRED,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  NOT_ADMITTED,
  OVERLOADED,
  UNKNOWN_OUTCOME,
} from '../../core/schema/outcomes.ts';
import {
  ALL_VERSIONS,
  RECORDS_WANTED,
  type PodDeleted,
  type PodFound,
  type PodMetadataAck,
  type PodRuled,
  type PodWritten,
} from '../../core/schema/pod-records.ts';
import { vectorOf } from '../../core/schema/pod-version.ts';
import {
  allowsStorage,
  compilePolicy,
  findPolicyError,
  isDurablePlace,
} from '../../core/schema/location-policy.ts';
import {
  AT_HOME,
  contentOf,
  holdersOf,
  podCluster,
  PodOwner,
  signConsent,
  signPolicy,
} from '../support/pods.ts';
import { WALL_START_US } from '../support/genesis.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

function stage(regions: readonly string[]) {
  const rig = new Rig(podCluster(regions)).start();
  const ann = new PodOwner(rig);
  return { rig, ann, home: signPolicy(rig.cast, ann.peer, 1, 1) };
}

const bodyOf = <T>(envelope: { body: unknown } | null): T => envelope?.body as T;

describe('§6 Data sovereignty', () => {
  it('R6.1-6: a write is acknowledged with two replicas, and then replicated to three', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    const written = ann.write(home, 'one');
    expect(written?.kind).to.equal(kinds.POD_WRITTEN);
    expect(bodyOf<PodWritten>(written).isFragile).to.equal(false);
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(3);
    const found = bodyOf<PodFound>(ann.read());
    expect(found.copy.versions.map(({ content }) => content.hash)).to.deep.equal(['one']);
  });

  it('R6.1-6: reads and writes succeed through a gateway that is also a pod host', () => {
    const types = ['gateway', 'pod-host', 'index'];
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { types })).start();
    const ann = new PodOwner(rig);
    for (const [i, gateway] of ['front', 'host-1', 'host-2', 'host-3'].entries()) {
      ann.gateway = gateway;
      const policy = signPolicy(rig.cast, ann.peer, i, 1);
      expect(ann.write(policy, `by ${gateway}`)?.kind, gateway).to.equal(kinds.POD_WRITTEN);
      expect(ann.read(ann.peer, null, i)?.kind, gateway).to.equal(kinds.POD_FOUND);
    }
  });

  it('R6.1-6: a write is reported as fragile and keeps one replica if the policy allows no second host (R6.1-3)', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/de', 'eu/de']);
    expect(bodyOf<PodWritten>(ann.write(home, 'one')).isFragile).to.equal(true);
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
  });

  it('R6.1-6: concurrent versions are kept side by side, and shown to the owner, who merges them', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    const second = bodyOf<PodWritten>(ann.write(home, 'two'));
    const { versions } = bodyOf<PodFound>(ann.read()).copy;
    expect(versions.map(({ content }) => content.hash)).to.have.members(['one', 'two']);
    // A write based only on the second version does not replace the first.
    ann.write(home, 'three', second.vector);
    const now = bodyOf<PodFound>(ann.read()).copy.versions;
    expect(now.map(({ content }) => content.hash)).to.include.members(['one', 'three']);
    const context = vectorOf(rig.cast, now);
    ann.write(home, 'merged', context);
    expect(bodyOf<PodFound>(ann.read()).copy.versions.map(({ content }) => content.hash)).to.deep.equal([
      'merged',
    ]);
  });

  it('R6.1-6: the reply to a retried write does not cover the version that has since replaced it', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    const write = { policy: home, content: contentOf('one'), context: [], opening: null };
    const n = ann.send(kinds.POD_WRITE, write);
    rig.pump();
    const { copy } = bodyOf<PodFound>(ann.read());
    ann.write(home, 'two', vectorOf(rig.cast, copy.versions));
    rig.mail.length = 0;
    const time = { timeLeftUs: SECOND_US, notAfterWallUs: rig.nowUs + rig.wallOffsetUs + SECOND_US };
    const again = envelopeOf(kinds.POD_WRITE, ann.peer, rig.peer('front'), { ...write, ...time });
    rig.wire.push(Object.assign(again, { origin: ann.peer, n }));
    rig.pump();
    ann.write(home, 'three', bodyOf<PodWritten>(ann.answerTo(n)).vector);
    const { versions } = bodyOf<PodFound>(ann.read()).copy;
    expect(versions.map(({ content }) => content.hash)).to.have.members(['two', 'three']);
  });

  it('R6.1-6: a retry of an overwritten write is reported as fragile under the same conditions as a new write', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr']);
    const write = { policy: home, content: contentOf('one'), context: [], opening: null };
    const n = ann.send(kinds.POD_WRITE, write);
    rig.advance(SECOND_US);
    const { vector, primary } = bodyOf<PodWritten>(ann.answerTo(n));
    ann.write(home, 'two', vector);
    const sayAgain = (): boolean => {
      rig.mail.length = 0;
      const time = { timeLeftUs: SECOND_US, notAfterWallUs: rig.nowUs + rig.wallOffsetUs + SECOND_US };
      const again = envelopeOf(kinds.POD_WRITE, ann.peer, rig.peer('front'), { ...write, ...time });
      rig.wire.push(Object.assign(again, { origin: ann.peer, n }));
      rig.pump();
      return bodyOf<PodWritten>(ann.answerTo(n)).isFragile;
    };
    expect(sayAgain()).to.equal(false);
    const other = rig.peer(primary === rig.peer('host-1') ? 'host-2' : 'host-1');
    rig.drops = ({ from, to }) => from === other || to === other;
    rig.advance(60 * SECOND_US);
    expect(sayAgain()).to.equal(true);
  });

  it('R6.1-6: a late request for an older replica’s receipts does not acknowledge a newer write', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr']);
    const ben = new PodOwner(rig, 'ben');
    const { vector } = bodyOf<PodWritten>(ann.write(home, 'one'));
    const late: Envelope[] = [];
    rig.drops = (envelope) => {
      const isLate = envelope.kind === kinds.POD_KEPT && envelope.body.keeping === RECORDS_WANTED;
      if (isLate) late.push(copyEnvelope(envelope, new Envelope()));
      return isLate;
    };
    ben.read(ann.peer, signConsent(rig.cast, ann.peer, 1, ben.peer));
    expect(late).not.to.deep.equal([]);
    rig.drops = ({ kind }) => kind === kinds.POD_OFFER || (kind === kinds.POD_COPY && late.length > 0);
    const n = ann.send(kinds.POD_WRITE, {
      policy: home,
      content: contentOf('two'),
      context: vector,
      opening: null,
    });
    rig.pump();
    expect(ann.answerTo(n), 'no other host has it').to.equal(null);
    rig.wire.push(...late.splice(0));
    rig.pump();
    expect(bodyOf<PodWritten>(ann.answerTo(n)).isFragile).to.equal(false);
    for (const name of ['host-1', 'host-2'])
      expect(JSON.stringify(rig.station(name).disk.get(`pod/${ann.podId()}`)), name).to.include('"two"');
  });

  it('R6.1-3: a host confirms a policy version only once it is on disk, even if it arrives during an earlier write', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    const [host, other] = ['host-1', 'host-2'].map((name) => rig.peer(name));
    const synced: Envelope[] = [];
    rig.drops = (envelope) => {
      const isHeld = envelope.kind === kinds.STORED && envelope.to === host;
      if (isHeld) synced.push(copyEnvelope(envelope, new Envelope()));
      return isHeld;
    };
    const from = rig.sent.length;
    const next = (): void => {
      rig.deliver(synced.shift()!);
      rig.pump();
    };
    const tell = (version: number): void => {
      const policy = signPolicy(rig.cast, ann.peer, 1, version);
      const metadata = { pod: ann.podId(), policy, deletion: null, consentLog: EMPTY_CONSENT_LOG };
      const id = { origin: other, n: version };
      rig.deliver(envelopeOf(kinds.POD_METADATA, other, host, { metadata, seq: version }, id));
      rig.pump();
    };
    const confirmed = (): number[] =>
      rig.sent
        .slice(from)
        .filter(({ kind, from: by }) => kind === kinds.POD_METADATA_STORED && by === host)
        .map(({ body }) => (body as PodMetadataAck).version);
    tell(2);
    next();
    tell(3);
    next();
    expect(confirmed()).not.to.include(3);
    while (synced.length > 0) next();
    expect(confirmed()).to.deep.equal([3, 3]);
  });

  it('R6.1-6: another host becomes primary without data loss after the primary crashes', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    const primary = bodyOf<PodWritten>(ann.write(home, 'one')).primary;
    rig.crash(rig.cast.nameOf(primary));
    rig.advance(20 * SECOND_US);
    const again = bodyOf<PodWritten>(
      ann.write(home, 'two', vectorOf(rig.cast, bodyOf<PodFound>(ann.read()).copy.versions)),
    );
    expect(again.primary).not.to.equal(primary);
    expect(bodyOf<PodFound>(ann.read()).copy.versions.map(({ content }) => content.hash)).to.deep.equal([
      'two',
    ]);
  });

  it('R6.1-3: a holder that stays down is replaced by a host that the policy allows', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr', 'eu/de']);
    ann.write(home, 'one');
    rig.advance(20 * SECOND_US);
    const [gone, ...others] = holdersOf(rig, ann.podId());
    rig.crash(gone);
    rig.advance(60 * SECOND_US);
    const now = holdersOf(rig, ann.podId()).filter((name) => name !== gone);
    expect(now).to.include.members(others);
    expect(now).to.have.length(3);
    expect(now).not.to.include('host-5');
  });

  it('R6.1-6: a pod’s replicas move when its home region changes', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/de', 'eu/de']);
    ann.write(home, 'one');
    rig.advance(20 * SECOND_US);
    const moved = signPolicy(rig.cast, ann.peer, 1, 2, {}, 'eu/de');
    expect(ann.rule(moved, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.advance(30 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-3', 'host-4']);
  });

  it('R6.2-2: a deletion lists the unconfirmed hosts, and is certified once every pod host has confirmed', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.advance(10 * SECOND_US);
    rig.crash('host-2');
    rig.advance(20 * SECOND_US);
    const pending = bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US));
    expect(pending.isCertified).to.equal(false);
    expect(pending.missing).to.deep.equal([rig.peer('host-2')]);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
    rig.boot('host-2');
    rig.pump();
    rig.advance(10 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
    const done = bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US));
    expect(done.isCertified).to.equal(true);
    expect(bodyOf<kinds.Refused>(ann.read()).code).to.equal(NO_ELIGIBLE_NODE);
    expect(bodyOf<kinds.Refused>(ann.write(home, 'back')).code).to.equal(NO_ELIGIBLE_NODE);
  });

  it('R6.1-5: a legal hold blocks deletion and expiry, and the expired pod is erased once the hold is lifted', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr']);
    const held = signPolicy(rig.cast, ann.peer, 1, 1, { retention: { maxDays: 1, legalHold: true } });
    ann.write(held, 'one');
    expect(inEnglish(bodyOf<kinds.Refused>(ann.delete()).detail)).to.match(/legal hold/);
    rig.wallOffsetUs += 2 * 86_400 * SECOND_US;
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(2);
    ann.rule(
      signPolicy(rig.cast, ann.peer, 1, 2, { retention: { maxDays: 1, legalHold: false } }),
      8 * SECOND_US,
    );
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.1-5: hosts that missed a legal hold while down do not erase the pod under the old policy', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr', 'eu/de', 'eu/de', 'eu/de']);
    const policy = (version: number, legalHold: boolean) =>
      signPolicy(rig.cast, ann.peer, 1, version, { retention: { maxDays: 1, legalHold } });
    ann.write(policy(1, false), 'one');
    rig.advance(20 * SECOND_US);
    const holders = holdersOf(rig, ann.podId());
    expect(holders).to.deep.equal(['host-1', 'host-2']);
    for (const name of holders) rig.crash(name);
    rig.advance(30 * SECOND_US);
    expect(ann.rule(policy(2, true), 11 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.wallOffsetUs += 2 * 86_400 * SECOND_US;
    for (const name of holders) rig.boot(name);
    rig.advance(30 * SECOND_US);
    expect(bodyOf<PodFound>(ann.read()).copy.versions[0].content.hash).to.equal('one');
  });

  it('R6.1-5: a host without a lease erases an expired pod after ten minutes', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/de', 'eu/de']);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { retention: { maxDays: 1, legalHold: false } }), 'one');
    // The other hosts confirm this jump, which ends one minute before the pod expires.
    rig.wallOffsetUs = WALL_START_US + (86_400 - 60) * SECOND_US - rig.nowUs;
    rig.advance(5 * SECOND_US);
    for (const name of ['host-2', 'host-3']) rig.crash(name);
    rig.advance(55 * SECOND_US);
    rig.advance(480 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
    expect(bodyOf<kinds.Refused>(ann.read()).code).to.equal(NO_ELIGIBLE_NODE);
    rig.advance(130 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.1-5: overwritten versions stay stored, replicated and readable by the owner until a legal hold is lifted', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    const policy = (version: number, legalHold: boolean) =>
      signPolicy(rig.cast, ann.peer, 1, version, { retention: { maxDays: null, legalHold } });
    ann.write(policy(1, true), 'one');
    ann.write(
      policy(1, true),
      'two',
      bodyOf<PodFound>(ann.read()).copy.versions.map(({ dot }) => dot),
    );
    const read = (plan: string): string[] => {
      const body = { ...ann.reading(ann.peer, null), plan };
      const { copy } = bodyOf<PodFound>(ann.say(kinds.POD_READ, body));
      return copy.versions.map(({ content }) => content.hash).sort();
    };
    expect([read(''), read(ALL_VERSIONS)]).to.deep.equal([['two'], ['one', 'two']]);
    const kept = (): number[] =>
      [...rig.stations.values()].flatMap(({ disk, isUp }) => {
        const copy = disk.get(`pod/${ann.podId()}`)?.pod?.copy;
        return copy === undefined || !isUp ? [] : [copy.versions.length];
      });
    // A substitute for a crashed host receives all versions.
    rig.crash(holdersOf(rig, ann.podId())[0]!);
    rig.advance(60 * SECOND_US);
    expect(kept()).to.deep.equal([2, 2, 2]);
    ann.rule(policy(2, false), 8 * SECOND_US);
    rig.advance(20 * SECOND_US);
    expect(kept()).to.deep.equal([1, 1, 1]);
    expect(read(ALL_VERSIONS)).to.deep.equal(['two']);
  });

  it('R6.2-1: other users can read a pod only with consent, and the owner gets a receipt', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.advance(5 * SECOND_US);
    const ben = new PodOwner(rig, 'ben');
    expect(bodyOf<kinds.Refused>(ben.read(ann.peer)).code).to.equal(CONSENT_REQUIRED);
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const found = bodyOf<PodFound>(ben.read(ann.peer, consent));
    expect(found.copy.versions).to.have.length(1);
    expect(found.copy.receipts, 'only the owner sees receipts').to.deep.equal([]);
    const [receipt, ...rest] = bodyOf<PodFound>(ann.read()).copy.receipts;
    expect(rest).to.deep.equal([]);
    expect(receipt).to.include({
      reader: ben.peer,
      asker: ben.peer,
      purpose: 'care',
      use: 0,
      authorisation: 0,
    });
    expect(receipt.versions).to.deep.equal(found.copy.versions.map(({ dot }) => dot));
  });

  it('R6.2-1: a refusal reveals whether a pod exists only to an authorised reader', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.advance(5 * SECOND_US);
    const ben = new PodOwner(rig, 'ben');
    const unsigned = { ...signConsent(rig.cast, ben.peer, 1, ben.peer) };
    const ask = (permission: Permission | null, number = 1) =>
      bodyOf<kinds.Refused>(ben.read(ann.peer, permission, number));
    const there = [null, unsigned].map((permission) => ask(permission));
    expect(there.map(({ code }) => code)).to.deep.equal([CONSENT_REQUIRED, CONSENT_REQUIRED]);
    expect([ask(null, 2), ask(null, 3)], 'the pod never existed').to.deep.equal([there[0], there[0]]);
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    ann.delete();
    expect(
      [null, unsigned].map((permission) => ask(permission)),
      'the pod is deleted',
    ).to.deep.equal(there);
    expect(inEnglish(ask(consent).detail)).to.equal('the pod has been deleted');
  });

  it('R6.2-2: a deletion without the owner’s valid signature is refused and not retried', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.advance(5 * SECOND_US);
    const sent = rig.sent.length;
    const forged = { ...ann.deletion(), signature: ann.deletion(2).signature };
    const refused = bodyOf<kinds.Refused>(ann.say(kinds.POD_DELETE, { deletion: forged, knownHosts: [] }));
    expect(inEnglish([refused.code, refused.detail])).to.deep.equal([
      NOT_ADMITTED,
      'the owner has not signed the deletion',
    ]);
    expect(rig.sent.slice(sent).filter(({ kind }) => kind === kinds.POD_DELETE)).to.have.length(1);
    expect(ann.read()?.kind).to.equal(kinds.POD_FOUND);
  });

  it('R6.1-3: a host whose lease has expired sends no replicas', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.advance(10 * SECOND_US);
    const holders = holdersOf(rig, ann.podId());
    const other = ['host-1', 'host-2', 'host-3', 'host-4', 'host-5'].find((name) => !holders.includes(name))!;
    // Partition one holder and one other host from the remaining three. A minority cannot hold a lease.
    const few = [holders[0], other, 'front'].map((name) => rig.peer(name));
    const sent = rig.sent.length;
    rig.drops = ({ from, to }) => from >= 0 && to >= 0 && few.includes(from) !== few.includes(to);
    rig.advance(120 * SECOND_US);
    const given = rig.sent
      .slice(sent)
      .filter(({ kind, from }) => kind === kinds.POD_COPY && few.includes(from));
    expect(given).to.deep.equal([]);
    expect(holdersOf(rig, ann.podId())).not.to.include(other);
    // Heal the partition. A surplus replica is harmless.
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId()).length).to.be.at.least(3);
  });

  it('R6.1-5: a write is not acknowledged if the pod expires before a second holder confirms', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr']);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1, { retention: { maxDays: 1, legalHold: false } });
    const held: Envelope[] = [];
    rig.drops = (envelope) => envelope.kind === kinds.POD_KEPT && held.push(envelope) > 0;
    expect(ann.write(policy, 'diary')).to.equal(null);
    rig.wallOffsetUs += 86_400 * SECOND_US;
    for (const envelope of held) rig.deliver(envelope);
    rig.pump();
    rig.advance(11 * SECOND_US);
    expect(rig.mail.filter(({ kind }) => kind === kinds.POD_WRITTEN)).to.deep.equal([]);
  });

  it('R6.1-6: a write ends with UNKNOWN_OUTCOME if no second holder confirms it in time', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr']);
    rig.drops = ({ kind }) => kind === kinds.POD_COPY;
    expect(bodyOf<kinds.Refused>(ann.write(home, 'one', [], 11 * SECOND_US)).code).to.equal(UNKNOWN_OUTCOME);
  });

  it('R6.1-6: a write is refused with a disk-full error when the primary’s disk is full', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    const { vector } = bodyOf<PodWritten>(ann.write(home, 'one'));
    rig.failsToStore = () => DISK_FULL;
    // The refusal arrives within a second, well before the request's deadline.
    const { code, detail, retryAfterUs } = bodyOf<kinds.Refused>(ann.write(home, 'two', vector));
    expect(inEnglish([code, detail])).to.deep.equal([
      OVERLOADED,
      'the pod host’s disk is full, so it allows only reads; ask an operator to free disk space',
    ]);
    expect(retryAfterUs).to.be.above(10 * SECOND_US);
    expect(bodyOf<PodFound>(ann.read()).copy.versions.map(({ content }) => content.hash)).to.deep.equal([
      'one',
    ]);
  });

  it('R6.1-3, R6.2-2: no policy takes effect and no deletion is certified while all disks are full', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    ann.write(home, 'one');
    rig.failsToStore = () => DISK_FULL;
    const next = signPolicy(rig.cast, ann.peer, 1, 2);
    for (const policy of [next, next, signPolicy(rig.cast, ann.peer, 2, 1)])
      expect(bodyOf<kinds.Refused>(ann.rule(policy)).code).to.equal(OVERLOADED);
    const deleted = ann.delete(1, 11 * SECOND_US);
    expect(bodyOf<Partial<PodDeleted>>(deleted).isCertified).not.to.equal(true);
    rig.failsToStore = () => null;
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 2, 1), 11 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    expect(bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US)).isCertified).to.equal(true);
  });

  it('R6.1-1: the placement predicate matches a reference model for every combination of policy fields', () => {
    const regions = ['eu', 'eu/fr', 'eu/de', 'asia/jp'];
    let cells = 0;
    for (const home of ['eu/fr', 'asia/jp'])
      for (const required of [null, ...regions])
        for (const allowed of [[], ['eu'], ['eu/de'], ['asia', 'eu/fr']])
          for (const crossBorderAllowed of [false, true]) {
            const policy = {
              ...AT_HOME,
              requiredRegion: required,
              allowedRegions: allowed,
              crossBorderAllowed,
            };
            if (findPolicyError(home, policy) !== null) continue;
            const rule = compilePolicy(home, policy);
            const lies = (region: string, inside: string) =>
              region === inside || region.startsWith(`${inside}/`);
            for (const region of regions) {
              const expected = crossBorderAllowed
                ? allowed.some((one) => lies(region, one))
                : lies(region, required ?? home);
              expect(allowsStorage(rule, region), JSON.stringify({ home, policy, region })).to.equal(
                expected,
              );
              const isDurable = expected && (required === null || lies(region, required));
              expect(isDurablePlace(rule, region)).to.equal(isDurable);
              cells++;
            }
            expect(
              [...regions, 'asia/kr'].some((region) => isDurablePlace(rule, region)),
              JSON.stringify({ home, policy }),
            ).to.equal(true);
          }
    expect(cells).to.be.above(60);
  });

  it('R6.1-1: a cross-border write is acknowledged only with two replicas in the required region', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/de', 'eu/de', 'eu/fr']);
    const there = { requiredRegion: 'eu/fr', allowedRegions: ['eu'], crossBorderAllowed: true };
    const policy = signPolicy(rig.cast, ann.peer, 1, 1, there);
    const written = bodyOf<PodWritten>(ann.write(policy, 'one'));
    expect(['host-1', 'host-4']).to.include(rig.cast.nameOf(written.primary));
    expect(holdersOf(rig, ann.podId())).to.include.members(['host-1', 'host-4']);
    rig.crash('host-4');
    rig.advance(20 * SECOND_US);
    const refused = ann.write(policy, 'two', written.vector, 11 * SECOND_US);
    expect(refused?.kind).to.equal(kinds.REFUSED);
    expect(inEnglish(bodyOf<kinds.Refused>(refused).detail)).to.match(/requires two replicas in eu\/fr/);
  });

  it('R6.1-1: a write is refused and not replicated if no pod host is in an allowed region', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/de']);
    const home = signPolicy(rig.cast, ann.peer, 1, 1, {}, 'asia-pac/japan');
    const refused = ann.write(home, 'one', [], 11 * SECOND_US);
    expect(inEnglish(bodyOf<kinds.Refused>(refused))).to.deep.include({
      code: NO_ELIGIBLE_NODE,
      detail: 'no pod host of this cluster is in the required region',
    });
    expect(rig.mail.some(({ kind }) => kind === kinds.POD_COPY)).to.equal(false);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.1-1: a refusal is retryable while a pod host is down or has not reported its region', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/de']);
    const far = rig.peer('host-1');
    rig.drops = ({ kind, from }) => kind === kinds.LEASED && from === far;
    rig.crash('host-2');
    rig.boot('host-2');
    rig.advance(5 * SECOND_US);
    for (const act of [
      () => ann.write(home, 'one', [], 11 * SECOND_US),
      () => ann.rule(home, 11 * SECOND_US),
    ])
      expect(inEnglish(bodyOf<kinds.Refused>(act()))).to.deep.include({
        code: NOT_READY,
        detail: 'some pod hosts have not reported their region yet',
      });
    const n = ann.send(kinds.POD_RULE, { policy: home });
    rig.advance(2 * SECOND_US);
    rig.drops = () => false;
    rig.advance(8 * SECOND_US);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.POD_RULED);
    rig.crash('host-1');
    rig.advance(20 * SECOND_US);
    expect(inEnglish(bodyOf<kinds.Refused>(ann.write(home, 'one', [], 11 * SECOND_US)))).to.deep.include({
      code: NOT_READY,
      detail: 'no host that can be the pod’s primary responds',
    });
    rig.crash('host-2');
    rig.advance(20 * SECOND_US);
    ann.read();
    rig.advance(10 * SECOND_US);
    expect(inEnglish(bodyOf<kinds.Refused>(rig.mail.at(-1)!))).to.deep.include({
      code: NOT_READY,
      detail: 'no pod host of this cluster answers',
    });
  });

  it('R6.1-1: a policy that contradicts itself is refused with the reason', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr']);
    const refused = ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { requiredRegion: 'asia' }), 'one');
    expect(inEnglish(bodyOf<kinds.Refused>(refused).detail)).to.match(
      /must be in asia and may not leave eu\/fr/,
    );
  });

  it('R6.1-3: a policy takes effect once all older leases have expired, and a partitioned host then sends no replica', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr', 'eu/de', 'eu/fr']);
    const wide = { allowedRegions: ['eu'], crossBorderAllowed: true };
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, wide), 'one');
    rig.advance(10 * SECOND_US);
    const far = rig.peer('host-3');
    rig.drops = ({ from, to }) => from >= 0 && to >= 0 && (from === far) !== (to === far);
    const n = ann.send(kinds.POD_RULE, { policy: signPolicy(rig.cast, ann.peer, 1, 2) }, 20 * SECOND_US);
    rig.pump();
    rig.advance(3 * SECOND_US);
    expect(ann.answerTo(n), 'the partitioned host’s lease may still be valid').to.equal(null);
    rig.advance(9 * SECOND_US);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.POD_RULED);
    expect(
      bodyOf<PodRuled>(ann.answerTo(n)).missing,
      'the partitioned host may still hold a replica',
    ).to.deep.equal([far]);
    const sent = rig.sent.length;
    rig.advance(100 * SECOND_US);
    const copies = rig.sent.slice(sent).filter(({ kind, from }) => kind === kinds.POD_COPY && from === far);
    expect(copies).to.deep.equal([]);
  });
});
