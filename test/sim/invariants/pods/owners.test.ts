import { expect } from 'chai';
import { NOTED, POD_CONSENTED, POD_COPY, POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { EMPTY_CONSENT_LOG } from '../../../../core/schema/consent-documents.ts';
import { DataResidencyCheck } from '../../../../sim/invariants/pods/policy/data-residency.ts';
import { StorageQuotaCheck } from '../../../../sim/invariants/pods/replication/storage-quota.ts';
import { PodRetentionCheck } from '../../../../sim/invariants/pods/policy/retention.ts';
import { GrantLimitsCheck } from '../../../../sim/invariants/pods/access/grant-limits.ts';
import { UsagePrivacyCheck } from '../../../../sim/invariants/pods/access/usage-privacy.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { ALWAYS_CONSENTING, podScenario } from '../../support/pod-scenario.ts';
import { majorityOn } from '../../../../sim/invariants/fault-model/pod-hosts.ts';
import { viewOf } from '../../../../sim/invariants/support/host-views.ts';
import { copyOn, podHostsOf, policiesOn } from '../../../../sim/invariants/support/stored-data.ts';

const FRONT = 0;
const HOST = 1;

/** Builds a world in which three people have used their pods. */
function setPods() {
  const { world, checker } = simulate(podScenario({ people: 3 }));
  const [pod, other, third] = world.podOwners.pods;
  const say = (kind: number, origin: number, body: object, n = 1): TestEnvelope =>
    testEnvelope({ kind, from: HOST, to: FRONT, origin, originBoot: 0, n, body });
  return { world, lineage: checker.lineage, pod, other, third, say };
}

describe('invariants for pod owners', () => {
  it('uses-private detects receipts or consent proposals disclosed to third parties', () => {
    const { world, pod, other, third, say } = setPods();
    const wanted = { use: 0, plan: '', untilWallUs: 2 ** 50 };
    const { rounds } = world.consentFlows.begin(pod, other.owner, ALWAYS_CONSENTING, wanted);
    const matters = [{ proposal: rounds[0].proposal, understood: null, decided: null }];
    const tell = (who: number, reported: object): number => {
      const invariant = new UsagePrivacyCheck(new Lineage());
      const body = { pod: pod.id, receipts: [], taken: [], consentLog: EMPTY_CONSENT_LOG, ...reported };
      invariant.onSent(world, say(POD_CONSENTED, who, body));
      return invariant.violated;
    };
    const receipts = [{}];
    const consentLog = { ...EMPTY_CONSENT_LOG, matters };
    expect([tell(pod.owner, { receipts, consentLog }), tell(other.owner, { consentLog })]).to.deep.equal([
      0, 0,
    ]);
    expect([tell(other.owner, { receipts }), tell(third.owner, { consentLog })]).to.deep.equal([1, 1]);
    const show = (who: number, used: object): number => {
      const invariant = new UsagePrivacyCheck(new Lineage());
      const copy = { versions: [], receipts: [], taken: [], spent: [], ...used };
      invariant.onSent(world, say(POD_FOUND, who, { policy: pod.policies[0].document, copy }));
      return invariant.violated;
    };
    expect([show(pod.owner, { receipts }), show(other.owner, {})]).to.deep.equal([0, 0]);
    expect([show(other.owner, { receipts }), show(other.owner, { spent: [{}] })]).to.deep.equal([1, 1]);
  });

  it('uses-limited detects reads beyond a grant’s use count or expiry', () => {
    const { world, pod, other, say } = setPods();
    const consent = { ...ALWAYS_CONSENTING, uses: 2 };
    const wanted = { use: 0, plan: '', untilWallUs: 2 ** 52 };
    const { rounds } = world.consentFlows.begin(pod, other.owner, consent, wanted);
    const permission = { proposal: rounds[0].proposal };
    const invariant = new GrantLimitsCheck(new Lineage());
    const give = (n: number): number => {
      invariant.onSent(world, say(POD_READ, other.owner, { permission }, n));
      invariant.onSent(world, say(POD_FOUND, other.owner, { policy: pod.policies[0].document }, n));
      return invariant.violated;
    };
    expect([give(1), give(1), give(2)], 'a duplicate read counts once').to.deep.equal([0, 0, 0]);
    expect(give(3)).to.equal(1);
    expect(invariant.breaches[0].what).to.match(/host-1 serves use 3 of a grant of 2/);
    rounds[0].decided = { untilWallUs: 0 } as never;
    expect(give(3)).to.equal(3);
    expect(invariant.breaches[1].what).to.match(/host-1 serves it after the consent has expired/);
  });

  it('pods-fit detects a host that exceeds its per-pod or total storage limit', () => {
    const { world } = setPods();
    const { spec } = world.machines[HOST];
    const offer = (availableBytes: number, maxPodBytes: number): string => {
      Object.assign(spec, { podStorage: { availableBytes, maxPodBytes, encryption: true } });
      const invariant = new StorageQuotaCheck(new Lineage());
      invariant.onTick(world);
      expect(invariant.checked).to.be.above(0);
      return invariant.breaches.map(({ what }) => what).join('\n');
    };
    const copies = world.podOwners.pods
      .map((pod) => copyOn(world.machines[HOST], pod.id))
      .filter((copy) => copy !== null);
    const sizes = copies.map(({ versions }) =>
      versions.reduce((sum, { content }) => sum + content.sizeBytes, 0),
    );
    const allBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    expect(offer(allBytes, Math.max(...sizes))).to.equal('');
    expect(offer(allBytes, Math.max(...sizes) - 1)).to.match(/host-1 stores \d+ bytes of it, but its limit/);
    expect(offer(allBytes - 1, allBytes)).to.match(/host-1 stores \d+ bytes of pods, but its limit/);
    const { disk } = world.machines[HOST];
    const key = disk.records.keys().find((one) => one.startsWith('pod/'))!;
    disk.rotten.add(key);
    expect(offer(allBytes - 1, allBytes), 'with a damaged record').to.include('but its limit');
    disk.unloaded.add(key);
    expect(offer(allBytes - 1, allBytes), 'with a record that did not load').to.equal('');
  });

  it('uses-limited detects more serving hosts than authorised uses, even after a policy change', () => {
    const { world, pod, other, say } = setPods();
    pod.policies.push(pod.policies[0]);
    const invariant = new GrantLimitsCheck(new Lineage());
    const wanted = { use: 0, plan: '', untilWallUs: 2 ** 52 };
    const give = (from: number, n: number): number => {
      const { rounds } = world.consentFlows.begin(
        pod,
        other.owner,
        { ...ALWAYS_CONSENTING, uses: 1 },
        wanted,
      );
      invariant.onSent(world, say(POD_READ, other.owner, { permission: rounds[0] }, n));
      invariant.onSent(
        world,
        Object.assign(say(POD_FOUND, other.owner, { policy: pod.policies[0].document }, n), { from }),
      );
      return invariant.violated;
    };
    expect([give(HOST, 1), give(HOST, 2), give(HOST + 1, 3)]).to.deep.equal([0, 0, 1]);
    expect(invariant.breaches[0].what).to.match(/host-2 is host number 2 to serve a grant of 1 uses/);
  });

  it('pods-at-home detects a host that neither moves nor reports a forbidden replica', () => {
    const { world, lineage, pod, say } = setPods();
    const { node } = world.machines[HOST];
    const [{ document }] = pod.policies;
    const moved = { ...document, terms: { ...document.terms, version: 2, homeRegion: 'eu/de' } };
    pod.policies.push({ document: moved, askedUs: 0, inForceUs: Infinity });
    const { records } = world.machines[HOST].disk;
    const record = records.under('pod-law', pod.id)!;
    records.set(`pod-law/${pod.id}`, { ...record, podMetadata: { ...record.podMetadata!, policy: moved } });
    const silent = new DataResidencyCheck(lineage);
    const reported = new DataResidencyCheck(lineage);
    reported.onNoted(world, say(NOTED, HOST, { model: pod.id }));
    const passTo = (untilUs: number): void => {
      for (; world.nowUs < untilUs; world.nowUs += 1_000_000)
        for (const one of [silent, reported]) one.onTick(world);
    };
    passTo(world.nowUs + node.config.parameters.podMoveUs);
    expect(silent.violated).to.equal(0);
    passTo(world.nowUs + 30_000_000);
    expect([silent.violated, reported.violated]).to.deep.equal([1, 0]);
    expect(silent.breaches[0].what).to.match(/host-1 does not report a forbidden replica/);
  });

  it('pods-at-home allows replication under an old policy only after an operator has reset the majority', () => {
    const violationsWith = ({ knowing = 0, wiped = 0, isReset = false }): number => {
      const { world, lineage, pod, say } = setPods();
      const [{ document }] = pod.policies;
      const moved = { ...document, terms: { ...document.terms, version: 2, homeRegion: 'eu/de' } };
      pod.policies.push({ document: moved, askedUs: 0, inForceUs: 0 });
      const others = podHostsOf(world, 0).slice(1);
      for (const host of others.slice(0, knowing)) {
        const podMetadata = { ...policiesOn(host, pod.id)!, policy: moved };
        host.disk.records.set(`pod-law/${pod.id}`, recordOf({ podMetadata }));
      }
      for (const host of [world.machines[HOST], ...others].slice(0, wiped))
        Object.defineProperty(host, 'diskLostUs', { value: world.nowUs });
      if (isReset) {
        world.orders.majorityResets.order(world.machines[HOST]);
        const stored = majorityOn(world.machines[HOST])!;
        stored.set = { ...stored.set!, resetWallUs: WALL_EPOCH_US + world.nowUs };
      }
      const invariant = new DataResidencyCheck(lineage);
      invariant.onSent(world, say(POD_COPY, HOST, { copy: copyOn(world.machines[HOST], pod.id) }));
      return invariant.violated;
    };
    expect(violationsWith({ knowing: 2, wiped: 0 })).to.equal(1);
    expect(violationsWith({ knowing: 3, wiped: 1 })).to.equal(1);
    expect(violationsWith({ knowing: 3, wiped: 2 })).to.equal(1);
    expect(violationsWith({ knowing: 3, wiped: 2, isReset: true })).to.equal(0);
  });

  it('retention-kept detects an overwritten version that is kept without a legal hold', () => {
    const { world, pod } = setPods();
    const hold = { maxDays: null, legalHold: true };
    const [{ document }] = pod.policies;
    const terms = { ...document.terms, policy: { ...document.terms.policy, retention: hold } };
    pod.policies.push({ document: { ...document, terms }, askedUs: 0, inForceUs: 0 });
    const record = world.machines[HOST].disk.records.get(`pod/${pod.id}`)!;
    const { copy } = record.pod!;
    const [last] = copy.versions;
    const next = { ...last, dot: { ...last.dot, n: last.dot.n + 1 }, context: [last.dot] };
    Object.assign(record.pod!, { copy: { ...copy, versions: [last, next] } });
    const invariant = new PodRetentionCheck(new Lineage());
    for (let i = 0; i < 60; i++, world.nowUs += 1_000_000) invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.match(
      /host-1 still stores an overwritten version without a legal hold/,
    );
  });

  it('retention-kept detects a pod that is served or stored after its retention period', () => {
    const { world, pod, say } = setPods();
    const { document } = pod.policies[0];
    const DAY_US = 86_400_000_000;
    const retain = ({ legalHold = false, hasLease = true, seconds = 70 }): string => {
      const policy = { ...document.terms.policy, retention: { maxDays: 1, legalHold } };
      const terms = { ...document.terms, policy, sinceWallUs: WALL_EPOCH_US + world.nowUs - DAY_US };
      Object.assign(document, { terms });
      for (const { disk } of world.machines) {
        const metadata = disk.records.get(`pod-law/${pod.id}`)?.podMetadata;
        if ((metadata ?? null) !== null) Object.assign(metadata!, { policy: document });
      }
      const invariant = new PodRetentionCheck(new Lineage());
      invariant.onSent(world, say(POD_FOUND, pod.owner, { policy: document }));
      for (const host of podHostsOf(world, 0))
        for (const other of podHostsOf(world, 0))
          if (other !== host) viewOf(host, other.peer).grantedUs = hasLease ? Infinity : -1;
      for (let i = 0; i < seconds; i++, world.nowUs += 1_000_000) invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what).join('\n');
    };
    const kept = /host-1 still stores it after its retention period/;
    expect(retain({ legalHold: true })).to.equal('');
    expect(retain({}))
      .to.match(/host-1 serves it after its retention period/)
      .and.to.match(kept);
    expect(retain({ hasLease: false })).not.to.match(kept);
    expect(retain({ hasLease: false, seconds: 800 })).to.match(kept);
  });
});
