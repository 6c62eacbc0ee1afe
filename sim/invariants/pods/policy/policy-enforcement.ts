import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_COPY,
  POD_DELETE,
  POD_KEPT,
  POD_KEY_COPY,
  POD_OFFER,
  POD_WRITE,
  STORE,
  type Store,
  POD_RULE,
} from '../../../../core/schema/kinds.ts';
import type {
  PodCopied,
  PodDelete,
  PodKept,
  PodOffer,
  PodWrite,
} from '../../../../core/schema/pod-records.ts';
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { trustOf } from '../../trust/attested-trust.ts';
import { Invariant } from '../../invariant.ts';
import { isKnown, mayLead } from '../replication/replica-counts.ts';
import { copyOn, knowsWrite, isSeenBy } from '../replication/record-order.ts';
import { allows, nameOf } from './data-residency.ts';
import { endOf } from './retention-period.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';

/** What a host is worth that may hold what is sealed, have it open or the key to it, and be the first of a pod (R8.1-2). */
const [PEER, COMMUNITY, VERIFIED] = [2, 3, 4];
/** That a host has a copy on its disk, on the wire. */
const KEPT = 0;
/** R5.3-3: clocks differ by so much at most. */
const SKEW_US = 30_000_000;

/** R6.1-3, R6.1-5, R5.3-2, R8.1-2: by what a host knew when it was asked, and by what hosts are truly worth. */
export class PodsGuarded extends Invariant {
  readonly name = 'pods-guarded';
  readonly tier = 'internal';
  override readonly subject = 'pods';
  readonly promise =
    'nothing of a pod goes to a host that is not worth it; and a host makes no write twice or too late, takes no write, copy or deletion that the policy it knows forbids, and calls nothing sealed that lies open';
  readonly watches = {
    handled: [POD_WRITE, POD_RULE, POD_DELETE, POD_COPY, POD_OFFER],
    sent: [POD_WRITE, POD_COPY, POD_KEY_COPY, POD_KEPT, STORE],
  } as const;
  /** What the host that is asked in this event has to refuse, and why: it would show in what it stores or answers at once. */
  private barred: {
    readonly event: number;
    readonly pod: OwnedPod;
    readonly kind: number;
    readonly why: string;
  } | null = null;

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const host = world.machines[to];
    if (from >= world.machines.length || host.node.pods === null || host.adversary !== null) return;
    const pod =
      kind === POD_OFFER
        ? world.podOwners.podOf((body as PodOffer).pod)
        : world.podOwners.findPod(
            kind === POD_DELETE ? (body as PodDelete).deletion : (body as PodWrite | PodCopied).policy.terms,
          );
    if (pod === undefined) return;
    this.checked++;
    const known = host.node.pods.entries.get(pod.id)?.law.policy ?? null;
    const why =
      kind === POD_WRITE
        ? findWriteBar(world, host, pod, known, envelope)
        : findBar(world, host, pod, known, envelope);
    if (why !== null) this.barred = { event: world.events, pod, kind, why };
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    if (kind !== STORE && kind !== POD_KEPT) {
      if (from < world.machines.length && from !== to) this.judgeWorth(world, envelope);
      return;
    }
    const { barred } = this;
    if (barred?.event !== world.events) return;
    const host = world.machines[from];
    if (isTaken(host, barred.pod, barred.kind, envelope))
      this.violate(world, `${nameOf(barred.pod)}: ${host.spec.name} takes ${barred.why}`);
  }

  private judgeWorth(world: World, { kind, from, to, body }: Envelope): void {
    const [sender, taker] = [world.machines[from], world.machines[to]];
    if (sender.adversary !== null || !isKnown(world, taker)) return;
    this.checked++;
    const { policy, copy } = body as PodCopied;
    const { encryptionRequired } = policy.terms.policy;
    const least = kind === POD_WRITE ? VERIFIED : kind === POD_COPY && encryptionRequired ? PEER : COMMUNITY;
    const isOpen =
      kind === POD_COPY && encryptionRequired && copy.versions.some(({ content }) => content.keyId === 0);
    const what = kind === POD_WRITE ? 'a write' : kind === POD_COPY ? 'a copy' : 'a key';
    if (isOpen)
      this.violate(
        world,
        `${sender.spec.name} brings ${taker.spec.name} open contents of a pod that is to be sealed`,
      );
    if (trustOf(world, to) < least)
      this.violate(
        world,
        `${sender.spec.name} brings ${what} of a pod to ${taker.spec.name}, which is not trusted enough for it`,
      );
  }
}

/** Whether what a host sends in the step in which it was asked shows that it has taken that. */
function isTaken(host: Machine, pod: OwnedPod, asked: number, { kind, body }: Envelope): boolean {
  if (kind === POD_KEPT) return (body as PodKept).keeping === KEPT;
  const before = copyOn(host, pod.id);
  return (body as Store).writes.some(({ key, record }) => {
    if (asked === POD_DELETE) return (record?.podLaw?.deletion ?? null) !== null;
    if (asked === POD_RULE) return record?.podLaw?.policy?.terms.policy.encryptionRequired === true;
    const versions = key === `pod/${pod.id}` ? (record?.pod?.copy.versions ?? []) : [];
    return versions.some(({ dot }) => before === null || !knowsWrite(before, dot));
  });
}

function findWriteBar(
  world: World,
  host: Machine,
  pod: OwnedPod,
  known: PodPolicy | null,
  envelope: Envelope,
): string | null {
  const { origin, originBoot, n, body } = envelope;
  const { policy, context, notAfterWallUs } = body as PodWrite;
  const { wallUs } = world.stepper.clockOf(host);
  if (wallUs >= notAfterWallUs + SKEW_US) return 'a write whose time is over';
  if ((known?.terms.version ?? 0) > policy.terms.version)
    return 'a write under a policy that it knows to be replaced';
  if (wallUs >= endOf(policy)) return 'a write when the retention is over';
  if (isKnown(world, host) && !mayLead(pod.policies[policy.terms.version - 1], host))
    return 'a write, and may not be the primary';
  const copy = host.platter.hasRotten ? null : copyOn(host, pod.id);
  const isIt = (one: { writer: number; writerBoot: number; n: number }): boolean =>
    one.n === n && one.writer === origin && one.writerBoot === originBoot;
  if (copy !== null && (copy.recent.some(isIt) || copy.versions.some(isIt))) return 'a write a second time';
  const { encryptionRequired, retention } = policy.terms.policy;
  const isLeftOpen =
    encryptionRequired && openOn(host, pod).some(({ dot }) => retention.legalHold || !isSeenBy(context, dot));
  return isLeftOpen ? 'a write that is to seal it, and leaves open contents beside that' : null;
}

/** What lies open of a pod on a disk to which nothing is on its way. */
function openOn(host: Machine, { id }: OwnedPod): readonly Version[] {
  if (host.platter.hasRotten || host.node.pods!.entries.get(id)?.storing !== 0) return [];
  return copyOn(host, id)?.versions.filter(({ content }) => content.keyId === 0) ?? [];
}

function findBar(
  world: World,
  host: Machine,
  pod: OwnedPod,
  known: PodPolicy | null,
  { kind, body }: Envelope,
): string | null {
  if (known === null) return null;
  if (kind === POD_DELETE)
    return known.terms.policy.retention.legalHold ? 'a deletion under a legal hold' : null;
  if (kind === POD_RULE) {
    const { terms } = (body as PodWrite).policy;
    const isSealing = terms.policy.encryptionRequired && terms.version > known.terms.version;
    return isSealing && openOn(host, pod).length > 0
      ? 'a policy that asks for sealing, and has open contents'
      : null;
  }
  const brought = kind === POD_COPY ? (body as PodCopied).policy.terms.version : 0;
  const policy = pod.policies[Math.max(known.terms.version, brought) - 1];
  if (!allows(policy, host.spec.region)) return 'a copy, and knows that it may not lie there';
  const isOver = kind === POD_COPY && world.stepper.clockOf(host).wallUs >= endOf(policy.document);
  return isOver ? 'a copy when the retention is over' : null;
}
