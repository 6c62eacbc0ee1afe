import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { RUN } from '../../../core/schema/kinds.ts';
import type { Search, Searcher } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { InternalCheck } from '../support/invariant.ts';
import { NO_ACCOUNT } from '../economy/support/accounts.ts';
import { isEligible, isGone } from './rejection-cause.ts';

/** The half-life of a reported queue length. The next constant is the service time assumed for a node without history. */
const HALF_LIFE_US = 2_000_000;
const UNKNOWN_SERVICE_US = 1_000_000;
/** The routing stage in which a gateway considers itself, using its current load. */
const LOCAL = 0;
/** The threshold in standard deviations, for about one false alarm in a billion runs. */
const BEYOND_CHANCE = 6;
/** The most by which one choice can exceed its expected rank: the bound in Freedman's inequality, used for small samples. */
const MOST_WORSE = 2 / 3;

/** The rank of a choice among its candidates, from 0 (shortest wait) to 1 (longest). */
interface Chance {
  readonly rank: number;
  readonly expected: number;
  readonly variance: number;
}

/**
 * A statistical test of power-of-two-choices routing (R3-4). The two sampled nodes are not observable, but the expected
 * rank of the better one can be computed and compared over many choices.
 */
export class LoadBalancingCheck extends InternalCheck {
  readonly name = 'choices-better';
  readonly promise =
    'a request goes to the less loaded of two random nodes, and other clusters are asked before it is made to wait too long';
  readonly watches = { sent: [RUN] } as const;
  private worse = 0;
  private variance = 0;

  override onSent(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    const machine = world.machines[envelope.from];
    // With `isChecking`, nodes have their own peer numbers but make the same choices.
    if (request === null || machine.adversary !== null || machine.wire !== null) return;
    const { gateway, bridge } = machine.node;
    const { origin, originBoot, n, to } = envelope;
    for (const searcher of [gateway?.searcher, bridge?.inward]) {
      const search = searcher?.searches.get(origin, originBoot, n);
      if (search === undefined || search.asked !== to || search.candidates === null) continue;
      const isFirst = search.tried.length === 1;
      this.checkWait(world, machine, search, searcher === gateway?.searcher);
      // An extension's policy may prefer any eligible node.
      if ((world.scenario.clusters[machine.cluster].routing?.name ?? 'two-choices') !== 'two-choices') return;
      // A high-priority request may displace queued requests (R2-5).
      const mayDisplace = (search.priority ?? NO_ACCOUNT) < NO_ACCOUNT;
      const waits = waitsIn(
        world,
        machine,
        searcher!,
        search,
        (one) =>
          isEligible(world, machine, request, one, mayDisplace) &&
          (isFirst || !isGone(world, machine, one.peer)),
      );
      if (waits?.has(to) === true && waits.size > 1) this.count(world, rankOf(waits, to));
      return;
    }
  }

  /** Checks the wait implied by the chosen node's reported load, which is a lower bound (R5.3-1). */
  private checkWait(world: World, { node, spec }: Machine, search: Search, isAtHome: boolean): void {
    const { candidates, asked, hasLeft, want, waitUs, stage } = search;
    const load = candidates!.find(({ peer }) => peer === asked)?.load;
    if (load === undefined || stage === LOCAL || (isAtHome ? hasLeft || want.pods.length > 0 : waitUs === 0))
      return;
    const slots = Math.max(1, load.slots);
    const leastUs =
      ((load.running + load.queued - slots + 1) * (load.serviceUs || UNKNOWN_SERVICE_US)) / slots;
    if (leastUs > (isAtHome ? node.config.parameters.leaveAfterUs : waitUs))
      this.violate(
        world,
        `${spec.name} makes a request wait ${Math.ceil(leastUs)} µs ${isAtHome ? 'without asking another cluster' : 'although its own cluster would be faster'}`,
      );
  }

  private count(world: World, { rank, expected, variance }: Chance): void {
    this.checked++;
    this.worse += rank - expected;
    this.variance += variance;
    const spread = this.variance + (MOST_WORSE * this.worse) / 3;
    if (this.worse <= 0 || this.worse * this.worse <= BEYOND_CHANCE * BEYOND_CHANCE * spread) return;
    this.violate(
      world,
      `over ${this.checked} choices, requests go to nodes with longer waits more often than chance explains`,
    );
    this.worse = 0;
    this.variance = 0;
  }
}

/** Returns the expected wait at each candidate, or null if a breaker may have ejected some of them. */
function waitsIn(
  world: World,
  machine: Machine,
  { targets, inFlight }: Searcher,
  { candidates, tried, asked }: Search,
  isOpen: (candidate: NonNullable<Search['candidates']>[number]) => boolean,
): Map<Peer, number> | null {
  const now = { monoUs: 0, wallUs: 0 };
  readClock(machine.clock, world.nowUs, now);
  const earlier = tried.slice(0, -1);
  const waits = new Map<Peer, number>();
  for (const candidate of candidates!) {
    const { peer, load, ageUs } = candidate;
    if (earlier.includes(peer) || !isOpen(candidate)) continue;
    const target = targets.get(peer);
    if (target !== undefined && target.ejectedUntilUs > now.monoUs) return null;
    const own = (inFlight.get(peer) ?? 0) - (peer === asked ? 1 : 0);
    const reported = ((load.running + load.queued) * HALF_LIFE_US) / (HALF_LIFE_US + ageUs);
    const serviceUs = load.serviceUs === 0 ? UNKNOWN_SERVICE_US : load.serviceUs;
    const waitUs = ((own + reported) * serviceUs) / Math.max(1, load.slots) + (target?.rttUs ?? 0);
    waits.set(peer, waitUs);
  }
  return waits;
}

/** Returns the chosen node's rank, and the mean and variance for the better of two samples with replacement. */
function rankOf(waits: ReadonlyMap<Peer, number>, chosen: Peer): Chance {
  const sorted = [...waits.values()].sort((left, right) => left - right);
  const count = sorted.length;
  const chosenUs = waits.get(chosen);
  let rank = 0.5;
  let expected = 0;
  let squares = 0;
  for (let from = 0; from < count;) {
    let until = from + 1;
    while (until < count && sorted[until] === sorted[from]) until++;
    const place = (from + until) / (2 * count);
    const [notBefore, after] = [(count - from) / count, (count - until) / count];
    const share = notBefore * notBefore - after * after;
    expected += share * place;
    squares += share * place * place;
    if (sorted[from] === chosenUs) rank = place;
    from = until;
  }
  return { rank, expected, variance: Math.max(0, squares - expected * expected) };
}
