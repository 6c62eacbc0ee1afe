import { expect } from 'chai';
import { DISK_FULL } from '../../core/schema/disk-conditions.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { Left } from '../../core/membership/affiliation-bodies.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import { MAX_KNOWN_HOSTS, UNABLE, type PodDeleted, type PodWritten } from '../../core/schema/pod-records.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import { UNKNOWN_OUTCOME } from '../../core/schema/outcomes.ts';
import { contentOf, holdersOf, podCluster, PodOwner, signPolicy } from '../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

const MINUTE_US = 60 * SECOND_US;

function stage(regions: readonly string[], policy: Partial<DataLocationPolicy> = {}) {
  const rig = new Rig(podCluster(regions)).start();
  const ann = new PodOwner(rig);
  const home = signPolicy(rig.cast, ann.peer, 1, 1, policy);
  ann.write(home, 'diary');
  rig.advance(15 * SECOND_US);
  return { rig, ann, home, holders: holdersOf(rig, ann.podId()) };
}

/** Sends a node its operator's leave command. */
function leave(rig: Rig, name: string): void {
  const operator = rig.peer('operator 1 of europe');
  rig.deliver(envelopeOf(kinds.LEAVE, operator, rig.peer(name), {}, { n: 77 }));
  rig.pump();
}

/** Returns the node's reply to the leave command, or null if it has not left yet. */
function leftOf(rig: Rig, name: string): Left | null {
  const sent = rig.mail.find(({ kind, from }) => kind === kinds.LEFT && from === rig.peer(name));
  return (sent?.body as Left | undefined) ?? null;
}

/** Deletes the pod. Returns whether the deletion is certified, and the hosts that have not confirmed it. */
function deletedBy(ann: PodOwner): { isCertified: boolean; missing: string[] } {
  const answer = ann.delete(1, 11 * SECOND_US);
  expect(answer?.kind).to.equal(kinds.POD_DELETED);
  const { isCertified, missing } = answer!.body as PodDeleted;
  return { isCertified, missing: missing.map((peer) => ann.rig.cast.nameOf(peer)) };
}

const CERTIFIED = { isCertified: true, missing: [] };

function bootAll(rig: Rig, names: readonly string[]): void {
  for (const name of names) rig.boot(name);
  rig.pump();
  rig.advance(15 * SECOND_US);
}

/** Sends a node its operator's join command. */
function tellToJoin(rig: Rig, name: string): void {
  const operator = rig.peer('operator 1 of europe');
  const body = { application: null, seeds: [], certificate: null };
  rig.deliver(envelopeOf(kinds.JOIN, operator, rig.peer(name), body, { n: 78 }));
  rig.pump();
}

function rejoin(rig: Rig, name: string): void {
  tellToJoin(rig, name);
  rig.advance(15 * SECOND_US);
}

const astrayAt = (rig: Rig, name: string): string[] =>
  rig.notes
    .filter(
      ({ from, body }) => from === rig.peer(name) && (body as kinds.Noted).note === kinds.NOTE_POD_ASTRAY,
    )
    .map(({ body }) => (body as kinds.Noted).model);

/** Checks the handover when one of three replica holders leaves a cluster of four hosts. */
function handsOver(encryptionRequired: boolean): void {
  const { rig, ann, holders } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr'], { encryptionRequired });
  const [leaver] = holders;
  leave(rig, leaver);
  while (leftOf(rig, leaver) === null) {
    rig.advance(SECOND_US / 2);
    const now = holdersOf(rig, ann.podId());
    expect(now.includes(leaver) || now.length === 3, now.join()).to.equal(true);
  }
  expect(leftOf(rig, leaver)).to.deep.equal({ staying: [], stayingCount: 0, remaining: null });
  expect(holdersOf(rig, ann.podId())).to.have.length(3).and.not.to.include(leaver);
  expect([...rig.station(leaver).keyring.keys.keys()]).to.deep.equal([]);
  expect(ann.read()?.kind).to.equal(kinds.POD_FOUND);
  expect(astrayAt(rig, leaver)).to.deep.equal([]);
}

describe('pod migration', () => {
  it('R5.1-3: a pod host hands over its pods before it leaves', () => handsOver(false));

  it('R5.1-3: a pod host hands over its encrypted pods before it leaves', () => handsOver(true));

  it('R5.1-3, R5.3-1: a leaving gateway completes pending pod requests and refuses new ones', () => {
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr']);
    rig.drops = ({ kind }) => kind === kinds.POD_WRITE || kind === kinds.POD_WRITTEN;
    const write = { policy: home, content: contentOf('letter'), context: [], opening: null };
    const asked = envelopeOf(kinds.POD_WRITE, ann.peer, rig.peer('front'), {
      ...write,
      timeLeftUs: 10 * SECOND_US,
      notAfterWallUs: rig.nowUs + rig.wallOffsetUs + 10 * SECOND_US,
    });
    rig.deliver(asked);
    leave(rig, 'front');
    rig.advance(5 * SECOND_US);
    expect(leftOf(rig, 'front')).to.equal(null);
    rig.deliver(asked);
    expect(ann.answerTo(asked.n), 'no refusal, because the write may have succeeded').to.equal(null);
    expect(inEnglish((ann.read()?.body as kinds.Refused).detail)).to.match(/is leaving/);
    rig.advance(10 * SECOND_US);
    expect((ann.answerTo(asked.n)?.body as kinds.Refused).code).to.equal(UNKNOWN_OUTCOME);
    expect(leftOf(rig, 'front')).not.to.equal(null);
  });

  it('R6.1-3: gateway does not forward a delayed write that a newer policy forbids', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/de'], { types: ['gateway', 'pod-host'] })).start();
    const ann = new PodOwner(rig);
    ann.gateway = 'host-1';
    const abroad = { crossBorderAllowed: true, allowedRegions: ['eu/de'] };
    const write = (version: number, content: string) =>
      ann.write(signPolicy(rig.cast, ann.peer, 1, version, abroad), content);
    expect(write(1, 'diary')?.kind).to.equal(kinds.POD_WRITTEN);
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    const from = rig.sent.length;
    expect(inEnglish((write(1, 'letter')?.body as kinds.Refused).detail)).to.match(/a newer policy/);
    expect(rig.sent.slice(from).filter(({ kind }) => kind === kinds.POD_WRITE)).to.deep.equal([]);
  });

  it('R6.1-3: a policy takes effect on retry when a host is down and leases outlast a request', () => {
    const parameters = { podLeaseUs: 15 * SECOND_US };
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters })).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    rig.crash('host-3');
    const next = signPolicy(rig.cast, ann.peer, 1, 2);
    const answers = [1, 2].map(() => ann.rule(next, 11 * SECOND_US));
    expect((answers[0]?.body as kinds.Refused).code).to.equal(UNKNOWN_OUTCOME);
    expect(answers[1]?.kind).to.equal(kinds.POD_RULED);
  });

  it('R6.1-6: a substitute holds the replica while a host’s disk stays full', () => {
    const { rig, ann, home, holders } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    const { primary, vector } = ann.write(home, 'letter')?.body as PodWritten;
    const full = holders.find((name) => rig.peer(name) !== primary)!;
    rig.failsToStore = ({ from }) => (from === rig.peer(full) ? DISK_FULL : null);
    // A refusal that arrives before the write is acknowledged would bring in a substitute at once (R3-9).
    rig.drops = ({ kind, body }) => kind === kinds.POD_KEPT && body.keeping === UNABLE;
    ann.write(home, 'reply', vector);
    rig.drops = () => false;
    const haveIt = (): string[] =>
      holdersOf(rig, ann.podId()).filter((name) =>
        JSON.stringify(rig.station(name).disk.get(`pod/${ann.podId()}`)).includes('"reply"'),
      );
    rig.advance(20 * SECOND_US);
    expect(haveIt(), 'no substitute during the grace period').to.have.length(2);
    rig.advance(20 * SECOND_US);
    expect(haveIt()).to.have.length(3).and.not.to.include(full);
    rig.failsToStore = () => null;
    rig.advance(MINUTE_US);
    expect(haveIt()).to.deep.equal(holders);
  });

  it('R6.1-9: a host that the policy now excludes erases its replica once one allowed holder has verified its own', () => {
    const abroad = { crossBorderAllowed: true, allowedRegions: ['eu'] };
    const { rig, ann, home } = stage(['eu/fr', 'eu/fr', 'eu/de'], abroad);
    const { primary, vector } = ann.write(home, 'letter')?.body as PodWritten;
    const full = ['host-1', 'host-2'].find((name) => rig.peer(name) !== primary)!;
    rig.failsToStore = ({ from }) => (from === rig.peer(full) ? DISK_FULL : null);
    ann.write(home, 'reply', vector);
    rig.advance(MINUTE_US);
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.advance(MINUTE_US);
    expect(holdersOf(rig, ann.podId())).not.to.include('host-3');
    rig.failsToStore = () => null;
    rig.advance(MINUTE_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1', 'host-2']);
  });

  it('R6.1-6: a surplus replica is dropped while the owner keeps writing', () => {
    const { rig, ann, home, holders } = stage(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr']);
    rig.crash(holders[2]);
    rig.advance(45 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(4);
    rig.boot(holders[2]);
    let context: Vector = [];
    for (const page of ['1', '2', '3', '4'])
      context = (ann.write(home, page, context, 3 * SECOND_US)?.body as PodWritten).vector;
    expect(holdersOf(rig, ann.podId())).to.deep.equal(holders);
  });

  it('R5.1-3: the only two holders both keep their replicas when they leave simultaneously', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/fr', 'eu/de']);
    expect(holders).to.deep.equal(['host-1', 'host-2']);
    const operator = rig.peer('operator 1 of europe');
    for (const name of holders) rig.deliver(envelopeOf(kinds.LEAVE, operator, rig.peer(name), {}, { n: 77 }));
    rig.pump();
    for (let i = 0; i < 30; i++) {
      expect(holdersOf(rig, ann.podId())).to.deep.equal(holders);
      rig.advance(SECOND_US);
    }
  });

  it('R5.1-3: a leaving host waits for a bounded time, then reports the pods that it could not hand over', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/de']);
    expect(holders).to.deep.equal(['host-1']);
    leave(rig, 'host-1');
    rig.advance(9 * MINUTE_US);
    expect(leftOf(rig, 'host-1')).to.equal(null);
    expect(ann.read()?.kind, 'the leaving host still serves reads').to.equal(kinds.POD_FOUND);
    rig.advance(2 * MINUTE_US);
    expect(leftOf(rig, 'host-1')).to.deep.equal({
      staying: [ann.podId()],
      stayingCount: 1,
      remaining: [{ code: 'unmoved-pods', args: [1] }],
    });
    expect(astrayAt(rig, 'host-1')).to.deep.equal([ann.podId()]);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
  });

  it('R5.1-3: a leaving host keeps its replica while all other holders are down', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    const [leaver, ...others] = holders;
    for (const name of others) rig.crash(name);
    rig.advance(10 * SECOND_US);
    leave(rig, leaver);
    rig.advance(10 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.include(leaver);
    expect(leftOf(rig, leaver)).to.equal(null);
    bootAll(rig, others);
    rig.advance(30 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.members(others);
  });

  it('R6.1-6: a host that leaves and quickly rejoins gets its replica back', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    const [leaver] = holders;
    leave(rig, leaver);
    rig.advance(SECOND_US / 2);
    expect(holdersOf(rig, ann.podId())).not.to.include(leaver);
    rejoin(rig, leaver);
    rig.advance(MINUTE_US);
    expect(holdersOf(rig, ann.podId())).to.have.members(holders);
  });

  it('R5.1-3: a leaving host rechecks the other replicas before dropping its own, in case a disk was just lost', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/fr']);
    const [leaver, other] = holders;
    rig.crash(other);
    rig.station(other).disk.clear();
    leave(rig, leaver);
    rig.advance(SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([leaver]);
    bootAll(rig, [other]);
    rig.advance(15 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([other]);
  });

  it('R6.1-6: a host that the policy now excludes rechecks the other replicas before dropping its own', () => {
    const everywhere = { allowedRegions: ['eu'], crossBorderAllowed: true };
    const { rig, ann, holders } = stage(['eu/fr', 'eu/de'], everywhere);
    expect(holders).to.deep.equal(['host-1', 'host-2']);
    leave(rig, 'host-1');
    rig.advance(SECOND_US / 2);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
    tellToJoin(rig, 'host-1');
    ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), SECOND_US / 4);
    for (let i = 0; i < 60; i++) {
      rig.advance(SECOND_US / 4);
      expect(holdersOf(rig, ann.podId())).not.to.deep.equal([]);
    }
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
  });

  it('R6.2-2: a deletion is certified only after a host that left with a replica returns and erases it', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/de']);
    leave(rig, 'host-1');
    rig.advance(11 * MINUTE_US);
    expect(leftOf(rig, 'host-1')?.stayingCount).to.equal(1);
    expect(deletedBy(ann)).to.deep.equal({ isCertified: false, missing: ['host-1'] });
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
    rejoin(rig, 'host-1');
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
    expect(deletedBy(ann)).to.deep.equal(CERTIFIED);
  });

  it('R6.2-2: a host that joined later also waits for a departed holder before certifying a deletion', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr']));
    bootAll(rig, ['front', 'host-1']);
    const ann = new PodOwner(rig);
    const written = ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    expect(written?.kind).to.equal(kinds.POD_WRITTEN);
    leave(rig, 'host-1');
    rig.advance(11 * MINUTE_US);
    expect(leftOf(rig, 'host-1')?.stayingCount).to.equal(1);
    rig.crash('front');
    bootAll(rig, ['front', 'host-2']);
    expect(deletedBy(ann)).to.deep.equal({ isCertified: false, missing: ['host-1'] });
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
    rejoin(rig, 'host-1');
    expect(deletedBy(ann)).to.deep.equal(CERTIFIED);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R6.2-2: no deletion is certified once the list of known pod hosts is full', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr']);
    const strangers = Array.from({ length: MAX_KNOWN_HOSTS - 2 }, (_, i) => rig.peer(`stranger ${i}`));
    const { pods } = rig.node('host-1');
    pods!.knownHosts.push(...strangers);
    ann.send(kinds.POD_DELETE, { deletion: ann.deletion(), knownHosts: [] });
    rig.pump();
    const entry = pods!.entries.get(ann.podId())!;
    entry.confirmed.push(...strangers);
    rig.advance(11 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
    expect(deletedBy(ann)).to.deep.equal({ isCertified: false, missing: [] });
  });

  it('R6.1-6: a replica still misplaced ten minutes after a policy change is logged once, and moves when possible', () => {
    const { rig, ann, holders } = stage(['eu/fr', 'eu/fr', 'eu/de', 'eu/de']);
    expect(holders).to.deep.equal(['host-1', 'host-2']);
    rig.drops = ({ kind }) => kind === kinds.POD_COPY;
    const moved = signPolicy(rig.cast, ann.peer, 1, 2, {}, 'eu/de');
    expect(ann.rule(moved, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.advance(9 * MINUTE_US);
    for (const name of holders) expect(astrayAt(rig, name)).to.deep.equal([]);
    rig.advance(10 * MINUTE_US);
    for (const name of holders) expect(astrayAt(rig, name), name).to.deep.equal([ann.podId()]);
    rig.drops = () => false;
    rig.advance(30 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-3', 'host-4']);
  });
});
