/** Applies command-line options to a pod policy, and formats policies. */
import { dateOf } from './access-log.ts';
import { expiryOf, withHome, type DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import type { PolicyTerms } from '../../../core/schema/pod-terms.ts';

/** False removes a term. Undefined leaves it unchanged. */
export interface PolicyOptions {
  readonly home?: string;
  readonly allow?: readonly string[] | false;
  readonly require?: string | false;
  readonly encrypt?: boolean;
  readonly days?: number | false;
  readonly hold?: boolean;
}

/** The default policy: plaintext, in the home region only, kept until deleted. */
const PLAIN: DataLocationPolicy = {
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};
const DAY_US = 86_400_000_000;

export function policyOf(
  home: string,
  { allow, require, encrypt, days, hold }: PolicyOptions,
  before: DataLocationPolicy = PLAIN,
): DataLocationPolicy {
  const { retention } = before;
  const isCrossing = allow === undefined ? before.crossBorderAllowed : allow !== false;
  const allowed = allow === undefined ? before.allowedRegions : allow === false ? [] : allow;
  return {
    allowedRegions: [...(isCrossing ? withHome(home, allowed) : allowed)],
    requiredRegion: require === undefined ? before.requiredRegion : require === false ? null : require,
    crossBorderAllowed: isCrossing,
    encryptionRequired: encrypt ?? before.encryptionRequired,
    retention: {
      maxDays: days === undefined ? retention.maxDays : days === false ? null : days,
      legalHold: hold ?? retention.legalHold,
    },
  };
}

export function hasPolicyOptions({ home, allow, require, encrypt, days, hold }: PolicyOptions): boolean {
  return [home, allow, require, encrypt, days, hold].some((option) => option !== undefined);
}

export function describeRegions(
  home: string,
  { allowedRegions, requiredRegion, crossBorderAllowed }: DataLocationPolicy,
): string {
  if (!crossBorderAllowed) return `only in ${requiredRegion ?? home}`;
  const required = requiredRegion === null ? '' : `, and always in ${requiredRegion}`;
  return `anywhere in ${allowedRegions.join(', ')}${required}`;
}

/** Returns an indented line about encryption and retention, or no line if both have their defaults. */
export function describeEncryptionAndRetention({
  encryptionRequired,
  retention,
}: DataLocationPolicy): string[] {
  const { maxDays, legalHold } = retention;
  const terms = [
    ...(encryptionRequired ? ['encrypted on disk'] : []),
    ...(legalHold ? ['legal hold: deletion is blocked'] : []),
    ...(maxDays === null ? [] : [`deleted ${maxDays === 1 ? 'a day' : `${maxDays} days`} after creation`]),
  ];
  return terms.length === 0 ? [] : [`  ${terms.join('; ')}`];
}

/** Returns the time at which the pod expired, or null if it has not expired or is under legal hold. */
export function findExpiry({ policy, sinceWallUs }: PolicyTerms): string | null {
  const endMs = (expiryOf(policy, sinceWallUs) ?? Infinity) / 1_000;
  return endMs > Date.now() ? null : dateOf(endMs * 1_000);
}

/** Lists every term of a policy, including defaults. */
export function describeTerms({ homeRegion, policy, sinceWallUs }: PolicyTerms): string[] {
  const { allowedRegions, crossBorderAllowed, encryptionRequired, requiredRegion, retention } = policy;
  const { maxDays, legalHold } = retention;
  const end = maxDays === null ? null : dateOf(sinceWallUs + maxDays * DAY_US);
  return [
    `  home      ${homeRegion}`,
    `  crossing  ${crossBorderAllowed ? `into ${allowedRegions.join(', ')}` : 'not allowed'}`,
    ...(requiredRegion === null ? [] : [`  required  ${requiredRegion}`]),
    `  contents  ${encryptionRequired ? 'encrypted on disk' : 'plaintext on disk'}`,
    `  kept      ${end === null ? 'until you delete it' : `until ${end}`}`,
    `  hold      ${legalHold ? 'legal hold: deletion is blocked' : 'none'}`,
  ];
}

export function printWithTerms(first: string, more: readonly string[]): void {
  console.log([first, ...more].join('\n'));
}
