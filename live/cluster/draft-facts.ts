/** What this node alone knows about the waiting ledger entries, for operators who sign without a gateway. */
import type { DraftState } from '../../core/board/shapes.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import { subscriberOf } from '../../core/economy/ledger/records.ts';
import { namesIn, podScopeOf, sumPods, type EntryFacts } from '../client/entry-facts.ts';
import { memosIn } from '../client/ledger-client.ts';
import { shownDocumentsOf } from '../http/economy/cleared-names.ts';
import { listPods } from '../http/pods/account-pods.ts';
import type { BoardReplica } from './board-replica.ts';

export function listDraftFacts(
  { board, live: { driver, ids } }: BoardReplica,
  states: readonly DraftState[],
): { hash: string; facts: EntryFacts }[] {
  if (states.length === 0) return [];
  const { node } = driver;
  const ledger = { records: recordsOf(node), memos: memosIn(shownDocumentsOf(node).values()) };
  return states.flatMap(({ hash, fault: error, reverses }) => {
    const { entry } = board.drafts.get(hash)!.terms;
    if (entry === null || error !== '') return [];
    const scope = podScopeOf(entry);
    const pods =
      scope === null || node.pods === null
        ? null
        : sumPods(listPods(node, subscriberOf(entry)!, driver.readClocks()).pods, scope, true);
    return { hash, facts: { names: namesIn(reverses ?? entry, ledger, ids), balanceMicros: null, pods } };
  });
}
