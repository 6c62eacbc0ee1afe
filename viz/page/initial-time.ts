import type { Frame } from '../../sim/record/frame.ts';
import type { Happening, Store } from './store.ts';

/** Of these a run is about where nothing goes wrong in it, the first most of all. */
const TURNS: readonly Happening['kind'][] = [
  'rollback',
  'trust',
  'certificate',
  'contested',
  'decision',
  'release',
  'dead',
];
/** What had just begun is seen better a little later. */
const LATER_US = 1_000_000;

/**
 * The moment at which a run tells most of itself: the first broken promise; else when most was wrong at once; else the last turn that it
 * took; else its busiest moment.
 */
export function findTellingMoment(store: Store): number {
  const { happenings, frames, faults } = store;
  const violation = happenings.find(({ kind }) => kind === 'violation');
  // Its traces are in the next frame.
  if (violation !== undefined)
    return frames.find(({ timeUs }) => timeUs >= violation.atUs)?.timeUs ?? violation.atUs;
  const during = frames.filter(({ timeUs }) =>
    faults.some(({ atUs, untilUs }) => timeUs >= atUs + LATER_US && timeUs < (untilUs ?? Infinity)),
  );
  const worst = findMost(during, harmIn);
  if (worst !== null) return worst.timeUs;
  for (const kind of TURNS) {
    const turn = happenings.findLast((one) => one.kind === kind);
    if (turn !== undefined) return turn.atUs;
  }
  return findMost(frames, ({ loads }) => sumOf(loads))?.timeUs ?? store.startUs;
}

/** How much is wrong: links that are cut, nodes that are not up, and what ended badly meanwhile. */
function harmIn({ states, cuts, outcomes }: Frame): number {
  const { OK = 0, ...errors } = outcomes;
  const failed = sumOf(Object.values(errors));
  return cuts.length + states.filter((state) => state !== 'up').length + failed / (OK + failed + 1);
}

/** The first of those of which there is most; null where there is nothing of it. */
function findMost(frames: readonly Frame[], measure: (frame: Frame) => number): Frame | null {
  let most = 0;
  let best: Frame | null = null;
  for (const frame of frames) {
    const value = measure(frame);
    if (value > most) [most, best] = [value, frame];
  }
  return best;
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}
