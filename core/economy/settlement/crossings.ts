/** Records crossings, which are priced answers served between two clusters. */
import type { AnsweredRequest, CrossClusterAnswer } from '../../requests/node.ts';
import type { Answer } from '../../schema/request-bodies.ts';
import { nameOfRequest } from '../ledger/names.ts';
import { appendEntries } from './batches.ts';
import { planCopies } from './copies.ts';
import { accountBetween, keyOfBatch, openAccount, type AccountState, type SettlementStep } from './state.ts';

/**
 * Records a crossing, and returns true if the answer must wait until the entry is on a disk. Only the consuming bridge
 * waits, because its entry alone makes the debt.
 */
export function recordCrossing(
  step: SettlementStep,
  request: AnsweredRequest,
  { contextTokens, generatedTokens }: Answer,
  { cluster, isServed, price }: CrossClusterAnswer,
): boolean {
  const { node, now } = step;
  const micros = Math.floor(((contextTokens + generatedTokens) * price.micros) / 1_000);
  if (micros === 0) return false;
  const { own } = node.bridge!.agreements;
  const held = openAccount(step, accountBetween(own, cluster, price.currency));
  const isLeft = (isServed ? own : cluster) === held.account.left;
  // Both clusters derive the same id, which is a prefix of the usage record id.
  const id = nameOfRequest(node.pure, request).slice(0, 32);
  const batch = appendEntries(step, held, [{ id, isLeft, micros, wallUs: now.wallUs }]);
  planCopies(step, held, batch);
  if (isServed) return false;
  const { origin, originBoot, n } = request;
  held.waiting.push({ key: keyOfBatch(batch), count: batch.entries.length, origin, originBoot, n });
  return true;
}

/** Forgets the held answers whose requests have failed meanwhile. */
export function forgetFailedAnswers({ node }: SettlementStep, held: AccountState): void {
  const { searches } = node.bridge!.outward;
  held.waiting = held.waiting.filter(({ origin, originBoot, n }) => searches.holds(origin, originBoot, n));
}
