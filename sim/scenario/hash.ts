import { createHash } from 'node:crypto';
import type { ResolvedScenario } from './resolved.ts';

/** Returns the SHA-256 of a resolved scenario in hex. The formatting of the source files does not affect it. */
export function hashScenario(scenario: ResolvedScenario): string {
  return createHash('sha256').update(canonicalJson(scenario)).digest('hex');
}

/** Serialises to JSON without whitespace, with object keys sorted by code unit. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value)
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([key, field]) => `${JSON.stringify(key)}:${canonicalJson(field)}`);
  return `{${fields.join(',')}}`;
}
