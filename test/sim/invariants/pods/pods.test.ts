import { expect } from 'chai';
import { DISK, KEYS } from '../../../../core/kernel/peers.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import {
  INFER,
  OPENED,
  POD_COPY,
  POD_DELETED,
  POD_FOUND,
  POD_KEY_GIVEN,
  POD_OFFER,
  POD_READ,
  POD_WRITE,
  REFUSED,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { CONSENT_REQUIRED, NO_ELIGIBLE_NODE, OK, OVERLOADED } from '../../../../core/schema/outcomes.ts';
import { MAX_OPEN_RECEIPTS } from '../../../../core/schema/pod-records.ts';
import { PodConsentRequiredCheck } from '../../../../sim/invariants/pods/access/consent.ts';
import { DeletionCertificatesCheck } from '../../../../sim/invariants/pods/policy/deletion-certificates.ts';
import { DataResidencyCheck } from '../../../../sim/invariants/pods/policy/data-residency.ts';
import { AllowedReadersCheck } from '../../../../sim/invariants/pods/policy/allowed-readers.ts';
import { PodReceiptsCheck } from '../../../../sim/invariants/pods/access/receipts.ts';
import { PodEncryptionCheck } from '../../../../sim/invariants/pods/access/encryption.ts';
import { WriteDurabilityCheck } from '../../../../sim/invariants/pods/replication/write-durability.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { FIND_UNMET } from '../../../../sim/checks/unmet.ts';
import type { PodRequest } from '../../../../sim/people/pods/owned-pod.ts';
import type { ResolvedPods } from '../../../../sim/scenario/pods/resolved-pods.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { ALWAYS_CONSENTING, HOME, podScenario } from '../../support/pod-scenario.ts';
import { viewOf } from '../../../../sim/invariants/support/host-views.ts';

const FRONT = 0;
const HOST_1 = 1;
const HOST_2 = 2;
const HOST_3 = 3;
const ABROAD = 4;
const US_FRONT = 5;

/** Builds a world in which people have used their pods, and the lineage of their writes. */
function setPods(pods: Partial<ResolvedPods> = {}) {
  const { world } = simulate(podScenario(pods));
  const lineage = new Lineage();
  const say = (request: PodRequest, fields: Partial<TestEnvelope>): TestEnvelope =>
    testEnvelope({ origin: request.person, originBoot: 0, n: request.n }, fields);
  const { requests } = world.podOwners;
  const writes = requests.filter(({ act, code }) => act === 'write' && code === 0);
  for (const write of writes)
    lineage.onSent(world, say(write, { kind: POD_WRITE, from: write.person, body: write.body }));
  const last = writes[writes.length - 1];
  const { pod } = last;
  const version = { content: last.content };
  const copy = { versions: [version], receipts: [] };
  const policy = pod.policies[0].document;
  return { world, lineage, say, requests, last, pod, copied: { policy, copy }, copy };
}

describe('pod invariants', () => {
  it('pods-at-home detects a replica sent to or stored in a forbidden region', () => {
    const { world, lineage, say, last, copied } = setPods();
    const invariant = new DataResidencyCheck(lineage);
    const bring = (to: number) =>
      invariant.onSent(world, say(last, { kind: POD_COPY, from: HOST_1, to, body: copied }));
    bring(HOST_2);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    bring(ABROAD);
    expect(invariant.violated).to.equal(1);
    expect(invariant.breaches[0].what).to.match(/sends pod-.* to france\/abroad in americas\/us-east/);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(1);
    world.machines[ABROAD].disk.contents.set(last.content!.hash, 1);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(2);
  });

  it('pods-at-home detects a replica sent under a superseded policy or not moved in time', () => {
    const { world, lineage, say, last, copied, pod } = setPods();
    const invariant = new DataResidencyCheck(lineage);
    const there = { ...HOME, allowedRegions: ['americas', 'eu'], crossBorderAllowed: true };
    const { document } = pod.policies[0];
    const widely = { ...document, terms: { ...document.terms, policy: there } };
    pod.policies.splice(0, 1, { document: widely, askedUs: 0, inForceUs: 0 });
    const send = () =>
      invariant.onSent(world, say(last, { kind: POD_COPY, from: HOST_1, to: ABROAD, body: copied }));
    send();
    expect(invariant.violated).to.equal(0);
    pod.policies.push({ document, askedUs: world.nowUs, inForceUs: Infinity });
    send();
    expect(invariant.violated, 'the new policy is not confirmed yet').to.equal(0);
    pod.policies[1].inForceUs = world.nowUs;
    send();
    expect(invariant.violated).to.equal(1);
    world.machines[ABROAD].disk.contents.set(last.content!.hash, 1);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(1);
    world.nowUs += 601_000_000;
    invariant.onTick(world);
    expect(invariant.violated).to.equal(2);
  });

  it('pods-in-reach detects a reader rejected for its region although the policy allows it', () => {
    const { world, lineage, say, last, pod } = setPods();
    const invariant = new AllowedReadersCheck(lineage);
    const refuse = (to: number, code: number): number => {
      const read = { owner: pod.owner, number: pod.number };
      invariant.onSent(world, say(last, { kind: POD_READ, from: to, to: HOST_1, body: read }));
      invariant.onSent(world, say(last, { kind: REFUSED, from: HOST_1, to, body: { code } }));
      return invariant.violated;
    };
    expect([refuse(US_FRONT, NO_ELIGIBLE_NODE), refuse(FRONT, CONSENT_REQUIRED)]).to.deep.equal([0, 0]);
    expect(refuse(FRONT, NO_ELIGIBLE_NODE)).to.equal(1);
  });

  it('writes-survive detects an acknowledged write that is on no disk', () => {
    const { world, lineage, last } = setPods();
    const invariant = new WriteDurabilityCheck(lineage);
    invariant.onTick(world);
    expect(invariant.checked).to.be.above(0);
    expect(invariant.violated).to.equal(0);
    for (const { disk } of world.machines) disk.contents.delete(last.content!.hash);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(1);
  });

  it('writes-survive allows data loss only if every replica’s disk was lost before repair', () => {
    const judge = (lost: number): WriteDurabilityCheck => {
      const { world, lineage, last } = setPods();
      const invariant = new WriteDurabilityCheck(lineage);
      invariant.onTick(world);
      const { hash } = last.content!;
      const holders = world.machines.filter(({ disk }) => disk.contents.delete(hash));
      expect(holders).to.have.length(3);
      for (const host of holders.slice(0, lost)) host.loseDisk(world.nowUs, 'wipe');
      invariant.onTick(world);
      return invariant;
    };
    expect(judge(3).violated).to.equal(0);
    expect(
      judge(2)
        .breaches.map(({ what }) => what)
        .join(),
    ).to.match(/no disk has it any more/);
  });

  for (const then of ['allows more regions', 'overwrites it under legal hold'])
    it(`writes-survive allows the loss of a write with its only permitted disk, if the owner then ${then}`, () => {
      const judge = (isDiskLost: boolean): number => {
        const { world, lineage, last, pod } = setPods();
        const invariant = new WriteDurabilityCheck(lineage);
        const { document } = pod.policies[0];
        const allow = (...allowedRegions: string[]): void => {
          const retention = { maxDays: null, legalHold: true };
          const policy = { ...HOME, allowedRegions, crossBorderAllowed: true, retention };
          const terms = { ...document.terms, policy };
          pod.policies.push({
            document: { ...document, terms },
            askedUs: world.nowUs,
            inForceUs: world.nowUs,
          });
        };
        const tick = (): void => {
          world.nowUs += 1_000_000;
          invariant.onTick(world);
        };
        allow('americas');
        world.machines[ABROAD].disk.contents.set(last.content!.hash, 1);
        tick();
        for (const { disk } of world.machines) disk.contents.delete(last.content!.hash);
        if (isDiskLost) world.machines[ABROAD].loseDisk(world.nowUs, 'wipe');
        if (then === 'allows more regions') {
          tick();
          allow('americas', 'eu');
        } else pod.requests.push({ ...last, askedUs: world.nowUs, isFragile: true });
        tick();
        return invariant.violated;
      };
      expect(judge(true)).to.equal(0);
      expect(judge(false)).to.be.above(0);
    });

  it('writes-survive detects a replica that is not repaired in time after a disk loss', () => {
    const { world, lineage, last } = setPods();
    const invariant = new WriteDurabilityCheck(lineage);
    const host = world.machines.find(({ disk }) => disk.contents.delete(last.content!.hash))!;
    host.loseDisk(world.nowUs, 'wipe');
    const passTo = (seconds: number): number => {
      world.nowUs = host.diskLostUs + seconds * 1_000_000;
      world.faultModel.onTick();
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([passTo(0), passTo(59)]).to.deep.equal([0, 0]);
    host.pauses++;
    expect(passTo(61)).to.equal(0);
    host.pauses--;
    expect([passTo(120), passTo(121), passTo(122)]).to.deep.equal([0, 1, 1]);
    expect(invariant.breaches[0].what).to.match(/is on 2 disks instead of 3, long after a disk was lost/);
  });

  it('writes-survive detects the loss of an overwritten version under legal hold', () => {
    const held = { ...HOME, retention: { maxDays: null, legalHold: true } };
    const { world, lineage, last, pod } = setPods({ policies: [held] });
    const invariant = new WriteDurabilityCheck(lineage);
    invariant.onTick(world);
    expect([invariant.checked > 1, invariant.violated]).to.deep.equal([true, 0]);
    const first = pod.requests.find(({ act, code }) => act === 'write' && code === 0)!;
    expect(first).not.to.equal(last);
    for (const { disk } of world.machines) disk.contents.delete(first.content!.hash);
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.match(/is under legal hold/);
    const deletion = { owner: pod.owner, number: pod.number };
    const isSeenAfterDeletion = (): boolean => {
      const { violated } = invariant;
      invariant.onHandled(world, testEnvelope({ from: FRONT, to: HOST_1, body: { deletion } }));
      world.machines[HOST_1].disk.records.set(`pod-law/${pod.id}`, { podMetadata: { deletion } } as never);
      invariant.onTick(world);
      return invariant.violated > violated;
    };
    expect(isSeenAfterDeletion(), 'by a host that knows of the hold').to.equal(true);
    world.machines[HOST_1].disk.records.delete(`pod-law/${pod.id}`);
    expect(isSeenAfterDeletion(), 'by a host that is unaware of the hold').to.equal(false);
  });

  it('deletion-true detects a premature or unrequested certificate, and deleted data that reappears', () => {
    const { world, lineage, say, last, pod, copied } = setPods();
    const certify = (invariant: DeletionCertificatesCheck) =>
      invariant.onSent(
        world,
        say(last, {
          kind: POD_DELETED,
          from: HOST_1,
          to: FRONT,
          body: { isCertified: true, missing: [], pod: pod.id },
        }),
      );
    const early = new DeletionCertificatesCheck(lineage);
    pod.deletedUs = 1;
    certify(early);
    expect(early.violated).to.be.above(0);
    for (const { content } of pod.requests)
      for (const { disk } of world.machines) disk.contents.delete(content?.hash ?? '');
    const invariant = new DeletionCertificatesCheck(lineage);
    certify(invariant);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    world.machines[HOST_2].disk.contents.set(last.content!.hash, 1);
    invariant.onTick(world);
    expect(invariant.violated).to.equal(1);
    invariant.onSent(world, say(last, { kind: POD_FOUND, from: HOST_2, to: FRONT, body: copied }));
    expect(invariant.violated).to.equal(2);
    pod.deletedUs = Infinity;
    certify(invariant);
    expect(invariant.violated).to.be.above(2);
  });

  it('access-consented detects a pod served to a reader without consent', () => {
    const { world, lineage, say, requests, copied } = setPods();
    const invariant = new PodConsentRequiredCheck(lineage);
    const read = requests.find(({ act }) => act === 'read')!;
    const give = () =>
      invariant.onSent(world, say(read, { kind: POD_FOUND, from: HOST_1, to: FRONT, body: copied }));
    give();
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    Object.assign(read, {
      person: world.podOwners.pods.find(({ owner }) => owner !== read.pod.owner)!.owner,
    });
    const id = { origin: read.person, originBoot: 0, n: read.n };
    const stranger = world.podOwners.requestOf(id)!;
    Object.assign(stranger, { pod: read.pod, person: read.person, isConsented: false });
    give();
    expect(invariant.breaches.at(-1)!.what).to.match(/to a reader without consent/);
  });

  it('access-consented detects a read under withdrawn or forged consent, and inference without consent', () => {
    const { world, lineage, say, requests, last, pod, copied } = setPods();
    const proposer = world.podOwners.pods.find(({ owner }) => owner !== pod.owner)!.owner;
    const flow = world.consentFlows.begin(pod, proposer, ALWAYS_CONSENTING, {
      use: 0,
      plan: '',
      untilWallUs: 2 ** 50,
    });
    const [round] = flow.rounds;
    Object.assign(round, { understoodUs: 0, authorisedUs: 0 });
    const read = {
      ...requests.find(({ act }) => act === 'read')!,
      person: proposer,
      flow,
      isConsented: true,
    };
    Object.assign(world.podOwners.requestOf({ origin: proposer, originBoot: 0, n: read.n })!, read);
    const give = (proposal = round.proposal, invariant = new PodConsentRequiredCheck(lineage)) => {
      const permission = { proposal, pattern: null, understood: null, decided: null };
      const body = { owner: pod.owner, number: pod.number, permission };
      invariant.onSent(world, say(read, { kind: POD_READ, from: proposer, to: FRONT, body }));
      invariant.onSent(
        world,
        say(read, { kind: POD_FOUND, from: HOST_1, to: FRONT, body: { ...copied, keys: [] } }),
      );
      return invariant.breaches.map(({ what }) => what).join();
    };
    expect(give()).to.equal('');
    const { versions } = copied.copy;
    copied.copy = { ...copied.copy, versions: versions.map((one) => ({ ...one, wallUs: 2 ** 52 })) };
    expect(give()).to.match(/serves data written after the time that the consent covers/);
    copied.copy = { ...copied.copy, versions };
    expect(give({ ...round.proposal, signature: 'forged' })).to.match(/without its owner’s consent/);
    flow.withdrawAskedUs = world.nowUs - 30e6;
    const known = new PodConsentRequiredCheck(lineage);
    known.onTick(world);
    const metadata = { consentLog: { withdrawals: [{ target: 'another' }] } };
    for (const { disk, spec } of world.machines)
      if (spec.types.includes('pod-host'))
        disk.records.set(`pod-law/${pod.id}`, { podMetadata: metadata } as never);
    known.onTick(world);
    expect(give(round.proposal, known)).to.equal('');
    world.nowUs += 7e6;
    expect(give(round.proposal, known)).to.match(/most pod hosts know that consent was withdrawn/);
    flow.withdrawn = ['the withdrawal is on its disk'];
    Object.assign(metadata.consentLog.withdrawals[0], { target: 'the withdrawal is on its disk' });
    expect(give()).to.match(/host-1 serves it although the withdrawal is on its disk/);
    flow.withdrawnUs = world.nowUs - 1;
    expect(give()).to.match(/its owner was told that consent is withdrawn/);
    lineage.mintPrompt('task', {
      agent: 0,
      label: 'a1',
      cluster: 0,
      want: { model: 'a', minTrust: 1, allowedRegions: [] },
    });
    Object.assign(world.owners.agents, [{ consentFlows: [], plan: { plan: {} } }]);
    const invariant = new PodConsentRequiredCheck(lineage);
    const body = { prompt: { hash: 'task' }, contexts: [last.content] };
    invariant.onSent(world, testEnvelope({ kind: INFER, from: HOST_1, body }));
    expect(invariant.breaches[0].what).to.match(/passed to a model without its owner’s consent/);
  });

  it('receipts-true detects missing, mismatched, lost and spurious receipts', () => {
    const { world, lineage, say, requests, pod, last } = setPods();
    const reader = world.podOwners.pods.find(({ owner }) => owner !== pod.owner)!.owner;
    const read = { ...requests.find(({ act }) => act === 'read')!, person: reader };
    const terms = { proposer: reader, use: 0, purpose: 'care', pods: [pod.id] };
    const body = { owner: pod.owner, permission: { proposal: { terms }, pattern: null } };
    const receipt = { dot: { host: HOST_1, epoch: 1, n: 1 }, reader, asker: reader, askerBoot: 0, n: read.n };
    const ground = { authorisation: 0, pattern: '', permission: null };
    const whole = { ...receipt, ...ground, use: 0, purpose: 'care', versions: [] };
    const keepOn = (hosts: readonly number[], ...receipts: object[]) => {
      const copy = { versions: [{ dot: receipt.dot, content: last.content }], receipts };
      for (const host of hosts)
        world.machines[host].disk.records.set(`pod/${pod.id}`, { pod: { pod: pod.id, copy } } as never);
    };
    const keep = (...receipts: object[]) => keepOn([HOST_1, HOST_2], ...receipts);
    const give = (invariant = new PodReceiptsCheck(lineage)): PodReceiptsCheck => {
      invariant.onSent(world, say(read, { kind: POD_READ, from: reader, to: FRONT, body }));
      const found = { copy: { versions: [] } };
      invariant.onSent(world, say(read, { kind: POD_FOUND, from: HOST_1, to: FRONT, body: found }));
      return invariant;
    };
    keep();
    expect(give().breaches[0].what).to.match(/serves it without a receipt/);
    keep({ ...whole, purpose: 'sale' });
    expect(give().breaches[0].what).to.match(/does not match the read/);
    keep({ ...whole, authorisation: 1 });
    expect(give().breaches[0].what, 'a different authorisation').to.match(/does not match the read/);
    keep();
    keepOn([HOST_1], whole);
    expect(give().breaches[0].what).to.match(/with the receipt on only one disk/);
    world.machines[HOST_2].isUp = false;
    expect(give().breaches[0].what, 'a third host is available').to.match(
      /with the receipt on only one disk/,
    );
    world.machines[HOST_3].isUp = false;
    expect(give().breaches, 'no other host is available').to.deep.equal([]);
    const reported = (): PodReceiptsCheck => {
      const invariant = new PodReceiptsCheck(lineage);
      const offer = { kind: POD_OFFER, from: HOST_1, to: HOST_2, body: { pod: pod.id } };
      invariant.onSent(world, say(read, offer));
      return give(invariant);
    };
    expect(reported().breaches[0].what, 'the host has just sent an offer').to.match(
      /with the receipt on only one disk/,
    );
    const other = viewOf(world.machines[HOST_1], HOST_2);
    other.reply = { ...other.reply!, isLeaving: true };
    expect(reported().breaches, 'a leaving host does not count').to.deep.equal([]);
    other.reply = { ...other.reply, isLeaving: false };
    for (const host of [HOST_2, HOST_3]) world.machines[host].isUp = true;
    keep(whole);
    const invariant = give();
    invariant.onTick(world);
    keepOn([HOST_1]);
    invariant.onTick(world);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    keep(whole, { ...whole, dot: { ...receipt.dot, n: 2 }, n: 77 });
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.match(/a read that was never requested/);
    keep();
    invariant.onTick(world);
    expect(invariant.breaches[1].what).to.match(/has disappeared from all disks/);
    const idle = new PodReceiptsCheck(lineage);
    keep(whole);
    idle.onSent(world, say(read, { kind: POD_READ, from: FRONT, to: HOST_1, body }));
    idle.onTick(world);
    world.nowUs += 20e6;
    idle.onTick(world);
    expect(idle.breaches[0].what).to.match(/a read that it never served/);
    const refuse = (): PodReceiptsCheck => {
      const invariant = new PodReceiptsCheck(lineage);
      invariant.onSent(world, say(read, { kind: POD_READ, from: FRONT, to: HOST_1, body }));
      const refused = { code: OVERLOADED };
      invariant.onSent(world, say(read, { kind: REFUSED, from: HOST_1, to: FRONT, body: refused }));
      return invariant;
    };
    expect(refuse().breaches, 'the reader already has receipts there').to.deep.equal([]);
    const others = Array.from({ length: MAX_OPEN_RECEIPTS / 2 }, () => ({ ...whole, reader: pod.owner }));
    keep(...others.slice(1));
    expect(refuse().breaches, 'the receipt limit is not the cause').to.deep.equal([]);
    keep(...others);
    expect(refuse().breaches[0].what).to.match(/has no room for a reader who has no receipts there/);
  });

  it('R6.2-1: reads continue beyond the open receipt limit, because owners collect the log', () => {
    const often = { visitsPpm: 900_000, readsPpm: 50_000, meanGapUs: 60_000, people: 2 };
    const { world, checker } = simulate(podScenario(often));
    const { pods, requests } = world.podOwners;
    const visits = requests.filter(({ act, person, pod }) => act === 'read' && person !== pod.owner);
    expect(visits.length).to.be.above(MAX_OPEN_RECEIPTS);
    expect(new Set(visits.map(({ code }) => code))).to.deep.equal(new Set([OK]));
    for (const pod of pods) expect(pod.log.length).to.be.above(0);
    expect(checker.counts()['receipts-true'].violated).to.equal(0);
  });

  it('sealed-pods detects plaintext that hosts send, store or decrypt, and keys on forbidden nodes', () => {
    const { world, lineage, say, last, copied, pod } = setPods({
      policies: [{ ...HOME, encryptionRequired: true }],
      readsPpm: 0,
    });
    const invariant = new PodEncryptionCheck(lineage);
    const { sealedContents, machines } = world;
    const bring = (to: number, kind: number, body: unknown, from = HOST_1) =>
      invariant.onSent(world, say(last, { kind, from, to, body }));
    const [hash] = sealedContents.sealsOf(last.content!.hash);
    const sealed = {
      ...copied,
      copy: { ...copied.copy, versions: [{ content: { ...last.content, hash } }] },
    };
    bring(HOST_2, POD_COPY, sealed);
    invariant.onTick(world);
    expect(invariant.checked).to.be.above(0);
    expect(invariant.violated).to.equal(0);
    bring(HOST_2, POD_COPY, copied);
    expect(invariant.breaches.at(-1)!.what).to.match(/host-1 sends pod-.* to france\/host-2 in plaintext/);
    const record = recordOf({ pod: { pod: pod.id, copy: copied.copy as never } });
    bring(DISK, STORE, { writes: [{ key: 'pod/x', record }] });
    expect(invariant.breaches.at(-1)!.what).to.match(/to its disk in plaintext/);
    const open = (to: number) =>
      invariant.onHandled(
        world,
        say(last, { kind: OPENED, from: KEYS, to, body: { content: last.content } }),
      );
    open(FRONT);
    expect(invariant.violated).to.equal(2);
    open(HOST_1);
    expect(invariant.breaches.at(-1)!.what).to.match(/host-1 has decrypted pod-/);
    const [key] = [...sealedContents.wrapped].find(([, { pod: id }]) => id === pod.id)!;
    const handed = { pod: pod.id, key: { keyId: 1, wrapped: { hash: key, sizeBytes: 1, keyId: 0 } } };
    bring(FRONT, POD_KEY_GIVEN, handed);
    bring(HOST_2, POD_KEY_GIVEN, handed);
    expect(invariant.violated).to.equal(3);
    bring(US_FRONT, POD_KEY_GIVEN, handed);
    expect(invariant.breaches.at(-1)!.what).to.match(
      /a key is sent to us-east\/front, which may not decrypt/,
    );
    bring(US_FRONT, POD_COPY, sealed);
    expect(invariant.breaches.map(({ what }) => what).join()).to.match(
      /is sent to us-east\/front, which stores no keys/,
    );
    machines[HOST_2].disk.contents.set(last.content!.hash, 1);
    invariant.onTick(world);
    expect(invariant.breaches.at(-1)!.what).to.match(/is stored on france\/host-2 in plaintext/);
    machines[HOST_2].disk.contents.delete(last.content!.hash);
    machines[US_FRONT].disk.keys.set(7, pod.id);
    invariant.onTick(world);
    expect(invariant.breaches.at(-1)!.what).to.match(
      /a key is stored on us-east\/front, which declares no encryption/,
    );
  });

  it('for encrypted pods, writes-survive detects the loss of all keys and deletion-true a leftover key', () => {
    const { world, lineage, say, last, pod } = setPods({ policies: [{ ...HOME, encryptionRequired: true }] });
    const survive = new WriteDurabilityCheck(lineage);
    survive.onTick(world);
    expect(survive.checked).to.be.above(0);
    expect(survive.violated).to.equal(0);
    const early = new DeletionCertificatesCheck(lineage);
    pod.deletedUs = 1;
    const certify = (invariant: DeletionCertificatesCheck) =>
      invariant.onSent(
        world,
        say(last, {
          kind: POD_DELETED,
          from: HOST_1,
          to: FRONT,
          body: { isCertified: true, missing: [], pod: pod.id },
        }),
      );
    certify(early);
    expect(early.breaches.map(({ what }) => what).join()).to.match(
      /one of its keys is stored on.*pod-.* is stored on/s,
    );
    pod.deletedUs = Infinity;
    for (const { disk } of world.machines) disk.keys.clear();
    survive.onTick(world);
    expect(survive.violated).to.be.above(0);
  });

  it('pods-replicated is unmet while a replica is missing', () => {
    const { world, last } = setPods();
    expect(FIND_UNMET['pods-replicated'](world, world.machines)).to.deep.equal([]);
    world.machines.find(({ disk }) => disk.contents.has(last.content!.hash))!.disk.contents.clear();
    expect(FIND_UNMET['pods-replicated'](world, world.machines).join()).to.match(
      /has 2 replicas on running hosts, expected 3/,
    );
  });
});
