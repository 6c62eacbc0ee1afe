import type { Envelope } from '../../../core/kernel/envelope.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import type { ArmedFault } from '../../faults/fault-handler.ts';
import type { Machine } from '../../world/machine.ts';
import type { LinkFault } from '../../scenario/faults/resolved-link-faults.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';
import { TopologyPartitions } from './topology-partitions.ts';

/** One side of a partition: clusters and single nodes, by index. */
interface Side {
  readonly clusters: ReadonlySet<number>;
  readonly nodes: ReadonlySet<number>;
}

type CutFault = LinkFault & { readonly kind: 'cut' };

/** A partition of the scenario, with the event ranges (`turns`) in which it was seen to be active. */
interface Watched {
  readonly armed: ArmedFault<CutFault>;
  /** The blocked directions. */
  readonly ways: readonly { readonly from: Side; readonly to: Side }[];
  /** The last event in which the partition was seen to be active, or -1. */
  lastEvent: number;
  readonly turns: { readonly fired: number; readonly first: number; last: number }[];
}

/** Number of active periods remembered per partition. No message is in flight for longer. */
const MAX_TURNS = 64;

const ON_LINKS = KINDS.flatMap((entry) =>
  entry !== undefined && entry.type !== 'DEVICE' ? [entry.kind] : [],
);

/** Checks the simulated network itself: a message sent during a partition never arrives. */
export class PartitionsCheck extends InternalCheck {
  readonly name = 'partitions-respected';
  readonly holds = ALWAYS;
  readonly promise = 'no message that was sent across a network partition is delivered';
  readonly watches = {
    handled: ON_LINKS,
    ticks: true as const,
  };
  private cuts: Watched[] | null = null;
  private topology: TopologyPartitions | null = null;
  private arrivals = 0;

  override onHandled(world: World, envelope: Handled<PartitionsCheck>, cause: number): void {
    // A piece from an accelerator crosses no link.
    if (envelope.from < 0) return;
    this.cuts ??= cutsOf(world);
    for (const cut of this.cuts)
      if (cut.armed.isOn || cause <= cut.lastEvent) this.check(world, cut, envelope, cause);
    this.topology ??= new TopologyPartitions(world);
    if (this.topology.cuts.length > 0) this.checkRoute(world, this.topology, envelope, cause);
  }

  private checkRoute(
    world: World,
    topology: TopologyPartitions,
    { kind, from, to }: Envelope,
    cause: number,
  ): void {
    const sender = world.machines.at(from);
    const receiver = world.machines.at(to);
    if (sender === undefined || receiver === undefined) return;
    if (topology.wasPartitioned(world, sender.region, receiver.region, cause))
      this.violate(
        world,
        `${KINDS[kind]!.name} from ${sender.spec.name} reached ${receiver.spec.name} while no path connected their sites`,
      );
  }

  private check(world: World, cut: Watched, { kind, from, to }: Envelope, cause: number): void {
    const { machines } = world;
    if (from >= machines.length || to >= machines.length || from === to) return;
    look(cut, world.events);
    // A message sent after the partition was last seen active is not affected.
    if (cause > cut.lastEvent || !isMeant(cut.armed.fault, kind)) return;
    if (!cut.ways.some((way) => isOn(way.from, machines[from]) && isOn(way.to, machines[to]))) return;
    this.arrivals++;
    // The partition was active before and after the send, with no end in between.
    if (cut.turns.some(({ first, last }) => first <= cause && cause <= last))
      this.violate(
        world,
        `${KINDS[kind]!.name} from ${machines[from].spec.name} to ${machines[to].spec.name} ` +
          `came through “${cut.armed.label}”`,
      );
  }

  /** Every message that a partition blocked counts as a check. */
  override onTick(world: World): void {
    this.cuts ??= cutsOf(world);
    this.checked = this.cuts.reduce((sum, { armed }) => sum + armed.affected, this.arrivals);
    for (const { affected } of this.topology?.cuts ?? []) this.checked += affected;
  }
}

function look(cut: Watched, event: number): void {
  const { armed, turns } = cut;
  if (!armed.isOn) return;
  cut.lastEvent = event;
  const last = turns.at(-1);
  if (last !== undefined && last.fired === armed.fired) last.last = event;
  else {
    turns.push({ fired: armed.fired, first: event, last: event });
    if (turns.length > MAX_TURNS) turns.shift();
  }
}

function isMeant({ only }: CutFault, kind: number): boolean {
  if (only === undefined) return true;
  return only.includes(KINDS[kind]!.name) || only.includes(KINDS[kind]!.type);
}

function isOn({ clusters, nodes }: Side, { cluster, index }: Machine): boolean {
  return clusters.has(cluster) || nodes.has(index);
}

function cutsOf(world: World): Watched[] {
  const clusters = new Map(world.scenario.clusters.map(({ name }, i) => [name, i]));
  const nodes = new Map(world.machines.map(({ spec, index }) => [spec.name, index]));
  const sideOf = (names: readonly string[]): Side => ({
    clusters: new Set(names.flatMap((name) => clusters.get(name) ?? [])),
    nodes: new Set(names.flatMap((name) => nodes.get(name) ?? [])),
  });
  return world.faults.counts
    .filter(({ kind }) => kind === 'cut')
    .map((armed) => {
      const cut = armed as ArmedFault<CutFault>;
      const { fault } = cut;
      const ways = [fault, ...(fault.more ?? [])].flatMap((sides) => {
        const from = sideOf(sides.from);
        const to = sideOf(sides.to);
        return fault.bothWays
          ? [
              { from, to },
              { from: to, to: from },
            ]
          : [{ from, to }];
      });
      return { armed: cut, ways, lastEvent: -1, turns: [] };
    });
}
