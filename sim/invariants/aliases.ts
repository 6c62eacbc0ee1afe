import type { CheckedName } from './all.ts';

/** Maps each released name that has no check of its own to the invariant that covers it, in alphabetical order. */
export const INVARIANT_ALIASES = {
  'pods-known': 'pods-confirmed',
} as const satisfies Record<string, CheckedName>;

/** Returns the name of the invariant that checks the named property. */
export function resolveAlias(name: string): string {
  const aliases: Readonly<Record<string, string>> = INVARIANT_ALIASES;
  return Object.hasOwn(aliases, name) ? aliases[name] : name;
}
