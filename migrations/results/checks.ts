/** The names of checks that earlier releases had. */

/** The names that releases up to 0.6.0 accepted for other checks. Their stored scenarios may have them. */
const ALIASES: Readonly<Record<string, string>> = {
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
  'copies-sought': 'writes-survive',
  'pods-known': 'pods-confirmed',
};

/** The internal checks of 0.6.0 whose bugs other checks find. Its manual lists them, so scenarios may name them. */
export const RETIRED_CHECKS = [
  'agent-status-reports',
  'agents-admitted',
  'crossings-tried',
  'decisions-applied',
  'jobs-run',
  'load-balancing',
  'member-gossip',
  'member-probing',
  'models-remembered',
  'pod-policy-enforcement',
  'replicas-metered',
  'request-timeouts',
  'round-trips-true',
  'suspicions-timed',
  'trust-applied',
] as const;

export function isRetiredCheck(name: string): name is (typeof RETIRED_CHECKS)[number] {
  return RETIRED_CHECKS.some((one) => one === name);
}

/** Returns the current names for a stored scenario's list of checks. */
export function upgradeCheckNames<Name extends string>(
  names: readonly Name[],
  key: 'always' | 'suspends',
): Name[] {
  // These two stand for guarantees, which an alias never suspended.
  const kept = names.filter((name) => key === 'always' || !['copies-sought', 'pods-known'].includes(name));
  return kept.map((name) => (ALIASES[name] ?? name) as Name).filter((name) => !isRetiredCheck(name));
}

/** Removes the entries with which a summary of 0.6.0 or earlier repeats a check's counts under an alias. */
export function upgradeSummary(summary: unknown): unknown {
  const { invariants } = (summary ?? {}) as { invariants?: Record<string, object> };
  if (invariants === undefined) return summary;
  const own = Object.entries(invariants).filter(([, counts]) => !('aliasOf' in counts));
  return { ...(summary as object), invariants: Object.fromEntries(own) };
}
