/** Reminds the operators of notices that have run out, because nothing is erased without their order (R6.2-5). */
import { counted } from '../../formats/quantity-text.ts';
import { noticeLeftUs } from '../../core/economy/erasure/timers.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { Measure } from '../../core/economy/ledger/measures.ts';
import { noticesOf } from '../../core/economy/ledger/notices.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { PodHost } from '../../core/pods/base/state.ts';
import { hasUnconfirmedClock } from '../../core/pods/metadata/absence.ts';
import { dayOf } from '../client/expiry.ts';
import { shellWord, type Note } from './problem.ts';

/** Only pod hosts time notices. */
export function listEndedNotices(node: Node, now: Now): Note[] {
  const { pods, pure } = node;
  if (pods === null) return [];
  return listNotices(node, now)
    .filter((notice) => noticeLeftUs(node, now, notice) === 0)
    .flatMap((notice): Note | [] => {
      const count = countRemaining(pods, notice);
      if (count === 0) return [];
      const { subscriber, pod, wallUs } = notice;
      const id = pure.idOf(subscriber);
      return {
        code: 'notice-ended',
        message: `The notice of ${dayOf(wallUs / 1_000)} to the account ${id.slice(0, 8)} has run out on this host, with ${counted(count, 'pod')} left to erase.`,
        remedy: `Withdraw it with \`watershed ledger reverse\`, or order the erasure: watershed ledger erase ${id}${pod === null ? '' : ` ${pod}`}`,
      };
    });
}

/** Returns a note if an unconfirmed gap in this host's clock holds up a notice. */
export function listClockNotes(node: Node, now: Now, folder: string): Note[] {
  const { pods } = node;
  if (pods === null || !hasUnconfirmedClock(pods)) return [];
  const isRunning = (notice: Measure<'notice'>): boolean =>
    noticeLeftUs(node, now, notice) > 0 && countRemaining(pods, notice) > 0;
  if (!listNotices(node, now).some(isRunning)) return [];
  return [
    {
      code: 'clock-unconfirmed',
      message: `This host's clock is unconfirmed after a jump or downtime, so that gap does not count towards notices of erasure. It shows ${new Date(now.wallUs / 1_000).toISOString()}.`,
      remedy: `If that time is wrong, correct the clock. Otherwise, confirm it: watershed pod confirm-clock ${shellWord(folder)}`,
    },
  ];
}

function listNotices(node: Node, now: Now): Measure<'notice'>[] {
  const records = recordsOf(node);
  const accounts = [...(records.measures?.keys() ?? [])];
  return accounts.flatMap((account) => noticesOf(node.pure, records, account, now.wallUs));
}

function countRemaining({ entries }: PodHost, { subscriber, pod }: Measure<'notice'>): number {
  let count = 0;
  for (const { metadata } of entries.values()) {
    const terms = metadata.policy?.terms;
    if (terms?.owner === subscriber && metadata.deletion === null && (pod === null || pod === terms.number))
      count++;
  }
  return count;
}
