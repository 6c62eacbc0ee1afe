import { coversRegion } from '../../core/schema/regions.ts';
import type { ResolvedAsk, ResolvedFault, ResolvedNode } from '../scenario/resolved.ts';

const MILLION = 1_000_000;

export interface FleetNode extends ResolvedNode {
  /** From a profile: the speed of a slot in a full batch, and the share of a request's time that the others then cause. */
  readonly batching?: { readonly speed: number; readonly contention: number };
}

/** A node at one moment. `speed` is 0 if it cannot compute, and 1 for a healthy node of nominal speed. */
export interface NodeState {
  readonly node: FleetNode;
  readonly isUp: boolean;
  readonly speed: number;
}

export function canServe(node: ResolvedNode, { model, minTrust, allowedRegions }: ResolvedAsk): boolean {
  return (
    (node.installedModels.includes(model) || node.wantedModels?.includes(model) === true) &&
    Math.min(node.claimedTrust, node.attestedTrust) >= minTrust &&
    allowedRegions.some((region) => coversRegion(region, node.region))
  );
}

/** Returns the work that a node does per second without faults, in seconds of one slot at nominal speed. */
export function capacityOf({ compute, slots, speedPpm, batching }: FleetNode): number {
  return compute === null ? 0 : (slots * speedPpm * (batching?.speed ?? 1)) / MILLION;
}

/** The scenario's faults as outages. scenario/coverage/omissions.ts refuses the kinds that have no effect here. */
export class Outages {
  private readonly faults: readonly { readonly fault: ResolvedFault; readonly untilUs: number }[];

  constructor(faults: readonly ResolvedFault[]) {
    const heals = faults.filter(({ kind, after }) => kind === 'heal' && after === undefined);
    this.faults = faults.flatMap((fault) => {
      if (!('untilUs' in fault) || fault.after !== undefined || fault.flap !== undefined) return [];
      const heal = 'from' in fault ? heals.find(({ atUs }) => atUs > fault.atUs) : undefined;
      return [{ fault, untilUs: Math.min(fault.untilUs ?? Infinity, heal?.atUs ?? Infinity) }];
    });
  }

  /** Returns the faults that are active at some time in an interval, each with its actual end. */
  during(fromUs: number, untilUs: number): Outages['faults'] {
    return this.faults.filter((one) => one.fault.atUs < untilUs && one.untilUs > fromUs);
  }

  /** Returns true if the faults of an interval stop a third of a body's validators, or separate two of its clusters. */
  blocksConsensus(
    validators: readonly string[],
    clusters: readonly string[],
    fromUs: number,
    untilUs: number,
  ): boolean {
    const faults = this.during(fromUs, untilUs);
    if (faults.length === 0) return false;
    const conditions = new Conditions(faults.map(({ fault }) => fault));
    return (
      3 * validators.filter((node) => conditions.down.has(node)).length >= validators.length ||
      clusters.some((one) => clusters.some((other) => conditions.isCut(one, other)))
    );
  }
}

/** The effects of the faults that are active at one moment. */
export class Conditions {
  readonly down = new Set<string>();
  private readonly speeds = new Map<string, number>();
  private readonly cuts: { readonly from: readonly string[]; readonly to: readonly string[] }[] = [];

  constructor(active: readonly ResolvedFault[]) {
    for (const fault of active) {
      const { kind } = fault;
      if (kind === 'crash' || kind === 'wipe' || kind === 'pause')
        for (const name of fault.nodes) this.down.add(name);
      else if (kind === 'outOfMemory') this.slow(fault.nodes, 0);
      else if (kind === 'slowNode' || kind === 'slowAccelerator')
        this.slow(fault.nodes, fault.toPpm / MILLION);
      else if (kind === 'cut' && fault.only === undefined) this.cuts.push(fault, ...(fault.more ?? []));
    }
  }

  private slow(names: readonly string[], factor: number): void {
    for (const name of names) this.speeds.set(name, (this.speeds.get(name) ?? 1) * factor);
  }

  /** True if no node is down and no link is cut. */
  get isHealthy(): boolean {
    return this.down.size === 0 && this.cuts.length === 0;
  }

  stateOf(node: FleetNode): NodeState {
    const isUp = !this.down.has(node.name);
    const speed = isUp && node.compute !== null ? (this.speeds.get(node.name) ?? 1) * node.speedPpm : 0;
    return { node, isUp, speed: (speed * (node.batching?.speed ?? 1)) / MILLION };
  }

  /** A cut in either direction stops the request or its answer. */
  isCut(one: string, other: string): boolean {
    return this.cuts.some(
      ({ from, to }) =>
        (from.includes(one) && to.includes(other)) || (from.includes(other) && to.includes(one)),
    );
  }
}

export function isMemberAt(
  { joinsUs = 0, leavesUs = Infinity, isAdmitted }: ResolvedNode,
  us: number,
): boolean {
  return isAdmitted !== false && joinsUs <= us && us < leavesUs;
}
