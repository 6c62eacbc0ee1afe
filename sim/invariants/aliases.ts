import type { CheckedName } from './all.ts';

/** Maps each released name that has no check of its own to the invariant that covers it, in alphabetical order. */
export const INVARIANT_ALIASES = {
  'copies-sought': 'writes-survive',
  'pods-known': 'pods-confirmed',
} as const satisfies Record<string, CheckedName>;

interface MaybeAlias {
  readonly aliasOf?: string;
}

/** Repeats each invariant's counts under its aliases, for programs that read them by a released name. */
export function withAliases<T extends MaybeAlias>(counts: Readonly<Record<string, T>>): Record<string, T> {
  const all = { ...counts };
  for (const [alias, aliasOf] of Object.entries(INVARIANT_ALIASES))
    if (aliasOf in counts) all[alias] ??= { ...counts[aliasOf], aliasOf };
  return all;
}

/** Lists a summary's counts without the aliases, so that no check is counted twice. */
export function listCounts<T extends MaybeAlias>(counts: Readonly<Record<string, T>> = {}): [string, T][] {
  return Object.entries(counts).filter(([, { aliasOf }]) => aliasOf === undefined);
}

/** Returns the name of the invariant that checks the named property. */
export function resolveAlias(name: string): string {
  const aliases: Readonly<Record<string, string>> = INVARIANT_ALIASES;
  return Object.hasOwn(aliases, name) ? aliases[name] : name;
}
