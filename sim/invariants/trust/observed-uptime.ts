import type { Directory } from '../../../core/directory/directory.ts';
import type { StandingLog } from '../../../core/trust/standing-log.ts';
import type { Machine } from '../../world/machine.ts';

/** By then a node that was listed, or was not, has been found so at more than one sweep. */
const STEADY_US = 3_000_000;

/** How an index node holds somebody to have done, and since when it has listed it without a break, or has not. */
interface Seen {
  readonly observedUs: number;
  readonly awayUs: number;
  readonly isListed: boolean;
  readonly sinceUs: number;
  readonly awaySinceUs: number;
}

/**
 * What an index node counts of those who are vouched for: all time that passes, as time there while it lists them, and as time away while it
 * does not. Of one index node.
 */
export class ConductSeen {
  private life = -1;
  private countedUs = 0;
  private seen = new Map<number, Seen>();

  /** Whom it has counted wrongly since the last look, by its own numbers, and how; null: nobody. */
  findFault({ node, lives }: Machine, book: StandingLog, directory: Directory): [number, string] | null {
    const { risePeerUs, riseCommunityUs } = node.config.parameters;
    const passedUs = this.life === lives ? book.countedUs - this.countedUs : 0;
    const now = new Map<number, Seen>();
    let fault: [number, string] | null = null;
    for (const subject of vouchedIn(book)) {
      const conduct = book.conduct.get(subject);
      if (conduct === undefined) continue;
      const { observedUs, awayUs } = conduct;
      const isListed = directory.has(subject);
      const before = this.life === lives ? this.seen.get(subject) : undefined;
      // Of what was long ago half is forgotten.
      const mostUs = 2 * Math.max(risePeerUs, riseCommunityUs);
      const isHalved =
        before !== undefined && (before.observedUs + passedUs >= mostUs || observedUs < before.observedUs);
      // One that was frozen has counted all that time at one sweep, by what it listed then.
      const isSteady = before?.isListed === isListed && !isHalved && passedUs < STEADY_US / 2;
      const { sinceUs, awaySinceUs } = isSteady ? before : { sinceUs: observedUs, awaySinceUs: awayUs };
      now.set(subject, { observedUs, awayUs, isListed, sinceUs, awaySinceUs });
      const isHalvedOnce =
        isHalved && observedUs < before.observedUs && before.observedUs < mostUs && passedUs < mostUs / 2;
      if (isHalvedOnce && Math.abs(awayUs - before.awayUs / 2) > passedUs)
        fault = [subject, 'forgets more of the time in which it was there than of the rest, or less'];
      if (before === undefined || isHalved) continue;
      const [steadyUs, steadyAwayUs] = [observedUs - sinceUs, awayUs - awaySinceUs];
      if (observedUs - before.observedUs !== passedUs)
        fault = [
          subject,
          `has observed it for ${passedUs} µs more, and counts ${observedUs - before.observedUs}`,
        ];
      else if (steadyUs >= STEADY_US && steadyAwayUs > steadyUs / 2 === isListed)
        fault = [subject, `${isListed ? 'lists it' : 'does not list it'}, and counts that otherwise`];
    }
    this.life = lives;
    this.countedUs = book.countedUs;
    this.seen = now;
    return fault;
  }
}

function vouchedIn({ speakers }: StandingLog): Set<number> {
  const vouched = new Set<number>();
  for (const { vouches } of speakers.values()) for (const { subject } of vouches) vouched.add(subject);
  return vouched;
}
