import { DEAD, LEFT } from '../../core/membership/member.ts';
import { ownPeerOf, worldPeerOf } from '../invariants/support/node-conditions.ts';
import type { MemberChange, MembershipView } from '../record/frame.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { arePeered } from './reachable-clusters.ts';

/** Nodes first seen before this time are founding members and produce no `joined` event. */
const FOUNDING_US = 10_000_000;

/** For each node, the number of members that consider it suspect, dead or departed. */
interface Votes {
  readonly suspect: Float64Array;
  readonly dead: Float64Array;
  readonly left: Float64Array;
}

/** Tracks each cluster's majority view of its members, counting only running nodes. */
export class MembershipViews {
  private readonly news = new MembershipChanges();
  /** Nodes that have at some time been known to a majority of their cluster. */
  private readonly known = new Set<number>();

  /** Returns the nodes that are not considered alive, and the changes since the previous call. */
  take(world: World): { regards: [number, MembershipView][]; changes: MemberChange[] } {
    const viewers = world.machines.filter(
      ({ isUp, pauses, node }) => isUp && pauses === 0 && node.membership !== null,
    );
    const counts = new Float64Array(world.scenario.clusters.length);
    for (const { cluster } of viewers) counts[cluster]++;
    const others = ({ cluster, isUp, pauses, node }: Machine): number =>
      counts[cluster] - (isUp && pauses === 0 && node.membership !== null ? 1 : 0);
    const votes = countVotes(world, viewers);
    const now = new Map<number, MembershipView>();
    for (const machine of world.machines) {
      const { suspect, dead, left } = votes;
      const of = machine.index;
      const view = membershipViewOf(suspect[of], dead[of], left[of], others(machine) / 2);
      if (view !== null) now.set(machine.index, view);
    }
    const changes = [...this.arrivals(world, viewers, others), ...this.news.take(now, world.nowUs)];
    return { regards: [...now], changes };
  }

  private arrivals(
    world: World,
    viewers: readonly Machine[],
    others: (machine: Machine) => number,
  ): MemberChange[] {
    const changes: MemberChange[] = [];
    for (const machine of world.machines) {
      const { index, cluster } = machine;
      if (this.known.has(index)) continue;
      const knowing = viewers.filter(
        (by) => by.cluster === cluster && by !== machine && knows(world, by, index),
      );
      if (knowing.length <= others(machine) / 2) continue;
      this.known.add(index);
      if (world.nowUs > FOUNDING_US) changes.push({ timeUs: world.nowUs, node: index, what: 'joined' });
    }
    return changes;
  }
}

export class MembershipChanges {
  private before: ReadonlyMap<number, MembershipView> = new Map();

  /** Returns the nodes that were declared dead, left or returned since the previous call. Suspicions are not reported. */
  take(now: ReadonlyMap<number, MembershipView>, timeUs: number): MemberChange[] {
    const changes: MemberChange[] = [];
    const add = (node: number, what: MemberChange['what']): void => {
      changes.push({ timeUs, node, what });
    };
    for (const [node, view] of now) {
      if (view !== 'suspect' && this.before.get(node) !== view) add(node, view);
    }
    for (const [node, view] of this.before) {
      const isBack = !now.has(node) || now.get(node) === 'suspect';
      if (view !== 'suspect' && isBack) add(node, 'back');
    }
    this.before = now;
    return changes;
  }
}

/** Returns the majority view from the vote counts, or null if the node is considered alive. */
export function membershipViewOf(
  suspect: number,
  dead: number,
  left: number,
  half: number,
): MembershipView | null {
  if (left > half) return 'left';
  if (dead > half) return 'dead';
  return suspect + dead > half ? 'suspect' : null;
}

/** Scans only each member's suspected and departed lists, so it stays fast in large clusters. */
function countVotes(world: World, viewers: readonly Machine[]): Votes {
  const votes = () => new Float64Array(world.machines.length);
  const suspect = votes();
  const dead = votes();
  const left = votes();
  for (const by of viewers) {
    const { suspicions, departed, table } = by.node.membership!;
    for (const { peer } of suspicions) suspect[worldPeerOf(world, by, peer)]++;
    for (const { peer } of departed) {
      const state = table.stateAt(table.find(peer));
      if (state === DEAD) dead[worldPeerOf(world, by, peer)]++;
      else if (state === LEFT) left[worldPeerOf(world, by, peer)]++;
    }
  }
  return { suspect, dead, left };
}

function knows(world: World, machine: Machine, index: number): boolean {
  return machine.node.membership!.table.find(ownPeerOf(world, machine, world.machines[index].peer)) >= 0;
}

/** Returns the ordered pairs of peered clusters in which the first has no bridge session with the second. */
export function findLostSessions(world: World): [number, number][] {
  const { scenario, machines, peerings, nowUs } = world;
  const received = new Set<string>();
  for (const { isUp, cluster, node } of machines) {
    if (!isUp || node.bridge === null) continue;
    for (const session of node.bridge.sessions.sessions)
      if (session.isUp) received.add(`${cluster} ${session.cluster}`);
  }
  const indexOf = new Map(scenario.clusters.map(({ name }, i) => [name, i]));
  return peerings.allInForce(nowUs).flatMap(({ between: [left, right] }) => {
    if (!arePeered(world, left, right)) return [];
    const a = indexOf.get(left)!;
    const b = indexOf.get(right)!;
    const silent: [number, number][] = [];
    if (!received.has(`${a} ${right}`)) silent.push([a, b]);
    if (!received.has(`${b} ${left}`)) silent.push([b, a]);
    return silent;
  });
}
