import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Searcher } from '../../../../core/requests/search-state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { searchersOf } from '../../support/node-conditions.ts';
import type { Findings } from './findings.ts';

/** The number of requests assumed to end in one step. */
const MOST_ENDED = 5;

/** The peak number of requests in flight since the last tick. */
export type Peaks = WeakMap<Searcher, number>;

export function checkRequests(
  findings: Findings,
  peaks: Peaks,
  world: World,
  machine: Machine,
  searcher: Searcher,
): void {
  const { spec } = machine;
  const { searches, inFlight, retriesInFlight } = searcher;
  if (searches.size === 0 && inFlight.size === 0 && retriesInFlight === 0) return;
  findings.count();
  peaks.set(searcher, searches.size);
  const waiting = searches.entries().filter(({ asked, isFinding }) => asked >= 0 && !isFinding);
  const retrying = waiting.filter(({ isRetrying }) => isRetrying).length;
  let counted = 0;
  for (const count of inFlight.values()) counted += count;
  if (counted !== waiting.length)
    findings.violate(world, `${spec.name} counts ${counted} requests in flight but has ${waiting.length}`);
  if (retriesInFlight !== retrying)
    findings.violate(world, `${spec.name} counts ${retriesInFlight} retries in flight but has ${retrying}`);
  if (searches.size > 0) checkTimers(findings, world, machine, searcher);
}

/** Checks that no timer is early, which would fail a request too soon. `alarms-kept` checks for late timers. */
function checkTimers(findings: Findings, world: World, machine: Machine, { searches }: Searcher): void {
  let firstUs = Infinity;
  for (const { held, silentAtUs, deadlineUs } of searches.entries())
    firstUs = Math.min(firstUs, held === null ? Math.min(silentAtUs, deadlineUs) : deadlineUs);
  const earlyUs = firstUs - searches.deadlines.nextUs;
  if (earlyUs > 0 && firstUs > world.stepper.clockOf(machine).monoUs)
    findings.violate(world, `${machine.spec.name} would time out a request ${earlyUs} µs early`);
}

/** Checks the retry budget: only a share of the requests in flight may be retries (R5.3-3). */
export function checkRetryBudget(
  findings: Findings,
  peaks: Peaks,
  world: World,
  { from, to, origin, originBoot, n }: Envelope,
): void {
  const machine = world.machines[from];
  if (machine === undefined || machine.wire !== null || machine.adversary !== null) return;
  for (const searcher of searchersOf(machine.node)) {
    const search = searcher.searches.get(origin, originBoot, n);
    if (search?.asked !== to) continue;
    const underWay = Math.max(searcher.searches.size, peaks.get(searcher) ?? 0);
    peaks.set(searcher, underWay);
    if (!search.isRetrying) continue;
    const { retryBudgetLeast, retryBudgetPpm } = machine.node.config.parameters;
    // Other requests may have ended in the same step: usually a few, or all of them after a freeze.
    const most = Math.max(
      retryBudgetLeast,
      Math.floor(((underWay + MOST_ENDED) * retryBudgetPpm) / 1_000_000),
    );
    findings.count();
    if (searcher!.retriesInFlight > most)
      findings.violate(
        world,
        `${machine.spec.name} retries ${searcher!.retriesInFlight} requests at once, but the budget is ${most}`,
      );
    return;
  }
}
