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
  'state-consistent': 'a node’s state satisfies the assertions that belong to no other invariant',
} as const;

export type AssertedName = keyof typeof ASSERTED_INVARIANTS;

/** Records one evaluation of an assertion. `failure` describes what is wrong if the condition is false. */
export type Check = (name: AssertedName, condition: boolean, failure: string) => void;

/** Non-null only during a simulated step. It returns nothing, so it cannot influence the node. */
export let check: Check | null = null;

export function setCheck(next: Check | null): void {
  check = next;
}
