import { CHUNK, PEERING } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, isCovered, type Handled } from '../support/invariant.ts';
import { KnownPeerings } from '../federation/peering-history.ts';

/** Checks where model chunks go against the publisher's regions and the signed peerings (R7.2-1, R5.2-4). */
export class ModelResidencyCheck extends Guarantee {
  readonly name = 'copies-allowed';
  readonly holds = ALWAYS;
  override readonly subject = 'releases';
  readonly promise =
    'model chunks reach only regions that the publisher allows, and cross a border only between bridges whose peering exports the model';
  readonly watches = { handled: [CHUNK, PEERING] };
  private readonly known = new KnownPeerings();

  override onHandled(world: World, envelope: Handled<ModelResidencyCheck>): void {
    const { from, to, kind, body } = envelope;
    if (kind === PEERING) {
      this.known.onHandled(world, envelope);
      return;
    }
    const holder = world.machines[from];
    const taker = world.machines[to];
    const published = world.library?.find(body.id);
    if (holder === undefined || taker === undefined || published === undefined) return;
    // Nothing is guaranteed about what an adversary sends or requests.
    if (holder.adversary !== null || taker.adversary !== null) return;
    this.checked++;
    const { model, entry } = published;
    const way = `${model} came from ${holder.spec.name} to ${taker.spec.name}`;
    if (!isCovered(taker.spec.region, entry.regions))
      this.violate(world, `${way} but is not allowed in ${taker.spec.region}`);
    if (holder.cluster === taker.cluster) return;
    if (!holder.spec.types.includes('bridge') || !taker.spec.types.includes('bridge'))
      this.violate(world, `${way} across a border, which only bridges may cross`);
    else if (!this.known.isExported(world, holder, taker.spec.cluster, model))
      this.violate(world, `${way}, but no peering in force exports it`);
  }
}
