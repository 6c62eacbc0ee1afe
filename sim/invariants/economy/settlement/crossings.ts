/** The ground truth about the accounts between clusters, taken from the network and the disks. */
import type {
  Account,
  Statement,
  StatementItem,
} from '../../../../core/economy/ledger/settlement-documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { StoredAccounts } from '../../../checks/stored-accounts.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';

/** An account between two clusters. */
export interface Trade {
  readonly account: Account;
  /** The names of the left and the right cluster. */
  readonly between: readonly string[];
  /** The bridges of both clusters. */
  readonly bridges: readonly Machine[];
  readonly disks: StoredAccounts;
  /** Keyed by `keyOfItem`. */
  readonly crossings: Map<string, Crossing>;
  /** The crossings that the consuming cluster has accepted at a price, in the order of delivery. */
  readonly delivered: Crossing[];
}

/** A request that one cluster has answered for another. */
export interface Crossing extends Pick<StatementItem, 'id' | 'isLeft'> {
  /** Its cost at each price that the caller named. There are several if the request was retried. */
  readonly costs: number[];
  /** The first bridge that passed the answer on to its own cluster, and when. Null if none has. */
  delivery: { readonly by: Machine; readonly atUs: number; readonly event: number } | null;
}

export interface StoredStatement extends Statement {
  readonly name: string;
  /** Null if the disk lacks some of them. Bridges delete the items of old statements. */
  readonly listed: readonly StatementItem[] | null;
}

export interface StoredAccount {
  /** The entries that the consuming cluster has recorded, by `keyOfItem`. */
  readonly entries: ReadonlySet<string>;
  /** Oldest first, up to the first that does not extend the chain. */
  readonly statements: readonly StoredStatement[];
}

/** Filled by `sim/checks/crossing-log.ts`, from the first request that leaves a cluster. */
export const trades = new WeakMap<World, readonly Trade[]>();
const NONE: readonly Trade[] = [];

export function tradesOf(world: World): readonly Trade[] {
  return trades.get(world) ?? NONE;
}

export function tradesBetween(world: World, one: string, other: string): Trade[] {
  return tradesOf(world).filter(
    ({ between }) => one !== other && between.includes(one) && between.includes(other),
  );
}

export function keyOfItem({ id, isLeft }: Pick<StatementItem, 'id' | 'isLeft'>): string {
  return `${isLeft ? 'left' : 'right'} ${id}`;
}

export function requestOf({ origin, originBoot, n }: Envelope): string {
  return `${origin} ${originBoot} ${n}`;
}

/** Returns the names of the serving and the consuming cluster. */
export function sidesOf({ between }: Trade, isLeft: boolean): readonly string[] {
  return isLeft ? between : between.toReversed();
}
