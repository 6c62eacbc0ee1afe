import { INFER } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Sent } from '../support/invariant.ts';

/** Checks that agents run only with their owners' consent (R4-6, R6.2-4). */
export class AgentConsentCheck extends Guarantee {
  readonly name = 'agents-consented';
  readonly holds = ALWAYS;
  override readonly subject = 'agents';
  readonly promise = 'no agent step runs without the owner’s consent';
  readonly watches = { sent: [INFER] };

  override onSent(world: World, envelope: Sent<AgentConsentCheck>): void {
    const { spec, adversary } = world.machines[envelope.from];
    if (adversary !== null) return;
    for (const asked of this.lineage.requestsOf(envelope.body.prompt.hash)) {
      if (!('agent' in asked)) continue;
      this.checked++;
      // Use the owner's own record of consent, because the plan that reached the node may have been altered.
      if (!world.owners.agents[asked.agent].isConsented)
        this.violate(world, `${labelOf(asked)}: ${spec.name} runs a step without the owner’s consent`);
    }
  }
}
