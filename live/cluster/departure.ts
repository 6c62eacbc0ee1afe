/** Supervises the handover of a node that is about to leave its cluster (R5.1-3). */
import { setTimeout as sleep } from 'node:timers/promises';
import { listHeirless } from '../../core/joining/handover.ts';
import { isDrained } from '../../core/joining/leaving.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import type { Leave } from '../../core/membership/affiliation-bodies.ts';
import { DRAINING } from '../../core/membership/affiliation.ts';
import { isStarted } from '../../core/membership/members.ts';
import type { Node } from '../../core/node/node-state.ts';
import { LEAVE } from '../../core/schema/kinds.ts';
import type { Reason } from '../../core/wording/reason.ts';
import type { LiveConsole } from '../node/console.ts';
import type { LiveNode } from '../node/live-node.ts';

const POLL_MS = 100;
/** The longest wait without progress. It exceeds the 90 s for which a new pod host may refuse replicas. */
const STALLED_US = 120 * SECOND_US;
/** The same limit if waiting cannot help. It allows for the first replies of other members. */
const BLOCKED_US = 10 * SECOND_US;

/** The result of `node leave`. `remaining` names the state that no other node has confirmed. */
export interface Departure {
  readonly outcome: 'left' | 'stayed' | 'left-earlier';
  readonly remaining: readonly Reason[];
  /** The first of the pods that remain, and their number. */
  readonly staying: readonly string[];
  readonly stayingCount: number;
  /** The number of pods that the handover has left with one replica (R6.1-9). */
  readonly singleCount?: number;
  /** True if peered clusters still list this node as a bridge. */
  readonly isListedBridge: boolean;
}

export function remainingOf({ affiliation }: Node): Reason[] {
  return affiliation?.leaving?.remaining.map(({ what }) => what) ?? [];
}

/**
 * Drains a member and hands over its state, without announcing the departure. Returns the state that remains. Unless
 * `isForced`, it does not begin if no member could take some of the state.
 */
export async function handOver(
  { driver }: LiveNode,
  console: LiveConsole,
  isForced: boolean,
): Promise<Reason[]> {
  const { node } = driver;
  const heirless = listHeirless(node, driver.readClocks());
  if (!isStarted(node) || (heirless.length > 0 && !isForced)) return heirless;
  let hasEnded = false;
  console.ask(LEAVE, { isHeld: true } satisfies Leave, () => (hasEnded = true));
  for (;;) {
    await sleep(POLL_MS, undefined, { ref: false });
    const leaving = node.affiliation?.leaving ?? null;
    if (hasEnded || (leaving !== null && leaving.stage !== DRAINING)) return remainingOf(node);
    if (leaving === null || !(leaving.isLate || isDrained(node))) continue;
    const { remaining, progressUs } = leaving;
    const mayMove = remaining.some(({ hasHeir, needsOperator }) => hasHeir && !needsOperator);
    const isStuck = driver.readClocks().monoUs - progressUs > (mayMove ? STALLED_US : BLOCKED_US);
    if (isStuck || remaining.every(({ hasHeir }) => !hasHeir)) return remainingOf(node);
  }
}
