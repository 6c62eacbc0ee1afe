/** The steps by which a mark ends, and a cluster closes and opens. */
import { rivalsOf } from '../governance/log/decisions.ts';
import { clusterArchiveOf } from '../governance/state.ts';
import type { Node } from '../feature/node.ts';
import { mark } from '../kernel/marks.ts';
import type { Peer } from '../kernel/peers.ts';
import { laterOf, learnVoided, NOTHING_VOIDED, type Voided } from '../voiding/voiding.ts';
import { releaseEntries } from './entries.ts';
import {
  isStoring,
  MARK_KEY,
  MAX_LISTED,
  NOTHING_SAVED,
  presentTermOf,
  ROLLBACK_KEY,
  rollbacksOf,
  rollbackStatusOf,
  type Rollback,
  type Rollbacks,
  type RollbackStep,
} from './state.ts';

/** The kinds of access whose revocations may be lost. */
export interface Losses {
  readonly grants: boolean;
  readonly keys: boolean;
}

/** Returns a date for a new mark or rollback, which is later than the known ones even if the clock is behind. */
export function nextDate({ state, now }: RollbackStep): number {
  return Math.max(now.wallUs, (state?.rollback?.wallUs ?? 0) + 1, state?.mark?.wallUs ?? 0);
}

/** Closes the cluster, and voids the lost kinds of access up to `wallUs`. */
export function declareRollback(step: RollbackStep, wallUs: number, { grants, keys }: Losses): void {
  mark('rollback-declared');
  const { mark: own, rollback: earlier } = rollbacksOf(step);
  // Operators who have not completed an earlier resubmission may still have its entries.
  const isUnfinished = earlier !== null && !earlier.isOpen;
  const firstTerm = Math.min(
    own?.firstTerm ?? presentTermOf(step.node),
    isUnfinished ? earlier.firstTerm : Infinity,
  );
  const voided: Voided = { grantsWallUs: grants ? wallUs : 0, keysWallUs: keys ? wallUs : 0 };
  const resubmitted = own?.wallUs === wallUs ? own.resubmitted : [];
  mergeRollback(step, { wallUs, voided, firstTerm, resubmitted, waived: [], isOpen: false });
  endMark(step);
}

export function mergeRollback(step: RollbackStep, other: Rollback): void {
  const state = rollbacksOf(step);
  const own = state.rollback;
  const voided = laterOf(own?.voided ?? NOTHING_VOIDED, other.voided);
  const merged = { ...mergeProgress(own, other), voided };
  if (own !== null && JSON.stringify(summarise(own)) === JSON.stringify(summarise(merged))) return;
  learnVoided(step, voided);
  state.rollback = merged;
  state.nextRoundUs = step.now.monoUs;
  step.keep(ROLLBACK_KEY, { ...NOTHING_SAVED, rollback: merged });
  onChanged(step);
}

export function forgetRollback(step: RollbackStep): void {
  step.state!.rollback = null;
  step.keep(ROLLBACK_KEY, null);
  onChanged(step);
}

function mergeProgress(own: Rollback | null, other: Rollback): Rollback {
  if (own === null || own.wallUs < other.wallUs) return other;
  if (own.wallUs > other.wallUs) return own;
  return {
    ...own,
    firstTerm: Math.min(own.firstTerm, other.firstTerm),
    resubmitted: unionOf(own.resubmitted, other.resubmitted),
    waived: unionOf(own.waived, other.waived),
    isOpen: own.isOpen || other.isOpen,
  };
}

function summarise({ wallUs, voided, firstTerm, resubmitted, waived, isOpen }: Rollback): unknown[] {
  return [
    wallUs,
    voided.grantsWallUs,
    voided.keysWallUs,
    firstTerm,
    resubmitted.length,
    waived.length,
    isOpen,
  ];
}

function unionOf(left: readonly Peer[], right: readonly Peer[]): Peer[] {
  return [...new Set([...left, ...right])].slice(0, MAX_LISTED);
}

export function countStatement(step: RollbackStep, operator: Peer): void {
  const { mark: own, rollback } = step.state!;
  if (own !== null) storeMark(step, { ...own, resubmitted: unionOf(own.resubmitted, [operator]) });
  else mergeRollback(step, { ...rollback!, resubmitted: [operator] });
  openIfComplete(step);
}

export function storeMark(step: RollbackStep, own: NonNullable<Rollbacks['mark']>): void {
  step.state!.mark = own;
  step.keep(MARK_KEY, { ...NOTHING_SAVED, mark: own });
}

export function endMark(step: RollbackStep): void {
  const state = step.state!;
  if (state.mark === null) return;
  state.mark = null;
  state.isMarkStale = true;
  state.answered.clear();
  onChanged(step);
  dropStaleMark(step);
}

/** The mark leaves the disk last, so that a crash cannot lose both it and the records that have ended it. */
export function dropStaleMark(step: RollbackStep): void {
  if (!step.state!.isMarkStale || isStoring(step.node)) return;
  step.state!.isMarkStale = false;
  step.keep(MARK_KEY, null);
}

/** During a fork, the log does not say who the operators are. */
export function hasOpenFork(node: Node): boolean {
  const archive = clusterArchiveOf(node);
  return archive !== null && rivalsOf(archive).length > 1;
}

export function openIfComplete(step: RollbackStep): void {
  const status = rollbackStatusOf(step.node);
  if (status?.state !== 'closed' || status.missing.length > 0 || hasOpenFork(step.node)) return;
  mark('rollback-completed');
  mergeRollback(step, { ...step.state!.rollback!, isOpen: true });
}

export function onChanged(step: RollbackStep): void {
  // Assigning the state recomputes the node's configuration.
  step.state = rollbacksOf(step);
  if (step.node.config.isClosed !== true) releaseEntries(step);
}
