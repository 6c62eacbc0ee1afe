import type { DiskRecord } from '../../../../core/schema/disk-records.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_COPY,
  POD_KEY,
  POD_WRITE,
  REFUSED,
  STORE,
  type Refused,
  type Store,
} from '../../../../core/schema/kinds.ts';
import type { PodCopied, PodCopy } from '../../../../core/schema/pod-records.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { Invariant, mayRegress } from '../../invariant.ts';
import {
  copyOn,
  findLostFromCopy,
  findLostFromPolicies,
  holdsWrite,
  isHarmedLately,
  isSameDot,
  knowsWrite,
  podHostsOf,
  policiesOn,
} from './record-order.ts';
import { findAble } from './replica-counts.ts';
import { nameOf } from '../policy/data-residency.ts';
import { endOf, isErasedEarly } from '../policy/retention-period.ts';

const COPY = 'pod/';
const POLICIES = 'pod-law/';
const PAST = 'pod-past/';
/** Codes on the wire after which nobody knows whether it was done. */
const INDEFINITE: readonly number[] = [11, 12];
/** Of more authorisations for a number of uses a host may forget some. */
const MOST_SPENT = 60;
/** A copy names who has asked for so many of its last writes. */
const MOST_RECENT = 16;

/** R6.1-6, R6.2-2: each change of a record of a pod is held against what the disk had, and against what was asked for. */
export class PodsKept extends Invariant {
  readonly name = 'pods-kept';
  readonly tier = 'internal';
  override readonly subject = 'pods';
  readonly promise =
    'a record of a pod gives way only to one that knows as much, what its host numbers has no gaps, and a copy goes only when another host has it or the pod is over';
  readonly watches = { sent: [STORE, REFUSED], handled: [POD_WRITE, POD_KEY, POD_COPY] } as const;
  /** Writes that a host was asked for: whether it has refused them for certain each time, or may have taken them before. */
  private readonly asked = new Map<string, 'open' | 'refused' | 'doubtful'>();
  /** Writes that a host had made before its disk lost them, and that others have brought it back. */
  private readonly brought = new Set<string>();
  /** Numbers that hosts have given to writes and receipts, and the requests that those are of. */
  private readonly numbered = new Map<string, string>();
  /** How many of a sort each host has numbered in an epoch. */
  private readonly counted = new Map<string, number>();

  override onHandled(world: World, envelope: Envelope): void {
    const { from, to } = envelope;
    if (from >= world.machines.length || to >= world.machines.length) return;
    if (envelope.kind === POD_COPY) {
      for (const { dot, content } of (envelope.body as PodCopied).copy.versions)
        if (dot.host === to) this.brought.add(`${to} ${dot.epoch} ${dot.n} ${content.hash}`);
      return;
    }
    const key = askedKey(to, envelope);
    // Who asks again through another gateway may be refused, while what was taken the first time waits for the disk.
    if ((this.asked.get(key) ?? 'refused') !== 'refused') this.asked.set(key, 'doubtful');
    else if (envelope.kind === POD_WRITE) this.asked.set(key, 'open');
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || !machine.spec.types.includes('pod-host'))
      return;
    if (kind === REFUSED) {
      const key = askedKey(from, envelope);
      const isDefinite = !INDEFINITE.includes((body as Refused).code);
      if (isDefinite && to !== from && to < world.machines.length && this.asked.get(key) === 'open')
        this.asked.set(key, 'refused');
      return;
    }
    for (const { key, record } of (body as Store).writes) {
      if (key.startsWith(COPY)) this.judgeCopy(world, machine, key, record, body as Store);
      else if (key.startsWith(POLICIES)) this.judgePolicies(world, machine, key, record);
    }
  }

  private judgePolicies(world: World, machine: Machine, key: string, record: DiskRecord | null): void {
    const id = key.slice(POLICIES.length);
    const before = policiesOn(machine, id);
    if (before === null || machine.platter.isRotten(key)) return;
    this.checked++;
    const { wallUs } = world.stepper.clockOf(machine);
    const after = record?.podLaw ?? null;
    const lost = after === null ? 'all of it' : findLostFromPolicies(before, after, wallUs);
    if (lost !== null)
      this.violate(
        world,
        `${labelOf(world, id)}: ${machine.spec.name} forgets what its owner has said: ${lost}`,
      );
  }

  private judgeCopy(
    world: World,
    machine: Machine,
    key: string,
    record: DiskRecord | null,
    { writes }: Store,
  ): void {
    const id = key.slice(COPY.length);
    const pod = world.podOwners.podOf(id);
    const before = machine.platter.isRotten(key) ? null : copyOn(machine, id);
    const after = record?.pod?.copy ?? null;
    if (pod === undefined) return;
    const said = writes.find((write) => write.key === `${POLICIES}${id}`)?.record?.podLaw;
    const policies = said ?? policiesOn(machine, id);
    // What was on its disk it may have told others.
    if (before !== null)
      for (const { number, request, series, n } of numbersIn(pod, machine.peer, before)) {
        this.numbered.set(number, request);
        this.counted.set(series, Math.max(n, this.countOf(series)));
      }
    if (after === null) {
      if (before !== null) this.judgeParting(world, machine, pod, before, policies, writes);
      return;
    }
    this.checked++;
    if (policies !== null && policies.deletion !== null)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} keeps a copy after its owner has deleted it`);
    const lost = before === null ? null : findLostFromCopy(before, after);
    if (lost !== null) this.violate(world, `${nameOf(pod)}: ${machine.spec.name} loses ${lost}`);
    if (before === null && forgetsUses(machine, id, after))
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} takes it again, and forgets how often it has given it out`,
      );
    this.judgeNumbers(world, machine, pod, after);
    if (before !== null) this.judgeOld(world, machine, pod, before, after);
    // Whoever has a write may be asked for it again when it has been written over.
    const isForgotten = ({ writer, writerBoot, n }: Version): boolean =>
      !after.recent.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
    if (after.recent.length < MOST_RECENT && after.versions.some(isForgotten))
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} does not remember who has written what it keeps`,
      );
    for (const version of after.versions)
      if (version.dot.host === machine.peer && !(before !== null && knowsWrite(before, version.dot)))
        this.judgeWrite(world, machine, pod, version, after.recent);
  }

  /** What is on a disk keeps its number, and under a legal hold its place. */
  private judgeOld(world: World, machine: Machine, pod: OwnedPod, before: PodCopy, after: PodCopy): void {
    const { name } = machine.spec;
    const isHeld = [policiesOn(machine, pod.id), machine.node.pods?.entries.get(pod.id)?.law].every(
      (metadata) => metadata?.policy?.terms.policy.retention.legalHold === true,
    );
    for (const { dot, writer, writerBoot, n } of before.versions) {
      const now = after.versions.filter((version) => isSameDot(version.dot, dot));
      const isKept = now.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n);
      if (now.length > 0 && !isKept)
        this.violate(world, `${nameOf(pod)}: ${name} has another write under the number of one`);
      if (now.length === 0 && isHeld)
        this.violate(world, `${nameOf(pod)}: ${name} erases what a legal hold keeps`);
    }
  }

  /** A host has taken a write: as its owner has said it, and under a number of its own. */
  private judgeWrite(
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
      this.violate(world, `${nameOf(pod)}: ${name} has a write that its owner has not asked for`);
      return;
    }
    const plain = world.sealedContents.sealed.get(content.hash)?.plain.hash ?? content.hash;
    const seen = (asked.body as { readonly context: readonly Version['dot'][] }).context;
    const isAsSaid =
      plain === asked.content?.hash &&
      seen.length === context.length &&
      seen.every((one) => context.some((other) => isSameDot(one, other)));
    if (!isAsSaid) this.violate(world, `${nameOf(pod)}: ${name} takes a write otherwise than it was said`);
    const isBrought = this.brought.has(`${machine.peer} ${dot.epoch} ${dot.n} ${content.hash}`);
    const key = askedKey(machine.peer, { origin: writer, originBoot: writerBoot, n });
    if (!isBrought && this.asked.get(key) === 'refused')
      this.violate(world, `${nameOf(pod)}: ${name} makes a write that it has refused`);
    if (
      !isBrought &&
      !recent.some((one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n)
    )
      this.violate(world, `${nameOf(pod)}: ${name} does not remember who has just written`);
  }

  /** Whoever has seen what had a number before would drop the new one unread, and nobody can be told to have seen what comes after a gap. */
  private judgeNumbers(world: World, machine: Machine, pod: OwnedPod, after: PodCopy): void {
    const { peer, spec } = machine;
    const numbers = numbersIn(pod, peer, after);
    for (const { what, number, request, series, n } of numbers) {
      const isTwice =
        n > this.countOf(series) &&
        numbers.some((one) => one.request === request && one.series === series && one.n < n);
      if (isTwice && !mayRegress(world, spec.name))
        this.violate(world, `${nameOf(pod)}: ${spec.name} makes two ${what} of one request`);
      const known = this.numbered.get(number);
      if (known !== undefined && known !== request && !mayRegress(world, spec.name))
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

  /** How far a host has counted outlasts its copy: it may take the pod again, and is to give no number twice, leave none out, and give no use too many. */
  private judgePast(
    world: World,
    { peer, spec, node }: Machine,
    pod: OwnedPod,
    { versions, receipts, taken, spent }: PodCopy,
    writes: Store['writes'],
  ): void {
    if (mayRegress(world, spec.name)) return;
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
        this.violate(world, `${nameOf(pod)}: ${spec.name} lets go of it, and ${what}`);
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
      this.violate(
        world,
        `${nameOf(pod)}: ${spec.name} lets go of it, and forgets how often it has given it out`,
      );
  }

  /** A copy is about to go from a disk. */
  private judgeParting(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    before: PodCopy,
    policies: ReturnType<typeof policiesOn>,
    writes: Store['writes'],
  ): void {
    this.checked++;
    if (policies !== null && policies.deletion !== null) return;
    this.judgePast(world, machine, pod, before, writes);
    const others = podHostsOf(world, machine.cluster).filter((other) => other !== machine);
    if (isHarmedLately(world, others)) return;
    const policy = policies?.policy ?? null;
    if (policy !== null && world.stepper.clockOf(machine).wallUs >= endOf(policy)) {
      if (isErasedEarly(world, machine, pod, policy) && !isHarmedLately(world, [machine]))
        this.violate(
          world,
          `${nameOf(pod)}: ${machine.spec.name} erases it, and a later policy keeps it longer`,
        );
      return;
    }
    // It is being deleted, and this host has not heard of that yet.
    if (others.some((other) => (policiesOn(other, pod.id)?.deletion ?? null) !== null)) return;
    const holders = before.versions.map(
      (version) => others.filter((other) => holdsWrite(other, pod.id, version as Version)).length,
    );
    const fewest = Math.min(...holders, Infinity);
    if (fewest === 0)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} lets go of what no other host has`);
    else if (fewest === 1 && countAble(world, machine, pod, others) > 1)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} lets go of what only one other host has`);
  }
}

/** Whether a copy lacks uses that its host had counted when it let go of the last. */
function forgetsUses({ platter }: Machine, id: string, { spent }: PodCopy): boolean {
  const key = `${PAST}${id}`;
  if (platter.isRotten(key) || spent.length >= MOST_SPENT) return false;
  const past = platter.records.get(key)?.pod?.copy.spent ?? [];
  return past.some(
    ({ under, host, uses }) =>
      under !== 'writes' &&
      under !== 'receipts' &&
      !spent.some((one) => one.under === under && one.host === host && one.uses >= uses),
  );
}

/** How many others are there that may have a copy, of as many as are to have one. */
function countAble(world: World, machine: Machine, pod: OwnedPod, others: readonly Machine[]): number {
  return Math.min(machine.node.config.parameters.podCopies, findAble(world, machine, pod, others).length);
}

interface Numbered {
  readonly what: string;
  readonly n: number;
  /** All that is numbered with it, its own number, and the request that it is of. */
  readonly series: string;
  readonly number: string;
  readonly request: string;
}

/** What a host has numbered in a copy, in that order. */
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

/** A write, as one host was asked for it. */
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
