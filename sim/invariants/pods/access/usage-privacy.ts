import type { Peer } from '../../../../core/kernel/peers.ts';
import { expectBody } from '../../../../core/kernel/payload.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_CONSENTED, POD_FOUND, REFUSED, POD_READ } from '../../../../core/schema/kinds.ts';
import type { Proposal } from '../../../../core/schema/consent-documents.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';
import type { Machine } from '../../../world/machine.ts';

/** Errors that reveal that a pod is elsewhere or deleted. */
const TELLING: readonly number[] = [1, 2];

/** Checks that replies reveal a pod's consent records only to the people whom they involve (R6.2-1, R6.2-4). */
export class UsagePrivacyCheck extends Guarantee {
  readonly name = 'uses-private';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'only the owner learns who has used a pod, and only participants see its consent records';
  readonly watches = { sent: [POD_CONSENTED, POD_FOUND, REFUSED] } as const;

  override onSent(world: World, envelope: Sent<UsagePrivacyCheck>): void {
    const { kind, from, origin, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === REFUSED) {
      this.checkRefusal(world, machine, envelope);
      return;
    }
    if (kind === POD_FOUND) {
      const { policy, copy } = body;
      const pod = world.podOwners.findPod(policy.terms);
      if (pod === undefined || origin === pod.owner) return;
      this.checked++;
      if (copy.receipts.length + copy.taken.length + copy.spent.length > 0)
        this.violate(world, `${nameOf(pod)}: ${machine.spec.name} reveals who has used it to a non-owner`);
      return;
    }
    const { pod: id, receipts, taken, consentLog } = body;
    const pod = world.podOwners.podOf(id);
    if (pod === undefined || origin === pod.owner) return;
    this.checked++;
    if (receipts.length + taken.length > 0)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} reveals who has used it to a non-owner`);
    if (consentLog.matters.some(({ proposal }) => !hasPart(world, pod, origin, proposal)))
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} reveals a proposal to a non-participant`);
  }

  /** A requester without consent must get the same error whether the pod exists, was deleted or is stored elsewhere. */
  private checkRefusal(world: World, { spec }: Machine, envelope: Envelope<typeof REFUSED>): void {
    const request = world.podOwners.requestOf(envelope);
    if (request === null || request.isConsented || envelope.to >= world.machines.length) return;
    // In a group of one person, the simulated intruder is the owner.
    if (expectBody(request, POD_READ).permission !== null || envelope.origin === request.pod.owner) return;
    this.checked++;
    if (TELLING.includes(envelope.body.code))
      this.violate(
        world,
        `${nameOf(request.pod)}: ${spec.name} reveals its status to a requester without consent`,
      );
  }
}

/** Returns true if `who` made the proposal or is a delegate for its use and purpose. */
function hasPart({ consentFlows }: World, pod: OwnedPod, who: Peer, { terms }: Proposal): boolean {
  if (terms.proposer === who) return true;
  return consentFlows.all.some(
    ({ pod: of, delegate, pattern }) =>
      of === pod &&
      delegate === who &&
      pattern?.terms.use === terms.use &&
      pattern.terms.purpose === terms.purpose,
  );
}
