import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Rulings } from '../../../core/rulings/state.ts';
import { CROSS, POD_COPY, POD_KEY_COPY, POD_WRITE, RUN, type Cross } from '../../../core/schema/kinds.ts';
import type { PodCopied } from '../../../core/schema/pod-records.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { World } from '../../world/world.ts';
import { Guarantee, trustFor } from '../support/invariant.ts';
import { COMMUNITY, PEER, VERIFIED } from '../support/constants.ts';

/** A node that has learned of a demotion enforces it, whatever the demoted node and the index nodes say (R8.1-5). */
export class DemotionCheck extends Guarantee {
  readonly name = 'demotion-honoured';
  readonly promise =
    'a node that knows of a demotion sends the demoted node no prompt, pod or key beyond its new level';
  readonly watches = { sent: [RUN, CROSS, POD_WRITE, POD_COPY, POD_KEY_COPY] };

  override onSent(world: World, envelope: Envelope): void {
    const [sender, receiver] = [world.machines.at(envelope.from), world.machines.at(envelope.to)];
    if (sender === undefined || receiver === undefined || sender.adversary !== null) return;
    // An agent's host sends each step to itself, which discloses nothing. Its queue then checks the trust level.
    if (sender === receiver) return;
    const { features, pure } = sender.node;
    const known = (features['rulings'] as Rulings | null)?.rulings;
    const rulings = known?.get(pure.peerOf(world.identities.idOf(envelope.to)));
    if (rulings === undefined) return;
    this.checked++;
    const [{ ceiling }] = rulings.toSorted(
      (left, right) => right.wallUs - left.wallUs || left.ceiling - right.ceiling,
    );
    const needed = levelFor(envelope);
    if (ceiling < needed)
      this.violate(
        world,
        `${sender.spec.name} sends data that needs trust level ${needed} to ${receiver.spec.name}, which it knows to be limited to ${ceiling}`,
      );
  }
}

function levelFor({ kind, body }: Envelope): number {
  if (kind === RUN) return trustFor(body as RequestSpec);
  if (kind === CROSS) return (body as Cross).want.minTrust >= PEER ? COMMUNITY : 1;
  if (kind === POD_COPY && (body as PodCopied).policy.terms.policy.encryptionRequired) return PEER;
  return kind === POD_WRITE ? VERIFIED : COMMUNITY;
}
