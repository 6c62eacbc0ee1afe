import { ANSWER } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Handled } from '../support/invariant.ts';

export class AnswerProvenanceCheck extends Guarantee {
  readonly name = 'answers-derived';
  readonly holds = ALWAYS;
  readonly promise =
    'every answer was computed from the prompt of its own request, by the node that it names';
  readonly watches = { handled: [ANSWER] };

  override onHandled(world: World, envelope: Handled<AnswerProvenanceCheck>): void {
    const request = world.users.requestOf(envelope);
    // An adversary may send anything to other nodes. Only what reaches the user is checked.
    const isFromAdversary = world.machines[envelope.from].adversary !== null;
    if (request === null || (isFromAdversary && envelope.to < world.machines.length)) return;
    this.checked++;
    const { answer, servedBy } = envelope.body;
    const { hash } = answer;
    const { prompt } = request.want;
    if (hash === prompt.hash || !this.lineage.derivesFrom(hash, prompt.hash))
      this.violate(
        world,
        `${labelOf(request)}: the answer ${hash} was not computed from its prompt ${prompt.hash}`,
        request,
      );
    else if ((world.machines[servedBy]?.adversary ?? null) === null && !this.lineage.isMadeBy(hash, servedBy))
      this.violate(
        world,
        `${labelOf(request)}: the answer ${hash} names a node that did not compute it`,
        request,
      );
  }
}
