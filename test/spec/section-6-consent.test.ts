import { expect } from 'chai';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import {
  DELEGATED,
  EMERGENCY,
  WITHDRAW_ALL,
  FIRST_LOCK,
  MAX_OPEN_PER_REQUESTER,
  SECOND_LOCK,
  type ConsentRequest,
  type Permission,
  type Proposal,
} from '../../core/schema/consent-documents.ts';
import { patternHash, proposedHash } from '../../core/consent/consent-hashes.ts';
import { acknowledgeReceipts } from '../../core/pods/base/receipts.ts';
import { DISK_FULL } from '../../core/schema/disk-conditions.ts';
import {
  KEPT,
  MAX_OPEN_RECEIPTS,
  MAX_USE_COUNTERS,
  type PodConsented,
  type PodDeleted,
  type PodFound,
  type Receipt,
} from '../../core/schema/pod-records.ts';
import {
  CONSENT_REQUIRED,
  NOT_ADMITTED,
  NOT_READY,
  NO_CAPABLE_NODE,
  OVERLOADED,
} from '../../core/schema/outcomes.ts';
import {
  permit,
  signPattern,
  signWithdrawal,
  signConsentReply,
} from '../../sim/people/consent/signed-consent.ts';
import {
  permissionWith,
  holdersOf,
  patternOf,
  podCluster,
  PodOwner,
  propose,
  signConsent,
  signPolicy,
} from '../support/pods.ts';
import { Rig, SECOND_US } from '../support/rig.ts';
import { WALL_START_US } from '../support/genesis.ts';
import { explain } from '../../core/wording/reason.ts';

const HOUR_US = 3_600 * SECOND_US;

/** Starts a cluster in which Ann has written a pod that Ben wants to use. */
function stage(regions: readonly string[] = ['eu/fr', 'eu/fr', 'eu/fr']) {
  const rig = new Rig(podCluster(regions)).start();
  const ann = new PodOwner(rig);
  const ben = new PodOwner(rig, 'ben');
  ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
  rig.advance(6 * SECOND_US);
  const wallUs = (): number => rig.nowUs + rig.wallOffsetUs;
  const matter = (proposal: Proposal, words: Partial<ConsentRequest> = {}): ConsentRequest =>
    ({ proposal, understood: null, decided: null, ...words }) as ConsentRequest;
  const say = (lock: 1 | 2, proposal: Proposal, sent: number, version = 1, changes = {}) =>
    signConsentReply(rig.cast, lock, ann.podId(), proposal, ann.peer, {
      decision: sent,
      version,
      wallUs: wallUs(),
      ...changes,
    });
  return { rig, ann, ben, wallUs, matter, say };
}

function bodyOf<T>(envelope: Envelope | null): T {
  expect(envelope, 'a reply arrives').not.to.equal(null);
  return envelope!.body as T;
}

const codeOf = (envelope: Envelope | null): number => bodyOf<kinds.Refused>(envelope).code;
const detailOf = (envelope: Envelope | null): string => explain(bodyOf<kinds.Refused>(envelope).detail);
const consentLogOf = (envelope: Envelope | null) => bodyOf<PodConsented>(envelope).consentLog;
const receiptsOf = (envelope: Envelope | null): Receipt[] => bodyOf<PodConsented>(envelope).receipts;

/**
 * Starts Ben's read of Ann's pod and drops the acknowledgements of its receipt, so that the read stays pending.
 * Returns the request as the host received it.
 */
function readWithoutReceipt({ rig, ann, ben }: Pick<ReturnType<typeof stage>, 'rig' | 'ann' | 'ben'>) {
  const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
  rig.drops = ({ kind }) => kind === kinds.POD_KEPT;
  const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
  rig.pump();
  const passed = rig.sent.findLast(
    ({ kind, n: of, from }) => kind === kinds.POD_READ && of === n && from !== ben.peer,
  )!;
  return { n, passed };
}

describe('§6.2 Consent to use pods', () => {
  it('R6.2-4: a proposal can be questioned, deferred and revised, and grants access only once authorised', () => {
    const { rig, ann, ben, matter, say } = stage();
    const pods = [ann.podId()];
    const first = propose(rig.cast, ben.peer, pods);
    const read = (proposal: Proposal, known: ConsentRequest): Envelope | null =>
      ben.read(ann.peer, { ...known, pattern: null, proposal } as Permission);
    expect(ben.consent({ matters: [matter(first)] }, ann.peer)?.kind).to.equal(kinds.POD_CONSENTED);
    expect(detailOf(read(first, matter(first)))).to.match(/^the first consent check .* failed/);
    expect(consentLogOf(ann.consent()).matters.map(({ proposal }) => proposal)).to.deep.equal([first]);
    ann.consent({
      matters: [matter(first, { understood: say(FIRST_LOCK, first, 1, 1, { detail: 'Whose care?' }) })],
    });
    const asked = consentLogOf(ben.consent({}, ann.peer)).matters[0]!;
    expect(asked.understood).to.include({ decision: 1, detail: 'Whose care?' });
    expect(detailOf(read(first, asked))).to.match(
      /first consent check .* failed: the owner has asked a question/,
    );

    const second = propose(rig.cast, ben.peer, pods, { round: 2, answer: 'Ours.' });
    ben.consent({ matters: [matter(second)] }, ann.peer);
    const understood = say(FIRST_LOCK, second, 0);
    const deferred = say(SECOND_LOCK, second, 1);
    ann.consent({ matters: [matter(second, { understood, decided: deferred })] });
    const later = consentLogOf(ben.consent({}, ann.peer)).matters;
    expect(later, 'the new round replaces the previous one').to.have.length(1);
    expect(detailOf(read(second, later[0]!))).to.match(
      /second consent check .* failed: the owner has deferred it/,
    );

    const modified = say(SECOND_LOCK, second, 2, 2, { detail: 'For a day only.' });
    ann.consent({ matters: [matter(second, { decided: modified })] });
    const eager = say(SECOND_LOCK, second, 0, 1);
    const forced = matter(second, { understood, decided: eager });
    expect(detailOf(read(second, forced)), 'an outdated decision').to.match(/the owner wants it changed/);
    const untilWallUs = WALL_START_US + 24 * HOUR_US;
    const third = propose(rig.cast, ben.peer, pods, { round: 3, untilWallUs });
    ben.consent({ matters: [matter(third)] }, ann.peer);
    const carried = matter(third, { understood, decided: say(SECOND_LOCK, third, 0) });
    expect(
      detailOf(read(third, carried)),
      'a revised proposal needs a new confirmation of understanding',
    ).to.match(/^the first consent check .* failed/);
    const granted = matter(third, {
      understood: say(FIRST_LOCK, third, 0),
      decided: say(SECOND_LOCK, third, 0),
    });
    ann.consent({ matters: [granted] });
    const known = consentLogOf(ben.consent({}, ann.peer)).matters[0]!;
    expect(read(third, known)?.kind).to.equal(kinds.POD_FOUND);
    expect(detailOf(read(second, forced))).to.match(/a newer consent proposal/);
  });

  it('R6.2-4: hosts reject forged consent, hide the log from third parties and limit open proposals', () => {
    const { rig, ann, ben, matter } = stage();
    const mallory = new PodOwner(rig, 'mallory');
    const proposal = propose(rig.cast, ben.peer, [ann.podId()]);
    ben.consent({ matters: [matter(proposal)] }, ann.peer);
    const cast = rig.cast;
    const own = signConsentReply(cast, FIRST_LOCK, ann.podId(), proposal, mallory.peer);
    expect(codeOf(mallory.consent({ matters: [matter(proposal, { understood: own })] }, ann.peer))).to.equal(
      NOT_ADMITTED,
    );
    const forged = { ...own, by: ann.peer };
    expect(
      codeOf(mallory.consent({ matters: [matter(proposal, { understood: forged })] }, ann.peer)),
    ).to.equal(NOT_ADMITTED);
    const asBen = propose(cast, ben.peer, [ann.podId()], { number: 9 });
    const unsigned = {
      ...asBen,
      signature: cast.sign(mallory.peer, proposedHash(cast, asBen.terms)),
    };
    expect(codeOf(ben.consent({ matters: [matter(unsigned)] }, ann.peer))).to.equal(NOT_ADMITTED);
    const all = signWithdrawal(cast, mallory.peer, ann.podId(), '', 1);
    expect(codeOf(mallory.consent({ all }, ann.peer))).to.equal(NOT_ADMITTED);
    expect(codeOf(mallory.consent({}, ann.peer))).to.equal(CONSENT_REQUIRED);
    expect(consentLogOf(ann.consent()).matters).to.have.length(1);
    for (let number = 2; number <= MAX_OPEN_PER_REQUESTER; number++)
      ben.consent({ matters: [matter(propose(cast, ben.peer, [ann.podId()], { number }))] }, ann.peer);
    const over = propose(cast, ben.peer, [ann.podId()], { number: 20 });
    const n = ben.send(kinds.POD_CONSENT, {
      owner: ann.peer,
      number: 1,
      taken: [],
      submitted: { matters: [matter(over)], patterns: [], withdrawals: [], all: null },
    });
    rig.pump();
    rig.advance(12 * SECOND_US);
    expect(ben.answerTo(n)?.kind).to.equal(kinds.REFUSED);
    expect(consentLogOf(ann.consent()).matters).to.have.length(MAX_OPEN_PER_REQUESTER);
  });

  it('R6.2-4: after a withdrawal is confirmed, no host serves the pod, even a partitioned one', () => {
    const { rig, ann, ben, wallUs } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    expect(ben.read(ann.peer, consent)?.kind).to.equal(kinds.POD_FOUND);
    const primary = rig.sent.findLast(
      ({ kind, to }) => kind === kinds.POD_FOUND && to === rig.peer('front'),
    )!.from;
    const cutOff = ['host-1', 'host-2'].map((name) => rig.peer(name)).find((peer) => peer !== primary)!;
    const front = rig.peer('front');
    // The partitioned host still receives reads and replicates receipts, but misses the withdrawal.
    rig.drops = ({ kind, from, to }) =>
      [from, to].includes(cutOff) &&
      ![kinds.POD_OFFER, kinds.POD_COPY, kinds.POD_KEPT].includes(kind as never) &&
      (![from, to].includes(front) || kind === kinds.POD_CONSENT) &&
      Math.min(from, to) >= 0;
    rig.advance(SECOND_US / 10);
    const withdrawal = signWithdrawal(
      rig.cast,
      ann.peer,
      ann.podId(),
      proposedHash(rig.cast, consent.proposal.terms),
      wallUs(),
    );
    const askedUs = rig.nowUs;
    const reported = { matters: [], patterns: [], withdrawals: [withdrawal], all: null };
    const n = ann.send(kinds.POD_CONSENT, { owner: ann.peer, number: 1, submitted: reported, taken: [] });
    rig.pump();
    const direct = (): Envelope => {
      // Deliver the read to the partitioned host as if the gateway had chosen it.
      const at = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
      const asked = rig.wire.find((envelope) => envelope.n === at && envelope.to === front)!;
      rig.wire.splice(rig.wire.indexOf(asked), 1);
      const before = rig.sent.length;
      const body = { ...(asked.body as object), region: 'eu/fr' };
      rig.deliver(Object.assign(asked, { from: front, to: cutOff, attempt: 1, body }));
      rig.pump();
      // The host waits this long for the other hosts' versions.
      rig.advance(SECOND_US);
      return rig.sent
        .slice(before)
        .find(({ kind, n: of }) => of === at && [kinds.POD_FOUND, kinds.REFUSED].includes(kind as never))!;
    };
    const asked = direct();
    expect(asked.kind, JSON.stringify(asked.body)).to.equal(kinds.POD_FOUND);
    expect(ann.answerTo(n), 'the withdrawal is not confirmed yet').to.equal(null);
    while (ann.answerTo(n) === null && rig.nowUs < askedUs + 20 * SECOND_US) rig.advance(SECOND_US / 20);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.POD_CONSENTED);
    expect(rig.nowUs - askedUs, 'the lease duration plus 0.1%').to.be.within(
      4.9 * SECOND_US,
      5.2 * SECOND_US,
    );
    expect(codeOf(direct())).to.equal(NOT_READY);
    rig.drops = () => false;
    rig.advance(8 * SECOND_US);
    expect(detailOf(direct())).to.equal(
      'the second consent check (authorisation) failed: the owner has withdrawn consent',
    );
    expect(codeOf(ben.read(ann.peer, consent))).to.equal(CONSENT_REQUIRED);
  });

  it('R6.2-4: a withdrawal takes effect on retry when a host is down and leases outlast a request', () => {
    const parameters = { podLeaseUs: 15 * SECOND_US };
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters })).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    rig.crash('host-3');
    const withdraw = (target: string): number => {
      const wallUs = rig.nowUs + rig.wallOffsetUs;
      const withdrawal = signWithdrawal(rig.cast, ann.peer, ann.podId(), target, wallUs);
      return ann.consent({ withdrawals: [withdrawal] }, ann.peer, {}, 11 * SECOND_US)?.kind ?? 0;
    };
    const proposal = proposedHash(rig.cast, propose(rig.cast, ann.peer, [ann.podId()]).terms);
    const answers = [proposal, proposal, WITHDRAW_ALL, WITHDRAW_ALL].map(withdraw);
    const { POD_CONSENTED, REFUSED } = kinds;
    // A repeated withdrawal of all consent covers more than the previous one, so the wait starts again.
    expect(answers).to.deep.equal([REFUSED, POD_CONSENTED, REFUSED, REFUSED]);
  });

  it('R6.2-2: a deletion is not certified while a job may still start with the pod’s data', () => {
    const { rig, ann } = stage();
    for (const name of ['host-1', 'host-2', 'host-3']) {
      const { monoUs } = rig.nowOf(rig.station(name));
      rig.node(name).pods!.entries.get(ann.podId())!.inUseUntilUs = monoUs + 4 * SECOND_US;
    }
    const n = ann.send(kinds.POD_DELETE, { deletion: ann.deletion(), knownHosts: [] });
    rig.pump();
    rig.advance(3 * SECOND_US);
    expect(ann.answerTo(n)).to.equal(null);
    rig.advance(2 * SECOND_US);
    expect((ann.answerTo(n)?.body as PodDeleted).isCertified).to.equal(true);
  });

  it('R6.2-2: a restarted host assumes that a pod is still in use, even if it has dropped its replica', () => {
    const { rig, ann } = stage();
    const host = rig.station('host-1');
    host.disk.delete(`pod/${ann.podId()}`);
    rig.crash('host-1');
    rig.boot('host-1');
    rig.pump();
    const { inUseUntilUs } = host.node.pods!.entries.get(ann.podId())!;
    expect(inUseUntilUs).to.be.greaterThan(rig.nowOf(host).monoUs);
  });

  it('R6.2-4: a read is refused if consent is withdrawn while the host waits for its disk', () => {
    const { rig, ann, ben, wallUs } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
    let held: Envelope | null = null;
    while (held === null) {
      rig.pumpOne();
      const at = rig.wire.findIndex(({ kind }) => kind === kinds.STORED);
      if (at >= 0) held = rig.wire.splice(at, 1)[0]!;
    }
    const withdrawal = signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUs());
    rig.drops = (envelope) => envelope === held;
    rig.pump();
    ann.consent({ all: withdrawal });
    rig.drops = () => false;
    rig.wire.push(held);
    rig.pump();
    expect(codeOf(ben.answerTo(n))).to.equal(CONSENT_REQUIRED);
  });

  it('R6.1-3: a pending read is refused when it is repeated through a gateway in a forbidden region', () => {
    const { rig, ann, ben } = stage();
    const { n, passed } = readWithoutReceipt({ rig, ann, ben });
    const elsewhere = [...rig.stations.keys()].find((peer) => ![passed.from, passed.to].includes(peer))!;
    const body = { ...(passed.body as object), region: 'eu/de' };
    rig.deliver(Object.assign(copyEnvelope(passed, new Envelope()), { from: elsewhere, body }));
    rig.drops = () => false;
    rig.advance(5 * SECOND_US);
    const answers = rig.sent.filter(
      ({ from, to, n: of }) => from === passed.to && to === elsewhere && of === n,
    );
    expect(answers.map(({ kind }) => kind)).to.deep.equal([kinds.REFUSED]);
  });

  it('R6.2-4: a pending read is checked against the original request when a duplicate names another owner', () => {
    const { rig, ann, ben, wallUs } = stage();
    const { n, passed } = readWithoutReceipt({ rig, ann, ben });
    ann.consent({ all: signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUs()) });
    const body = { ...(passed.body as object), owner: ben.peer };
    rig.deliver(Object.assign(copyEnvelope(passed, new Envelope()), { body }));
    rig.drops = () => false;
    rig.advance(5 * SECOND_US);
    expect(codeOf(ben.answerTo(n))).to.equal(CONSENT_REQUIRED);
  });

  it('R6.2-1: a receipt is stored and replicated before data is released, and survives a crash', () => {
    const { rig, ann, ben } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const from = rig.sent.length;
    ben.read(ann.peer, consent);
    const sent = rig.sent.slice(from);
    const found = sent.findIndex(({ kind }) => kind === kinds.POD_FOUND);
    const stored = sent.findIndex(
      ({ kind, body }) =>
        kind === kinds.STORE && body.writes.some(({ record }) => record?.pod?.copy.receipts.length === 1),
    );
    expect(stored).to.be.within(0, found);
    const reported = sent.findIndex(({ kind, body }) => kind === kinds.POD_KEPT && body.keeping === KEPT);
    expect(reported, 'a second host stores the receipt first').to.be.within(stored, found);
    const copies = sent.filter(({ kind }) => kind === kinds.POD_COPY);
    for (const { body } of copies)
      expect((body as { copy: PodFound['copy'] }).copy.versions).to.deep.equal([]);
    const host = [...rig.stations.values()].find(({ node }) => node.self === sent[found]!.from)!;
    rig.crash(host.name);
    rig.advance(3 * SECOND_US);
    expect(receiptsOf(ann.consent()), 'another holder has it').to.have.length(1);
    rig.boot(host.name);
    rig.pump();
    rig.advance(6 * SECOND_US);
    const { disk } = host;
    expect(disk.get(`pod/${ann.podId()}`)?.pod?.copy.receipts).to.have.length(1);
    const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
    rig.pump();
    rig.wire.push(
      Object.assign(
        rig.sent.find(({ kind, n: of }) => kind === kinds.POD_READ && of === n)!,
        {},
      ),
    );
    rig.pump();
    rig.advance(SECOND_US);
    expect(receiptsOf(ann.consent()), 'a duplicate request adds no receipt').to.have.length(2);
  });

  it('R6.2-4: a host releases data only after a second host stores the receipt, unless it is the only eligible host', () => {
    const { rig, ann, ben } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const given = (): number => rig.sent.filter(({ kind }) => kind === kinds.POD_FOUND).length;
    rig.drops = ({ kind }) => kind === kinds.POD_KEPT;
    const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent), 3 * SECOND_US);
    rig.pump();
    rig.advance(4 * SECOND_US);
    expect(codeOf(ben.answerTo(n))).to.equal(NOT_READY);
    expect(given()).to.equal(0);
    rig.drops = () => false;
    expect(ben.read(ann.peer, consent)?.kind).to.equal(kinds.POD_FOUND);
    const alone = stage(['eu/fr', 'eu/de']);
    const there = signConsent(alone.rig.cast, alone.ann.peer, 1, alone.ben.peer);
    expect(alone.ben.read(alone.ann.peer, there)?.kind).to.equal(kinds.POD_FOUND);
  });

  it('R6.2-4: a substitute host stores the receipt when the other replica holders are down', () => {
    const { rig, ann, ben } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    const [giver, ...others] = holdersOf(rig, ann.podId());
    for (const name of others) rig.crash(name);
    rig.advance(3 * SECOND_US);
    const reading = ben.reading(ann.peer, signConsent(rig.cast, ann.peer, 1, ben.peer));
    expect(ben.say(kinds.POD_READ, reading, 8 * SECOND_US)?.kind).to.equal(kinds.POD_FOUND);
    const isThere = (name: string): boolean => !others.includes(name);
    const witnesses = holdersOf(rig, ann.podId()).filter(isThere);
    expect(witnesses).to.have.length(2).and.to.include(giver);
  });

  it('R3-9: a read does not wait for the only other holder while it has no disk space for the receipt', () => {
    const { rig, ann, ben } = stage(['eu/fr', 'eu/fr']);
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const read = () => ben.say(kinds.POD_READ, ben.reading(ann.peer, consent), 3 * SECOND_US)?.kind;
    // Host 2 breaks ties, so it keeps its lease.
    rig.crash('host-1');
    rig.station('host-1').disk.clear();
    rig.boot('host-1');
    rig.pump();
    rig.failsToStore = ({ from }) => (from === rig.peer('host-1') ? DISK_FULL : null);
    rig.advance(40 * SECOND_US);
    expect(read()).to.equal(kinds.POD_FOUND);
    rig.failsToStore = () => null;
    expect(read()).to.equal(kinds.POD_FOUND);
    expect(rig.station('host-1').disk.get(`pod/${ann.podId()}`)?.pod?.copy.receipts).to.have.length(2);
  });

  it('R6.2-4: consecutive reads wait only for their own receipts', () => {
    const { rig, ann, ben } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    for (let i = 0; i < 6; i++) {
      const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
      rig.pump();
      expect(ben.answerTo(n)?.kind).to.equal(kinds.POD_FOUND);
    }
    expect(receiptsOf(ann.consent())).to.have.length(6);
  });

  it('R6.2-1: a reader at its receipt limit is refused until the owner acknowledges the receipts', () => {
    const { rig, ann, ben } = stage();
    const consent = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const most = MAX_OPEN_RECEIPTS / 2;
    for (let i = 0; i < most; i++) {
      const n = ben.send(kinds.POD_READ, ben.reading(ann.peer, consent));
      rig.pump();
      expect(ben.answerTo(n)?.kind).to.equal(kinds.POD_FOUND);
    }
    rig.advance(6 * SECOND_US);
    expect(ben.read(ann.peer, consent)?.body).to.include({ code: OVERLOADED });
    const eve = new PodOwner(rig, 'eve');
    const others = eve.read(ann.peer, signConsent(rig.cast, ann.peer, 1, eve.peer));
    expect(others?.kind, 'another reader is unaffected').to.equal(kinds.POD_FOUND);
    const { receipts, taken } = bodyOf<PodConsented>(ann.consent());
    expect(receipts).to.have.length(most + 1);
    ann.consent({}, ann.peer, { taken: acknowledgeReceipts(rig.cast, taken, receipts) });
    expect(receiptsOf(ann.consent())).to.deep.equal([]);
    expect(ben.read(ann.peer, consent)?.kind).to.equal(kinds.POD_FOUND);
    expect(receiptsOf(ann.consent()).map(({ dot }) => dot.n)).to.deep.equal([most + 2]);
  });

  it('R6.2-4: hosts that must hand a pod over do not exceed a consent’s use limit', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/de', 'eu/de', 'eu/de'])).start();
    const [ann, ben] = ['ann', 'ben'].map((name) => new PodOwner(rig, name));
    const pods = [ann.podId()];
    const widely = { allowedRegions: ['eu'], crossBorderAllowed: true };
    // The only host that the next policy allows is down, so the others keep their replicas.
    rig.crash('host-1');
    rig.advance(40 * SECOND_US);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, widely), 'diary');
    rig.advance(20 * SECOND_US);
    ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), 10 * SECOND_US);
    const pattern = signPattern(rig.cast, patternOf(ann.peer, ben.peer, pods, { uses: 2 }));
    ann.consent({ patterns: [pattern] }, ann.peer, {}, 10 * SECOND_US);
    const permission = permissionWith(propose(rig.cast, ben.peer, pods), { pattern });
    for (let i = 0; i < 4; i++) {
      ben.read(ann.peer, permission);
      rig.advance(10 * SECOND_US);
    }
    const given = rig.mail.filter(({ kind, to }) => kind === kinds.POD_FOUND && to === ben.peer);
    expect(given.length).to.be.at.most(2);
  });

  it('R6.2-4: a consent’s use limit is never exceeded while hosts crash, and is fully usable after recovery', () => {
    const { rig, ann, ben } = stage();
    const uses = 5;
    const proposal = propose(rig.cast, ben.peer, [ann.podId()]);
    const pattern = signPattern(rig.cast, patternOf(ann.peer, ben.peer, [ann.podId()], { uses }));
    const permission = permissionWith(proposal, { pattern });
    const given = (): number =>
      rig.mail.filter(({ kind, to }) => kind === kinds.POD_FOUND && to === ben.peer).length;
    const names = ['host-1', 'host-2', 'host-3'];
    // Delay the replication of use counts: hosts reach only the third host, which replicates only while it serves a
    // read.
    rig.drops = ({ kind, from, to }) => {
      const sender = names.find((name) => rig.peer(name) === from);
      const third = names[2]!;
      if (sender === undefined || (kind !== kinds.POD_OFFER && kind !== kinds.POD_COPY)) return false;
      return sender === third ? rig.node(third).pods!.works.size === 0 : to !== rig.peer(third);
    };
    for (let i = 0; i < 12; i++) {
      ben.read(ann.peer, permission);
      const giver = rig.sent.findLast(
        ({ kind, from }) => kind === kinds.POD_FOUND && from !== rig.peer('front'),
      )!;
      // Crash the host that served the first read before the others.
      if (i === 0) names.sort((name) => (rig.peer(name) === giver.from ? -1 : 1));
      if (i === 2) rig.crash(names[0]!);
      if (i === 5) {
        rig.boot(names[0]!);
        rig.pump();
        rig.crash(names[1]!);
      }
      rig.advance(4 * SECOND_US);
    }
    expect(given()).to.be.within(2, uses);
    rig.drops = () => false;
    rig.boot(names[1]!);
    rig.pump();
    rig.advance(20 * SECOND_US);
    for (let i = 0; i < 6; i++) {
      ben.read(ann.peer, permission);
      rig.advance(SECOND_US);
    }
    expect(given()).to.equal(uses);
    expect(receiptsOf(ann.consent())).to.have.length(uses);
    rig.advance(10 * SECOND_US);
    expect(detailOf(ben.read(ann.peer, permission))).to.match(/use limit is reached/);
  });

  it('R6.2-4: a host frees use counters when their consents expire', () => {
    const { rig, ann, ben, wallUs } = stage(['eu/fr']);
    const proposal = propose(rig.cast, ben.peer, [ann.podId()]);
    const read = (number: number, untilWallUs: number): Envelope | null => {
      const terms = patternOf(ann.peer, ben.peer, [ann.podId()], { number, uses: 1, untilWallUs });
      return ben.read(ann.peer, permissionWith(proposal, { pattern: signPattern(rig.cast, terms) }));
    };
    const soonWallUs = wallUs() + 300 * SECOND_US;
    for (let i = 1; i <= MAX_USE_COUNTERS; i++)
      expect(read(i, soonWallUs)?.kind, `${i}`).to.equal(kinds.POD_FOUND);
    const laterWallUs = soonWallUs + HOUR_US;
    expect(read(100, laterWallUs)?.body).to.include({ code: OVERLOADED });
    rig.advance(400 * SECOND_US);
    expect(read(101, laterWallUs)?.kind).to.equal(kinds.POD_FOUND);
    rig.crash('host-1');
    rig.boot('host-1');
    rig.pump();
    rig.advance(8 * SECOND_US);
    expect(detailOf(read(101, laterWallUs)), 'the counter survives a crash').to.match(/use limit is reached/);
    expect(read(102, laterWallUs)?.kind).to.equal(kinds.POD_FOUND);
  });

  it('R6.2-4: a receipt records the full permission for emergency access, but not for delegated access', () => {
    const { rig, ann, ben, wallUs } = stage();
    const { cast } = rig;
    const doctor = new PodOwner(rig, 'auditor');
    const pods = [ann.podId()];
    const terms = { delegate: doctor.peer };
    const urgent = signPattern(
      cast,
      patternOf(ann.peer, null, pods, { ...terms, authorisation: EMERGENCY, number: 2 }),
    );
    const usual = signPattern(cast, patternOf(ann.peer, null, pods, { ...terms, authorisation: DELEGATED }));
    ann.consent({ patterns: [usual] });
    ann.consent({ patterns: [urgent] });
    const proposal = propose(cast, ben.peer, pods);
    ben.consent({ matters: [{ proposal, understood: null, decided: null } as ConsentRequest] }, ann.peer);
    const seen = consentLogOf(doctor.consent({}, ann.peer));
    expect(
      seen.matters.map(({ proposal: one }) => one),
      'the delegate sees the open proposal',
    ).to.deep.equal([proposal]);
    const brief = { authorisation: EMERGENCY, wallUs: wallUs(), untilWallUs: wallUs() + HOUR_US };
    const understood = signConsentReply(cast, FIRST_LOCK, ann.podId(), proposal, doctor.peer, {
      wallUs: wallUs(),
    });
    const decided = signConsentReply(cast, SECOND_LOCK, ann.podId(), proposal, doctor.peer, brief);
    const permission = { proposal, pattern: urgent, understood, decided } as Permission;
    expect(ben.read(ann.peer, permission)?.kind).to.equal(kinds.POD_FOUND);
    const delegated = signConsentReply(cast, SECOND_LOCK, ann.podId(), proposal, doctor.peer, {
      authorisation: DELEGATED,
      wallUs: wallUs(),
    });
    const matters = [{ proposal, understood: null, decided: delegated } as ConsentRequest];
    expect(doctor.consent({ matters }, ann.peer)?.kind).to.equal(kinds.POD_CONSENTED);
    expect(
      ben.read(ann.peer, permissionWith(proposal, { pattern: usual, decided: delegated }))?.kind,
    ).to.equal(kinds.POD_FOUND);
    rig.advance(2 * SECOND_US);
    const [first, second] = receiptsOf(ann.consent());
    expect(first!.permission, 'the owner sees the permission afterwards').to.deep.equal(permission);
    expect([first!.authorisation, first!.pattern]).to.deep.equal([
      EMERGENCY,
      patternHash(cast, urgent.terms),
    ]);
    expect([second!.authorisation, second!.permission]).to.deep.equal([DELEGATED, null]);
    rig.advance(HOUR_US);
    expect(detailOf(ben.read(ann.peer, permission))).to.match(/has expired/);
  });

  it('R6.2-4: a reader does not get versions written after the consent’s cutoff', () => {
    const { rig, ann, ben, wallUs } = stage();
    const pods = [ann.podId()];
    const proposal = propose(rig.cast, ben.peer, pods, { writtenByWallUs: wallUs() });
    const permission = permit(rig.cast, ann.peer, ann.podId(), proposal, wallUs());
    rig.advance(SECOND_US);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'a page more');
    rig.advance(6 * SECOND_US);
    const versionsOf = (envelope: Envelope | null): string[] =>
      bodyOf<PodFound>(envelope)
        .copy.versions.map(({ content }) => content.hash)
        .sort();
    expect(versionsOf(ann.read())).to.deep.equal(['a page more', 'diary']);
    expect(versionsOf(ben.read(ann.peer, permission))).to.deep.equal(['diary']);
  });

  it('R6.2-1: a consent query does not reveal to a third party whether the pod exists', () => {
    const { rig, ann, ben, matter } = stage();
    const ask = (number: number): unknown => bodyOf(ben.consent({}, ann.peer, { number }));
    const answer = ask(1);
    expect(answer).to.include({ code: CONSENT_REQUIRED });
    expect(ask(2), 'the pod never existed').to.deep.equal(answer);
    // A withdrawal of all consent belongs to no proposal, so Ben still sees nothing.
    ann.consent({ withdrawals: [signWithdrawal(rig.cast, ann.peer, ann.podId(), WITHDRAW_ALL, 1)] });
    expect(ask(1)).to.deep.equal(answer);
    ben.consent({ matters: [matter(propose(rig.cast, ben.peer, [ann.podId()]))] }, ann.peer);
    expect(consentLogOf(ben.consent({}, ann.peer)).matters).to.have.length(1);
    ann.delete();
    expect(ask(1), 'the pod is deleted').to.deep.equal(answer);
  });

  it('R6.2-4: hosts refuse a consent proposal for an unknown pod', () => {
    const { rig, ann, ben, matter } = stage();
    const proposal = propose(rig.cast, ben.peer, [ann.podId(7)]);
    const n = ben.send(kinds.POD_CONSENT, {
      owner: ann.peer,
      number: 7,
      taken: [],
      submitted: { matters: [matter(proposal)], patterns: [], withdrawals: [], all: null },
    });
    rig.pump();
    rig.advance(12 * SECOND_US);
    const refused = rig.sent.filter(({ kind, n: of }) => kind === kinds.REFUSED && of === n);
    expect((refused[0]!.body as kinds.Refused).code).to.equal(NO_CAPABLE_NODE);
  });
});
