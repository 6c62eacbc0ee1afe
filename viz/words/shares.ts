/** Names of common voting thresholds, keyed by parts per million. */
export const SHARE_NAMES: Readonly<Record<number, string>> = {
  333_333: 'a third',
  500_001: 'more than half',
  666_666: 'two thirds',
};

/** Rounds to a whole percentage, but never down to 0, or up to 100 or to a target that was missed. */
export function roundPercent(percent: number, target = 100): number {
  if (percent === 0 || percent === 100) return percent;
  return Math.max(1, Math.min(Math.round(percent), percent < target ? target - 1 : 99));
}
