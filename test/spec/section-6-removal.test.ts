import { expect } from 'chai';
import fc from 'fast-check';
import { GOVERNANCE_GOSSIP, GOVERNANCE_SYNC } from '../../core/governance/gossip.ts';
import { ALIVE } from '../../core/membership/member.ts';
import { memberStateOf } from '../../core/membership/members.ts';
import { hasLease } from '../../core/pods/metadata/lease.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { certificateHash, qualifiedCertificateHash } from '../../core/schema/pod-documents.ts';
import type { PodDeleted } from '../../core/schema/pod-records.ts';
import { Assembly, change, QUICK } from '../core/governance/assembly.ts';
import { itProperty } from '../support/property.ts';
import { holdersOf, PodOwner, signPolicy } from '../support/pods.ts';
import { SECOND_US, type NodeSpec } from '../support/rig.ts';

const TRACKS = QUICK.map((track) => ({ ...track, ballotUs: 2 * SECOND_US, timelockUs: 0 }));

/** A cluster with one operator, the gateway `n1` and some pod hosts, in which Ann has written one pod. */
function stage(count: number) {
  const hosts = Array.from({ length: count }, (_, i) => `host-${i + 1}`);
  const specOf = (name: string): NodeSpec => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    operators: 1,
    types: ['pod-host'],
  });
  const assembly = new Assembly(1, hosts.map(specOf), TRACKS).found();
  const { rig } = assembly;
  const ann = new PodOwner(rig);
  ann.gateway = 'n1';
  const policy = signPolicy(rig.cast, ann.peer, 1, 1);
  expect(ann.write(policy, 'diary', [], 8 * SECOND_US)?.kind).to.equal(kinds.POD_WRITTEN);
  const decide = (names: readonly string[], value: number): void => {
    const changes = names.map((name) => change('node', { subject: rig.peer(name), value }));
    assembly.vote(1, assembly.propose(1, 'membership', changes), true);
    assembly.advance(15);
  };
  return {
    rig,
    ann,
    policy,
    hosts,
    remove: (...names: string[]) => decide(names, 0),
    readmit: (...names: string[]) => decide(names, 1),
    holders: () => holdersOf(rig, ann.podId()),
    read: () => ann.say(kinds.POD_READ, ann.reading(ann.peer, null), 11 * SECOND_US),
    isLeased: (name: string) => hasLease(rig.node(name), rig.node(name).pods!, rig.nowOf(rig.station(name))),
    crash(...names: string[]): void {
      for (const name of names) rig.crash(name);
      assembly.advance(15);
    },
    start(...names: string[]): void {
      for (const name of names) rig.boot(name);
      rig.pump();
      assembly.advance(30);
    },
    /** Deletes the pod, and returns the kind of certificate that the reply's signature proves. */
    erase() {
      const { pod, isCertified, missing, by, atWallUs, signature } = ann.delete(1, 11 * SECOND_US)!
        .body as PodDeleted;
      const isSigned = (hash: string): boolean => rig.cast.verify(by, hash, signature);
      expect(isSigned(certificateHash(rig.cast, pod, atWallUs))).to.equal(isCertified);
      const isQualified = isSigned(qualifiedCertificateHash(rig.cast, pod, atWallUs, missing));
      return {
        certificate: isCertified ? 'full' : isQualified ? 'qualified' : 'none',
        missing: missing.map((peer) => rig.cast.nameOf(peer)).sort(),
      };
    },
  };
}

describe('pod hosts that the operators have removed', () => {
  it('R6.2-2: are named in a qualified certificate, and block the deletion only until their removal', () => {
    const { crash, erase, remove, holders } = stage(3);
    crash('host-3');
    expect(erase()).to.deep.equal({ certificate: 'none', missing: ['host-3'] });
    remove('host-3');
    expect(erase()).to.deep.equal({ certificate: 'qualified', missing: ['host-3'] });
    expect(holders()).to.deep.equal(['host-3']);
  });

  it('R6.1-3: stop counting in lease majorities, also after a restart', () => {
    const { crash, start, remove, isLeased } = stage(5);
    crash('host-4', 'host-5');
    remove('host-4', 'host-5');
    crash('host-1', 'host-2', 'host-3');
    start('host-1');
    expect(isLeased('host-1'), 'one of three').to.equal(false);
    start('host-2');
    expect(isLeased('host-1'), 'two of three').to.equal(true);
  });

  it('R6.1-3: still count while a remaining host, which may know a newer policy, has not confirmed the removal', () => {
    const { crash, start, remove, isLeased } = stage(5);
    crash('host-3', 'host-4', 'host-5');
    remove('host-4', 'host-5');
    expect(isLeased('host-1')).to.equal(false);
    start('host-3');
    crash('host-3');
    expect(isLeased('host-1')).to.equal(true);
  });

  it('R6.2-2: are not awaited in a quarantine', () => {
    const { rig, crash, start, remove, read } = stage(2);
    crash('host-2');
    remove('host-2');
    crash('host-1');
    rig.wallOffsetUs += 31 * 86_400 * SECOND_US;
    start('host-1');
    expect(read()?.kind).to.equal(kinds.POD_FOUND);
  });

  it('R6.2-2: serve no deleted pod after their readmission, even while all other hosts are down', () => {
    const { rig, ann, policy, crash, start, remove, readmit, erase, read, holders } = stage(3);
    crash('host-3');
    remove('host-3');
    erase();
    crash('host-1', 'host-2');
    readmit('host-3');
    rig.boot('host-3');
    // The first requests arrive before the host has fetched the decisions.
    for (let i = 0; i < 3; i++) expect(read()?.kind).to.equal(kinds.REFUSED);
    expect(rig.node('host-3').pods!.isQuarantined).to.equal(true);
    expect(ann.write(policy, 'again', [], 11 * SECOND_US)?.kind).to.equal(kinds.REFUSED);
    start('host-1', 'host-2');
    expect(holders()).to.deep.equal([]);
    expect(erase()).to.deep.equal({ certificate: 'full', missing: [] });
    // The same removal causes no second quarantine.
    crash('host-1', 'host-3');
    start('host-3');
    expect(rig.node('host-3').pods!.isQuarantined).to.equal(false);
  });

  it('R6.2-2: get no requests after their readmission while they have not learned of their removal', () => {
    const { rig, crash, remove, readmit, erase, read, holders } = stage(2);
    const away = rig.peer('host-2');
    rig.drops = ({ from, to }) => (from === away && to >= 0) || (to === away && from >= 0);
    remove('host-2');
    expect(erase().certificate).to.equal('qualified');
    crash('host-1');
    readmit('host-2');
    rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
    rig.advance(60 * SECOND_US);
    expect(memberStateOf(rig.node('n1'), away)).to.equal(ALIVE);
    expect(holders()).to.deep.equal(['host-2']);
    expect(read()?.kind).to.equal(kinds.REFUSED);
  });

  const FATES = ['up', 'up', 'down', 'lost and removed', 'removed while running'] as const;
  itProperty(
    'R6.2-2: a certificate names exactly the removed hosts, and the pod does not return with them',
    fc.tuple(fc.array(fc.constantFrom(...FATES), { minLength: 1, maxLength: 4 }), fc.boolean()),
    ([fates, isReadmitted]) => {
      const { hosts, crash, start, remove, readmit, erase, read, holders } = stage(fates.length + 1);
      const having = (fate: RegExp): string[] => hosts.filter((_, i) => fate.test(fates[i] ?? 'up'));
      const removed = having(/removed/);
      const off = having(/down|lost/);
      if (removed.length === 0) return false;
      crash(...off);
      remove(...removed);
      // The gateway may spend the first request's time on hosts that are down.
      erase();
      const missing = having(/down|removed/);
      const certificate = missing.length === removed.length ? 'qualified' : 'none';
      expect(erase()).to.deep.equal({ certificate, missing });
      expect(missing).to.include.members(holders());
      if (isReadmitted) readmit(...removed);
      crash(...having(/running/));
      start(...missing);
      expect(read()?.kind).to.equal(kinds.REFUSED);
      if (!isReadmitted) expect(removed).to.include.members(holders());
      else {
        expect(erase()).to.deep.equal({ certificate: 'full', missing: [] });
        expect(holders()).to.deep.equal([]);
      }
      return true;
    },
    { seed: 49, runs: 30 },
  );
});
