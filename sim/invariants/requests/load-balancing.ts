import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { RUN } from '../../../core/schema/kinds.ts';
import type { Search, Searcher } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { Invariant } from '../invariant.ts';
import { NO_ACCOUNT } from '../economy/usage/accounts.ts';
import { isEligible, isGone } from './rejection-cause.ts';

/** What was reported of a queue counts for half after so long; a node that has not served yet is taken to need so long. */
const HALF_LIFE_US = 2_000_000;
const UNKNOWN_SERVICE_US = 1_000_000;
/** The stage in which a gateway asks itself, by what it knows of itself now. */
const LOCAL = 0;
/** So many standard deviations beyond what chance explains is no chance: once in a thousand million runs. */
const BEYOND_CHANCE = 6;
/** By so much at most one choice is worse than expected. Few choices are not distributed normally: the bound is Freedman's. */
const MOST_WORSE = 2 / 3;

/** A choice by rank among those that it was made of: 0 nobody waits less, 1 nobody waits longer. */
interface Chance {
  readonly rank: number;
  readonly expected: number;
  readonly variance: number;
}

/**
 * R3-4. Which two are drawn nobody can see; but the better of two is among the better ones more often than not, by how much can be
 * counted out, and a run makes many choices.
 */
export class ChoicesBetter extends Invariant {
  readonly name = 'choices-better';
  readonly tier = 'internal';
  readonly promise =
    'of two nodes drawn by chance a request goes to the one where it can be expected to wait less, and to none where that is too long before others were asked';
  readonly watches = { sent: [RUN] } as const;
  private worse = 0;
  private variance = 0;

  override onSent(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    const machine = world.machines[envelope.from];
    // In runs that check, nodes have numbers of their own, and choose the same.
    if (request === null || machine.adversary !== null || machine.wire !== null) return;
    const { gateway, bridge } = machine.node;
    const { origin, originBoot, n, to } = envelope;
    for (const searcher of [gateway?.searcher, bridge?.inward]) {
      const search = searcher?.searches.get(origin, originBoot, n);
      if (search === undefined || search.asked !== to || search.candidates === null) continue;
      const isFirst = search.tried.length === 1;
      this.judgeWait(world, machine, search, searcher === gateway?.searcher);
      // Whoever is protected may take the place of others that wait (R2-5).
      const mayDisplace = (search.priority ?? NO_ACCOUNT) < NO_ACCOUNT;
      const waits = waitsIn(
        world,
        machine,
        searcher!,
        search,
        (one) =>
          isEligible(world, request, one, mayDisplace) && (isFirst || !isGone(world, machine, one.peer)),
      );
      if (waits?.has(to) === true && waits.size > 1) this.count(world, rankOf(waits, to));
      return;
    }
  }

  /** R5.3-1: by what the chosen one has reported; what was sent to it since only makes that longer. */
  private judgeWait(world: World, { node, spec }: Machine, search: Search, isAtHome: boolean): void {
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
        `${spec.name} has a request wait for ${Math.ceil(leastUs)} µs, ${isAtHome ? 'and asks no other cluster' : 'which is served sooner at home'}`,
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
      `requests go where they wait longer, more often than by chance, in ${this.checked} choices`,
    );
    this.worse = 0;
    this.variance = 0;
  }
}

/** How long a request can be expected to wait at each that could have been drawn; null: some were passed over, and who is not seen. */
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

/** Where the chosen one stands, and where the better of two drawn with replacement stands on average. */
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
