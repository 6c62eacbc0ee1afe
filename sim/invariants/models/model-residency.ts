import type { Envelope } from '../../../core/kernel/envelope.ts';
import { CHUNK, PEERING } from '../../../core/schema/kinds.ts';
import type { ChunkBrought } from '../../../core/schema/model-bodies.ts';
import type { World } from '../../world/world.ts';
import { Invariant, isCovered } from '../invariant.ts';
import { KnownPeerings } from '../federation/peering-history.ts';

/** R7.2-1, R5.2-4: what the publisher allows and operators have signed is the truth, whatever nodes believe. */
export class CopiesAllowed extends Invariant {
  readonly name = 'copies-allowed';
  readonly tier = 'guarantee';
  override readonly subject = 'releases';
  readonly promise =
    'chunks of a model come only where its publisher lets copies be, and over a border only between bridges, where a peering exports it';
  readonly watches = { handled: [CHUNK, PEERING] };
  private readonly known = new KnownPeerings();

  override onHandled(world: World, envelope: Envelope): void {
    const { from, to, kind, body } = envelope;
    if (kind === PEERING) {
      this.known.onHandled(world, envelope);
      return;
    }
    const [holder, taker] = [world.machines[from], world.machines[to]];
    const published = world.library?.find((body as ChunkBrought).id);
    if (holder === undefined || taker === undefined || published === undefined) return;
    // What an adversary hands out, or says that it takes, nobody can promise.
    if (holder.adversary !== null || taker.adversary !== null) return;
    this.checked++;
    const { model, entry } = published;
    const way = `${model} came from ${holder.spec.name} to ${taker.spec.name}`;
    if (!isCovered(taker.spec.region, entry.regions))
      this.violate(world, `${way}, and may not be in ${taker.spec.region}`);
    if (holder.cluster === taker.cluster) return;
    if (!holder.spec.types.includes('bridge') || !taker.spec.types.includes('bridge'))
      this.violate(world, `${way}, over a border, and only bridges speak there`);
    else if (!this.known.isExported(world, holder, taker.spec.cluster, model))
      this.violate(world, `${way}, and no peering in force exports it`);
  }
}
