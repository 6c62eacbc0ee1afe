/**
 * Returns the next boot number. `last` is the last known one, or 0.
 *
 * Peers use boot numbers to detect restarts and to keep request ids unique, so they must increase even after a disk is
 * lost or restored from a backup. This assumes that the wall clock was not set back by more than the downtime.
 */
export function nextBootNumber(last: number, wallUs: number): number {
  return Math.max(last + 1, Math.floor(wallUs / 1_000));
}
