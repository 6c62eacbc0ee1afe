import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, type Answer } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';

/** Nobody gets the answer to another’s question, nor one that no device has computed. */
export class AnswersDerived extends Invariant {
  readonly name = 'answers-derived';
  readonly tier = 'guarantee';
  readonly promise =
    'an answer is what a device of the node named computed from the prompt of that very request';
  readonly watches = { handled: [ANSWER] };

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    // On its way from an adversary it may be anything; what counts then is what the user gets.
    const isFromAdversary = world.machines[envelope.from].adversary !== null;
    if (request === null || (isFromAdversary && envelope.to < world.machines.length)) return;
    this.checked++;
    const { answer, servedBy } = envelope.body as Answer;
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
        `${labelOf(request)}: the answer ${hash} names another node than the one that computed it`,
        request,
      );
  }
}
