/** Replies to a gateway that is catching up. The asking gateway tracks the progress, so a question may be repeated. */
import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { billingSumOf } from '../ledger/billing-sum.ts';
import { monthsOf, resendMonth, sumOf } from './replication.ts';
import { gatewaysOf, keepersOf, type UsageStep } from './state.ts';
import { MAX_LISTED, type AccountMonth, type Question, type Report } from './catch-up-state.ts';

/** Limits the archive reads of one step. */
const MAX_ACCOUNTS = 64;
/** Unlike periodic anti-entropy, catching up includes the newest records. */
export const ALL_DATES_US = NEVER_US - 1;

export function reportTo(step: UsageStep, asker: Peer, question: Question): Report {
  const { node, now, state: usage } = step;
  const gateways = gatewaysOf(step);
  const isKept = (subscriber: Peer): boolean => keepersOf(step, gateways, subscriber).includes(asker);
  resendDiffering(
    step,
    asker,
    question.differing.filter(({ subscriber }) => isKept(subscriber)),
  );
  let isResending = [...(usage?.resends.keys() ?? [])].some(isKept);
  let lagUs = 0;
  for (const { use, heldBy, isResent, queuedUs } of usage?.fresh.values() ?? []) {
    if (heldBy.includes(asker) || !isKept(use.subscriber)) continue;
    isResending ||= isResent;
    lagUs = Math.max(lagUs, now.monoUs - queuedUs);
  }
  const page = question.isCompared ? { months: [], next: null } : listMonths(step, isKept, question.after);
  return { ...page, isResending, lagUs, ledgerSum: billingSumOf(node) };
}

function resendDiffering(step: UsageStep, asker: Peer, differing: readonly AccountMonth[]): void {
  const usage = step.state;
  if (usage === null || differing.length === 0) return;
  // The asking gateway may have lost its disk, so neither its acknowledgements nor the pages already sent count.
  const subscribers = new Set(differing.map(({ subscriber }) => subscriber));
  for (const fresh of usage.fresh.values())
    if (subscribers.has(fresh.use.subscriber)) fresh.heldBy = fresh.heldBy.filter((one) => one !== asker);
  for (const { subscriber, month } of differing) {
    usage.resends.get(subscriber)?.delete(month);
    resendMonth(step, subscriber, month, ALL_DATES_US);
  }
  usage.nextBringUs = step.now.monoUs;
}

function listMonths(
  step: UsageStep,
  isKept: (subscriber: Peer) => boolean,
  after: AccountMonth | null,
): Pick<Report, 'months' | 'next'> {
  const { pure } = step.node;
  const first = after === null ? -1 : pure.rank(after.subscriber);
  const subscribers = [...(step.state?.accounts ?? [])]
    .flatMap(([subscriber, { records }]) =>
      records > 0 && pure.rank(subscriber) >= first ? [subscriber] : [],
    )
    .sort((left, right) => pure.rank(left) - pure.rank(right));
  const months: Report['months'] = [];
  let accounts = 0;
  for (const subscriber of subscribers) {
    if (!isKept(subscriber)) continue;
    accounts++;
    for (const month of monthsOf(step, subscriber)) {
      if (subscriber === after?.subscriber && month <= after.month) continue;
      const last = months.at(-1);
      if (last !== undefined && (months.length === MAX_LISTED || accounts > MAX_ACCOUNTS))
        return { months, next: { subscriber: last.subscriber, month: last.month } };
      months.push(sumOf(step, subscriber, month, ALL_DATES_US));
    }
  }
  return { months, next: null };
}
