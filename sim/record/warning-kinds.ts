/** The kinds of run warning that affect the choice of a fleet. Summaries store only text, so its opening identifies the kind. */

export type WarningKind = 'too-short' | 'memory' | 'answers-cut' | 'prompts-refused' | 'stream-limit';

/** Stored runs and studies contain these phrases, so they must not change. */
export const WARNING_OPENINGS: Readonly<Record<WarningKind, string>> = {
  'too-short': 'the run is too short',
  memory: 'memory was a limit',
  'answers-cut': 'answers were cut short',
  'prompts-refused': 'prompts were refused',
  'stream-limit': 'streams failed at the time limit',
};

/** Returns null for a warning of any other kind. */
export function kindOfWarning(text: string): WarningKind | null {
  const kinds = Object.keys(WARNING_OPENINGS) as WarningKind[];
  return kinds.find((kind) => text.startsWith(WARNING_OPENINGS[kind])) ?? null;
}
