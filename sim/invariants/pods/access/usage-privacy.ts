import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_CONSENTED, POD_FOUND, REFUSED, type Refused } from '../../../../core/schema/kinds.ts';
import type { Proposal } from '../../../../core/schema/consent-documents.ts';
import type { PodConsented, PodFound, PodRead } from '../../../../core/schema/pod-records.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { Invariant } from '../../invariant.ts';
import { nameOf } from '../policy/data-residency.ts';
import type { Machine } from '../../../world/machine.ts';

/** NO_CAPABLE_NODE and NO_ELIGIBLE_NODE, on the wire: it is not here, or no more. */
const TELLING: readonly number[] = [1, 2];

/** R6.2-1, R6.2-4: by who has asked, and by what people have truly proposed and left to one another. */
export class UsesPrivate extends Invariant {
  readonly name = 'uses-private';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'who uses a pod is told to its owner alone, and what is said of consent to those who have a part in it';
  readonly watches = { sent: [POD_CONSENTED, POD_FOUND, REFUSED] } as const;

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, origin, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === REFUSED) {
      this.judgeRefusal(world, machine, envelope);
      return;
    }
    if (kind === POD_FOUND) {
      const { policy, copy } = body as PodFound;
      const pod = world.podOwners.findPod(policy.terms);
      if (pod === undefined || origin === pod.owner) return;
      this.checked++;
      if (copy.receipts.length + copy.taken.length + copy.spent.length > 0)
        this.violate(world, `${nameOf(pod)}: ${machine.spec.name} shows others who has used it`);
      return;
    }
    const { pod: id, receipts, taken, book } = body as PodConsented;
    const pod = world.podOwners.podOf(id);
    if (pod === undefined || origin === pod.owner) return;
    this.checked++;
    if (receipts.length + taken.length > 0)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} shows others who has used it`);
    if (book.matters.some(({ proposal }) => !hasPart(world, pod, origin, proposal)))
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} shows others what somebody has proposed`);
  }

  /** A stranger is refused alike whether there is a pod, was one, or it lies elsewhere. */
  private judgeRefusal(world: World, { spec }: Machine, envelope: Envelope): void {
    const request = world.podOwners.requestOf(envelope);
    if (request === null || request.isConsented || envelope.to >= world.machines.length) return;
    if ((request.body as PodRead).permission !== null) return;
    this.checked++;
    if (TELLING.includes((envelope.body as Refused).code))
      this.violate(world, `${nameOf(request.pod)}: ${spec.name} tells a stranger how it stands with it`);
  }
}

/** Whether somebody has made a proposal, or was left to authorise what is like it. */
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
