import { RUN, type Candidate } from '../../../core/schema/kinds.ts';
import type { RoutingPure } from '../../../core/requests/router.ts';
import type { Search, Searcher } from '../../../core/requests/search-state.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck, labelOf, type Sent } from '../support/invariant.ts';
import { isEligible, isGone } from './rejection-cause.ts';
import { NO_ACCOUNT } from '../support/constants.ts';

/** The probe results for an indirect reply and for none. */
const FAILED_PROBES = [3, 4];
/** The half-life of a reported queue length. */
const HALF_LIFE_US = 10_000_000;
/** The most that one job in flight adds to a router's cost of a large node, as a share of the service time. */
const MOST_COST_PER_JOB = 0.1;
/** A request may stay at home if it waits for at most this share of its completion time. */
const LEAST_GAIN = 0.25;

/** The range of the estimates that a router can justify for a node. */
interface Bounds {
  readonly peer: number;
  readonly leastWaitUs: number;
  readonly leastUs: number;
  readonly mostUs: number;
  /** `mostUs`, plus the allowance for work in flight. */
  readonly mostCostUs: number;
}

/** Checks the choice of a compute node (R3-4, R3-6, R6.1-7). The chosen node is never the worst of all. */
export class LoadBalancingCheck extends InternalCheck {
  readonly name = 'load-balancing';
  readonly holds = ALWAYS;
  readonly promise =
    'a request never goes to the node that is expected to be slowest, a conversation stays on its node unless that is slower, and other clusters are asked before a long wait';
  readonly watches = { sent: [RUN] } as const;

  override onSent(world: World, envelope: Sent<LoadBalancingCheck>): void {
    const request = world.users.requestOf(envelope);
    const { origin, originBoot, n, from, to, attempt } = envelope;
    const machine = world.machines[from];
    // With `isChecking`, nodes have their own peer numbers but make the same choices.
    if (request === null || machine.adversary !== null || machine.wire !== null || to === from) return;
    // Another policy may prefer any eligible node.
    const { nodeRouter, clusterRouter }: RoutingPure = machine.node.pure;
    if ((nodeRouter ?? clusterRouter) !== undefined) return;
    for (const searcher of [machine.node.gateway?.searcher, machine.node.bridge?.inward]) {
      const search = searcher?.searches.get(origin, originBoot, n);
      // A timer can move several requests in one step, and the state is visible only after the last of them.
      if (search?.asked !== to || search.attempt !== attempt || search.foundUs !== search.askedUs) continue;
      this.checked++;
      const error = findError(world, machine, request, searcher!, search);
      if (error !== null) this.violate(world, `${labelOf(request)}: ${machine.spec.name} ${error}`, request);
    }
  }
}

function findError(
  world: World,
  router: Machine,
  request: UserRequest,
  searcher: Searcher,
  search: Search,
): string | null {
  const { asked, askedUs, want, tried, bridges, hasLeft, withinUs } = search;
  // A member's request may displace queued requests (R2-5, R2-13).
  const mayDisplace = search.priority !== NO_ACCOUNT;
  const all = search
    .candidates!.filter(
      (one) => one.peer !== router.peer && isEligible(world, router, request, one, mayDisplace),
    )
    // A second lookup lists the nodes again that have already refused.
    .filter(({ peer }) => peer === asked || !tried.includes(peer))
    .map((one) => boundsOf(one, searcher, search));
  const chosen = all.find(({ peer }) => peer === asked);
  const isSkipped = ({ peer }: Bounds): boolean =>
    (searcher.targets.get(peer)?.ejections ?? 0) > 0 ||
    hasMissedProbe(router, peer) ||
    ((tried.length > 1 || hasLeft) && isGone(world, router, peer));
  if (chosen === undefined || all.some(isSkipped)) return null;
  // A small table may have made room for the chosen node, and forgotten the round trips that the choice was based on.
  const isNew = searcher.targets.get(asked!)?.rttUs === 0;
  if (isNew && router.node.config.parameters.maxTargets < world.machines.length) return null;
  const others = all.filter((one) => one !== chosen);
  const isNoSlower = ({ mostCostUs }: Bounds): boolean => mostCostUs + 1 < chosen.leastUs;
  const last =
    (want.conversation ?? null) === null || want.pods.length > 0
      ? undefined
      : searcher.history.turns.get(want.conversation! % 16_384);
  const holder =
    last !== undefined && last.conversation === want.conversation && askedUs < last.untilUs
      ? last.peer
      : null;
  if (holder === asked) return null;
  if (others.some((one) => one.peer === holder && isNoSlower(one)))
    return 'moves its conversation to a slower node';
  if (withinUs > 0 && chosen.leastUs > withinUs + 1)
    return 'accepts it although its own cluster would be faster';
  // The router's own accelerator is a candidate whose load the lookup does not show.
  if (router.node.compute !== null) return null;
  if (others.length > 0 && others.every(isNoSlower)) return 'sends it to the slowest node';
  const mayLeave = bridges.length > 0 && !hasLeft && want.pods.length === 0;
  const { leaveAfterUs } = router.node.config.parameters;
  const isLong = all.every(
    ({ leastWaitUs, mostUs }) => leastWaitUs > Math.max(leaveAfterUs, LEAST_GAIN * mostUs) + 1,
  );
  return mayLeave && isLong ? 'makes it wait without asking another cluster' : null;
}

/** A router may avoid a node that did not answer its last direct probe (R3-8). */
function hasMissedProbe({ node: { membership } }: Machine, peer: number): boolean {
  const row = membership?.table.find(peer) ?? -1;
  return row >= 0 && FAILED_PROBES.includes(membership!.table.probedAt(row));
}

function boundsOf(
  { peer, load, ageUs }: Candidate,
  { targets, inFlight, searches }: Searcher,
  search: Search,
): Bounds {
  const { rttUs = 0, sentUs = [], endedUs = [] } = targets.get(peer) ?? {};
  const countNew = (timesUs: readonly number[]): number =>
    timesUs.filter((us) => us > search.askedUs - ageUs).length;
  const own = (inFlight.get(peer) ?? 0) - Number(peer === search.asked);
  const reported = load.running + load.queued;
  const fewest = Math.max(own, ((reported - countNew(endedUs)) * HALF_LIFE_US) / (HALF_LIFE_US + ageUs));
  const most = Math.max(own, reported + countNew(sentUs));
  const slots = Math.max(1, load.slots);
  const waitUs = (jobs: number): number => (Math.max(0, jobs - slots + 1) * load.serviceUs) / slots;
  const mostUs = waitUs(most) + (load.serviceUs || Infinity) + rttUs;
  const sharing = slots === 1 ? 0 : most;
  // A prompt that the node has not read yet may be of any length.
  const isReading = (one: Search): boolean =>
    one !== search && one.asked === peer && one.want.isStreamed === true && one.stream === null;
  const hasUnread = sharing > 0 && own > 0 && searches.entries().some(isReading);
  const leastWaitUs = waitUs(fewest);
  return {
    peer,
    leastWaitUs,
    // The round trip does not count against an unmeasured node.
    leastUs: leastWaitUs + (load.serviceUs === 0 ? 0 : load.serviceUs + rttUs),
    mostUs,
    mostCostUs: hasUnread
      ? Infinity
      : mostUs + sharing * Math.max(MOST_COST_PER_JOB, 1 / slots) * load.serviceUs,
  };
}
