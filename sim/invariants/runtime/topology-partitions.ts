import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { ResolvedTopology } from '../../scenario/data/resolved-data.ts';
import type { CutLink } from '../../scenario/faults/resolved-link-faults.ts';
import type { World } from '../../world/world.ts';

/** A range of events in which the same links were seen to be cut. */
interface Period {
  /** The number of times that any cut had switched on or off. */
  readonly switches: number;
  readonly first: number;
  last: number;
  /** Regions have the same value if a path connects them. */
  readonly partOfRegion: readonly number[];
}

/** Number of periods that are remembered. No message is in flight for longer. */
const MAX_PERIODS = 64;

/** Records when cut links partitioned a topology. It shares no code with the routing that it checks. */
export class TopologyPartitions {
  readonly cuts: readonly ArmedFault<CutLink>[];
  private readonly periods: Period[] = [];

  constructor({ faults }: World) {
    this.cuts = faults.counts.filter((armed): armed is ArmedFault<CutLink> => armed.kind === 'cutLink');
  }

  /** Returns true if no path connected two regions during the event `cause`. Call it for every delivered message. */
  wasPartitioned(world: World, from: number, to: number, cause: number): boolean {
    const switches = this.cuts.reduce((sum, { turnedUs }) => sum + turnedUs.length, 0);
    const latest = this.periods.at(-1);
    if (latest?.switches === switches) latest.last = world.events;
    else {
      const partOfRegion = this.findParts(world.scenario.topology!);
      this.periods.push({ switches, first: world.events, last: world.events, partOfRegion });
      if (this.periods.length > MAX_PERIODS) this.periods.shift();
    }
    const period = this.periods.findLast(({ first }) => first <= cause);
    return (
      period !== undefined && cause <= period.last && period.partOfRegion[from] !== period.partOfRegion[to]
    );
  }

  /** Uses union-find over the links that are intact. */
  private findParts({ sites, links, siteOfRegion }: ResolvedTopology): number[] {
    const cut = this.cuts.flatMap(({ isOn, fault }) => (isOn ? fault.links : []));
    const parent = sites.map((_, i) => i);
    const rootOf = (site: number): number =>
      parent[site] === site ? site : (parent[site] = rootOf(parent[site]));
    for (const {
      between: [a, b],
    } of links)
      if (!cut.some((ends) => ends.includes(sites[a].name) && ends.includes(sites[b].name)))
        parent[rootOf(a)] = rootOf(b);
    return siteOfRegion.map(rootOf);
  }
}
