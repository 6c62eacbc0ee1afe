import type { Directory } from '../../../core/directory/directory.ts';
import type { StandingLog } from '../../../core/trust/standing-log.ts';
import type { Machine } from '../../world/machine.ts';

/** Time for more than one sweep to see that a node is listed or absent. */
const STEADY_US = 3_000_000;

/** An index node's uptime counters for a subject, and their values when the subject's listing last changed. */
interface Seen {
  readonly observedUs: number;
  readonly awayUs: number;
  readonly isListed: boolean;
  readonly sinceUs: number;
  readonly awaySinceUs: number;
}

/** Checks one index node's uptime accounting. All elapsed time counts as up while a subject is listed, and as down otherwise. */
export class UptimeAudit {
  private startCount = -1;
  private countedUs = 0;
  private seen = new Map<number, Seen>();

  /** Returns a node whose uptime was miscounted since the last check (by local peer number) and a description, or null. */
  findError(
    { node, startCount }: Machine,
    trustLog: StandingLog,
    directory: Directory,
  ): [number, string] | null {
    const { risePeerUs, riseCommunityUs } = node.config.parameters;
    const passedUs = this.startCount === startCount ? trustLog.countedUs - this.countedUs : 0;
    const now = new Map<number, Seen>();
    let error: [number, string] | null = null;
    for (const subject of vouchedIn(trustLog)) {
      const conduct = trustLog.conduct.get(subject);
      if (conduct === undefined) continue;
      const { observedUs, awayUs } = conduct;
      const isListed = directory.has(subject);
      const before = this.startCount === startCount ? this.seen.get(subject) : undefined;
      // Old history is halved.
      const mostUs = 2 * Math.max(risePeerUs, riseCommunityUs);
      const isHalved =
        before !== undefined && (before.observedUs + passedUs >= mostUs || observedUs < before.observedUs);
      // An index node that was frozen attributes the whole gap to the listing that it has at its next sweep.
      const isSteady = before?.isListed === isListed && !isHalved && passedUs < STEADY_US / 2;
      const { sinceUs, awaySinceUs } = isSteady ? before : { sinceUs: observedUs, awaySinceUs: awayUs };
      now.set(subject, { observedUs, awayUs, isListed, sinceUs, awaySinceUs });
      const isHalvedOnce =
        isHalved && observedUs < before.observedUs && before.observedUs < mostUs && passedUs < mostUs / 2;
      if (isHalvedOnce && Math.abs(awayUs - before.awayUs / 2) > passedUs)
        error = [subject, 'decays uptime and downtime unequally'];
      if (before === undefined || isHalved) continue;
      const steadyUs = observedUs - sinceUs;
      const steadyAwayUs = awayUs - awaySinceUs;
      if (observedUs - before.observedUs !== passedUs)
        error = [
          subject,
          `has observed the node for ${passedUs} µs more but counts ${observedUs - before.observedUs}`,
        ];
      else if (steadyUs >= STEADY_US && steadyAwayUs > steadyUs / 2 === isListed)
        error = [
          subject,
          `${isListed ? 'lists the node' : 'does not list the node'} but counts the opposite`,
        ];
    }
    this.startCount = startCount;
    this.countedUs = trustLog.countedUs;
    this.seen = now;
    return error;
  }
}

function vouchedIn({ speakers }: StandingLog): Set<number> {
  const vouched = new Set<number>();
  for (const { vouches } of speakers.values()) for (const { subject } of vouches) vouched.add(subject);
  return vouched;
}
