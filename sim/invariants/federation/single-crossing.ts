import { ANSWER, CROSS, FIND, RUN, WORKING } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Handled, type Sent } from '../support/invariant.ts';

/** Checks that a request crosses at most one border between clusters (R5.2-4). */
export class SingleCrossingCheck extends Guarantee {
  readonly name = 'one-crossing';
  readonly holds = ALWAYS;
  readonly promise =
    'a request crosses at most one border, from a bridge of the user’s home cluster to another bridge';
  readonly watches = { handled: [CROSS], sent: [ANSWER, FIND, RUN, WORKING] };
  /** The last event in which a bridge received a request that had already crossed another border. */
  private loopEvent = -1;

  override onHandled(world: World, envelope: Handled<SingleCrossingCheck>): void {
    if (envelope.body.path.length > 1) this.loopEvent = world.events;
    const request = world.users.requestOf(envelope);
    const from = world.machines[envelope.from];
    const to = world.machines[envelope.to];
    if (request === null || from === undefined || from.cluster === to.cluster || from.adversary !== null)
      return;
    this.checked++;
    const { path } = envelope.body;
    const way = `${labelOf(request)}: came from ${from.spec.name} to ${to.spec.name}`;
    if (from.cluster !== request.cluster) this.violate(world, `${way}, crossing a second border`);
    else if (path.length !== 1 || path[0] !== from.spec.cluster)
      this.violate(world, `${way} with the wrong path ${path.join(', ') || '(empty)'}`);
    else if (!from.spec.types.includes('bridge'))
      this.violate(world, `${way}, but the sender is not a bridge`);
  }

  override onSent(world: World, envelope: Sent<SingleCrossingCheck>): void {
    if (this.loopEvent !== world.events) return;
    const request = world.users.requestOf(envelope);
    const { spec, adversary } = world.machines[envelope.from];
    if (request !== null && adversary === null)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} accepts a request that has already crossed another border`,
      );
  }
}
