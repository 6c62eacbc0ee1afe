/** Returns the largest number from 1 to `most` that passes a monotonic test, or 0. */
export function findLargest(most: number, passes: (count: number) => boolean): number {
  if (passes(most)) return most;
  let good = 0;
  let bad = most;
  while (bad - good > 1) {
    const middle = good + Math.floor((bad - good) / 2);
    if (passes(middle)) good = middle;
    else bad = middle;
  }
  return good;
}
