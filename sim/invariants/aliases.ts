import type { CheckedName } from './all.ts';

/** Maps the earlier name of each renamed check to its current one, in alphabetical order. */
const RENAMED = {
  'admissions-told': 'admission-protocol',
  'agents-told-true': 'agent-status-reports',
  'alarms-kept': 'timers-scheduled',
  'borders-told': 'bridge-sessions',
  'choices-better': 'load-balancing',
  'clocks-steady': 'monotonic-clocks',
  'copies-handed': 'model-chunk-serving',
  'cuts-respected': 'partitions-respected',
  'debts-true': 'debt-enforcement',
  'decisions-told': 'decision-gossip',
  'directories-joined': 'directory-merge',
  'discovery-true': 'lookup-results',
  'incarnation-own': 'incarnation-numbers',
  'leaving-done': 'graceful-leave',
  'levels-due': 'trust-level-assignment',
  'levels-earned': 'trust-level-evidence',
  'lost-sought': 'reconnection-attempts',
  'models-told': 'catalog-gossip',
  'money-copied': 'usage-replication',
  'money-entered': 'ledger-validation',
  'money-stored': 'ledger-persistence',
  'news-taken': 'member-gossip',
  'owners-advised': 'pod-host-failover',
  'pods-guarded': 'pod-policy-enforcement',
  'pods-kept': 'pod-record-merge',
  'pods-told': 'pod-read-results',
  'priorities-true': 'priority-assignment',
  'probes-kept': 'member-probing',
  'recalled-true': 'lookup-cache-fallback',
  'services-timed': 'service-time-estimates',
  'silences-timed': 'request-timeouts',
  'tellers-prompt': 'validator-liveness',
  'tellers-true': 'validator-safety',
  'uses-awaited': 'revocation-delay',
  'writes-seen': 'write-version-vectors',
} as const satisfies Record<string, CheckedName>;

/** Maps each released name that has no check of its own to the invariant that covers it. */
export const INVARIANT_ALIASES = {
  ...RENAMED,
  'copies-sought': 'writes-survive',
  'pods-known': 'pods-confirmed',
} as const satisfies Record<string, CheckedName>;

/** Returns the name that an invariant had up to release 0.5.0, if it was renamed. */
export function formerNameOf(name: string): string | undefined {
  return Object.entries(RENAMED).find(([, current]) => current === name)?.[0];
}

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
