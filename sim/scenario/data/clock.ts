/** Places traces, outage logs and series on one clock, so that equal timestamps get equal simulated times. */
import type { Range } from './column-range.ts';
import {
  mismatch,
  startOf,
  type Notation,
  type TimeColumn,
  type TimeKind,
} from '../../../formats/csv/csv-times.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import { DAY_US, TimeZone } from '../../../formats/csv/timestamps.ts';

/** Maps the times of a file to simulated time: `startUs` in the file is `fromUs` in the run. */
export interface Timeline {
  readonly kind: TimeKind;
  readonly startUs: number;
  readonly fromUs: number;
  readonly speed: number;
  /** The file's local time, as the name of a time zone or an offset from UTC in µs. */
  readonly zone?: string | number | undefined;
}

/** The scenario keys that place an outage log or a series in time. */
interface Placement extends Notation {
  readonly start?: string | undefined;
  readonly speed?: number | undefined;
  readonly repeat?: number | undefined;
}

/** A trace with the timeline that it would have as the only file. */
export interface LoneTrace extends Timeline {
  readonly name: string;
  readonly untilUs: number;
  readonly hasOwnStart: boolean;
}

export function simulatedUs({ startUs, fromUs, speed }: Timeline, us: number): number {
  return fromUs + Math.floor((us - startUs) / speed);
}

/** Describes a file's first and last time for `watershed validate`. */
export function describeSpan(timeline: Timeline, { min, max }: Range): string {
  return `simulated time: ${[min, max].map((us) => formatOffset(simulatedUs(timeline, us))).join(' to ')}`;
}

/** Formats a time to the second, e.g. `2h 10s`. */
function formatOffset(us: number): string {
  const length = Math.abs(us);
  const parts = [length / DAY_US, (length / 36e8) % 24, (length / 6e7) % 60, (length / 1e6) % 60].flatMap(
    (count, i) => (count < 1 ? [] : `${Math.floor(count)}${['d', 'h', 'min', 's'][i]}`),
  );
  return parts.length === 0 ? '0s' : `${us < 0 ? '-' : ''}${parts.join(' ')}`;
}

/**
 * Returns the origin that each trace takes from an earlier one, or undefined if it keeps its own. The notes name the
 * traces that have timestamps and no `start`, but cannot share the clock.
 */
export function shareOrigins(traces: readonly LoneTrace[]): {
  originsUs: (number | undefined)[];
  notes: string[];
} {
  const dated = traces.filter(({ kind }) => kind !== 'elapsed time').sort((a, b) => a.startUs - b.startUs);
  const leaders = dated.filter(({ hasOwnStart }) => hasOwnStart);
  const origins = new Map<LoneTrace, number>();
  const notes: string[] = [];
  for (const trace of dated.filter(({ hasOwnStart }) => !hasOwnStart)) {
    const leader = leaders.find((one) => findObstacle(trace, one) === null);
    if (leader !== undefined) {
      origins.set(trace, leader.startUs);
      continue;
    }
    const other = leaders.at(-1);
    if (other !== undefined)
      notes.push(
        `${trace.name}: the replay begins at this file's first row, not on the clock of ${other.name}: ${findObstacle(trace, other)}, or give each a "start" (e.g. 0s) to confirm separate clocks`,
      );
    leaders.push(trace);
  }
  return { originsUs: traces.map((trace) => origins.get(trace)), notes };
}

/** Returns the reason why a trace cannot use another's clock, with a remedy, or null if it can. */
function findObstacle(trace: LoneTrace, leader: LoneTrace): string | null {
  if (trace.kind !== leader.kind) return mismatch('each time', trace.kind, 'that file', leader.kind);
  if (leader.hasOwnStart) return 'that file has its own "start"; give both the same timestamp as "start"';
  if (trace.fromUs !== leader.fromUs || trace.speed !== leader.speed)
    return 'they differ in "from" or "speed"; give both the same values';
  if (simulatedUs(leader, trace.startUs) < trace.untilUs) return null;
  return `it would begin ${formatOffset(trace.startUs - leader.startUs)} later, after the replay stops; lengthen the replay`;
}

/** Returns the timeline of a daily series whose times count from midnight on the clock of `dated`. */
function followTimeOfDay(dated: Timeline, own: Placement, onNote: (note: string) => void): Timeline {
  const isZoned = dated.kind === 'date with a time zone';
  const zone = isZoned ? (own.zone ?? dated.zone ?? 0) : 0;
  const offsetUs = typeof zone === 'number' ? zone : new TimeZone(zone).offsetAt(dated.startUs);
  const startUs = (((dated.startUs + offsetUs) % DAY_US) + DAY_US) % DAY_US;
  const format = (us: number): string => new Date(Math.abs(us) / 1000).toISOString().slice(11, 16);
  const offset = isZoned ? ` (UTC${offsetUs < 0 ? '-' : '+'}${format(offsetUs)})` : '';
  onNote(
    `this daily series follows the time of day of the files with timestamps, which start at ${format(startUs)}${offset}; add "start" to begin at another time`,
  );
  if (!isZoned && own.zone !== undefined)
    onNote('"zone" has no effect, because those timestamps have no time zone; give their file a "zone" too');
  return { kind: 'time of day', startUs, fromUs: dated.fromUs, speed: own.speed ?? dated.speed };
}

/** Places outage logs and series in the run. Those with a `start` must come first, because others may follow them. */
export class Clock {
  private readonly firstTrace: Timeline | undefined;
  /** The timeline of the first file with timestamps. */
  private dated: Timeline | undefined;

  constructor(traces: readonly Timeline[]) {
    this.firstTrace = traces[0];
    this.dated = traces.find(({ kind }) => kind !== 'elapsed time');
  }

  /** Throws DataError if the file has timestamps and no clock to follow. */
  align(times: TimeColumn, own: Placement, onNote: (note: string) => void): Timeline {
    const { kind } = times;
    const { firstTrace: first, dated } = this;
    const isDaily = own.repeat === DAY_US && (kind === 'elapsed time' || kind === 'time of day');
    if (isDaily && own.start === undefined && dated !== undefined) return followTimeOfDay(dated, own, onNote);
    const isMoved = first?.kind === 'elapsed time' && (first.speed !== 1 || first.startUs !== 0);
    if (isMoved && kind === 'elapsed time' && (own.start ?? own.speed) === undefined) {
      onNote(
        'the times follow "start" and "speed" of the first trace; add "start: 0s" if they are simulated times',
      );
      return first;
    }
    if (own.start !== undefined || kind === 'elapsed time') {
      const timeline = {
        kind,
        startUs: startOf(times, own.start, own),
        fromUs: 0,
        speed: own.speed ?? 1,
        zone: own.zone ?? times.offsetUs,
      };
      if (kind !== 'elapsed time') this.dated ??= timeline;
      return timeline;
    }
    if (dated === undefined || (own.speed ?? dated.speed) !== dated.speed)
      throw new DataError(
        0,
        'this file has timestamps; add "start" to the scenario, with the timestamp at which the run begins',
      );
    if (dated.kind !== kind)
      throw new DataError(0, mismatch('each time', kind, 'the file that sets the clock', dated.kind));
    return dated;
  }
}
