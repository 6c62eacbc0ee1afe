/**
 * Assertions that only the simulator evaluates:
 *
 *     check?.('state-consistent', used <= limit, 'the queue exceeds its limit');
 *
 * On a live node `check` is null, so the arguments are never evaluated and must have no side effects. A failed check
 * does not interrupt the step. Use `assert` instead where the code cannot continue.
 */

/** The invariants that consist of assertions, with their statements. Keep the names in alphabetical order. */
export const ASSERTED_INVARIANTS = {
  'breakers-bounded':
    'circuit breakers eject at most the configured share of a small pool, and never all of a pool',
  'breakers-true':
    'a circuit breaker ejects exactly the nodes with enough consecutive failures, for the correct backoff time, and resets on an answer',
  'counts-true':
    'a node’s counters, indexes and reported load match its state, retries stay within budget, no request times out early, and jobs start in order when a slot is free',
  'ledgers-compared':
    'a member continues ledger anti-entropy when the other side has a different checksum or a document that it lacks',
  'memory-reserved':
    'loaded and loading models fit in accelerator memory minus the reserve, a model in use is never unloaded, and unused models are unloaded',
  'catalog-gossip':
    'the anti-entropy checksum covers the whole model catalog, and bridges send other clusters only exported models',
  'pod-host-failover':
    'a gateway skips pod hosts that time out, tries all others, and returns a host’s real error rather than a redirect',
  'primaries-found': 'a pod host redirects a write only to a host that it considers alive',
  'pulls-proceed':
    'a node downloads a few chunks at a time, switches holder on timeout, and does not count a chunk that its disk rejected',
  'service-time-estimates': 'each finished job moves a node’s service time towards that job’s duration',
  'state-consistent': 'a node’s state satisfies the assertions that belong to no other invariant',
  'write-version-vectors':
    'the version vector returned for a write covers that write and nothing else that the writer had not seen',
} as const;

export type AssertedName = keyof typeof ASSERTED_INVARIANTS;

/** Records one evaluation of an assertion. `failure` describes what is wrong if the condition is false. */
export type Check = (name: AssertedName, condition: boolean, failure: string) => void;

/** Non-null only during a simulated step. It returns nothing, so it cannot influence the node. */
export let check: Check | null = null;

export function setCheck(next: Check | null): void {
  check = next;
}
