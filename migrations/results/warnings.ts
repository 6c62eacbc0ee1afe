/** Gives a type and a kind to the warnings of releases up to 0.6.0, which stored only their text. */
import { parseDuration } from '../../formats/units.ts';
import type { LengthAdvice } from '../../sim/base/run-times.ts';
import type { Warning, WarningType } from '../../sim/base/warnings.ts';
import type { StudyFile } from '../../sim/study/study-folder.ts';

/** The wordings of the warnings that were not notes, or that a kind must identify. */
const WORDINGS: readonly (readonly [RegExp, WarningType, kind: string])[] = [
  [/^the run is too short/, 'invalid', 'too-short'],
  [/^answers were cut short/, 'invalid', 'answers-cut'],
  [/^routing policy ".*": it read maxTokens/, 'note', 'routing-input'],
  [/ also changes today's prices, so members do not react/, 'invalid', 'moved-baseline'],
  [/^memory was a limit/, 'result', 'memory'],
  [/^prompts were refused/, 'result', 'prompts-refused'],
  [/^streams failed at the time limit/, 'result', 'stream-limit'],
  [/: \d+ of \d+ rows (is|are) not replayed /, 'result', 'partial-trace'],
  [/^The run left the fault model/, 'result', 'beyond-model'],
  [/^Lost beyond the fault model/, 'result', 'loss'],
  [/: the tariff passed, but is not in force/, 'result', 'tariff-not-in-force'],
  [/^profile .* is an estimate: /, 'note', 'estimate'],
];

function upgradeWarning(text: string): Warning {
  const [, type = 'note', kind = 'other'] = WORDINGS.find(([wording]) => wording.test(text)) ?? [];
  const advice = kind === 'too-short' ? parseAdvice(text) : undefined;
  return { type, kind, text, ...(advice && { advice }) };
}

function parseAdvice(text: string): LengthAdvice | undefined {
  const [answerUs, warmUpUs, untilUs, durationUs] = [
    / about (\S+): /,
    /"warmUp: (.*?)"/,
    /"until: (.*?)"/,
    /"duration: (.*?)"/,
  ].map((pattern) => parseDuration(pattern.exec(text)?.[1] ?? ''));
  if (answerUs === null || untilUs === null || durationUs === null) return undefined;
  return {
    answerUs,
    ...(warmUpUs !== null && { warmUpUs }),
    untilUs,
    durationUs,
    isEndEarly: text.includes('still open at the end'),
    senders: / give the (.*?) "until/.exec(text)?.[1] ?? 'users',
  };
}

/** Adds `typedWarnings` to the contents of a run's summary.json. Its verdict stays as it was recorded. */
export function upgradeRunWarnings(summary: unknown): unknown {
  const { warnings, typedWarnings } = (summary ?? {}) as { warnings?: string[]; typedWarnings?: Warning[] };
  if (!Array.isArray(warnings) || typedWarnings !== undefined) return summary;
  return { ...(summary as object), typedWarnings: warnings.map(upgradeWarning) };
}

/** The conclusions of a study stay as they were recorded. */
export function upgradeStudyWarnings(study: StudyFile): StudyFile {
  const variants = study.variants.map((variant) => {
    const { warnings } = variant;
    if (warnings === undefined || warnings.every((one) => 'type' in one)) return variant;
    return { ...variant, warnings: warnings.map((one) => ({ ...one, ...upgradeWarning(one.text) })) };
  });
  return { ...study, variants };
}
