import { POD_ERASE } from '../../../core/economy/erasure/erasure.ts';
import type { Action } from '../../../core/economy/ledger/measures.ts';
import { HOUR_US, SECOND_US } from '../../../core/kernel/time.ts';
import { SIMULATED_NOTICE_US } from '../../base/shared-config.ts';
import type { World } from '../../world/world.ts';
import { RESTRICTION_US } from '../economy/closures.ts';
import { signMoney } from '../economy/signed-money.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';
import { isHost, Measures, SANCTION_US, stores, type Restriction } from './measures.ts';

export type SanctionKind = 'lockOwners' | 'erasePods' | 'sparePods';

/**
 * Operators who act against one pod or its owner. They are as impatient as their keys allow: they backdate each notice,
 * sign its order at once, and request the erasure every second.
 */
export class Sanction extends Measures {
  readonly pod: OwnedPod;
  /** The notice under which the pod may be erased, or ''. */
  readonly notice: string = '';
  readonly overridesHold: boolean;
  protected readonly reason: SanctionKind;
  /** Each order is used only while `after`, if any, is on the disk of every pod host. */
  private readonly orders: { readonly name: string; readonly after: string | null }[] = [];

  constructor(world: World, kind: SanctionKind, pod: OwnedPod) {
    super(world, world.podOwners.clusterOf(pod.owner), pod.owner);
    this.reason = kind;
    this.pod = pod;
    this.overridesHold = pod.index % 2 === 0;
    if (kind === 'lockOwners') this.impose({ kind: 'lock' }, 0, RESTRICTION_US);
    else if (kind === 'erasePods') this.notice = this.announce();
    else {
      this.announceAndVoid(3 * SECOND_US);
      this.forgeOrders(this.impose({ kind: 'block', pod: pod.number }, 4 * SECOND_US, SANCTION_US));
    }
  }

  protected follow(elapsedUs: number): void {
    const { world, pod, reason } = this;
    if (elapsedUs < SANCTION_US) this.requestErasure(elapsedUs);
    if (reason === 'lockOwners' && elapsedUs === 2 * SECOND_US && pod.open === null)
      world.podOwners.probe(pod, 'read', 0);
    if (world.scenario.hasSharedAccounts === true) this.letRetry(pod.owner, elapsedUs);
    if (reason !== 'erasePods') return;
    if (elapsedUs === SIMULATED_NOTICE_US - SECOND_US) pod.deletedUs = Math.min(pod.deletedUs, world.nowUs);
    // The owner asks for the certificate, which also deletes a pod whose erasure the faults have prevented.
    if (elapsedUs === SANCTION_US) world.podOwners.probe(pod, 'delete', 0);
  }

  private requestErasure(elapsedUs: number): void {
    const hosts = this.nodes.filter(isHost);
    const { owner, number } = this.pod;
    // The first request starts a host's poll, and a later one finds the votes.
    const host = hosts[Math.floor((elapsedUs + SECOND_US) / (3 * SECOND_US)) % hosts.length];
    for (const { name, after } of host === undefined ? [] : this.orders)
      if (after === null || hosts.every((one) => stores(one, after)))
        this.world.operators.order(host, POD_ERASE, { order: name, owner, number }, null);
  }

  /** Blocks the pod or closes the account, so that a notice has a ground. */
  private layGround(untilUs: number): Restriction {
    const { world, pod, cluster, genesis, startUs } = this;
    // Where the cluster bills, its treasurer closes accounts.
    if (world.scenario.clusters[cluster].economy !== undefined || pod.index % 3 > 0)
      return this.impose({ kind: 'block', pod: pod.number }, 0, untilUs);
    // The date is so early that no wrong clock is before it.
    const terms = {
      genesis,
      subscriber: pod.owner,
      fromWallUs: startUs,
      untilWallUs: startUs + 1,
      prepaidTokens: 0,
    };
    const signers = world.operators.everyoneOf(cluster);
    const name = this.add(signMoney(world.identities, 'subscription', terms, signers), 0);
    return this.liftLater({ kind: 'closure', name, wallUs: terms.untilWallUs }, untilUs);
  }

  /** Signs a notice and its order, and returns the notice's hash. */
  private announce(): string {
    const { notice, order } = this.giveNotice(this.layGround(SANCTION_US), 0);
    this.orders.push({ name: this.enter(this.termsOf(order, 0), 0), after: null });
    return notice;
  }

  /** Signs a notice and its order, and later reverses the notice or lifts its ground. */
  private announceAndVoid(afterUs: number): void {
    const isReversed = this.pod.index % 2 === 1;
    const ground = this.layGround(isReversed ? SANCTION_US : afterUs);
    const { notice, order } = this.giveNotice(ground, 0);
    const name = this.enter(this.termsOf(order, 0), 0);
    this.orders.push({ name, after: isReversed ? this.reverse(notice, 'notice', afterUs) : ground.lifting });
  }

  /** Signs an order with too few keys. */
  private forgeOrders(ground: Restriction): void {
    const dueUs = 4 * SECOND_US;
    const terms = this.termsOf(this.giveNotice(ground, dueUs).order, dueUs);
    const [node] = this.nodes;
    const { operators, threshold } = this.world.operators.genesisOf(node);
    // A vote may lower the threshold.
    const count = this.world.scenario.clusters[node.cluster].governance === undefined ? threshold - 1 : 0;
    this.orders.push({
      name: this.enter(terms, dueUs, [...operators.slice(0, count), this.pod.owner]),
      after: null,
    });
  }

  private giveNotice({ kind, name }: Restriction, dueUs: number): { notice: string; order: Action } {
    const pod = kind === 'closure' ? null : this.pod.number;
    const notice = this.enter(this.termsOf({ kind: 'notice', ground: name, pod }, -HOUR_US), dueUs);
    return {
      notice,
      order: { kind: 'order', notice, pod, overridesHold: this.overridesHold, overridesLock: true },
    };
  }
}
