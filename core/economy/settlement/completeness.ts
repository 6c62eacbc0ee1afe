/**
 * Says whether a bridge can vouch for an account's figures.
 *
 * A bridge may be new or restored, so it must compare its records with the partner's after each start. A former partner
 * may be gone, so the bridge stores the fact that it has made that comparison after the end of the peering.
 */
import type { Node } from '../../feature/node.ts';
import type { Agreement } from '../../peering/agreements.ts';
import { counterpartyOf } from './parties.ts';
import { storeRecord, type AccountState, type SettlementStep } from './state.ts';
import { isCaughtUp } from './sync.ts';
import { listUnsettled } from './unsettled.ts';

function agreementOf(node: Node, { account }: AccountState): Agreement | undefined {
  return node.bridge!.agreements.held.get(counterpartyOf(node, account));
}

/** A pilot can forget a partner altogether. Nothing is then left to compare with. */
export function isComplete(node: Node, held: AccountState): boolean {
  const agreement = agreementOf(node, held);
  return agreement === undefined || isCaughtUp(held) || held.finalVersion === agreement.peering.version;
}

/** Records that the account is final, if its peering has ended and its last entries are in a statement. */
export function noteIfFinal(step: SettlementStep, held: AccountState): void {
  const agreement = agreementOf(step.node, held);
  if (agreement === undefined || !isCaughtUp(held)) return;
  const { version, untilWallUs } = agreement.peering;
  const hasEnded = agreement.revocation !== null || untilWallUs <= step.now.wallUs;
  if (!hasEnded || held.finalVersion === version) return;
  if (listUnsettled(held).some(({ signed }) => signed !== null)) return;
  held.finalVersion = version;
  storeRecord(step, held.account, 'final', { finalVersion: version });
}
