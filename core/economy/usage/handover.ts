import type { Holding } from '../../base/holding.ts';
import type { Node } from '../../feature/node.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { because } from '../../wording/reason.ts';
import { monthsOf, resendMonth } from './replication.ts';
import type { Usage, UsageStep } from './state.ts';

/** Starts to send every usage record to the gateways that will keep it after this node has left. */
export function handOverUses(step: UsageStep): void {
  const { node, state: usage } = step;
  if (usage === null) return;
  // Earlier acknowledgements do not count, because their senders may be leaving too.
  for (const fresh of usage.fresh.values()) fresh.heldBy = fresh.heldBy.filter((peer) => peer === node.self);
  usage.resends.clear();
  const inOrder = [...usage.accounts.keys()].sort(
    (left, right) => node.pure.rank(left) - node.pure.rank(right),
  );
  for (const subscriber of inOrder)
    for (const month of monthsOf(step, subscriber)) resendMonth(step, subscriber, month, NEVER_US - 1);
  usage.nextBringUs = step.now.monoUs;
}

export function usageHoldings({ uses, resends, fresh, signing, pending }: Usage, node: Node): Holding[] {
  const unmoved = isDeparting(node) ? resends.size + fresh.size + signing.size + pending.size : uses;
  return [{ what: because('unmoved-usage'), heirs: ['gateway'], unmoved }];
}
