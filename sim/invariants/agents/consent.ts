import type { Envelope } from '../../../core/kernel/envelope.ts';
import { INFER, type Infer } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';

/** R4-6, R6.2-4: nothing is done on somebody's account that they have not understood and authorised. */
export class AgentsConsented extends Invariant {
  readonly name = 'agents-consented';
  override readonly subject = 'agents';
  readonly promise = 'no step of an agent is run to which its owner has not consented';
  readonly watches = { sent: [INFER] };

  override onSent(world: World, envelope: Envelope): void {
    const { spec, adversary } = world.machines[envelope.from];
    if (adversary !== null) return;
    for (const asked of this.lineage.requestsOf((envelope.body as Infer).prompt.hash)) {
      if (!('agent' in asked)) continue;
      this.checked++;
      // The owner knows what it has signed, whatever the plan says that reached the node.
      if (!world.owners.agents[asked.agent].isConsented)
        this.violate(world, `${labelOf(asked)}: ${spec.name} runs a step to which nobody has consented`);
    }
  }
}
