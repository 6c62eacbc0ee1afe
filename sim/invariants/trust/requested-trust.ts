import type { Envelope } from '../../../core/kernel/envelope.ts';
import { RUN, TESTIMONY } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { World } from '../../world/world.ts';
import { Guarantee, labelOf } from '../support/invariant.ts';
import { TrustUpperBound } from './trust-history.ts';

/** A node's trust level is the lower of its claimed and earned levels (R4-4, R8.1-2). */
export class RequestedTrustCheck extends Guarantee {
  readonly name = 'trust-honoured';
  readonly promise =
    'a prompt is sent for computing only to nodes with the trust level that its user asked for';
  readonly watches = { sent: [TESTIMONY], handled: [RUN] };
  private readonly standing = new TrustUpperBound();

  override onSent(world: World, envelope: Envelope): void {
    this.standing.onTestimony(world, envelope);
  }

  override onHandled(world: World, envelope: Envelope): void {
    const { prompt } = envelope.body as RequestSpec;
    const machine = world.machines[envelope.to];
    const { spec } = machine;
    if (world.machines[envelope.from].adversary !== null) return;
    for (const request of this.lineage.requestsOf(prompt.hash)) {
      this.checked++;
      const { minTrust } = request.want;
      const trust = this.standing.mostOf(world, machine);
      if (trust < minTrust)
        this.violate(
          world,
          `${labelOf(request)}: its prompt needs trust level ${minTrust} but reached ${spec.name} of level ${trust}`,
          request,
        );
    }
  }
}
