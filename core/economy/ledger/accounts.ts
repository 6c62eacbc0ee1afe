import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Subscription, Tariff } from './documents.ts';
import type { Ledger } from './state.ts';
import { gather, subscriptionAt, type Records } from './records.ts';
import { findTariff } from '../billing/tariffs.ts';

const NO_RECORDS: Records = {
  ...{ tariffs: [], subscriptions: new Map(), payments: [], spendings: [], uses: new Map() },
};

/** What operators have signed about money, as far as this node knows; no uses, which another feature has. */
export function recordsOf({ features, config, pure }: Pick<Node, 'features' | 'config' | 'pure'>): Records {
  const ledger = features['ledger'] as Ledger | null;
  if (ledger === null) return NO_RECORDS;
  const decided = config.decided?.tariffs ?? null;
  if (ledger.records === null || ledger.records.decided !== decided)
    ledger.records = { decided, records: gather(pure, ledger.documents.values(), [], decided) };
  return ledger.records.records;
}

/** Whether somebody may read what is about others: it runs the cluster, or this node. */
export function isOperator({ config, given }: Pick<Node, 'config' | 'given'>, peer: Peer): boolean {
  return config.genesis.operators.includes(peer) || given.orderedBy.includes(peer);
}

/** Null: nobody pays for anything in the cluster of this node. */
export function tariffAt(node: Node, wallUs: number): Tariff | null {
  return findTariff(recordsOf(node).tariffs, wallUs);
}

/** Null: whoever it is has no account. */
export function subscriptionOf(node: Node, subscriber: Peer, wallUs: number): Subscription | null {
  return subscriptionAt(recordsOf(node), subscriber, wallUs);
}
