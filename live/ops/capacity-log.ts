/** The accounts that use a node's inference capacity, and the refusals for lack of it. It is kept only in memory. */
import type { Peer } from '../../core/kernel/peers.ts';
import { OVERLOADED } from '../../core/schema/outcomes.ts';
import { codeOf } from '../../core/wording/reason.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import { warning, type Problem } from './problem.ts';

const MINUTE_MS = 60_000;
const WINDOW_MINUTES = 10;
/** Refusals are sustained if they fall in this many of the minutes, and amount to this share of the requests. */
const SUSTAINED_MINUTES = 3;
const SUSTAINED_SHARE = 0.05;

interface AccountUse {
  /** The account's id. Null stands for all callers without an account in this cluster. */
  readonly account: string | null;
  /** The requests that ended at this gateway: those answered, those refused for overload, and the answers' time in slots. */
  answered: number;
  refused: number;
  computeMs: number;
  /** The jobs at this compute node now, from any gateway or cluster. */
  running: number;
  queued: number;
}

export interface CapacityReport {
  /** The period that the counts of ended requests cover. */
  readonly minutes: number;
  /** Heaviest first. */
  readonly accounts: readonly AccountUse[];
}

type Uses = Map<string | null, AccountUse>;

export class CapacityLog {
  private readonly accountOf: (person: Peer) => string | null;
  private readonly byMinute = new Map<number, Uses>();

  constructor(accountOf: (person: Peer) => string | null) {
    this.accountOf = accountOf;
  }

  add(
    { person, answer, refused }: Pick<RequestOutcome, 'person' | 'answer' | 'refused'>,
    nowMs: number,
  ): void {
    // The guests' daily quota says nothing about capacity.
    const isOverload = refused?.code === OVERLOADED && codeOf(refused.detail) !== 'guest-quota';
    if (answer === null && !isOverload) return;
    const minute = Math.floor(nowMs / MINUTE_MS);
    this.expire(nowMs);
    if (!this.byMinute.has(minute)) this.byMinute.set(minute, new Map());
    const use = useOf(this.byMinute.get(minute)!, this.accountOf(person));
    use[isOverload ? 'refused' : 'answered']++;
    use.computeMs += Math.round((answer?.computedUs ?? 0) / 1_000);
  }

  report(jobs: readonly { origin: Peer; isStarted: boolean }[], nowMs: number): CapacityReport {
    this.expire(nowMs);
    const totals: Uses = new Map();
    for (const uses of this.byMinute.values())
      for (const { account, answered, refused, computeMs } of uses.values()) {
        const total = useOf(totals, account);
        total.answered += answered;
        total.refused += refused;
        total.computeMs += computeMs;
      }
    for (const { origin, isStarted } of jobs)
      useOf(totals, this.accountOf(origin))[isStarted ? 'running' : 'queued']++;
    const jobsOf = ({ running, queued }: AccountUse): number => running + queued;
    const accounts = [...totals.values()].sort(
      (left, right) => jobsOf(right) - jobsOf(left) || right.computeMs - left.computeMs,
    );
    return { minutes: WINDOW_MINUTES, accounts };
  }

  /** Warns of sustained refusals. A single burst is no problem, because clients retry. */
  check(nowMs: number): Problem[] {
    const { accounts } = this.report([], nowMs);
    const minutes = [...this.byMinute.values()].filter((uses) =>
      [...uses.values()].some((use) => use.refused > 0),
    );
    const refused = accounts.reduce((sum, use) => sum + use.refused, 0);
    const total = accounts.reduce((sum, use) => sum + use.answered, refused);
    if (minutes.length < SUSTAINED_MINUTES || refused < SUSTAINED_SHARE * total) return [];
    const most = accounts.reduce((worst, use) => (use.refused > worst.refused ? use : worst));
    const source =
      most.account === null ? 'callers without an account' : `account ${most.account.slice(0, 8)}`;
    return [
      warning(
        'routing',
        `This gateway refused ${refused} of ${total} requests in the last ${WINDOW_MINUTES} minutes for lack of capacity, ${most.refused} of them from ${source}.`,
        "Ask the heaviest users to send fewer requests at once, or add compute nodes. To see the accounts' names, run: watershed ledger accounts",
      ),
    ];
  }

  private expire(nowMs: number): void {
    for (const minute of this.byMinute.keys())
      if (minute + WINDOW_MINUTES <= nowMs / MINUTE_MS) this.byMinute.delete(minute);
  }
}

function useOf(uses: Uses, account: string | null): AccountUse {
  if (!uses.has(account))
    uses.set(account, { account, answered: 0, refused: 0, computeMs: 0, running: 0, queued: 0 });
  return uses.get(account)!;
}
