import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';

/** The bounds that a `swarm` section names. An absent bound restricts nothing. */
export type Bounds = Partial<Omit<ResolvedSwarm, 'named' | 'generated'>>;

/** Faults and orders that depend on each other, such as a drain and the restart that ends it. */
export interface Episode {
  readonly faults?: readonly ResolvedFault[];
  readonly orders?: readonly ResolvedOrder[];
}

export function namedBounds({ swarm }: ResolvedScenario): Bounds {
  if (swarm?.named === undefined) return swarm ?? {};
  return Object.fromEntries(swarm.named.map((key) => [key, swarm[key]]));
}

/** Returns the scenario without its `swarm` section and without everything that loading generated from it. */
export function withoutSwarm({ swarm, ...scenario }: ResolvedScenario): ResolvedScenario {
  if (swarm?.generated === undefined) return scenario;
  const { generated } = swarm;
  const scripted = <T>(items: readonly T[] = [], indexes: readonly number[]): T[] =>
    items.filter((_, i) => !indexes.includes(i));
  const { faults, malice: adversaries, orders } = scenario;
  return {
    ...scenario,
    faults: scripted(faults, generated.faults),
    malice: scripted(adversaries, generated.malice),
    orders: scripted(orders, generated.orders),
  };
}

/** Collects the episodes that fit within the bounds. An episode is kept or dropped as a whole. */
export class BoundedSchedule {
  readonly faults: ResolvedFault[] = [];
  readonly orders: ResolvedOrder[] = [];
  private readonly bounds: Bounds;

  constructor(bounds: Bounds) {
    this.bounds = bounds;
  }

  /** Returns true if the episode was kept. */
  add({ faults = [], orders = [] }: Episode): boolean {
    const {
      kinds,
      most = Infinity,
      fromUs = 0,
      untilUs = Infinity,
      orders: mostOrders = Infinity,
    } = this.bounds;
    const isAllowed = (fault: ResolvedFault): boolean =>
      (kinds?.includes(fault.kind) ?? true) &&
      fault.atUs >= fromUs &&
      ('untilUs' in fault ? (fault.untilUs ?? Infinity) : fault.atUs) <= untilUs;
    const hasRoom =
      this.faults.length + faults.length <= most && this.orders.length + orders.length <= mostOrders;
    if (!hasRoom || !faults.every(isAllowed)) return false;
    this.faults.push(...faults);
    this.orders.push(...orders);
    return true;
  }
}
