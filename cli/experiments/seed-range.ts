/** Parses `7` or `1..20`. Returns null for anything else. */
export function parseSeeds(text: string): { readonly from: number; readonly to: number } | null {
  const match = /^(\d{1,15})(?:\.\.(\d{1,15}))?$/.exec(text);
  if (match === null) return null;
  const from = Number(match[1]);
  const to = Number(match[2] ?? match[1]);
  return to < from ? null : { from, to };
}
