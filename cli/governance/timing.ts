/** Explains why a decision that has passed applies late, never or permanently. */
import { CHANGES } from '../../core/governance/documents/changes.ts';
import type { Proposal } from '../../core/governance/documents/documents.ts';
import { scheduleOf, trackOf } from '../../core/governance/log/chain.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { adviseRepeating, findExpiredBy, findMissedEffect } from '../../live/client/expiry.ts';
import { findDateWarnings, isAhead } from '../../live/client/governance-warnings.ts';
import { formatTime } from '../../live/client/times.ts';
import { printError } from '../terminal/lines.ts';
import { formatWarning } from './warning-text.ts';

type DatedLog = Pick<DecisionLog, 'archive' | 'wallUs'>;

export function warnOfLogDate({ archive, wallUs }: DatedLog): void {
  for (const line of findDateWarnings(archive, wallUs).flatMap(formatWarning)) printError(line);
}

/** Returns the notes without which the outcome `passed` would mislead. */
export function describeTiming({ archive, wallUs }: DatedLog, decision: string): string[] {
  const { chain, decisions } = archive!;
  const notes = chain.effects
    .filter((one) => one.decision === decision)
    .flatMap((effect) => {
      const missed = findMissedEffect(chain, effect);
      if (missed !== undefined)
        return `the confirmation of decision ${missed.height} came too late and has no effect. ${adviseRepeating(archive!, missed.height)}`;
      return isAhead(decisions[effect.height - 1].entry.wallUs, wallUs)
        ? `not in force until ${formatTime(effect.fromWallUs, wallUs)}`
        : [];
    });
  const isPermanent = chain.effects.some(
    (one) => one.decision === decision && one.change.isLasting === true && one.untilWallUs === NEVER_US,
  );
  return [...new Set(notes), ...(isPermanent ? ['the removal is permanent'] : [])];
}

/** Returns a warning for each confirmation in an open proposal that can no longer take effect in time. */
export function findLateConfirmations(
  { archive, wallUs }: DatedLog,
  id: string,
  proposal: Proposal,
): string[] {
  const { chain } = archive!;
  const track = trackOf(chain, proposal)!;
  const closesWallUs = track.endsEarly ? 0 : scheduleOf(chain, id, proposal, track).closesWallUs;
  const fromWallUs = Math.max(wallUs, chain.wallUs, closesWallUs) + track.timelockUs;
  return proposal.changes
    .filter(({ what }) => CHANGES[what] === 'confirm')
    .flatMap(({ name }) => findExpiredBy(chain, name, fromWallUs) ?? [])
    .map(
      ({ height }) =>
        `warning: it is too late to confirm decision ${height}. ${adviseRepeating(archive!, height)}.`,
    );
}
