import { FIND_HOLDERS } from '../../../core/schema/kinds.ts';
import type { ModelCatalogue } from '../../base/model-catalogue.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, isCovered, type Handled } from '../support/invariant.ts';

/** Checks that nodes never remove the last copy in a region that must keep one (R7.2-1). Lost or corrupt disks are exempt. */
export class LastCopyCheck extends Guarantee {
  readonly name = 'last-copy-kept';
  readonly holds = ALWAYS;
  override readonly subject = 'releases';
  readonly promise = 'a region that is promised a copy of a model never removes its last one';
  readonly watches = { handled: [FIND_HOLDERS], ticks: true } as const;
  /** By model and region: the nodes with a complete copy at the last tick, and their disk loss counts. */
  private readonly holders = new Map<string, ReadonlyMap<number, number>>();
  /** The versions that a bridge was asked to fetch for other nodes, by node and id. */
  private readonly relayed = new Set<string>();

  override onHandled(_: World, { to, body }: Handled<LastCopyCheck>): void {
    const { id, isToPass } = body;
    if (isToPass) this.relayed.add(`${to} ${id}`);
  }

  override onTick(world: World): void {
    const { library, scenario } = world;
    if (library === null) return;
    for (const { name, moves } of scenario.models)
      for (const region of moves?.keptIn ?? [])
        this.check(world, library, name, region, moves!.versions.length);
  }

  private check(
    world: World,
    library: ModelCatalogue,
    model: string,
    region: string,
    versions: number,
  ): void {
    const key = `${model} ${region}`;
    const before = this.holders.get(key) ?? new Map<number, number>();
    const now = new Map<number, number>();
    let isThere = false;
    for (const machine of world.own) {
      if (!isCovered(machine.spec.region, [region])) continue;
      for (let version = 1; version <= versions; version++) {
        const published = library.versionOf(model, version);
        if (world.rollouts.withdrawn.has(published.id) || !isWholeOn(machine, published)) continue;
        isThere = true;
        // A bridge's cached copy expires regardless of other copies.
        const isCached =
          machine.spec.types.includes('bridge') &&
          (this.relayed.has(`${machine.index} ${published.id}`) ||
            (machine.startCount > 1 && machine.spec.compute === null));
        if (!isCached) now.set(machine.index, machine.diskLosses);
      }
    }
    this.holders.set(key, now);
    const removed = [...before].filter(([index, losses]) => world.machines[index].diskLosses === losses);
    if (before.size > 0) this.checked++;
    if (isThere || removed.length === 0) return;
    const isWithdrawn = [...world.rollouts.withdrawn.keys()].some((id) => library.find(id)?.model === model);
    const isRotten = removed.some(([index]) => hasLostPart(world.machines[index]));
    // A node that claims to be in another region keeps no copy for its true region.
    const isAdversary = removed.some(
      ([index]) => world.machines[index].node.given.manifest.region !== world.machines[index].spec.region,
    );
    if (isWithdrawn || isRotten || isAdversary) return;
    const names = removed.map(([index]) => world.machines[index].spec.name).join(', ');
    this.violate(world, `${region} is promised a copy of ${model}, but the last one is gone from ${names}`);
  }
}

export function isWholeOn(
  { disk }: Machine,
  { id, pages }: { id: string; pages: readonly unknown[] },
): boolean {
  return pages.every((_, page) => {
    const held = disk.records.get(`model/held/${id}/${page}`)?.model?.held;
    return held !== undefined && held !== null && held.chunks.length === held.hashes.hashes.length;
  });
}
