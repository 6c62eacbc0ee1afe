import type { Frame } from '../../sim/record/frame.ts';
import type { TimelineEvent, Store } from './store.ts';
import { sumOf } from '../data/series/metric.ts';

/** Event kinds to open on if the run has no faults or violations, most interesting first. */
const NOTABLE_EVENTS: readonly TimelineEvent['kind'][] = [
  'rollback',
  'trust',
  'certificate',
  'contested',
  'decision',
  'release',
  'dead',
];
/** Delay after a fault starts, so that its effects are visible. */
const LATER_US = 1_000_000;

/**
 * Chooses the opening time: the first violation, else the worst moment of a fault, else a notable event, else
 * peak load, else the end. It avoids the start, when the nodes are not running yet.
 */
export function chooseInitialTime(store: Store): number {
  const { happenings, frames, faults } = store;
  const violation = happenings.find(({ kind }) => kind === 'violation');
  // The effects of the violation appear in the next frame.
  if (violation !== undefined)
    return frames.find(({ timeUs }) => timeUs >= violation.atUs)?.timeUs ?? violation.atUs;
  const during = frames.filter(({ timeUs }) =>
    faults.some(({ atUs, untilUs }) => timeUs >= atUs + LATER_US && timeUs < (untilUs ?? Infinity)),
  );
  const worst = findMost(during, severityOf);
  if (worst !== null) return worst.timeUs;
  for (const kind of NOTABLE_EVENTS) {
    const turn = happenings.findLast((one) => one.kind === kind);
    if (turn !== undefined) return turn.atUs;
  }
  // Short jobs can start and finish between two frames, so a busy run may never record any load.
  const busiest =
    findMost(frames, ({ loads }) => sumOf(loads)) ??
    findMost(frames, ({ outcomes }) => sumOf(Object.values(outcomes)));
  return busiest?.timeUs ?? store.endUs;
}

/** Scores a frame by its partitioned links, nodes that are not up, and failure rate. */
function severityOf({ states, cuts, outcomes }: Frame): number {
  const { OK = 0, ...errors } = outcomes;
  const failed = sumOf(Object.values(errors));
  return cuts.length + states.filter((state) => state !== 'up').length + failed / (OK + failed + 1);
}

/** Returns the first frame with the highest score, or null if no score is positive. */
function findMost(frames: readonly Frame[], measure: (frame: Frame) => number): Frame | null {
  let most = 0;
  let best: Frame | null = null;
  for (const frame of frames) {
    const value = measure(frame);
    if (value > most) {
      most = value;
      best = frame;
    }
  }
  return best;
}
