import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { EMPTY_CONSENT_LOG } from '../../core/schema/consent-documents.ts';
import { NO_ELIGIBLE_NODE, NOT_ADMITTED, NOT_READY } from '../../core/schema/outcomes.ts';
import type { PodDeleted, PodFound, PodWritten } from '../../core/schema/pod-records.ts';
import { holdersOf, podCluster, PodOwner, propose, signOpening, signPolicy } from '../support/pods.ts';
import { WALL_START_US } from '../support/genesis.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

const DAY_US = 86_400 * SECOND_US;
const TEN_DAYS = { retention: { maxDays: 10, legalHold: false } };
const bodyOf = <T>(envelope: { body: unknown } | null): T => envelope?.body as T;

/** A cluster in which Ann has written one pod. */
function stage(count: number, terms: Parameters<typeof signPolicy>[4] = {}) {
  const rig = new Rig(podCluster(Array<string>(count).fill('eu/fr'))).start();
  const ann = new PodOwner(rig);
  ann.opening = (number) =>
    signOpening(rig.cast, ann.peer, number, rig.peer('front'), WALL_START_US + 100 * DAY_US);
  const policy = signPolicy(rig.cast, ann.peer, 1, 1, terms);
  const { vector } = bodyOf<PodWritten>(ann.write(policy, 'diary'));
  rig.advance(10 * SECOND_US);
  const hosts = Array.from({ length: count }, (_, i) => `host-${i + 1}`);
  const start = (names: readonly string[]): void => {
    for (const name of names) rig.boot(name);
    rig.pump();
    rig.advance(20 * SECOND_US);
  };
  const switchOff = (days: number, names = hosts): void => {
    for (const name of names) rig.crash(name);
    rig.wallOffsetUs += days * DAY_US;
  };
  const read = () => ann.say(kinds.POD_READ, ann.reading(ann.peer, null), 11 * SECOND_US);
  const holders = () => holdersOf(rig, ann.podId());
  return { rig, ann, policy, vector, hosts, start, switchOff, read, holders };
}

function override(rig: Rig, host: string, order: object, from = rig.node(host).config.orderedBy[0]) {
  const body = { release: false, confirmClock: false, ...order };
  const sent = rig.deliver(envelopeOf(kinds.POD_OVERRIDE, from, rig.peer(host), body));
  rig.pump();
  rig.advance(10 * SECOND_US);
  return {
    answer: sent.find(({ to }) => to === from)!.body,
    logged: sent.filter(({ kind }) => kind === kinds.NOTED).map((note) => bodyOf<kinds.Noted>(note).why),
  };
}

/** Sets the clock of one host ahead of the others. */
function setAhead(rig: Rig, host: string, aheadUs: number): void {
  rig.nowOf = (station) => {
    const now = Rig.prototype.nowOf.call(rig, station);
    return station.name === host ? { ...now, wallUs: now.wallUs + aheadUs } : now;
  };
}

function expectDiary(answer: { body: unknown } | null): void {
  expect(bodyOf<PodFound>(answer).copy?.versions[0].content.hash).to.equal('diary');
}

function expectRefusal(answer: { body: unknown } | null, reason: RegExp): void {
  expect(bodyOf<kinds.Refused>(answer).code).to.equal(NOT_READY);
  expect(inEnglish(bodyOf<kinds.Refused>(answer).detail)).to.match(reason);
}

describe('pod hosts after a long absence', () => {
  it('R6.2-2: hosts that were all away reconcile with each other, and a lone host with itself', () => {
    for (const count of [1, 3]) {
      const { hosts, start, switchOff, read, holders } = stage(count, { encryptionRequired: true });
      switchOff(45);
      start(hosts);
      expect(holders()).to.deep.equal(hosts);
      expectDiary(read());
    }
  });

  it('R6.2-2: a host serves nothing until it has reconciled with every other host, even after a restart', () => {
    const { ann, policy, vector, start, switchOff, read, holders, hosts } = stage(3);
    switchOff(31);
    start(['host-1', 'host-2']);
    expectRefusal(read(), /in quarantine.*watershed pod hosts/);
    switchOff(0, ['host-1', 'host-2']);
    start(['host-1', 'host-2']);
    expectRefusal(read(), /in quarantine/);
    expectRefusal(ann.write(policy, 'more', vector, 11 * SECOND_US), /in quarantine/);
    expect(holders()).to.deep.equal(hosts);
    start(['host-3']);
    expectDiary(read());
  });

  it('R6.2-2: an absence of 29 days needs no quarantine', () => {
    const { start, switchOff, read } = stage(3);
    switchOff(29);
    start(['host-1']);
    expectDiary(read());
  });

  it('R6.2-2: a host that was suspended, or whose clock was reset, is quarantined too', () => {
    const { rig, start, switchOff, read } = stage(2);
    switchOff(40, ['host-2']);
    expectRefusal(read(), /in quarantine/);
    start(['host-2']);
    expectDiary(read());
    switchOff(-40);
    start(['host-1']);
    expect(rig.node('host-1').pods!.isQuarantined).to.equal(true);
  });

  it('R6.2-2: a deletion that only the last host to return knows is never undone', () => {
    const { rig, ann, start, switchOff, read, holders } = stage(3);
    switchOff(0, ['host-1', 'host-2']);
    rig.advance(30 * SECOND_US);
    ann.delete(1, 11 * SECOND_US);
    switchOff(31, ['host-3']);
    start(['host-1', 'host-2']);
    expectRefusal(read(), /in quarantine/);
    start(['host-3']);
    expect(bodyOf<kinds.Refused>(read()).code).to.equal(NO_ELIGIBLE_NODE);
    expect(holders()).to.deep.equal([]);
  });

  it('R6.2-2: a host in quarantine executes and confirms deletions', () => {
    const { rig, ann, start, switchOff, holders } = stage(3);
    switchOff(31);
    start(['host-1', 'host-2']);
    const { missing } = bodyOf<PodDeleted>(ann.delete(1, 11 * SECOND_US));
    expect(missing).to.deep.equal([rig.peer('host-3')]);
    expect(holders()).to.deep.equal(['host-3']);
  });

  it('R6.2-2: nothing expires in quarantine, because an absent host may know of a legal hold', () => {
    const { rig, ann, start, switchOff, read, holders, hosts } = stage(3, TEN_DAYS);
    switchOff(0, ['host-1', 'host-2']);
    rig.advance(30 * SECOND_US);
    ann.rule(
      signPolicy(rig.cast, ann.peer, 1, 2, { retention: { maxDays: 10, legalHold: true } }),
      11 * SECOND_US,
    );
    switchOff(31, ['host-3']);
    start(['host-1', 'host-2']);
    expect(holders()).to.deep.equal(hosts);
    start(['host-3']);
    expectDiary(read());
  });

  it('R6.2-2: only its operator can release a host, and the release is logged with a warning', () => {
    const { rig, ann, start, switchOff, read } = stage(2);
    switchOff(31);
    start(['host-1']);
    expect(override(rig, 'host-1', { release: true }, ann.peer).answer).to.include({ code: NOT_ADMITTED });
    expectRefusal(read(), /in quarantine/);
    expect(inEnglish(override(rig, 'host-1', { release: true }))).to.deep.equal({
      answer: { release: true, confirmClock: false },
      logged: ['an operator released the quarantine: pods whose deletion was never certified may reappear'],
    });
    switchOff(0, ['host-1']);
    start(['host-1']);
    expectDiary(read());
  });

  it('R6.2-2: a host in quarantine does not block writes at the others', () => {
    for (const released of ['host-1', 'host-2']) {
      const { rig, ann, policy, vector, start, switchOff } = stage(3);
      switchOff(31);
      start(['host-1', 'host-2']);
      override(rig, released, { release: true });
      const written = bodyOf<PodWritten>(ann.write(policy, 'more', vector, 5 * SECOND_US));
      expect(written).to.include({ primary: rig.peer(released), isFragile: true });
    }
  });
});

describe('retention after a clock jump', () => {
  it('R6.2-2: one wrong clock erases nothing, and the host resumes when the clock is corrected', () => {
    const { rig, hosts, holders } = stage(3, TEN_DAYS);
    setAhead(rig, 'host-1', 20 * DAY_US);
    rig.advance(60 * SECOND_US);
    expect(holders()).to.deep.equal(hosts);
    setAhead(rig, 'host-1', 0);
    rig.advance(5 * SECOND_US);
    expect(rig.station('host-1').disk.has('pods-absence')).to.equal(false);
  });

  it('R6.2-2: a lone host waits for its operator, even after a restart', () => {
    const { rig, hosts, start, switchOff, read, holders } = stage(1, TEN_DAYS);
    for (const days of [20, 0]) {
      switchOff(days);
      start(hosts);
      expectRefusal(read(), /clock that has jumped/);
      expect(holders()).to.deep.equal(hosts);
    }
    expect(override(rig, 'host-1', { confirmClock: true }).logged).to.have.length(1);
    expect(holders()).to.deep.equal([]);
  });

  it('R6.2-2: a start with a wrong clock loses neither a pod nor its consents', () => {
    const { rig, ann, hosts, start, switchOff, read } = stage(1, TEN_DAYS);
    const proposal = propose(rig.cast, ann.peer, [ann.podId()], { untilWallUs: WALL_START_US + DAY_US });
    ann.consent({ ...EMPTY_CONSENT_LOG, matters: [{ proposal, understood: null, decided: null }] });
    switchOff(5);
    start(hosts);
    // A change to the metadata prunes the consents that have expired.
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 1, 2, TEN_DAYS))?.kind).to.equal(kinds.POD_RULED);
    for (const days of [40, -45]) {
      switchOff(days);
      start(hosts);
    }
    expectDiary(read());
    expect(rig.node('host-1').pods!.entries.get(ann.podId())!.metadata.consentLog.matters).to.have.length(1);
  });

  it('R6.2-2: hosts on different machines confirm each other’s clocks', () => {
    const { hosts, start, switchOff, holders } = stage(2, TEN_DAYS);
    switchOff(20);
    start(['host-1']);
    expect(holders()).to.deep.equal(hosts);
    start(['host-2']);
    expect(holders()).to.deep.equal([]);
  });
});
