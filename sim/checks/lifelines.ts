import { dayOf, startOfDay } from '../../core/economy/billing/calendar.ts';
import { findTariff } from '../../core/economy/billing/tariffs.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { OK, OVERLOADED } from '../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Treasurer } from '../people/treasurer.ts';
import type { UserRequest } from '../people/users.ts';
import type { World } from '../world/world.ts';

/** R2-5: the computation of a lifeline is to begin within so long. */
export const SOON_US = 5_000_000;

/** What people of a cluster asked for in a day, and was answered or refused by the end of the run. */
export interface LifelinesTold {
  /** Which cluster. */
  readonly cluster: string;
  /** When the day began; below 0: before the run. */
  readonly fromUs: number;
  /** Requests within the free ones of the day. */
  readonly lifelines: number;
  /** Those of them whose computation began within 5 s. */
  readonly begunSoon: number;
  /** Those of them that were refused because there was too much to do. */
  readonly refused: number;
  /** All other requests. */
  readonly others: number;
  /** Those of them that were refused because there was too much to do. */
  readonly othersRefused: number;
}

/** Requests within the free ones of a day: those that had been answered then, or were open, were fewer. */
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

/** All days of all clusters in which people pay. */
export function tellLifelines(world: World): LifelinesTold[] {
  return world.treasurers.list.flatMap((treasurer) => tellDays(world, treasurer));
}

function tellDays(world: World, treasurer: Treasurer): LifelinesTold[] {
  const { users, nowUs, scenario } = world;
  const { parameters, clusters } = scenario;
  const lifelines = findLifelines(world, treasurer);
  const first = dayOf(parameters, WALL_EPOCH_US);
  const last = dayOf(parameters, WALL_EPOCH_US + Math.max(0, nowUs - 1));
  const told = Array.from({ length: last - first + 1 }, (_, i) => ({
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
    const day = told[dayOf(parameters, WALL_EPOCH_US + request.askedUs) - first];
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
  return told;
}

/** By when the answer was there: the way back counts as waiting, so it is never said too early. */
function hasBegunSoon({ answer, askedUs, endedUs, code }: UserRequest): boolean {
  return code === OK && endedUs - answer!.computedUs - askedUs <= SOON_US;
}
