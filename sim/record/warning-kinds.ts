/** The kinds of run warning that affect the choice of a fleet. Summaries store only text, so its wording identifies the kind. */

type KnownByOpening = 'too-short' | 'memory' | 'answers-cut' | 'prompts-refused' | 'stream-limit';
export type WarningKind = KnownByOpening | 'partial-trace';

/** Stored runs and studies contain these phrases, so they must not change. */
export const WARNING_OPENINGS: Readonly<Record<KnownByOpening, string>> = {
  'too-short': 'the run is too short',
  memory: 'memory was a limit',
  'answers-cut': 'answers were cut short',
  'prompts-refused': 'prompts were refused',
  'stream-limit': 'streams failed at the time limit',
};

/** This warning opens with the name of the trace's file. */
const PARTIAL_TRACE = /: \d+ of \d+ rows (is|are) not replayed /;

/** Returns null for a warning of any other kind. */
export function kindOfWarning(text: string): WarningKind | null {
  if (PARTIAL_TRACE.test(text)) return 'partial-trace';
  const kinds = Object.keys(WARNING_OPENINGS) as KnownByOpening[];
  return kinds.find((kind) => text.startsWith(WARNING_OPENINGS[kind])) ?? null;
}
