import { PEERING, RUN } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Handled } from '../support/invariant.ts';
import { KnownPeerings } from './peering-history.ts';

/** Checks cross-cluster requests against the peerings that operators signed, regardless of what bridges believe (R5.2-4). */
export class ExportedModelsCheck extends Guarantee {
  readonly name = 'exports-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'another cluster computes a request only if a peering in force exports the model to the user’s home cluster';
  readonly watches = { handled: [RUN, PEERING] };
  private readonly known = new KnownPeerings();

  override onHandled(world: World, envelope: Handled<ExportedModelsCheck>): void {
    const { from, to, kind } = envelope;
    if (kind === PEERING) {
      this.known.onHandled(world, envelope);
      return;
    }
    const request = world.users.requestOf(envelope);
    const asker = world.machines[from];
    const computer = world.machines[to];
    if (request === null || computer.cluster === request.cluster) return;
    // Nothing is guaranteed about the requests that an adversary makes within its own cluster.
    if (asker === undefined || asker.adversary !== null || computer.adversary !== null) return;
    this.checked++;
    const { model } = envelope.body;
    const home = world.scenario.clusters[request.cluster].name;
    if (!this.known.isExported(world, asker, home, model))
      this.violate(
        world,
        `${labelOf(request)}: ${computer.spec.name} computed it for ${home}, but no peering in force exports the model to ${home}`,
        request,
      );
  }
}
