/** Formats the values that reasons mention. */

/** The names of the trust levels, by number. */
export const TRUST_LEVELS = ['', 'experimental', 'peer', 'community', 'verified'] as const;

export function nameLevel(level: number): string {
  return TRUST_LEVELS[Number(level)] || String(level);
}

/** Formats a duration, e.g. `3 ms`, `0.34 s`, `12.3 s`, `20 s`, `2 min 5 s` or `7 d`. */
export function formatSpan(spanUs: number): string {
  if (spanUs < 100_000) return `${Math.round(spanUs / 1_000)} ms`;
  if (spanUs < 60_000_000 && spanUs % 1_000_000 === 0) return `${spanUs / 1_000_000} s`;
  if (spanUs < 9_995_000) return `${(spanUs / 1_000_000).toFixed(2)} s`;
  if (spanUs < 60_000_000) return `${(spanUs / 1_000_000).toFixed(1)} s`;
  const seconds = Math.round(spanUs / 1_000_000);
  if (seconds % 86_400 === 0) return `${seconds / 86_400} d`;
  if (seconds % 3_600 === 0) return `${seconds / 3_600} h`;
  if (seconds % 60 === 0) return `${seconds / 60} min`;
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}
