import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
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
import { InternalCheck } from '../../support/invariant.ts';
import { isKnown, mayBePrimary } from '../support/replica-counts.ts';
import { copyOn, knowsWrite, isSeenBy } from '../support/record-order.ts';
import { allows, nameOf } from '../support/policies.ts';
import { endOf } from '../support/retention-period.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import { COMMUNITY, KEPT, PEER, SKEW_US, VERIFIED } from '../../support/constants.ts';

/** Checks each host against the policy that it knew at the time and true trust levels (R6.1-3, R6.1-5, R5.3-2, R8.1-2). */
export class PolicyEnforcementCheck extends InternalCheck {
  readonly name = 'pods-guarded';
  override readonly subject = 'pods';
  readonly promise =
    'pod data goes only to sufficiently trusted hosts, and a host rejects duplicate or expired writes, anything that its known policy forbids, and encryption that would leave plaintext';
  readonly watches = {
    handled: [kinds.POD_WRITE, kinds.POD_RULE, kinds.POD_DELETE, kinds.POD_COPY, kinds.POD_OFFER],
    sent: [kinds.POD_WRITE, kinds.POD_COPY, kinds.POD_KEY_COPY, kinds.POD_KEPT, kinds.STORE],
  } as const;
  /** A request in this event that the host must reject. Acceptance would show in its immediate disk writes or reply. */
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
      kind === kinds.POD_OFFER
        ? world.podOwners.podOf((body as PodOffer).pod)
        : world.podOwners.findPod(
            kind === kinds.POD_DELETE
              ? (body as PodDelete).deletion
              : (body as PodWrite | PodCopied).policy.terms,
          );
    if (pod === undefined) return;
    this.checked++;
    const known = host.node.pods.entries.get(pod.id)?.law.policy ?? null;
    const why =
      kind === kinds.POD_WRITE
        ? findWriteBar(world, host, pod, known, envelope)
        : findBar(world, host, pod, known, envelope);
    if (why !== null) this.barred = { event: world.events, pod, kind, why };
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    if (kind !== kinds.STORE && kind !== kinds.POD_KEPT) {
      if (from < world.machines.length && from !== to) this.checkWorth(world, envelope);
      return;
    }
    const { barred } = this;
    if (barred?.event !== world.events) return;
    const host = world.machines[from];
    if (isTaken(host, barred.pod, barred.kind, envelope))
      this.violate(world, `${nameOf(barred.pod)}: ${host.spec.name} accepts ${barred.why}`);
  }

  private checkWorth(world: World, { kind, from, to, body }: Envelope): void {
    const [sender, taker] = [world.machines[from], world.machines[to]];
    if (sender.adversary !== null || !isKnown(world, taker)) return;
    this.checked++;
    const { policy, copy } = body as PodCopied;
    const { encryptionRequired } = policy.terms.policy;
    const least =
      kind === kinds.POD_WRITE ? VERIFIED : kind === kinds.POD_COPY && encryptionRequired ? PEER : COMMUNITY;
    const isOpen =
      kind === kinds.POD_COPY &&
      encryptionRequired &&
      copy.versions.some(({ content }) => content.keyId === 0);
    const what = kind === kinds.POD_WRITE ? 'a write' : kind === kinds.POD_COPY ? 'a replica' : 'a key';
    if (isOpen)
      this.violate(
        world,
        `${sender.spec.name} sends ${taker.spec.name} plaintext of a pod that must be encrypted`,
      );
    if (trustOf(world, to) < least)
      this.violate(
        world,
        `${sender.spec.name} sends ${what} of a pod to ${taker.spec.name}, which is not trusted enough for it`,
      );
  }
}

/** Returns true if a message sent in the same step shows that the host accepted the request. */
function isTaken(host: Machine, pod: OwnedPod, asked: number, { kind, body }: Envelope): boolean {
  if (kind === kinds.POD_KEPT) return (body as PodKept).keeping === KEPT;
  const before = copyOn(host, pod.id);
  return (body as kinds.Store).writes.some(({ key, record }) => {
    if (asked === kinds.POD_DELETE) return (record?.podLaw?.deletion ?? null) !== null;
    if (asked === kinds.POD_RULE) return record?.podLaw?.policy?.terms.policy.encryptionRequired === true;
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
  if (wallUs >= notAfterWallUs + SKEW_US) return 'an expired write';
  if ((known?.terms.version ?? 0) > policy.terms.version)
    return 'a write under a policy that it knows is outdated';
  if (wallUs >= endOf(policy)) return 'a write after the retention period';
  if (isKnown(world, host) && !mayBePrimary(pod.policies[policy.terms.version - 1], host))
    return 'a write although it may not be the primary';
  const copy = host.platter.hasRotten ? null : copyOn(host, pod.id);
  const isIt = (one: { writer: number; writerBoot: number; n: number }): boolean =>
    one.n === n && one.writer === origin && one.writerBoot === originBoot;
  if (copy !== null && (copy.recent.some(isIt) || copy.versions.some(isIt))) return 'a write a second time';
  const { encryptionRequired, retention } = policy.terms.policy;
  const isLeftOpen =
    encryptionRequired && openOn(host, pod).some(({ dot }) => retention.legalHold || !isSeenBy(context, dot));
  return isLeftOpen ? 'an encrypting write that leaves plaintext versions behind' : null;
}

/** Returns the pod's plaintext versions on the host's disk, or none while a write is pending. */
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
  if (kind === kinds.POD_DELETE)
    return known.terms.policy.retention.legalHold ? 'a deletion under a legal hold' : null;
  if (kind === kinds.POD_RULE) {
    const { terms } = (body as PodWrite).policy;
    const isSealing = terms.policy.encryptionRequired && terms.version > known.terms.version;
    return isSealing && openOn(host, pod).length > 0
      ? 'a policy that requires encryption while it stores plaintext'
      : null;
  }
  const brought = kind === kinds.POD_COPY ? (body as PodCopied).policy.terms.version : 0;
  const policy = pod.policies[Math.max(known.terms.version, brought) - 1];
  if (!allows(policy, host.spec.region)) return 'a replica that it knows is forbidden in its region';
  const isOver = kind === kinds.POD_COPY && world.stepper.clockOf(host).wallUs >= endOf(policy.document);
  return isOver ? 'a replica after the retention period' : null;
}
