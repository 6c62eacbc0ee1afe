import { expect } from 'chai';
import { DISK } from '../../../../core/kernel/peers.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import {
  INFER,
  LEASE,
  LEASED,
  POD_CONSENT,
  POD_CONSENTED,
  POD_COPY,
  POD_FOUND,
  POD_KEPT,
  POD_METADATA,
  POD_METADATA_STORED,
  POD_OFFER,
  POD_READ,
  POD_RULE,
  POD_RULED,
  POD_WRITE,
  POD_WRITTEN,
  REFUSED,
  STORE,
  POD_DELETED,
} from '../../../../core/schema/kinds.ts';
import type { PodCopy, PodMetadata } from '../../../../core/schema/pod-records.ts';
import { PolicyLeaseCheck } from '../../../../sim/invariants/pods/policy/policy-lease.ts';
import { PodAcknowledgementsCheck } from '../../../../sim/invariants/pods/replication/acknowledgements.ts';
import { RecordMergeCheck } from '../../../../sim/invariants/pods/replication/record-merge.ts';
import { ReadResultsCheck } from '../../../../sim/invariants/pods/access/read-results.ts';
import { RejectedWritesCheck } from '../../../../sim/invariants/pods/replication/rejected-writes.ts';
import { RevocationDelayCheck } from '../../../../sim/invariants/pods/access/revocation-delay.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { viewOf } from '../../../../sim/invariants/support/host-views.ts';

const FRONT = 0;
const HOSTS = [1, 2, 3];

/** Builds a world with one written pod, and returns its stored records and helpers to change them. */
function setPod() {
  const { world } = simulate(podScenario({ people: 1 }));
  const [pod] = world.podOwners.pods;
  const key = `pod/${pod.id}`;
  const recordsOf = (host: number) => world.machines[host].disk.records;
  const copy = recordsOf(1).get(key)!.pod!.copy as PodCopy;
  const policies = recordsOf(1).get(`pod-law/${pod.id}`)!.podMetadata as PodMetadata;
  const last = copy.versions[0];
  const put = (host: number, changed: Partial<PodCopy>): void =>
    recordsOf(host).set(key, recordOf({ pod: { pod: pod.id, copy: { ...copy, ...changed } as never } }));
  const say = (
    kind: number,
    from: number,
    to: number,
    body: object,
    id: Partial<TestEnvelope> = {},
  ): TestEnvelope => testEnvelope({ kind, from, to, body, origin: from, originBoot: 1, n: 900, ...id });
  const store = (from: number, writes: object[]): TestEnvelope => say(STORE, from, DISK, { writes });
  return { world, pod, key, copy, policies, last, put, recordsOf, say, store };
}

const reported = ({ breaches }: { breaches: readonly { what: string }[] }): string =>
  breaches.map(({ what }) => what).join('\n');

describe('local invariants of pod hosts', () => {
  it('pod-record-merge detects the loss of a write, a policy or the last replica', () => {
    const { world, pod, key, copy, policies, recordsOf, store } = setPod();
    const judge = (writes: object[]): string => {
      const invariant = new RecordMergeCheck(new Lineage());
      invariant.onSent(world, store(1, writes));
      expect(invariant.checked).to.be.above(0);
      return reported(invariant);
    };
    const keep = (changed: object) => ({
      key,
      record: recordOf({ pod: { pod: pod.id, copy: { ...copy, ...changed } as never } }),
    });
    expect(judge([keep({})]), 'an unchanged replica').to.equal('');
    expect(judge([keep({ versions: [] })])).to.match(/host-1 loses the write pod-/);
    const [last] = copy.versions;
    expect(judge([keep({ versions: [{ ...last, n: last.n + 1 }] })])).to.match(
      /a different write under an existing number/,
    );
    const rule = (changed: object) => ({
      key: `pod-law/${pod.id}`,
      record: recordOf({ podMetadata: { ...policies, ...changed } as never }),
    });
    expect(judge([rule({})])).to.equal('');
    expect(judge([rule({ policy: null })])).to.match(/loses metadata: the newest policy/);
    expect(judge([{ key, record: null }]), 'other hosts have replicas').to.equal('');
    const deletion = { owner: pod.owner, number: pod.number, signature: '' };
    expect(judge([rule({ policy: null, deletion }), keep({})])).to.match(/after the owner has deleted it/);
    recordsOf(2).delete(key);
    expect(judge([{ key, record: null }])).to.match(/host-1 drops data that only one other host has/);
    for (const host of HOSTS.slice(1)) recordsOf(host).delete(key);
    expect(judge([{ key, record: null }])).to.match(/host-1 drops data that no other host has/);
    expect(judge([rule({ policy: null, deletion }), { key, record: null }])).to.equal('');
  });

  it('pod-record-merge detects a host that forgets its counters when it drops a pod', () => {
    const { world, pod, key, copy, last, put, store } = setPod();
    const { epoch } = world.machines[1].node;
    const dot = { host: 1, epoch, n: 3 };
    put(1, { versions: [{ ...last, dot }], taken: [dot], spent: [{ under: 'a', host: 1, epoch, uses: 2 }] });
    const part = (...counts: [string, number][]): string => {
      const spent = counts.map(([under, uses]) => ({ under, host: 1, epoch, uses }));
      const past = recordOf({ pod: { pod: pod.id, copy: { ...copy, versions: [], spent } as never } });
      const invariant = new RecordMergeCheck(new Lineage());
      invariant.onSent(
        world,
        store(1, [
          { key, record: null },
          { key: `pod-past/${pod.id}`, record: past },
        ]),
      );
      return reported(invariant).replace(/^.*that no other host has\n?/m, '');
    };
    expect(part(['writes', 3], ['receipts', 3], ['a', 2])).to.equal('');
    expect(part(['writes', 2], ['receipts', 3], ['a', 2])).to.match(
      /forgets how many writes it has numbered/,
    );
    expect(part(['writes', 3], ['a', 2])).to.match(/forgets how many receipts it has numbered/);
    expect(part(['writes', 3], ['receipts', 3], ['a', 1])).to.match(/forgets its use counts/);
    expect(part(['writes', 4], ['receipts', 3], ['a', 2])).to.match(/counts writes that it has not numbered/);
  });

  it('pod-record-merge detects unrequested or altered writes, and reused or skipped write numbers', () => {
    const { world, pod, key, copy, last, put, store } = setPod();
    const judge = (changed: object, before: object[] = []): string => {
      const invariant = new RecordMergeCheck(new Lineage());
      put(1, { versions: before as never });
      // The host drops its replica and then stores the pod again.
      if (before.length > 0) invariant.onSent(world, store(1, [{ key, record: null }]));
      put(1, { versions: [] });
      const versions = [{ ...last, dot: { ...last.dot, host: 1, n: 1 }, ...changed }];
      const record = recordOf({ pod: { pod: pod.id, copy: { ...copy, versions } as never } });
      invariant.onSent(world, store(1, [{ key, record }]));
      return reported(invariant);
    };
    expect(judge({})).to.equal('');
    expect(judge({ n: 777 })).to.match(/a write that the owner never requested/);
    expect(judge({ context: [{ host: 2, epoch: 1, n: 99 }] })).to.match(/differs from the request/);
    const earlier = { ...last, dot: { ...last.dot, host: 1, n: 1 } };
    expect(judge({}, [earlier])).not.to.match(/one number/);
    expect(judge({}, [{ ...earlier, n: last.n + 1 }])).to.match(/gives two writes one number/);
    expect(judge({ dot: { ...earlier.dot, n: 3 } }, [earlier])).to.match(
      /a gap in the numbers of its writes/,
    );
    expect(judge({ dot: { ...earlier.dot, n: 2 } }, [earlier])).not.to.match(/a gap/);
  });

  it('pod-record-merge detects a write applied after its rejection, unless it was retried', () => {
    const { world, pod, key, copy, last, put, say, store } = setPod();
    const invariant = new RecordMergeCheck(new Lineage());
    const id = { origin: last.writer, originBoot: last.writerBoot, n: last.n };
    const write = (): number => {
      put(1, { versions: [] });
      const versions = [{ ...last, dot: { ...last.dot, host: 1, n: 1 } }];
      const record = recordOf({ pod: { pod: pod.id, copy: { ...copy, versions } as never } });
      invariant.onSent(world, store(1, [{ key, record }]));
      return invariant.violated;
    };
    const ask = (): void => invariant.onHandled(world, say(POD_WRITE, FRONT, 1, {}, id));
    ask();
    invariant.onSent(world, say(REFUSED, 1, FRONT, { code: 3 }, id));
    expect(write()).to.equal(1);
    expect(reported(invariant)).to.match(/host-1 makes a write that it has refused/);
    ask();
    expect(write()).to.equal(1);
  });

  it('pod-record-merge detects an overwritten version that is erased under legal hold', () => {
    const { world, pod, key, copy, policies, last, recordsOf, store } = setPod();
    const next = { ...last, dot: { ...last.dot, n: last.dot.n + 1 }, context: [last.dot] };
    const replace = (legalHold: boolean): string => {
      const { policy } = policies;
      const terms = {
        ...policy!.terms,
        policy: { ...policy!.terms.policy, retention: { maxDays: null, legalHold } },
      };
      const metadata = { ...policies, policy: { ...policy!, terms } } as PodMetadata;
      recordsOf(1).set(`pod-law/${pod.id}`, recordOf({ podMetadata: metadata }));
      world.machines[1].node.pods!.entries.get(pod.id)!.metadata = metadata;
      const invariant = new RecordMergeCheck(new Lineage());
      const record = recordOf({ pod: { pod: pod.id, copy: { ...copy, versions: [next] } as never } });
      invariant.onSent(world, store(1, [{ key, record }]));
      return reported(invariant);
    };
    expect(replace(true)).to.match(/host-1 erases a version under legal hold/);
    expect(replace(false)).not.to.match(/legal hold/);
  });

  it('pods-confirmed detects a host that acknowledges a replica or policy that is not on its disk', () => {
    const { world, pod, copy, policies, put, recordsOf, say } = setPod();
    const invariant = new PodAcknowledgementsCheck(new Lineage());
    const keep = (kind: number): void => {
      const { revision } = world.machines[1].node.pods!.entries.get(pod.id)!;
      // A host that claims to have the versions receives the replica without them.
      const rest = { policy: policies.policy, copy: { ...copy, versions: [] }, revision };
      const body = kind === POD_COPY ? rest : { pod: pod.id };
      const offer = say(kind, 1, 2, body);
      invariant.onSent(world, offer);
      invariant.onHandled(world, offer);
      const kept = { pod: pod.id, revision: 1, keeping: 0, keys: [], metadata: null };
      invariant.onSent(world, say(POD_KEPT, 2, 1, kept, { origin: 1 }));
    };
    keep(POD_COPY);
    keep(POD_OFFER);
    expect([invariant.checked, invariant.violated]).to.deep.equal([2, 0]);
    put(2, { versions: [] });
    keep(POD_COPY);
    keep(POD_OFFER);
    expect(invariant.violated).to.equal(2);
    expect(reported(invariant)).to.match(/host-2 acknowledges a replica, but its disk lacks the write pod-/);
    const confirm = (isDeleted = false): void => {
      invariant.onHandled(world, say(POD_METADATA, 1, 2, { metadata: policies, seq: 1 }));
      const body = { pod: pod.id, version: 1, isDeleted, seq: 1, inUseUs: 0, knownHosts: [] };
      invariant.onSent(world, say(POD_METADATA_STORED, 2, 1, body, { origin: 1 }));
    };
    confirm();
    expect(invariant.violated).to.equal(2);
    confirm(true);
    expect(invariant.breaches.at(-1)!.what).to.match(/confirms its deletion while data remains/);
    recordsOf(2).delete(`pod-law/${pod.id}`);
    confirm();
    expect(invariant.violated).to.be.above(3);
  });

  it('pods-confirmed detects a write or policy that is confirmed while too few hosts store it', () => {
    const { world, pod, key, last, recordsOf, say, store } = setPod();
    const primary = last.dot.host;
    const invariant = new PodAcknowledgementsCheck(new Lineage());
    const id = { origin: last.writer, originBoot: last.writerBoot, n: last.n };
    const acknowledge = (isFragile = false): void =>
      invariant.onSent(world, say(POD_WRITTEN, primary, FRONT, { vector: [], isFragile, primary }, id));
    acknowledge();
    expect(reported(invariant)).to.match(/acknowledges a write that it has not made/);
    invariant.onSent(world, store(primary, [{ key, record: recordsOf(primary).get(key) }]));
    acknowledge();
    const rule = (): void => invariant.onSent(world, say(POD_RULED, 1, FRONT, { pod: pod.id, version: 1 }));
    rule();
    expect(invariant.violated).to.equal(1);
    for (const host of [1, 2, 3, 4]) if (host !== primary) recordsOf(host).delete(key);
    acknowledge(true);
    expect(reported(invariant)).to.match(/as fragile although france\/host-\d could store it/);
    for (const host of HOSTS) world.machines[host].isUp = false;
    acknowledge(true);
    expect(invariant.violated, 'every available host redirects').to.equal(2);
    for (const host of HOSTS) world.machines[host].isUp = true;
    acknowledge();
    expect(invariant.breaches.at(-1)!.what).to.match(/as safe with fewer than two durable replicas/);
    for (const host of [2, 3, 4]) recordsOf(host).delete(`pod-law/${pod.id}`);
    rule();
    expect(invariant.breaches.at(-1)!.what).to.match(/a change that too few pod hosts know/);
    expect(invariant.breaches.at(-2)!.what).to.match(/does not report that \S+ has yet to confirm a policy/);
    const before = invariant.violated;
    const consent = (withdrawals: object[]): number => {
      const consentLog = { matters: [], patterns: [], withdrawals, all: null };
      invariant.onHandled(world, say(POD_CONSENT, FRONT, 1, { submitted: consentLog }));
      invariant.onSent(world, say(POD_CONSENTED, 1, FRONT, { pod: pod.id, consentLog }, { origin: FRONT }));
      return invariant.violated - before;
    };
    expect(consent([]), 'a query changes nothing').to.equal(0);
    expect(consent([{ target: 'everything', wallUs: 1 }])).to.equal(2);
    const fragile = (): number => {
      const before = invariant.violated;
      acknowledge(true);
      return invariant.violated - before;
    };
    const received = HOSTS.filter((host) => host !== primary);
    for (const view of received.map((host) => viewOf(world.machines[primary], host)))
      view.reply = { ...view.reply!, trust: 1 };
    expect(fragile(), 'an honest host has its attested trust level').to.equal(1);
    for (const host of received)
      world.machines[host].adversary = { tickUs: 0, letsIn: () => true, letsOut: () => true, tick: () => {} };
    expect(fragile(), 'a detected adversary is not trusted').to.equal(0);
  });

  it('pods-confirmed detects a change confirmed while a host that lacks it may still hold a lease', () => {
    const { world, pod, policies, recordsOf, say } = setPod();
    const invariant = new PodAcknowledgementsCheck(new Lineage());
    const ask = (): void => invariant.onHandled(world, say(POD_RULE, FRONT, 1, policies));
    const answer = (): number => {
      const missing = [3];
      invariant.onSent(
        world,
        say(POD_RULED, 1, FRONT, { pod: pod.id, version: 1, missing }, { origin: FRONT }),
      );
      return invariant.violated;
    };
    ask();
    expect(answer(), 'every host has the policy').to.equal(0);
    recordsOf(3).delete(`pod-law/${pod.id}`);
    expect(answer()).to.equal(1);
    expect(reported(invariant)).to.match(/confirms a change after 0 µs, while france\/host-3 lacks it/);
    world.nowUs += world.scenario.parameters.podLeaseUs;
    ask();
    expect(answer(), 'a lease period has passed since the first request').to.equal(1);
  });

  it('pod-read-results detects missing or extra versions in a read, and uses or withdrawals hidden from the owner', () => {
    const { world, pod, copy, policies, last, put, recordsOf, say } = setPod();
    const read = (changed: object, origin = pod.owner): string => {
      const invariant = new ReadResultsCheck(new Lineage());
      const body = { policy: policies.policy, copy: { ...copy, ...changed }, keys: [], leftUs: 0 };
      invariant.onSent(world, say(POD_FOUND, 1, FRONT, body, { origin }));
      expect(invariant.checked).to.equal(1);
      return reported(invariant);
    };
    expect(read({})).to.equal('');
    expect(read({ versions: [] })).to.match(/host-1 serves it with versions missing/);
    expect(read({ versions: [] }, pod.owner + 1), 'no receipt names it').to.equal('');
    const next = { ...last, dot: { ...last.dot, n: last.dot.n + 1 }, context: [last.dot] };
    expect(read({ versions: [last, next] })).to.match(/is overwritten or not on its disk/);
    const sealed = { ...last, content: { ...last.content, keyId: 7 } };
    expect(read({ versions: [sealed] })).to.match(/encrypted but without the key/);
    const dot = { host: 1, epoch: 1, n: 1 };
    const receipt = { dot, asker: 9, askerBoot: 1, n: 900, versions: [last.dot] };
    put(1, { receipts: [receipt] as never });
    expect(read({ versions: [] }, 9)).to.match(/with versions missing/);
    const withdrawals = [{ target: 'everything', wallUs: 1, signature: '' }];
    const consentLog = { ...policies.consentLog, withdrawals };
    recordsOf(1).set(`pod-law/${pod.id}`, recordOf({ podMetadata: { ...policies, consentLog } as never }));
    const log = (changed: object): string => {
      const invariant = new ReadResultsCheck(new Lineage());
      const body = { pod: pod.id, consentLog, receipts: [receipt], taken: copy.taken, ...changed };
      invariant.onSent(world, say(POD_CONSENTED, 1, FRONT, body, { origin: pod.owner }));
      return reported(invariant);
    };
    expect(log({})).to.equal('');
    expect(log({ receipts: [] })).to.match(/does not report every known use/);
    expect(log({ consentLog: policies.consentLog })).to.match(/does not tell the owner about a withdrawal/);
    pod.deletedUs = world.nowUs;
    expect(log({ consentLog: policies.consentLog }), 'the host is unaware of the deletion').to.match(
      /a withdrawal/,
    );
    const deletion = { owner: pod.owner, number: pod.number, signature: '' };
    Object.assign(world.machines[1].node.pods!.entries.get(pod.id)!, { metadata: { ...policies, deletion } });
    expect(log({ consentLog: policies.consentLog }), 'its disk has no room for the deletion').to.equal('');
  });

  it('leases-held detects data sent without a lease, beyond its end or under a superseded policy', () => {
    const { world, pod, policies, say } = setPod();
    const invariant = new PolicyLeaseCheck(new Lineage());
    const { policy } = policies;
    const give = (byWallUs = 0): number => {
      invariant.onSent(world, say(POD_COPY, 1, 2, { policy, byWallUs }));
      return invariant.violated;
    };
    expect(give(2 ** 50), 'its owner waits for it').to.equal(0);
    expect(give()).to.equal(1);
    for (const other of [2, 3]) {
      invariant.onSent(world, say(LEASE, 1, other, { wantsMetadata: true }));
      invariant.onHandled(world, say(LEASED, other, 1, { isComplete: true }, { origin: 1 }));
    }
    expect(give(), 'three of four hosts are a majority').to.equal(1);
    const lend = (leftUs: number): number => {
      invariant.onSent(world, say(POD_FOUND, 1, FRONT, { policy, leftUs }, { origin: pod.owner + 1 }));
      return invariant.violated;
    };
    const { podLeaseUs } = world.scenario.parameters;
    expect([lend(podLeaseUs), lend(podLeaseUs + 20_000)]).to.deep.equal([1, 2]);
    expect(reported(invariant)).to.match(/as valid for \d+ µs, beyond the end of its lease/);
    invariant.violated = 1;
    invariant.onSent(world, say(POD_RULED, 2, FRONT, { pod: pod.id, version: 2 }));
    expect(reported(invariant)).to.match(/confirms a policy while france\/host-1 has a lease without it/);
    expect(give()).to.equal(4);
    expect(invariant.breaches.at(-2)!.what).to.match(/under a lease, but lacks the confirmed policy 2/);
    expect(reported(invariant)).to.match(/replicates it under policy version 1, but 2 is in force/);
    world.nowUs += 5_000_000;
    invariant.onSent(world, say(POD_FOUND, 1, FRONT, { policy }, { origin: pod.owner }));
    expect(invariant.violated, 'its owner needs no lease').to.equal(4);
    invariant.onSent(world, say(POD_FOUND, 1, FRONT, { policy }, { origin: pod.owner + 1 }));
    expect(reported(invariant)).to.match(/host-1 serves a pod to a non-owner with a lease from only 0 of 3/);
    const before = invariant.violated;
    invariant.onSent(world, say(LEASED, 1, 2, { isComplete: true, seen: 0 }));
    expect(invariant.violated).to.equal(before + 1);
  });

  it('leases-held detects a host that grants a lease after a disk loss before recovering the policies', () => {
    const { world, say } = setPod();
    const invariant = new PolicyLeaseCheck(new Lineage());
    const grant = (): string => {
      invariant.onSent(world, say(LEASED, 1, 2, { isComplete: true, seen: 2 ** 30, metadata: [] }));
      return reported(invariant);
    };
    expect(grant()).to.equal('');
    world.machines[1].loseDisk(world.nowUs, 'wipe');
    expect(grant()).to.match(/^france\/host-1 grants a lease after a disk loss/);
    invariant.onHandled(world, say(LEASED, 2, 1, { isComplete: true, metadata: [] }));
    grant();
    expect(invariant.violated).to.equal(1);
  });

  it('leases-held accepts a grant after a disk loss if every other host has left since', () => {
    const { world, say } = setPod();
    const invariant = new PolicyLeaseCheck(new Lineage());
    const [, wiped, ...others] = world.machines;
    wiped.loseDisk(world.nowUs, 'wipe');
    for (const host of others) world.operators.leave(host);
    world.nowUs += 1_000_000;
    world.operators.join(others[0]);
    invariant.onSent(world, say(LEASED, 1, 2, { isComplete: true, seen: 2 ** 30, metadata: [] }));
    expect(reported(invariant)).to.equal('');
  });

  it('leases-held accepts a grant after a disk loss once an operator has reset the majority', () => {
    const { world, say } = setPod();
    const grant = (): string => {
      const invariant = new PolicyLeaseCheck(new Lineage());
      invariant.onSent(world, say(LEASED, 1, 2, { isComplete: true, seen: 2 ** 30, metadata: [] }));
      return reported(invariant);
    };
    world.machines[1].loseDisk(world.nowUs, 'wipe');
    expect(grant()).to.match(/before it has relearned the policies/);
    world.orders.majorityResets.order(world.machines[1]);
    expect(grant()).to.equal('');
  });

  it('leases-held accepts half of the hosts as a quorum only if it includes the first-ranked host', () => {
    const { world, policies, say } = setPod();
    const { knownHosts } = world.machines[1].node.pods!;
    const [first] = [...knownHosts].sort(
      (left, right) => world.identities.rank(left) - world.identities.rank(right),
    );
    expect(knownHosts).to.have.length(4);
    for (const host of knownHosts)
      for (const other of knownHosts) {
        if (host === other) continue;
        const invariant = new PolicyLeaseCheck(new Lineage());
        invariant.onSent(world, say(LEASE, host, other, { wantsMetadata: true }));
        invariant.onHandled(world, say(LEASED, other, host, { isComplete: true }, { origin: host }));
        invariant.onSent(world, say(POD_COPY, host, other, { policy: policies.policy, byWallUs: 0 }));
        expect(invariant.violated, `${host} and ${other}`).to.equal([host, other].includes(first) ? 0 : 1);
      }
  });

  it('leases-held detects a lease timed from the reply, and a grant that omits policies', () => {
    const { world, pod, say } = setPod();
    const invariant = new PolicyLeaseCheck(new Lineage());
    const { pods, bootCount } = world.machines[1].node;
    const ask = (): void => invariant.onSent(world, say(LEASE, 1, 2, { wantsMetadata: true }));
    ask();
    invariant.onHandled(world, say(LEASED, 2, 1, { isComplete: true }, { origin: 1 }));
    const peerHost = pods!.peerHosts.get(2)!;
    peerHost.grantedUs = world.stepper.clockOf(world.machines[1]).monoUs;
    ask();
    expect(invariant.violated).to.equal(0);
    peerHost.grantedUs++;
    ask();
    expect(reported(invariant)).to.match(/times a lease from later than its request/);
    const grant = (metadata: object[]): number => {
      const before = invariant.violated;
      invariant.onHandled(world, say(LEASE, 2, 1, { wantsMetadata: true, boot: bootCount, seen: 0 }));
      const body = { isComplete: true, seen: pods!.metadataSeq, metadata };
      invariant.onSent(world, say(LEASED, 1, 2, body, { origin: 2 }));
      return invariant.violated - before;
    };
    const all = [...pods!.entries.keys()].map((id) => ({ pod: id }));
    expect([grant(all), grant([{ pod: 'other' }]), grant([])]).to.deep.equal([0, 1, 1]);
    expect(all).to.deep.include({ pod: pod.id });
    // An unanswered request from a previous boot has the same number as a new one that asks for no policies.
    const before = invariant.violated;
    const body = { isComplete: true, seen: pods!.metadataSeq, metadata: [] };
    invariant.onHandled(world, say(LEASE, 2, 1, { wantsMetadata: true, boot: bootCount, seen: 0 }));
    invariant.onHandled(
      world,
      say(LEASE, 2, 1, { wantsMetadata: false, boot: 0, seen: 0 }, { originBoot: 2 }),
    );
    invariant.onSent(world, say(LEASED, 1, 2, body, { origin: 2, originBoot: 2 }));
    expect(invariant.violated).to.equal(before);
  });

  it('revocation-delay detects a revocation confirmed while a job may still start with the pod', () => {
    const { world, pod, policies, say } = setPod();
    const invariant = new RevocationDelayCheck(new Lineage());
    const give = (use: number, n: number): void => {
      invariant.onSent(world, say(POD_READ, FRONT, 1, { use }, { n }));
      const body = { policy: policies.policy, leftUs: 5_000_000 };
      invariant.onSent(world, say(POD_FOUND, 1, FRONT, body, { origin: FRONT, n }));
    };
    const confirm = (inUseUs: number): number => {
      invariant.onSent(world, say(POD_METADATA_STORED, 1, 2, { pod: pod.id, inUseUs }));
      return invariant.violated;
    };
    give(0, 1);
    expect(confirm(0), 'reads by people are not awaited').to.equal(0);
    give(2, 2);
    expect([confirm(5_000_000), confirm(0)]).to.deep.equal([0, 1]);
    const confirmElsewhere = (kind: number, body: object): number => {
      invariant.onSent(world, say(kind, 2, FRONT, { pod: pod.id, ...body }));
      return invariant.violated;
    };
    expect([1, 2].map((version) => confirmElsewhere(POD_RULED, { version }))).to.deep.equal([1, 2]);
    const certify = (signature: string): number => confirmElsewhere(POD_DELETED, { signature, missing: [] });
    expect([certify(''), certify('signed')]).to.deep.equal([2, 3]);
    world.nowUs += 5_000_000;
    expect([confirm(0), certify('signed')]).to.deep.equal([3, 3]);
  });

  it('revocation-delay detects a job that starts with expired pod data', () => {
    const { world, policies, say } = setPod();
    const invariant = new RevocationDelayCheck(new Lineage());
    const front = world.machines[FRONT];
    Object.assign(front.spec, { compute: {} });
    front.node.compute = { jobs: [{ number: 3, fetches: [{ n: 7 }, { n: 8 }] }] } as never;
    const give = (from: number, n: number): void => {
      const body = { policy: policies.policy, leftUs: 5_000_000 };
      invariant.onSent(world, say(POD_FOUND, from, FRONT, body, { origin: FRONT, n }));
    };
    const begin = (): number => {
      invariant.onSent(world, say(INFER, FRONT, -2, {}, { n: 3 }));
      return invariant.violated;
    };
    give(1, 7);
    world.nowUs += 5_100_000;
    give(1, 8);
    expect(begin()).to.equal(1);
    expect(reported(invariant)).to.match(/starts a model on pod 1 of 2 after it should have fetched/);
    give(FRONT, 7);
    expect(begin(), 'a message to itself does not refresh the data').to.equal(2);
    give(1, 7);
    expect(begin()).to.equal(2);
  });

  it('refusals-definite detects a write that is stored despite a definite rejection', () => {
    const { world, last } = setPod();
    const invariant = new RejectedWritesCheck(new Lineage());
    const request = world.podOwners.requestOf({
      origin: last.writer,
      originBoot: last.writerBoot,
      n: last.n,
    })!;
    const end = (code: number): number => {
      request.code = code;
      const each = new RejectedWritesCheck(new Lineage());
      each.onTick(world);
      return each.violated;
    };
    expect([end(0), end(11), end(2)]).to.deep.equal([0, 0, 1]);
    invariant.onTick(world);
    expect(reported(invariant)).to.match(/a write was rejected with error 2 but is stored on france\/host-/);
  });

  it('refusals-definite detects a definite rejection while a host has not replied', () => {
    const { world, last, say } = setPod();
    const id = { origin: last.writer, originBoot: last.writerBoot, n: last.n };
    const refuse = (isAnswered: boolean, code: number): string => {
      const invariant = new RejectedWritesCheck(new Lineage());
      invariant.onSent(world, say(POD_WRITE, FRONT, 1, {}, id));
      if (isAnswered) invariant.onHandled(world, say(REFUSED, 1, FRONT, { code: 3 }, id));
      invariant.onSent(world, say(REFUSED, FRONT, last.writer, { code }, id));
      return reported(invariant);
    };
    expect([refuse(true, 3), refuse(false, 11)]).to.deep.equal(['', '']);
    expect(refuse(false, 3)).to.match(/nothing was written, but france\/host-1 may have stored/);
  });
});
