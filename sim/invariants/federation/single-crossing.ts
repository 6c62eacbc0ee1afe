import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, CROSS, FIND, RUN, WORKING, type Cross } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';

/** R5.2-4. */
export class OneCrossing extends Invariant {
  readonly name = 'one-crossing';
  readonly tier = 'guarantee';
  readonly promise =
    'a request crosses one border at most: out of the cluster of its user, from bridge to bridge';
  readonly watches = { handled: [CROSS], sent: [ANSWER, FIND, RUN, WORKING] };
  /** In which event a bridge was last brought what has crossed a border before. */
  private circledIn = -1;

  override onHandled(world: World, envelope: Envelope): void {
    if ((envelope.body as Cross).path.length > 1) this.circledIn = world.events;
    const request = world.users.requestOf(envelope);
    const [from, to] = [world.machines[envelope.from], world.machines[envelope.to]];
    if (request === null || from === undefined || from.cluster === to.cluster || from.adversary !== null)
      return;
    this.checked++;
    const { path } = envelope.body as Cross;
    const way = `${labelOf(request)}: came from ${from.spec.name} to ${to.spec.name}`;
    if (from.cluster !== request.cluster) this.violate(world, `${way}, a second border`);
    else if (path.length !== 1 || path[0] !== from.spec.cluster)
      this.violate(world, `${way} with the path ${path.join(', ') || 'of none'}`);
    else if (!from.spec.types.includes('bridge')) this.violate(world, `${way}, and that is no bridge`);
  }

  override onSent(world: World, envelope: Envelope): void {
    if (this.circledIn !== world.events) return;
    const request = world.users.requestOf(envelope);
    const { spec, adversary } = world.machines[envelope.from];
    if (request !== null && adversary === null)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} takes it, and it has crossed another border before`,
      );
  }
}
