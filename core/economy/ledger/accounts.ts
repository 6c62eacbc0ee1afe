import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Subscription, Tariff } from './documents.ts';
import { buildCache, mergeBacklog, type RecordCache } from './record-cache.ts';
import { subscriptionAt, type Records } from './records.ts';
import { isOperatorInOffice } from '../../trust/authority.ts';
import { findTariff } from './tariffs.ts';

const NO_RECORDS: Records = {
  tariffs: [],
  subscriptions: new Map(),
  payments: [],
  spendings: [],
  uses: new Map(),
};

type LedgerNode = Pick<Node, 'features' | 'config' | 'pure'>;

function cacheOf({ features, config, pure }: LedgerNode): RecordCache | null {
  const ledger = features.ledger;
  if (ledger === null) return null;
  const decided = config.decided?.tariffs ?? null;
  if (ledger.records === null || ledger.records.decided !== decided)
    ledger.records = buildCache(pure, ledger.documents.values(), decided);
  return ledger.records;
}

/** Returns the ledger records known to this node. Usage records are excluded; the `usage` feature holds them. */
export function recordsOf(node: LedgerNode): Records {
  const cache = cacheOf(node);
  if (cache === null) return NO_RECORDS;
  const ledger = node.features.ledger!;
  ledger.records = mergeBacklog(node.pure, cache);
  return ledger.records.records;
}

/** Returns `recordsOf(node).tariffs` without the cost of merging new entries. */
export function tariffsOf(node: LedgerNode): Records['tariffs'] {
  return (cacheOf(node)?.records ?? NO_RECORDS).tariffs;
}

/** Returns the total of the known payments or spending, excluding reversed entries. */
export function totalOf(node: LedgerNode, total: 'paidMicros' | 'spentMicros'): number {
  return cacheOf(node)?.[total] ?? 0;
}

/** Returns true if the peer may read other people's records. Only the operators in office may. */
export function isOperator({ config }: Pick<Node, 'config'>, peer: Peer): boolean {
  return isOperatorInOffice(config, peer);
}

/** Returns the current tariff, or null if the cluster does not charge. */
export function tariffAt(node: Node, wallUs: number): Tariff | null {
  return findTariff(tariffsOf(node), wallUs);
}

/** Returns the current subscription, or null if the peer has no account. */
export function subscriptionOf(node: Node, subscriber: Peer, wallUs: number): Subscription | null {
  return subscriptionAt(recordsOf(node), subscriber, wallUs);
}
