import { name } from './manifest.ts';
import { flag, integer, list, optional, record, type Of } from '../kernel/shape.ts';
import { coversRegion, isRegionAllowed } from './regions.ts';
import { because, type Reason } from '../wording/reason.ts';

const MAX_POLICY_REGIONS = 32;
/** The maximum retention, about a thousand years. */
const MAX_RETENTION_DAYS = 365_000;
const DAY_US = 86_400_000_000;

/** A pod's data residency, encryption and retention policy. */
export const locationPolicyShape = record({
  /** The regions in which data may be, as path prefixes. */
  allowedRegions: list(name, MAX_POLICY_REGIONS),
  requiredRegion: optional(name),
  crossBorderAllowed: flag,
  encryptionRequired: flag,
  retention: record({
    /** The number of days after the pod's creation at which it is deleted; null means never. */
    maxDays: optional(integer),
    /** A legal hold blocks every deletion, including the owner's. */
    legalHold: flag,
  }),
});
export type DataLocationPolicy = Readonly<Of<typeof locationPolicyShape>>;

/** A compiled policy: the regions in which data may be, and the region that must hold the durable replicas. */
export interface PlaceRule {
  readonly selectors: readonly string[];
  /** Null if any allowed region qualifies. */
  readonly required: string | null;
  /** True if the data must be encrypted, and stored only on hosts that declare encryption (R6.1-4). */
  readonly isSealed: boolean;
  /** True if a replica contains encrypted content, regardless of the current policy. */
  readonly needsKey?: boolean;
}

/**
 * Compiles a policy (R6.1-1). Without `crossBorderAllowed`, data stays in the required region, or else the home region.
 * With it, data may be in any allowed region, and the required region holds the durable replicas.
 */
export function compilePolicy(homeRegion: string, policy: DataLocationPolicy): PlaceRule {
  const { allowedRegions, requiredRegion, crossBorderAllowed, encryptionRequired: isSealed } = policy;
  if (crossBorderAllowed) return { selectors: allowedRegions, required: requiredRegion, isSealed };
  return { selectors: [requiredRegion ?? homeRegion], required: null, isSealed };
}

/** Adds the home region to the allowed regions, because an owner who lists other regions does not mean to exclude it. */
export function withHome(homeRegion: string, allowed: readonly string[]): readonly string[] {
  return isRegionAllowed(allowed, homeRegion) ? allowed : [homeRegion, ...allowed];
}

/** Returns true if data may be stored in, processed in or routed through a region (R6.1-2). */
export function allowsStorage({ selectors }: PlaceRule, region: string): boolean {
  return isRegionAllowed(selectors, region);
}

/** Returns true if a replica in this region counts towards acknowledging a write. */
export function isDurablePlace({ selectors, required }: PlaceRule, region: string): boolean {
  return isRegionAllowed(selectors, region) && (required === null || coversRegion(required, region));
}

/** Returns the reason why a policy is unsatisfiable or contradictory, or null. */
export function findPolicyError(homeRegion: string, policy: DataLocationPolicy): Reason | null {
  const { allowedRegions, requiredRegion, crossBorderAllowed, retention } = policy;
  if (homeRegion === '') return because('policy-without-home');
  if (allowedRegions.includes('') || requiredRegion === '') return because('policy-region-unnamed');
  if (retention.maxDays === 0) return because('retention-zero');
  if (retention.maxDays !== null && retention.maxDays > MAX_RETENTION_DAYS)
    return because('retention-too-long', MAX_RETENTION_DAYS);
  if (crossBorderAllowed && allowedRegions.length === 0) return because('policy-without-regions');
  if (requiredRegion !== null && allowedRegions.length > 0 && !overlapsRegion(allowedRegions, requiredRegion))
    return because('required-region-excluded', requiredRegion);
  if (crossBorderAllowed) return null;
  if (requiredRegion !== null && !overlapsRegion([homeRegion], requiredRegion))
    return because('required-region-abroad', requiredRegion, homeRegion);
  if (requiredRegion === null && allowedRegions.length > 0 && !overlapsRegion(allowedRegions, homeRegion))
    return because('home-region-excluded', homeRegion);
  return null;
}

/** Returns the wall-clock time at which the data expires; null without a retention limit or under a legal hold. */
export function expiryOf({ retention }: DataLocationPolicy, sinceWallUs: number): number | null {
  const { maxDays, legalHold } = retention;
  return maxDays === null || legalHold ? null : sinceWallUs + maxDays * DAY_US;
}

/** Returns true if `region` contains, or lies within, one of `regions`. */
function overlapsRegion(regions: readonly string[], region: string): boolean {
  return regions.some((one) => coversRegion(one, region) || coversRegion(region, one));
}
