/**
 * The members of each cluster: the people who chat, run agents and own pods. With `sharedAccounts`, one member has
 * several of these roles, and so one key, one account and one bill for all of them.
 */
import type { Peer } from '../../core/kernel/peers.ts';
import type { AccountOrder } from '../scenario/orders/resolved-orders.ts';
import type { World } from '../world/world.ts';
import { NUMBER_OFFSETS } from './base/request-numbers.ts';

type Role = 'agents' | 'pods';

export class Members {
  private readonly world: World;
  private readonly byCluster: Peer[][] = [];
  /** The number of each cluster's members that have the role. */
  private readonly counts: Readonly<Record<Role, number[]>> = { agents: [], pods: [] };

  constructor(world: World) {
    this.world = world;
  }

  /** Lists a cluster's members in the order in which orders number them. The probes of the recovery phase are not members. */
  in(cluster: number): Peer[] {
    return (this.byCluster[cluster] ??= this.world.users.in(cluster).filter((one) => !this.isProbe(one)));
  }

  /** Returns true for a user whom the recovery phase has added. */
  isProbe(user: Peer): boolean {
    const { scenario, users } = this.world;
    return scenario.calm?.settled?.probes.includes(users.workloadOf(user)!) === true;
  }

  /** Returns the next member to take a role. That is a new person with this name, unless an existing account is shared. */
  enlist(role: Role, cluster: number, name: string): Peer {
    const members = this.in(cluster);
    const count = this.counts[role][cluster] ?? 0;
    this.counts[role][cluster] = count + 1;
    const position = this.world.scenario.hasSharedAccounts === true ? count : members.length;
    return (members[position] ??= this.world.addPeer(name));
  }

  /** Returns the offset of the request numbers in a role. */
  offsetOf(role: Role): number {
    return this.world.scenario.hasSharedAccounts === true ? NUMBER_OFFSETS[role] : 0;
  }

  /** Returns the orders that name a member's account, in time order. */
  ordersFor(person: Peer, cluster: number): AccountOrder[] {
    const { orders = [], clusters } = this.world.scenario;
    return orders.filter(
      (order): order is AccountOrder =>
        order.kind === 'changeAccount' &&
        order.cluster === clusters[cluster].name &&
        this.in(cluster)[order.member - 1] === person,
    );
  }

  /** Makes a member chat, use each of its pods and start an agent, as far as it has these roles. */
  tryEverything(person: Peer, podAction: 'read' | 'write'): void {
    const { users, podOwners, owners, scenario, nowUs } = this.world;
    if (nowUs >= scenario.durationUs) return;
    users.tryAgain(person);
    podOwners.tryAgain(person, podAction);
    owners.tryAgain(person);
  }
}
