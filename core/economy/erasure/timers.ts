/**
 * Each pod host times a notice itself, from the moment at which it has stored it (R6.2-5).
 *
 * Running time always counts, because setting the clock does not change it. A long gap in the wall clock (downtime, a
 * suspend or a jump) counts only once it is confirmed (pods/metadata/absence.ts). A gap that is too short to need
 * confirmation never counts.
 */
import type { Node } from '../../feature/node.ts';
import { HOUR_US, NEVER_US, runningUs, type Now } from '../../kernel/time.ts';
import { confirmedTime, watchClock } from '../../pods/metadata/absence.ts';
import { recordsOf } from '../ledger/accounts.ts';
import type { Measure } from '../ledger/measures.ts';
import { NOTICE_US } from '../ledger/notices.ts';
import { erasureOf, type Erasure, type ErasureStep, type Timer } from './state.ts';

/** Longer than any gap that `watchClock` lets pass. */
const LONG_GAP_US = 3 * HOUR_US;

function periodOf({ given }: Node): number {
  return given.erasureNoticeUs ?? NOTICE_US;
}

function advance(node: Node, now: Now, { countedUs }: Erasure, timer: Timer): Timer {
  const runUs = runningUs(now) - countedUs;
  const gapUs = Math.max(0, confirmedTime(node.pods!, now).wallUs - timer.countedWallUs - runUs);
  return {
    elapsedUs: timer.elapsedUs + runUs + (gapUs > LONG_GAP_US ? gapUs : 0),
    countedWallUs: timer.countedWallUs + runUs + gapUs,
    epoch: timer.epoch,
  };
}

/** Returns how much of a notice period is left on this pod host. It never ends before the date that the owner is shown. */
export function noticeLeftUs(node: Node, now: Now, { name, wallUs }: Measure<'notice'>): number {
  const state = node.features.erasure;
  const timer = state?.timers.get(name);
  const elapsedUs = timer === undefined ? 0 : advance(node, now, state!, timer).elapsedUs;
  return Math.max(0, periodOf(node) - Math.min(elapsedUs, now.wallUs - wallUs));
}

/** Starts a timer for each stored notice, and stores the progress of those that are running. */
export function updateTimers(step: ErasureStep): void {
  const { node, now } = step;
  if (node.pods === null) return;
  const notices = [...(recordsOf(node).measures?.values() ?? [])]
    .flat()
    .filter(({ kind }) => kind === 'notice');
  if (notices.length === 0) return;
  watchClock(step, node.pods);
  const state = erasureOf(step);
  const storing = new Set(node.features.ledger!.storing.values());
  state.nextUs = NEVER_US;
  for (const { name, wallUs } of notices) {
    const known = state.timers.get(name);
    if (storing.has(name) || (known?.elapsedUs ?? 0) >= periodOf(node)) continue;
    // If this host's clock is behind the notice's date, correcting it must not count as time that has passed.
    const started = { elapsedUs: 0, countedWallUs: Math.max(now.wallUs, wallUs), epoch: node.epoch };
    const timer = known === undefined ? started : advance(node, now, state, known);
    state.timers.set(name, timer);
    step.keep(name, timer);
    state.nextUs = now.monoUs + Math.min(HOUR_US, Math.ceil(periodOf(node) / 4));
  }
  state.countedUs = runningUs(now);
}

/** A host that was restored may have lost the document that voided a notice, so it starts its timers again. */
export function resumeTimers(step: ErasureStep): void {
  const { state, node } = step;
  for (const [name, { epoch }] of state?.timers ?? []) if (epoch !== node.epoch) state!.timers.delete(name);
  updateTimers(step);
}
