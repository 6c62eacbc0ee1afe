/** Combines the warnings that runs are too short (record/run-length.ts) into advice that covers all of them. */
import { greatest, max } from 'd3-array';
import { parseDuration } from '../../formats/units.ts';
import { formatTime } from '../record/run-length.ts';
import { WARNING_OPENINGS } from '../record/warning-kinds.ts';

/** Durations as a scenario states them, e.g. `13min`. */
export interface AdvisedTimes {
  /** Absent if the warm-up is long enough. */
  readonly warmUp?: string;
  readonly until: string;
  readonly duration: string;
}

const WARNING = new RegExp(`^(${WARNING_OPENINGS['too-short']} .*? (\\S+)): (.*)\\. (Set .*)$`);
const TIME = /"(warmUp|until|duration): ([^"]+)"/g;

interface LengthWarning {
  readonly subject: string;
  readonly answerUs: number;
  readonly effects: readonly string[];
  readonly advice: string;
  readonly warmUpUs: number | undefined;
  readonly untilUs: number;
  readonly durationUs: number;
}

/** Returns an empty list for a warning of another kind. */
function parseWarning(text: string): LengthWarning[] {
  const match = WARNING.exec(text);
  if (match === null) return [];
  const [, subject, answerTime, effects, advice] = match;
  const timesUs = new Map([...advice.matchAll(TIME)].map(([, key, value]) => [key, parseDuration(value)!]));
  return [
    {
      subject,
      answerUs: parseDuration(answerTime)!,
      effects: effects.split('; '),
      advice,
      warmUpUs: timesUs.get('warmUp'),
      untilUs: timesUs.get('until')!,
      durationUs: timesUs.get('duration')!,
    },
  ];
}

/**
 * Returns one warning with the longest warm-up, measured time and rest that any of `texts` advises.
 * Returns undefined if none says that a run is too short.
 */
export function combineLengthWarnings(
  texts: readonly string[],
): { readonly text: string; readonly times: AdvisedTimes } | undefined {
  const warnings = texts.flatMap(parseWarning);
  if (warnings.length === 0) return undefined;
  const cold = warnings.filter((one) => one.warmUpUs !== undefined);
  const warmUpUs = max(cold, (one) => one.warmUpUs);
  const measuredUs = max(cold, (one) => one.untilUs - one.warmUpUs!) ?? 0;
  const untilUs = Math.max(
    (warmUpUs ?? 0) + measuredUs,
    max(warnings, (one) => one.untilUs)!,
  );
  const restUs = max(warnings, (one) => one.durationUs - one.untilUs)!;
  const times: AdvisedTimes = {
    ...(warmUpUs === undefined ? {} : { warmUp: formatTime(warmUpUs) }),
    until: formatTime(untilUs),
    duration: formatTime(untilUs + restUs),
  };
  const { subject } = greatest(warnings, (one) => one.answerUs)!;
  const effects = new Set([...cold, ...warnings].flatMap((one) => one.effects));
  const advice = (cold[0] ?? warnings[0]).advice.replace(
    TIME,
    (_, key: keyof AdvisedTimes) => `"${key}: ${times[key]}"`,
  );
  return { text: `${subject}: ${[...effects].join('; ')}. ${advice}`, times };
}
