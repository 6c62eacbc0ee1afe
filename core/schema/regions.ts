/** Matches a region by path prefix: `eu` covers `eu` and `eu/fr`, but not `europe`. */
export function coversRegion(selector: string, region: string): boolean {
  if (!region.startsWith(selector)) return false;
  return region.length === selector.length || region.charCodeAt(selector.length) === 47;
}

/** Returns true if any selector covers the region. An empty list allows nothing. */
export function isRegionAllowed(selectors: readonly string[], region: string): boolean {
  for (const selector of selectors) if (coversRegion(selector, region)) return true;
  return false;
}
