import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodMetadata } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { trustOf } from '../../trust/attested-trust.ts';
import { InternalCheck, type Sent } from '../../support/invariant.ts';
import { isKnown } from '../support/replica-counts.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { versionsIn } from '../support/envelopes.ts';
import { isEmptyChunk, trustToHold } from '../../support/pod-transfers.ts';
import { VERIFIED } from '../../support/constants.ts';

/** Checks where pod data goes against the hosts' true trust levels, and stored documents against their owners' (R8.1-2). */
export class PolicyEnforcementCheck extends InternalCheck {
  readonly name = 'pod-policy-enforcement';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'pod data goes only to sufficiently trusted hosts, and a host stores only policies, withdrawals and deletions that the owner has signed';
  readonly watches = {
    sent: [kinds.POD_WRITE, kinds.POD_COPY, kinds.POD_CHUNK, kinds.POD_KEY_COPY, kinds.STORE],
  } as const;

  override onSent(world: World, envelope: Sent<PolicyEnforcementCheck>): void {
    const { kind, from, body } = envelope;
    const sender = world.machines[from];
    if (sender?.adversary !== null) return;
    if (kind !== kinds.STORE) this.checkTrust(world, envelope);
    else
      for (const { record } of body.writes)
        if (record?.podLaw) this.checkSigned(world, sender, record.podLaw);
  }

  private checkSigned(
    world: World,
    host: Machine,
    { pod: id, policy, deletion, book: consentLog }: PodMetadata,
  ): void {
    const pod = world.podOwners.podOf(id);
    if (pod === undefined) return;
    this.checked++;
    const isSigned =
      (policy === null || pod.policies.some(({ document }) => document.signature === policy.signature)) &&
      (deletion === null || pod.deletedUs < Infinity) &&
      consentLog.withdrawals.every(
        ({ target, wallUs }) => target !== 'everything' || wallUs <= pod.revokedTo,
      );
    if (!isSigned)
      this.violate(world, `${nameOf(pod)}: ${host.spec.name} stores a document that the owner never signed`);
  }

  private checkTrust(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    const sender = world.machines[from];
    const taker = world.machines[to];
    if (!isKnown(world, taker) || isEmptyChunk(envelope)) return;
    this.checked++;
    const what = kind === kinds.POD_WRITE ? 'a write' : kind === kinds.POD_KEY_COPY ? 'a key' : 'a replica';
    if (isForbiddenPlaintext(sender, envelope))
      this.violate(
        world,
        `${sender.spec.name} sends ${taker.spec.name} plaintext of a pod that must be encrypted`,
      );
    if (trustOf(world, to) < (kind === kinds.POD_WRITE ? VERIFIED : trustToHold(envelope)))
      this.violate(
        world,
        `${sender.spec.name} sends ${what} of a pod to ${taker.spec.name}, which is not trusted enough for it`,
      );
  }
}

function isForbiddenPlaintext({ node }: Machine, { kind, body }: Envelope): boolean {
  if (kind === kinds.POD_CHUNK) {
    const { pod, chunk } = body;
    const policy = node.pods!.entries.get(pod)?.law.policy;
    return chunk!.keyId === 0 && policy?.terms.policy.encryptionRequired === true;
  }
  return (
    kind === kinds.POD_COPY &&
    body.policy.terms.policy.encryptionRequired &&
    versionsIn(body).some(({ content }) => content.keyId === 0)
  );
}
