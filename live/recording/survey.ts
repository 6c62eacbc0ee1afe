/** Collects the topology, round trips and demand of a cluster from its members. scenario-export.ts writes the result. */
import { z } from 'zod';
import { coversRegion } from '../../core/schema/regions.ts';
import { DEFAULT_PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import type { LiveNode } from '../node/live-node.ts';
import { rosterOf } from '../node/roster.ts';
import { findMissingPaths, listUnreached, unreachedSchema } from '../ops/missing-paths.ts';
import { GRANT_HEADER, type Grant } from '../ops/grant.ts';
import {
  amountSchema,
  describe,
  descriptionSchema,
  idSchema,
  membersOf,
  partnersOf,
} from '../ops/neighbours.ts';
import { parseReply, PeerCalls, probe } from '../ops/peer-calls.ts';
import { topologyOf, type Topology } from '../ops/topology.ts';
import { demandSchema, type Demand, type TrafficLog } from './traffic-log.ts';

/** Every pair of members is measured, so the work grows with the square of their number. */
export const MAX_SURVEYED = 64;
const PROBES = 7;
/** A member answers after this long even if some of its probes have not ended. */
const PROBING_MS = 3_500;

const measurementsSchema = z.object({
  description: descriptionSchema,
  roundTrips: z.array(z.tuple([idSchema, amountSchema])),
  demands: z.array(demandSchema),
  unreached: unreachedSchema,
});
type Measurements = z.output<typeof measurementsSchema>;

export interface Survey extends Topology {
  readonly roundTrips: readonly (readonly [from: string, to: string, us: number])[];
  readonly demands: readonly (Demand & { readonly gateway: string })[];
  /** The memory that each model needs, where the cluster has declared it. */
  readonly modelBytes: readonly (readonly [string, number])[];
  /** The parameters that differ from their defaults. */
  readonly parameters: Partial<Record<ParameterName, number>>;
  /** The ids of members that cannot reach each other. */
  readonly missingPaths: readonly (readonly [string, string])[];
  readonly hasBoards: boolean;
}

/** Returns this node's part of a survey. */
export async function measure(live: LiveNode, traffic: TrafficLog): Promise<Measurements> {
  const targets = [...membersOf(live), ...partnersOf(live).flatMap(({ bridges }) => bridges)];
  const late = new Promise<null>((resolve) => setTimeout(resolve, PROBING_MS, null).unref());
  const roundTrips = await Promise.all(
    targets.map(async (target): Promise<[string, number]> => {
      const probed = await Promise.race([probe(live, target, PROBES), late]);
      // The failure detector's RTT also covers nodes without an address, but a slow first connection inflates it.
      return [target.id, Math.min(probed?.roundTripUs ?? Infinity, target.rttUs || Infinity)];
    }),
  );
  return {
    description: describe(live),
    roundTrips: roundTrips.filter(([, us]) => us < Infinity),
    demands: traffic.summarize(live),
    unreached: listUnreached(live),
  };
}

export async function surveyCluster(live: LiveNode, traffic: TrafficLog, grant: Grant): Promise<Survey> {
  const answers = new Map<string, Measurements>();
  const own = measure(live, traffic).then((found) => answers.set(live.identity.id, found));
  const others = membersOf(live).map(async (member) => {
    const calls = new PeerCalls(live, member, { mayTunnel: true });
    const reply = await calls.get('/v1/reports/measurements', { [GRANT_HEADER]: grant.text });
    calls.close();
    const found = parseReply(reply, measurementsSchema);
    if (found !== null) answers.set(member.id, found);
  });
  await Promise.all([own, ...others]);
  const topology = topologyOf(live, new Map([...answers].map(([id, { description }]) => [id, description])));
  const { models, parameters } = live.driver.node.config;
  const names = Object.keys(DEFAULT_PARAMETERS) as ParameterName[];
  const changed = names.filter((name) => parameters[name] !== DEFAULT_PARAMETERS[name]);
  const demands = [...answers].flatMap(([gateway, found]) =>
    found.demands.map((one) => ({ ...one, gateway })),
  );
  const missing = findMissingPaths(rosterOf(live), ({ id }) => answers.get(id)?.unreached);
  return {
    ...topology,
    missingPaths: missing.map(([left, right]) => [left.id, right.id]),
    hasBoards: live.board !== null,
    roundTrips: [...answers].flatMap(([from, found]) =>
      found.roundTrips.map((trip) => [from, ...trip] as const),
    ),
    demands: demands.map((demand) => keepKnownRegions(demand, topology)),
    modelBytes: models.map(({ name, requiredMemoryBytes }) => [name, requiredMemoryBytes]),
    parameters: Object.fromEntries(changed.map((name) => [name, parameters[name]])),
  };
}

/** Region names in requests are user input, so export only those in which the federation has nodes. */
function keepKnownRegions<T extends Demand>(demand: T, { members, partners }: Topology): T {
  const places = [...members, ...partners.flatMap(({ bridges }) => bridges), ...demand.servers];
  const isKnown = (selector: string): boolean => places.some(({ region }) => coversRegion(selector, region));
  const asks = new Map<string, Demand['asks'][number]>();
  for (const { minTrust, regions: typed, count } of demand.asks) {
    const regions = [...new Set(typed.filter(isKnown))].sort();
    const key = JSON.stringify([minTrust, regions]);
    if (regions.length > 0) asks.set(key, { minTrust, regions, count: count + (asks.get(key)?.count ?? 0) });
  }
  return { ...demand, asks: [...asks.values()] };
}
