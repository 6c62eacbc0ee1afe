import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Subscription, Tariff } from './documents.ts';
import type { Ledger } from './state.ts';
import { collectRecords, subscriptionAt, type Records } from './records.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { findTariff } from '../billing/tariffs.ts';

const NO_RECORDS: Records = {
  ...{ tariffs: [], subscriptions: new Map(), payments: [], spendings: [], uses: new Map() },
};

/** Returns the ledger records known to this node. Usage records are excluded; the `usage` feature holds them. */
export function recordsOf({ features, config, pure }: Pick<Node, 'features' | 'config' | 'pure'>): Records {
  const ledger = features['ledger'] as Ledger | null;
  if (ledger === null) return NO_RECORDS;
  const decided = config.decided?.tariffs ?? null;
  if (ledger.records === null || ledger.records.decided !== decided)
    ledger.records = { decided, records: collectRecords(pure, ledger.documents.values(), [], decided) };
  return ledger.records.records;
}

/** Returns true if the peer may read other people's records. Only the operators in office may. */
export function isOperator({ config }: Pick<Node, 'config'>, peer: Peer): boolean {
  return isOperatorInOffice(config, peer);
}

/** Returns the current tariff, or null if the cluster does not charge. */
export function tariffAt(node: Node, wallUs: number): Tariff | null {
  return findTariff(recordsOf(node).tariffs, wallUs);
}

/** Returns the current subscription, or null if the peer has no account. */
export function subscriptionOf(node: Node, subscriber: Peer, wallUs: number): Subscription | null {
  return subscriptionAt(recordsOf(node), subscriber, wallUs);
}
