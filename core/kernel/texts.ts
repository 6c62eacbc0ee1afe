/** Compares strings by UTF-16 code unit, which does not depend on the locale. */
export function compareTexts(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
