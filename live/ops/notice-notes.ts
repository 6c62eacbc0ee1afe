/** Reminds the operators of notices that have run out, because nothing is erased without their order (R6.2-5). */
import { noticeLeftUs } from '../../core/economy/erasure/timers.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { Measure } from '../../core/economy/ledger/measures.ts';
import { noticesOf } from '../../core/economy/ledger/notices.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { PodHost } from '../../core/pods/base/state.ts';
import { dayOf } from '../client/expiry.ts';
import { podsText, type Note } from './problem.ts';

/** Only pod hosts time notices. */
export function listEndedNotices(node: Node, now: Now): Note[] {
  const { pods, pure } = node;
  if (pods === null) return [];
  const records = recordsOf(node);
  return [...(records.measures?.keys() ?? [])]
    .flatMap((account) => noticesOf(pure, records, account, now.wallUs))
    .filter((notice) => noticeLeftUs(node, now, notice) === 0)
    .flatMap((notice): Note | [] => {
      const count = countRemaining(pods, notice);
      if (count === 0) return [];
      const { account, pod, signed } = notice;
      const id = pure.idOf(account);
      return {
        code: 'notice-ended',
        message: `The notice of ${dayOf(signed.wallUs / 1_000)} to the account ${id.slice(0, 8)} has run out on this host, with ${podsText(count)} left to erase.`,
        remedy: `Withdraw it with \`watershed ledger reverse\`, or order the erasure: watershed ledger erase ${id}${pod === null ? '' : ` ${pod}`}`,
      };
    });
}

function countRemaining({ entries }: PodHost, { account, pod }: Measure<'notice'>): number {
  let count = 0;
  for (const { law } of entries.values()) {
    const terms = law.policy?.terms;
    if (terms?.owner === account && law.deletion === null && (pod === null || pod === terms.number)) count++;
  }
  return count;
}
