import type { Envelope } from '../../../core/kernel/envelope.ts';
import { PEERING, RUN } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';
import { KnownPeerings } from './peering-history.ts';

/** R5.2-4: what operators have signed is the truth, whatever bridges believe. */
export class ExportsHonoured extends Invariant {
  readonly name = 'exports-honoured';
  readonly promise =
    'a request is computed in another cluster only for a model which a peering in force exports to the cluster of its user';
  readonly watches = { handled: [RUN, PEERING] };
  private readonly known = new KnownPeerings();

  override onHandled(world: World, envelope: Envelope): void {
    const { from, to, kind } = envelope;
    if (kind === PEERING) {
      this.known.onHandled(world, envelope);
      return;
    }
    const request = world.users.requestOf(envelope);
    const [asker, computer] = [world.machines[from], world.machines[to]];
    if (request === null || computer.cluster === request.cluster) return;
    // What an adversary asks of its own cluster, nobody can promise.
    if (asker === undefined || asker.adversary !== null || computer.adversary !== null) return;
    this.checked++;
    const { model } = envelope.body as RequestSpec;
    const home = world.scenario.clusters[request.cluster].name;
    if (!this.known.isExported(world, asker, home, model))
      this.violate(
        world,
        `${labelOf(request)}: of ${home}, computed by ${computer.spec.name}, and no peering in force exports the model to ${home}`,
        request,
      );
  }
}
