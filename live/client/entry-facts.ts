/** What a ledger entry affects. Signers see these facts beside the entry, but do not sign them. */
import { MAX_DRAFTS } from '../../core/board/shapes.ts';
import { documentId, type LedgerDocument, entriesOf } from '../../core/economy/ledger/documents.ts';
import { isAccountClosure, subscriberOf } from '../../core/economy/ledger/records.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  signed,
  text,
  type Of,
} from '../../core/kernel/shape.ts';
import type { HostedPod } from '../http/pods/account-pods.ts';
import { namesOf, type LedgerReport } from './ledger-client.ts';

const podTotalsShape = record({
  count: integer,
  sizeBytes: integer,
  heldCount: integer,
  /** True unless every pod host was asked and has answered. */
  isPartial: flag,
});
export type PodTotals = Of<typeof podTotalsShape>;

/** The balance and the pods are null if they are unknown, or if the entry does not affect them. */
const entryFactsShape = record({
  names: list(record({ account: peer, name: text(1_024) }), 2),
  balanceMicros: optional(signed),
  pods: optional(podTotalsShape),
});
export type EntryFacts = Of<typeof entryFactsShape>;

export const draftFactsShape = list(record({ hash: documentId, facts: entryFactsShape }), MAX_DRAFTS);

/** Returns the names of the entry's account, and of the recipient of a transfer. */
export function namesIn(
  document: LedgerDocument,
  ledger: Pick<LedgerReport, 'memos' | 'records'>,
  ids: Ids,
): EntryFacts['names'] {
  const recipient = document.kind === 'refund' ? document.to : null;
  const names = namesOf(ledger, ids);
  // A replaced account has passed its name on, but its credit and its pods are still that member's.
  const formerNameOf = (account: Peer): string => {
    const memo = entriesOf(ledger.memos, 'replacement').findLast((one) => one.replaced === ids.idOf(account));
    const name = [...names].find(([successor]) => ids.idOf(successor) === memo?.account)?.[1];
    return name ? `old account of ${name}` : '';
  };
  return [...names]
    .filter(([account]) => account === subscriberOf(document) || ids.idOf(account) === recipient)
    .map(([account, name]) => ({ account, name: name || formerNameOf(account) }));
}

/** Returns the pod that an entry affects, `all` for all pods of its account, or null. */
export function podScopeOf(document: LedgerDocument): number | 'all' | null {
  if (document.kind === 'subscription' && isAccountClosure(document)) return 'all';
  return 'pod' in document ? (document.pod ?? 'all') : null;
}

export function sumPods(pods: readonly HostedPod[], scope: number | 'all', isPartial: boolean): PodTotals {
  const stored = pods.filter(
    ({ number, state }) => state === 'stored' && (scope === 'all' || scope === number),
  );
  return {
    count: stored.length,
    sizeBytes: stored.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    heldCount: stored.filter(({ hasLegalHold }) => hasLegalHold).length,
    isPartial,
  };
}
