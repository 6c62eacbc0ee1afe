/**
 * R8.2-5: how many operators it takes. Up to three withstand crashes but nobody who signs twice; four or more also withstand fewer than a
 * third that say whatever they like.
 */
export function liarsAmong(operators: number): number {
  return operators <= 3 ? 0 : Math.ceil(operators / 3) - 1;
}

/** Any two quorums share an operator that tells everybody the same. */
export function quorumOf(operators: number): number {
  return operators <= 3 ? Math.floor(operators / 2) + 1 : operators - liarsAmong(operators);
}
