import { dayOf, startOfDay } from '../../core/economy/billing/calendar.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { OK, OVERLOADED } from '../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Treasurer } from '../people/economy/treasurer.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';

/** A lifeline request must start computing within this time (R2-5). */
export const LIFELINE_START_US = 5_000_000;

/** One cluster's completed requests on one day. A lifeline is a request within the free daily allowance. */
export interface LifelineReport {
  /** Cluster name. */
  readonly cluster: string;
  /** Start of the day. Negative if the day began before the run. */
  readonly fromUs: number;
  /** Number of lifeline requests. */
  readonly lifelines: number;
  /** Lifeline requests that started computing within 5 s. */
  readonly begunSoon: number;
  /** Lifeline requests rejected as overloaded. */
  readonly refused: number;
  /** Number of other requests. */
  readonly others: number;
  /** Other requests rejected as overloaded. */
  readonly othersRefused: number;
}

/** @internal Returns the requests made while the user's answered and pending requests that day were below the free allowance. */
export function findLifelines(
  { users, payers, scenario }: World,
  { cluster, billing, speaker }: Treasurer,
): ReadonlySet<UserRequest> {
  const tariffs = payers.tariffsOf(cluster, speaker);
  const subscribers = new Set<Peer>(billing.accounts.map(({ payer }) => payer.user));
  const days = new Map<string, UserRequest[]>();
  const lifelines = new Set<UserRequest>();
  for (const request of users.requests) {
    const { user, askedUs } = request;
    if (!subscribers.has(user)) continue;
    const tariff = findTariff(tariffs, WALL_EPOCH_US + askedUs);
    if (tariff === null) continue;
    const day = `${user} ${dayOf(scenario.parameters, WALL_EPOCH_US + askedUs)}`;
    const earlier = days.get(day) ?? [];
    days.set(day, earlier);
    const used = earlier.filter((one) => one.code <= OK || one.endedUs > askedUs).length;
    earlier.push(request);
    if (used < tariff.lifelineRequests) lifelines.add(request);
  }
  return lifelines;
}

/** Returns one report per day for each cluster that has billing. */
export function reportLifelines(world: World): LifelineReport[] {
  return world.treasurers.list.flatMap((treasurer) => reportDays(world, treasurer));
}

function reportDays(world: World, treasurer: Treasurer): LifelineReport[] {
  const { users, nowUs, scenario } = world;
  const { parameters, clusters } = scenario;
  const lifelines = findLifelines(world, treasurer);
  const first = dayOf(parameters, WALL_EPOCH_US);
  const last = dayOf(parameters, WALL_EPOCH_US + Math.max(0, nowUs - 1));
  const days = Array.from({ length: last - first + 1 }, (_, i) => ({
    cluster: clusters[treasurer.cluster].name,
    fromUs: startOfDay(parameters, first + i) - WALL_EPOCH_US,
    lifelines: 0,
    begunSoon: 0,
    refused: 0,
    others: 0,
    othersRefused: 0,
  }));
  for (const request of users.requests) {
    if (request.cluster !== treasurer.cluster || request.code < OK) continue;
    const day = days[dayOf(parameters, WALL_EPOCH_US + request.askedUs) - first];
    const isRefused = request.code === OVERLOADED;
    if (lifelines.has(request)) {
      day.lifelines++;
      if (hasBegunSoon(request)) day.begunSoon++;
      if (isRefused) day.refused++;
    } else {
      day.others++;
      if (isRefused) day.othersRefused++;
    }
  }
  return days;
}

/** Estimates the start from the reply time. The return trip counts as waiting, so the estimate is never too early. */
function hasBegunSoon({ answer, askedUs, endedUs, code }: UserRequest): boolean {
  return code === OK && endedUs - answer!.computedUs - askedUs <= LIFELINE_START_US;
}
