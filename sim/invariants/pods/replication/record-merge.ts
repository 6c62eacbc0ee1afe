import type { DiskRecord } from '../../../../core/schema/disk-records.ts';
import { expectBody } from '../../../../core/kernel/payload.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_WRITE } from '../../../../core/schema/kinds.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodCopy } from '../../../../core/schema/pod-records.ts';
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { wasRolledBack, hasUnnoticedLoss } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { findLostFromCopy, findLostFromPolicies, holdsWrite, knowsWrite } from '../support/record-order.ts';
import { findEligibleHosts } from '../support/replica-counts.ts';
import { versionsIn } from '../support/envelopes.ts';
import { allows, nameOf, endOf } from '../../support/pod-policies.ts';
import { copyOn, podHostsOf, policiesOn, isSameDot } from '../../support/stored-data.ts';

const COPY = 'pod/';
const POLICIES = 'pod-law/';
const PAST = 'pod-past/';
/** UNKNOWN_OUTCOME and INTERNAL, after which a write may have taken effect. */
const INDEFINITE: readonly number[] = [11, 12];
/** Beyond this many use counters, a host may forget some. */
const MOST_SPENT = 60;
/** A replica remembers the request ids of this many recent writes. */
const MOST_RECENT = 16;

/** Checks each change to a pod record against the previous record and the request behind it (R6.1-6, R6.2-2). */
export class RecordMergeCheck extends InternalCheck {
  readonly name = 'pod-record-merge';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a pod record is replaced only by one that includes it, sequence numbers have no gaps, and a replica is dropped only if another host has it or the pod is deleted or expired';
  readonly watches = {
    sent: [kinds.STORE, kinds.REFUSED],
    handled: [kinds.POD_WRITE, kinds.POD_KEY, kinds.POD_COPY],
  } as const;
  /** The state of each write at each host: `open`, `refused` (every attempt was rejected) or `doubtful` (possibly accepted). */
  private readonly asked = new Map<string, 'open' | 'refused' | 'doubtful'>();
  /** A host's own writes that it lost from disk and received back from other hosts. */
  private readonly brought = new Set<string>();
  /** Maps each sequence number of a write or receipt to its request. */
  private readonly numbered = new Map<string, string>();
  /** The highest sequence number in each series, by host and epoch. */
  private readonly counted = new Map<string, number>();

  override onHandled(world: World, envelope: Handled<RecordMergeCheck>): void {
    const { from, to } = envelope;
    if (from >= world.machines.length || to >= world.machines.length) return;
    if (envelope.kind === kinds.POD_COPY) {
      for (const { dot, content } of versionsIn(envelope.body))
        if (dot.host === to) this.brought.add(`${to} ${dot.epoch} ${dot.n} ${content.hash}`);
      return;
    }
    const key = askedKey(to, envelope);
    // A retry through another gateway may be rejected while the first attempt is waiting for the disk.
    if ((this.asked.get(key) ?? 'refused') !== 'refused') this.asked.set(key, 'doubtful');
    else if (envelope.kind === kinds.POD_WRITE) this.asked.set(key, 'open');
  }

  override onSent(world: World, envelope: Sent<RecordMergeCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || !machine.spec.types.includes('pod-host'))
      return;
    if (kind === kinds.REFUSED) {
      const key = askedKey(from, envelope);
      const isDefinite = !INDEFINITE.includes(body.code);
      if (isDefinite && to !== from && to < world.machines.length && this.asked.get(key) === 'open')
        this.asked.set(key, 'refused');
      return;
    }
    for (const { key, record } of body.writes) {
      if (key.startsWith(COPY)) this.checkCopy(world, machine, key, record, body);
      else if (key.startsWith(POLICIES)) this.checkPolicies(world, machine, key, record);
    }
  }

  private checkPolicies(world: World, machine: Machine, key: string, record: DiskRecord | null): void {
    const id = key.slice(POLICIES.length);
    const before = policiesOn(machine, id);
    if (before === null || machine.disk.isRotten(key)) return;
    this.checked++;
    const { wallUs } = world.stepper.clockOf(machine);
    const after = record?.podMetadata ?? null;
    const lost = after === null ? 'all of it' : findLostFromPolicies(world, before, after, wallUs);
    if (lost !== null)
      this.violate(world, `${labelOf(world, id)}: ${machine.spec.name} loses metadata: ${lost}`);
  }

  private checkCopy(
    world: World,
    machine: Machine,
    key: string,
    record: DiskRecord | null,
    { writes }: kinds.Store,
  ): void {
    const id = key.slice(COPY.length);
    const pod = world.podOwners.podOf(id);
    const before = machine.disk.isRotten(key) ? null : copyOn(machine, id);
    const after = record?.pod?.copy ?? null;
    if (pod === undefined) return;
    const written = writes.find((write) => write.key === `${POLICIES}${id}`)?.record?.podMetadata;
    const policies = written ?? policiesOn(machine, id);
    // Numbers that reached the disk may have been sent to other hosts.
    if (before !== null)
      for (const { number, request, series, n } of numbersIn(pod, machine.peer, before)) {
        this.numbered.set(number, request);
        this.counted.set(series, Math.max(n, this.countOf(series)));
      }
    if (after === null) {
      if (before !== null) this.checkDrop(world, machine, pod, before, policies, writes);
      return;
    }
    this.checked++;
    if (policies !== null && policies.deletion !== null)
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} stores a replica after the owner has deleted it`,
      );
    const lost = before === null ? null : findLostFromCopy(before, after);
    if (lost !== null) this.violate(world, `${nameOf(pod)}: ${machine.spec.name} loses ${lost}`);
    if (before === null && forgetsUses(machine, id, after))
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} stores it again but forgets its use counts`);
    this.checkNumbers(world, machine, pod, after);
    if (before !== null) this.checkOld(world, machine, pod, before, after);
    // A host must remember each write's request, because a retry may arrive after the version is overwritten.
    const isForgotten = ({ writer, writerBoot, n }: Version): boolean =>
      !after.recent.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
    if (after.recent.length < MOST_RECENT && after.versions.some(isForgotten))
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} forgets the request id of a stored version`);
    for (const version of after.versions)
      if (version.dot.host === machine.peer && !(before !== null && knowsWrite(before, version.dot)))
        this.checkWrite(world, machine, pod, version, after.recent);
  }

  /** Checks that stored versions keep their numbers, and are not erased under a legal hold. */
  private checkOld(world: World, machine: Machine, pod: OwnedPod, before: PodCopy, after: PodCopy): void {
    const { name } = machine.spec;
    const isHeld = [policiesOn(machine, pod.id), machine.node.pods?.entries.get(pod.id)?.metadata].every(
      (metadata) => metadata?.policy?.terms.policy.retention.legalHold === true,
    );
    for (const { dot, writer, writerBoot, n } of before.versions) {
      const now = after.versions.filter((version) => isSameDot(version.dot, dot));
      const isKept = now.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
      if (now.length > 0 && !isKept)
        this.violate(world, `${nameOf(pod)}: ${name} stores a different write under an existing number`);
      if (now.length === 0 && isHeld)
        this.violate(world, `${nameOf(pod)}: ${name} erases a version under legal hold`);
    }
  }

  /** Checks that a new version matches a write that the owner requested. */
  private checkWrite(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    version: Version,
    recent: PodCopy['recent'],
  ): void {
    const { dot, writer, writerBoot, n, content, context } = version;
    const request = world.podOwners.requestOf({ origin: writer, originBoot: writerBoot, n });
    const { name } = machine.spec;
    const asked = request?.act === 'write' && request.pod === pod ? request : null;
    if (asked === null) {
      this.violate(world, `${nameOf(pod)}: ${name} stores a write that the owner never requested`);
      return;
    }
    const plain = world.sealedContents.sealed.get(content.hash)?.plain.hash ?? content.hash;
    const seen = expectBody(asked, POD_WRITE).context;
    const isAsWritten =
      plain === asked.content?.hash &&
      seen.length === context.length &&
      seen.every((one) => context.some((other) => isSameDot(one, other)));
    if (!isAsWritten)
      this.violate(world, `${nameOf(pod)}: ${name} stores a write that differs from the request`);
    const isBrought = this.brought.has(`${machine.peer} ${dot.epoch} ${dot.n} ${content.hash}`);
    const key = askedKey(machine.peer, { origin: writer, originBoot: writerBoot, n });
    if (!isBrought && this.asked.get(key) === 'refused')
      this.violate(world, `${nameOf(pod)}: ${name} makes a write that it has refused`);
    if (
      !isBrought &&
      !recent.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n)
    )
      this.violate(world, `${nameOf(pod)}: ${name} does not record the request id of a new write`);
  }

  /** Checks sequence numbers. A reused number would be dropped as already seen, and version vectors cannot represent gaps. */
  private checkNumbers(world: World, machine: Machine, pod: OwnedPod, after: PodCopy): void {
    const { peer, spec } = machine;
    const numbers = numbersIn(pod, peer, after);
    for (const { what, number, request, series, n } of numbers) {
      const isTwice =
        n > this.countOf(series) &&
        numbers.some((one) => one.request === request && one.series === series && one.n < n);
      if (isTwice && !wasRolledBack(machine))
        this.violate(world, `${nameOf(pod)}: ${spec.name} makes two ${what} of one request`);
      const known = this.numbered.get(number);
      if (known !== undefined && known !== request && !wasRolledBack(machine))
        this.violate(world, `${nameOf(pod)}: ${spec.name} gives two ${what} one number`);
      const count = this.countOf(series);
      if (n > count + 1)
        this.violate(world, `${nameOf(pod)}: ${spec.name} leaves a gap in the numbers of its ${what}`);
      this.counted.set(series, Math.max(n, count));
    }
  }

  private countOf(series: string): number {
    return this.counted.get(series) ?? 0;
  }

  /** Checks that a host keeps its counters after dropping a replica, so that it cannot later reuse numbers or exceed a grant. */
  private checkSavedCounters(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    { versions, receipts, taken, spent }: PodCopy,
    writes: kinds.Store['writes'],
  ): void {
    const { peer, spec, node } = machine;
    if (wasRolledBack(machine)) return;
    const past = writes.find(({ key }) => key === `${PAST}${pod.id}`)?.record?.pod?.copy.spent ?? [];
    const judge = (under: string, dots: readonly Version['dot'][]): void => {
      const counted = past.filter((one) => one.under === under);
      const epoch = Math.max(node.epoch, ...counted.map((one) => one.epoch));
      const upTo = counted.find((one) => one.epoch === epoch)?.uses ?? 0;
      const last = dots.reduce(
        (n, dot) => (dot.host === peer && dot.epoch === epoch ? Math.max(n, dot.n) : n),
        0,
      );
      const say = (what: string): void =>
        this.violate(world, `${nameOf(pod)}: ${spec.name} drops its replica and ${what}`);
      if (last > upTo) say(`forgets how many ${under} it has numbered`);
      if (upTo > Math.max(last, this.countOf(seriesOf(pod, under, { host: peer, epoch }))))
        say(`counts ${under} that it has not numbered`);
    };
    judge(
      'writes',
      versions.flatMap(({ dot, context }) => [dot, ...context]),
    );
    judge('receipts', [...receipts.map(({ dot }) => dot), ...taken]);
    const isCounted = spent.every(
      ({ under, host, epoch, uses }) =>
        host !== peer || past.some((one) => one.under === under && one.epoch === epoch && one.uses >= uses),
    );
    if (!isCounted && spent.length < MOST_SPENT)
      this.violate(world, `${nameOf(pod)}: ${spec.name} drops its replica and forgets its use counts`);
  }

  private checkDrop(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    before: PodCopy,
    policies: ReturnType<typeof policiesOn>,
    writes: kinds.Store['writes'],
  ): void {
    this.checked++;
    if (policies !== null && policies.deletion !== null) return;
    this.checkSavedCounters(world, machine, pod, before, writes);
    const others = podHostsOf(world, machine.cluster).filter((other) => other !== machine);
    if (hasUnnoticedLoss(world, others)) return;
    const policy = policies?.policy ?? null;
    // `writes-survive` checks erasure under an outdated policy.
    if (policy !== null && world.stepper.clockOf(machine).wallUs >= endOf(policy)) return;
    // The pod is being deleted, and this host has not learned of that yet.
    if (others.some((other) => (policiesOn(other, pod.id)?.deletion ?? null) !== null)) return;
    const holders = before.versions.map(
      (version) => others.filter((other) => holdsWrite(other, pod.id, version as Version)).length,
    );
    const fewest = Math.min(...holders, Infinity);
    if (fewest === 0)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} drops data that no other host has`);
    // A replica in a forbidden region needs only one other holder (R6.1-9).
    else if (fewest === 1 && mayStay(machine, pod, policy) && countAble(world, machine, pod, others) > 1)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} drops data that only one other host has`);
  }
}

/** Returns true if a replica lacks uses that its host had counted when it dropped the previous replica. */
function forgetsUses({ disk }: Machine, id: string, { spent }: PodCopy): boolean {
  const key = `${PAST}${id}`;
  if (disk.isRotten(key) || spent.length >= MOST_SPENT) return false;
  const past = disk.records.get(key)?.pod?.copy.spent ?? [];
  return past.some(
    ({ under, host, uses }) =>
      under !== 'writes' &&
      under !== 'receipts' &&
      !spent.some((one) => one.under === under && one.host === host && one.uses >= uses),
  );
}

/** Returns true if the policy on a host's disk, and every later one, allows a replica there. */
function mayStay({ spec }: Machine, { policies }: OwnedPod, known: PodPolicy | null): boolean {
  return policies.slice((known?.terms.version ?? 1) - 1).every((policy) => allows(policy, spec.region));
}

/** Returns the number of other available hosts that may hold a replica, up to the replication factor. */
function countAble(world: World, machine: Machine, pod: OwnedPod, others: readonly Machine[]): number {
  return Math.min(
    machine.node.config.parameters.podCopies,
    findEligibleHosts(world, machine, pod, others).length,
  );
}

interface Numbered {
  readonly what: string;
  readonly n: number;
  /** Keys for the series, the sequence number within it, and the request. */
  readonly series: string;
  readonly number: string;
  readonly request: string;
}

/** Returns the writes and receipts that a host has numbered in a replica, in order. */
function numbersIn(pod: OwnedPod, host: number, { versions, receipts }: PodCopy): Numbered[] {
  const writes = versions.map(({ dot, writer, writerBoot, n }) => ({
    what: 'writes',
    dot,
    request: `${writer}/${writerBoot}/${n}`,
  }));
  const uses = receipts.map(({ dot, asker, askerBoot, n }) => ({
    what: 'receipts',
    dot,
    request: `${asker}/${askerBoot}/${n}`,
  }));
  return [...writes, ...uses]
    .filter(({ dot }) => dot.host === host)
    .sort((one, other) => one.dot.n - other.dot.n)
    .map(({ what, dot, request }) => {
      const series = seriesOf(pod, what, dot);
      return { what, n: dot.n, series, number: `${series} ${dot.n}`, request };
    });
}

function seriesOf({ index }: OwnedPod, what: string, { host, epoch }: Omit<Version['dot'], 'n'>): string {
  return `${index} ${what} ${host} ${epoch}`;
}

function askedKey(
  host: number,
  { origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>,
): string {
  return `${host} ${origin}/${originBoot}/${n}`;
}

function labelOf(world: World, id: string): string {
  const pod = world.podOwners.podOf(id);
  return pod === undefined ? id : nameOf(pod);
}
