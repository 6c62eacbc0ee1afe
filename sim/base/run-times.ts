/** The times that a run needs for its answers, and the advice for a run that was too short. */
import { MINUTE_US, SECOND_US } from '../../core/kernel/time.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { formatDuration } from '../../formats/units.ts';
import type { ResolvedObjective } from '../scenario/base/serving-schema.ts';
import type { QuantileTable } from '../scenario/resolved.ts';

/** Times that are long enough for the answers of a run that was too short. */
export interface LengthAdvice {
  /** The answer time for which the times are advised. */
  readonly answerUs: number;
  /** Absent if the load had enough time to build up. */
  readonly warmUpUs?: number;
  readonly untilUs: number;
  readonly durationUs: number;
  /** Whether requests were still open at the end of the run. */
  readonly isEndEarly: boolean;
  /** The part of the scenario whose `until` must change, e.g. `last users`. */
  readonly senders: string;
}

/** In answer times. The margins are wide, because answers slow down as the load builds up. */
export const AMPLE = { warmUp: 4, measured: 6, rest: 4 } as const;

/** The quantile of the answer times that the times of a run must fit. */
export const ANSWER_QUANTILE = 0.95;

/** Answer times are rounded up to these, so that the runs of a study give few different warnings. */
const STEPS_US = [1, 2, 5, 10, 20, 30, 60, 120, 180, 300].map((seconds) => seconds * SECOND_US);

export function roundAnswerUs(answerUs: number): number {
  return STEPS_US.find((one) => one >= answerUs) ?? roundUp(answerUs, 5 * MINUTE_US);
}

export function roundUp(us: number, unitUs: number): number {
  return Math.ceil(us / unitUs) * unitUs;
}

/** Returns the unit to which the times for such answers are rounded. */
export function unitFor(answerUs: number): number {
  return answerUs < 20 * SECOND_US ? 10 * SECOND_US : MINUTE_US;
}

/** Answers near the limit on their length cannot slow down much more, so they need a smaller margin. */
export function marginUnitUs(answerUs: number, deadlineUs: number): number {
  return Math.min(answerUs, Math.max(MAX_STREAM_US, deadlineUs) / 2);
}

interface Requests {
  readonly generatedTokens: QuantileTable;
  readonly maxTokens?: number | undefined;
  readonly deadlineUs: number;
  readonly isStreamed: boolean;
}

/** Returns the longest time that a long answer can take while it meets the objective. It does not depend on the servers. */
export function allowedAnswerUs(
  { generatedTokens, maxTokens, deadlineUs, isStreamed }: Requests,
  { firstTokenUs = Infinity, perTokenUs = Infinity, latencyUs = Infinity }: ResolvedObjective = {},
): number {
  const waitUs = Math.min(firstTokenUs, deadlineUs);
  if (!isStreamed) return Math.min(latencyUs, deadlineUs);
  const at = ANSWER_QUANTILE * (generatedTokens.length - 1);
  const [below, above] = [Math.floor(at), Math.ceil(at)].map((i) => generatedTokens[i]);
  const tokens = Math.min(below + (above - below) * (at % 1), maxTokens || Infinity);
  return Math.min(latencyUs, waitUs + Math.min(MAX_STREAM_US, perTokenUs * Math.max(1, tokens)));
}

/** Returns advice with the longest warm-up, measured time and rest of all. Returns undefined for an empty list. */
export function combineAdvice(all: readonly LengthAdvice[]): LengthAdvice | undefined {
  if (all.length === 0) return undefined;
  const longest = (some: readonly LengthAdvice[], usOf: (one: LengthAdvice) => number): number =>
    some.reduce((most, one) => Math.max(most, usOf(one)), 0);
  const cold = all.filter(({ warmUpUs }) => warmUpUs !== undefined);
  const warmUpUs = longest(cold, (one) => one.warmUpUs!);
  const untilUs = Math.max(
    warmUpUs + longest(cold, (one) => one.untilUs - one.warmUpUs!),
    longest(all, (one) => one.untilUs),
  );
  return {
    answerUs: longest(all, (one) => one.answerUs),
    ...(cold.length > 0 && { warmUpUs }),
    untilUs,
    durationUs: untilUs + longest(all, (one) => one.durationUs - one.untilUs),
    isEndEarly: all.some(({ isEndEarly }) => isEndEarly),
    senders: all[0].senders,
  };
}

export function describeAdvice(advice: LengthAdvice): string {
  const { answerUs, warmUpUs, untilUs, durationUs, isEndEarly, senders } = advice;
  const isLoadLow = warmUpUs !== undefined;
  const effects = [
    ...(isLoadLow ? ['the load has too little time to build up, so the service may look too good'] : []),
    ...(isEndEarly
      ? ['requests are still open at the end, so shares are estimates, and latencies omit them']
      : []),
  ];
  const warmUp = isLoadLow ? `"warmUp: ${formatTime(warmUpUs)}" and ` : '';
  const rows = isLoadLow && senders.endsWith('traces') ? ' and rows for that time' : '';
  return (
    `the run is too short for answers that take up to about ${formatTime(answerUs)}: ${effects.join('; ')}. ` +
    `Set ${warmUp}"duration: ${formatTime(durationUs)}", and give the ${senders} "until: ${formatTime(untilUs)}"${rows}`
  );
}

/** Avoids fractions such as 2.55h. */
export function formatTime(us: number): string {
  if (us % MINUTE_US === 0) return `${us / MINUTE_US}min`;
  return us % SECOND_US === 0 ? `${us / SECOND_US}s` : formatDuration(us);
}
