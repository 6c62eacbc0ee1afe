/** Subscribers who fetch their receipts while random faults act. The guarantee `bills-complete` judges what they get. */
import { RECEIPT } from '../../../core/economy/usage/metering.ts';
import { USES_PAGE, USES_QUERY, type UsesQuery } from '../../../core/economy/usage/queries.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { isStoredIn } from '../../invariants/economy/support/stored-uses.ts';
import { LostUses } from '../../invariants/fault-model/lost-uses.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';

const INTERVAL_US = SECOND_US;
/** Far above the numbers of a user's requests, so that a reply cannot be mistaken for the reply to one. */
const FIRST_READING_N = 2 ** 30;

/** One subscriber's attempt to fetch all receipts from one gateway. */
export interface BillReading {
  readonly user: Peer;
  readonly gateway: Machine;
  readonly askedUs: number;
  /** The receipts that the subscriber and the cluster held at `askedUs` and the gateway has not listed, with the times of their arrival. */
  readonly missing: Map<string, number>;
  /** True if any page was marked as possibly incomplete. */
  isMarked: boolean;
}

export class BillReaders implements Actor {
  /** The readings that have reached their last page. The guarantee removes them. */
  readonly finished: BillReading[] = [];
  private readonly world: World;
  private readonly receipts = new Map<Peer, Map<string, number>>();
  private readonly lostUses = new LostUses();
  /** Readings by the request number of their next page. */
  private readonly open = new Map<number, BillReading>();
  private nextN = FIRST_READING_N;
  private turn = 0;

  constructor(world: World) {
    this.world = world;
  }

  private get isActive(): boolean {
    const { calm, clusters } = this.world.scenario;
    return calm !== undefined && clusters.some(({ economy }) => economy !== undefined);
  }

  start(): void {
    if (this.isActive) this.plan();
  }

  /** The subscribers take turns, and each asks every gateway of its cluster. */
  act(): void {
    const { client, nowUs } = this.world;
    this.plan();
    if (this.receipts.size === 0) return;
    for (const held of this.receipts.values()) this.lostUses.sample(this.world, held.keys());
    const [user, held] = [...this.receipts][this.turn++ % this.receipts.size];
    const cluster = this.world.people(user).clusterOf(user);
    // A node that rejoins later may bring records back, but no gateway can list those now.
    const stored = [...held].filter(
      ([id]) => isStoredIn(this.world, cluster, id) && !this.lostUses.awaitsRepair(this.world, cluster, id),
    );
    for (let offset = 0; offset < client.countGateways(cluster); offset++) {
      const gateway = client.gatewayOf(user, cluster, offset);
      this.fetchPage({ user, gateway, askedUs: nowUs, missing: new Map(stored), isMarked: false }, null);
    }
  }

  /** Observes a message to a person. */
  hear({ kind, to, n, body }: Envelope): void {
    if (kind === RECEIPT && this.isActive) {
      const held = this.receipts.get(to) ?? new Map<string, number>();
      this.receipts.set(to, held.set(body.id, this.world.nowUs));
    }
    if (kind !== USES_PAGE) return;
    const reading = this.open.get(n);
    if (reading?.user !== to) return;
    this.open.delete(n);
    const { uses, next, isIncomplete } = body;
    for (const { id } of uses) reading.missing.delete(id);
    reading.isMarked ||= isIncomplete === true;
    if (next === null || reading.isMarked) this.finished.push(reading);
    else this.fetchPage(reading, next);
  }

  private plan(): void {
    const { world } = this;
    const atUs = world.nowUs + INTERVAL_US;
    if (atUs < world.scenario.durationUs)
      world.schedulePlan(this, atUs, world.operators.operatorOf(world.machines[0]), 0);
  }

  private fetchPage(reading: BillReading, after: UsesQuery['after']): void {
    const { gateway, user } = reading;
    const query: UsesQuery = { subscriber: user, after };
    this.open.set(this.nextN, reading);
    this.world.client.sendTo(gateway, user, USES_QUERY, this.nextN++, query);
  }
}
