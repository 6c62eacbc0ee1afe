/**
 * Rewords the core's refusal details and note reasons for display, in the dashboard and on the command line.
 *
 * The core cannot change these texts, because they travel in messages and therefore enter every run's digest.
 * Machine-readable output keeps the originals. Never pass text from users, such as titles, comments or fault names.
 */
import { RELEASED_WORDINGS, WORDINGS } from './core-wordings.ts';

/** The core's texts are short. A longer one comes from a faulty node, and could make the patterns slow. */
const MAX_LENGTH = 1_000;

/** Matches a key of the table as one or more whole clauses. Clauses are separated by `: ` or `; `. */
export function patternOf(key: string): RegExp {
  const parts = key.split('{}').map((part) => part.replaceAll(/[.*+?^$()[\]{}|\\]/g, '\\$&'));
  return new RegExp(`(?<=^|[:;] )${parts.join('((?:(?![:;] ).)+?)')}(?=$|[:;] )`, 'g');
}

/** Longest first, because a specific text may also match a more general key. */
const RULES = Object.entries({ ...WORDINGS, ...RELEASED_WORDINGS })
  .sort(([left], [right]) => right.length - left.length)
  .map(([key, wording]) => [patternOf(key), wording] as const);

/** Replaces each clause that has a clearer wording. Names, numbers and all other clauses stay as they are. */
export function reword(text: string): string {
  if (text.length > MAX_LENGTH) return text;
  return RULES.reduce((result, [pattern, wording]) => result.replace(pattern, wording as string), text);
}

/** Rewrites the recorded text of a residency violation, which names a message type, as a plain sentence. */
export function describeViolation(what: string): string {
  return what.replace(
    /: allowed in (.+?), (?:but a (\S+) message carried its content|came with (\S+)) to /,
    (_, regions: string, kind?: string, releasedKind?: string) =>
      // A prompt may pass through the user's home cluster, but may not be computed there.
      (kind ?? releasedKind) === 'REQUEST/run'
        ? ` had to be computed in ${regions}, but was given to `
        : ` had to stay in ${regions}, but its content was sent to `,
  );
}
