/** Writes one hour of an aggregate run as a message-level scenario. */
import { HOUR_US, SECOND_US } from '../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { writeFault } from '../scenario/faults/write-faults.ts';
import { writeParameters } from '../scenario/orders/write-orders.ts';
import { writePeering } from '../scenario/places/write-peerings.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { ResolvedFault, ResolvedNode, ResolvedScenario } from '../scenario/resolved.ts';
import { NAME } from '../../formats/fields.ts';
import { formatDuration } from '../../formats/units.ts';
import { TRUST_LEVELS } from '../scenario/base/domain-fields.ts';
import type { Curve, ResolvedProfile } from '../scenario/base/profile-schema.ts';
import { writeTariff } from '../scenario/economy/write-economy.ts';
import { writeAmount, writeDuration, writeShare, writeSize } from '../../formats/write-quantities.ts';
import { sumOf } from '../base/arithmetic.ts';
import type { Cluster } from './cluster.ts';
import { isMemberAt } from './fleet.ts';
import type { Period } from './serving.ts';
import type { AggregateSimulation } from './simulation.ts';
import type { UserGroup } from './user-group.ts';
import { omitFields } from './omit-fields.ts';
import { withRisingPrices, writeVote } from './zoom-vote.ts';

export interface ZoomOptions {
  /** The start of the hour within the month. Default: just before the period in which most requests fail. */
  readonly atUs?: number;
  /** The clusters to include. Default: all. */
  readonly clusters?: readonly string[];
  /** The most people that stand in for one group of subscribers. Default 50. */
  readonly people?: number;
}

export interface Zoom {
  /** The sections of a scenario file. */
  readonly scenario: RawScenario;
  /** The start of the hour within the month. */
  readonly atUs: number;
  /** The share of the hour's requests that the aggregate model answers, or null if there are none. */
  readonly answered: number | null;
  /** The ways in which the scenario departs from the month. */
  readonly notes: readonly string[];
}

type Written = Record<string, unknown>;

const PEOPLE = 50;
/** Users send their first requests at this time, and their last ones early enough before the end. */
const FIRST_REQUEST_US = 10 * SECOND_US;
/** So high that stand-ins send every request. Their rate already reflects the response to prices. */
const RICH_MICROS = 100_000_000_000_000;

/** Returns a scenario for one hour of the month that the simulation has just completed. */
export function zoomIn(simulation: AggregateSimulation, options: ZoomOptions = {}): Zoom {
  if (simulation.month === 0) throw new RangeError('simulate a month before zooming in on it');
  return new Hour(simulation, options).write();
}

class Hour {
  private readonly simulation: AggregateSimulation;
  private readonly scenario: ResolvedScenario;
  private readonly clusters: readonly Cluster[];
  private readonly people: number;
  private readonly monthStartUs: number;
  private readonly fromUs: number;
  private readonly lengthUs: number;
  /** The nodes of the hour by their names in the aggregate run. Each is written as a group of one. */
  private readonly nodes = new Map<string, ResolvedNode>();
  private readonly notes: string[] = [];

  constructor(simulation: AggregateSimulation, { atUs, clusters, people = PEOPLE }: ZoomOptions) {
    const { scenario, settings, nowUs } = simulation.context;
    const unknown = clusters?.find((name) => !scenario.clusters.some((one) => one.name === name));
    if (unknown !== undefined)
      throw new RangeError(
        `there is no cluster ${unknown}; expected one of ${scenario.clusters.map(({ name }) => name).join(', ')}`,
      );
    this.simulation = simulation;
    this.scenario = scenario;
    this.clusters = simulation.clusters.filter(
      ({ name, nodes }) => nodes.length > 0 && (clusters?.includes(name) ?? true),
    );
    if (this.clusters.length === 0)
      throw new RangeError('the chosen clusters have no nodes left; choose an earlier month');
    for (const { name, work } of this.clusters)
      if (work.limitedUs > 0)
        this.notes.push(`${name} starts without its arrears, so its peers serve it fully`);
    this.people = people;
    this.monthStartUs = nowUs - settings.monthUs;
    this.lengthUs = Math.min(HOUR_US, settings.monthUs);
    const lastUs = settings.monthUs - this.lengthUs;
    if (atUs !== undefined && atUs > lastUs)
      throw new RangeError(
        `the hour would end after the month; start it at ${formatDuration(lastUs)} or earlier`,
      );
    this.fromUs = this.monthStartUs + (atUs ?? Math.min(lastUs, this.findCriticalUs()));
    for (const cluster of this.clusters)
      for (const node of cluster.nodes)
        if (isMemberAt(node, this.fromUs) && cluster.allows('node', node.name, this.fromUs))
          this.nodes.set(node.name, node);
  }

  private totalOf({ totals }: Period, field: 'sent' | 'answered'): number {
    return sumOf(this.clusters, (cluster) => totals.get(cluster)![field]);
  }

  /** Starts a sixth of the hour before the worst period, so that the run shows its onset. */
  private findCriticalUs(): number {
    const failures = (one: Period): number =>
      Math.round(
        ((this.totalOf(one, 'sent') - this.totalOf(one, 'answered')) * HOUR_US) / (one.untilUs - one.fromUs),
      );
    const worst = this.simulation.last.periods.reduce((best, one) =>
      failures(one) > failures(best) ? one : best,
    );
    return Math.max(0, worst.fromUs - this.monthStartUs - Math.floor(this.lengthUs / 6));
  }

  private inHour(field: 'sent' | 'answered'): number {
    return sumOf(this.simulation.last.periods, (period) => {
      const overlapUs =
        Math.min(period.untilUs, this.fromUs + this.lengthUs) - Math.max(period.fromUs, this.fromUs);
      return (this.totalOf(period, field) * Math.max(0, overlapUs)) / (period.untilUs - period.fromUs);
    });
  }

  write(): Zoom {
    const { scenario, clusters, simulation, fromUs, lengthUs } = this;
    const groups = clusters.flatMap((cluster) =>
      cluster.groups
        .filter(
          (group) =>
            group.activeUs(fromUs, fromUs + lengthUs) > lengthUs / 2 && sumOf(group.sent, (one) => one) > 0,
        )
        .map((group) => ({ group, subscribers: Math.max(1, cluster.subscribers.countSubscribed(group)) })),
    );
    const standIns = sumOf(groups, ({ subscribers }) => Math.min(subscribers, this.people));
    const scale = groups.length === 0 ? 1 : standIns / sumOf(groups, ({ subscribers }) => subscribers);
    if (scale < 1)
      this.notes.push(
        `${standIns} people send the requests of all subscribers, and billing days and months are shortened in proportion`,
      );
    const profiles = [...this.nodes.values()].flatMap(({ profile }) => profile ?? []);
    const demands = groups.map(({ group }) => JSON.stringify(writeDemand(group)));
    const demandName = (i: number): string => `demand-${demands.indexOf(demands[i]) + 1}`;
    const written = {
      scenario: `${scenario.name}-month-${simulation.month}`,
      about: `One hour of month ${simulation.month} of ${scenario.name}, seed ${scenario.seed}.`,
      seed: scenario.seed,
      duration: writeDuration(lengthUs),
      start: 'settled',
      ...writeGeography(scenario),
      models: Object.fromEntries(scenario.models.map((model) => [model.name, writeModel(model)])),
      ...(profiles.length > 0 && { profiles: Object.fromEntries(profiles.map(writeProfile)) }),
      demands: Object.fromEntries(demands.map((text, i) => [demandName(i), JSON.parse(text) as unknown])),
      parameters: this.writeParameters(scale),
      clusters: Object.fromEntries(clusters.map((cluster) => [cluster.name, this.writeCluster(cluster)])),
      peerings: this.writePeerings(),
      users: groups.map(({ group, subscribers }, i) => this.writeUsers(group, subscribers, demandName(i))),
      faults: this.writeFaults(),
    };
    const sent = this.inHour('sent');
    const answered = sent === 0 ? null : this.inHour('answered') / sent;
    return { scenario: written, atUs: fromUs - this.monthStartUs, answered, notes: [...new Set(this.notes)] };
  }

  private writeParameters(scale: number): unknown {
    const { dayUs, monthUs } = this.simulation.context.settings;
    const changed = Object.entries(this.scenario.parameters).filter(
      ([name, value]) => value !== DEFAULT_PARAMETERS[name as keyof typeof DEFAULT_PARAMETERS],
    );
    const scaled = (us: number): number => Math.ceil((us * scale) / SECOND_US) * SECOND_US;
    return writeParameters({
      ...Object.fromEntries(changed),
      billingDayUs: scaled(dayUs),
      billingMonthUs: scaled(monthUs),
      tariffNoticeUs: SECOND_US,
      lifelineRequests: Math.min(
        ...this.clusters.map(({ tariffs }) => tariffs.at(this.fromUs).lifelineRequests),
      ),
    });
  }

  private writeCluster(cluster: Cluster): Written {
    const { region, economy } = this.scenario.clusters.find(({ name }) => name === cluster.name)!;
    const own = [...this.nodes.values()].filter((node) => node.cluster === cluster.name);
    const decided = this.simulation.last.decided.filter(({ record }) => record.body === cluster.name);
    const vote = writeVote(decided, own.length, this.lengthUs, this.notes);
    const nodes = Object.fromEntries(own.map((node) => [node.name.split('/')[1], writeNode(node)]));
    const written = { region, nodes: { ...nodes, ...vote?.validators }, ...vote?.sections };
    if (economy === undefined) return written;
    const { currency, prepaidTokens } = economy;
    const rich = writeAmount(RICH_MICROS, currency);
    const [tariff, proposed] = [cluster.tariffs.at(this.fromUs), vote?.tariff ?? null].map(
      (one) => one && writeTariff(withRisingPrices(one, this.notes), currency),
    );
    return {
      ...written,
      economy: {
        ...tariff,
        prepaid: prepaidTokens,
        people: { income: rich, worth: rich, inequality: '0%', spends: '100%' },
        ...(proposed === null
          ? {}
          : {
              tariffs: {
                proposed: { from: writeDuration(this.lengthUs - SECOND_US), announced: '0s', ...proposed },
              },
            }),
      },
    };
  }

  private writePeerings(): Written[] {
    const { fromUs } = this;
    return this.scenario.peerings.flatMap((peering) => {
      const sides = peering.between.map((name) => this.clusters.find((one) => one.name === name));
      if (peering.fromUs > fromUs || (peering.untilUs ?? Infinity) <= fromUs) return [];
      if (sides.filter(Boolean).length === 1)
        this.notes.push('peerings with clusters that are not included are left out');
      const isOn = (side: Cluster | undefined, what: 'peering' | 'export', name: string): boolean =>
        side !== undefined && side.allows(what, name, fromUs);
      if (!sides.every((side, i) => isOn(side, 'peering', peering.between[1 - i]))) return [];
      const [left, right] = peering.exports.map((models, i) =>
        (models.includes('*') ? this.scenario.models.map(({ name }) => name) : models).filter((model) =>
          isOn(sides[i], 'export', model),
        ),
      );
      const terms = omitFields(peering, 'pays');
      return [writePeering({ ...terms, exports: [left, right], fromUs: 0, untilUs: null })];
    });
  }

  private writeUsers(group: UserGroup, subscribers: number, demand: string): Written {
    const { cluster, deadlineUs, asks } = group.workload;
    const activeUs = group.activeUs(this.monthStartUs, this.simulation.context.nowUs);
    const perHour = (sumOf(group.sent, (one) => one) * HOUR_US) / activeUs;
    return {
      ...(NAME.test(group.name) ? { name: group.name } : {}),
      in: cluster,
      people: Math.min(subscribers, this.people),
      rate: `${Math.max(0.01, Number(perHour.toFixed(2)))}/h`,
      from: writeDuration(FIRST_REQUEST_US),
      demand,
      deadline: writeDuration(deadlineUs),
      asks: asks.map(({ model, weight, minTrust, allowedRegions }) => ({
        model,
        weight,
        minTrust: TRUST_LEVELS[minTrust - 1],
        regions: [...allowedRegions],
      })),
    };
  }

  /** Writes every fault that overlaps the hour. */
  private writeFaults(): Written[] {
    const { fromUs, lengthUs } = this;
    const rename = (names: readonly string[]): string[] =>
      names.flatMap((name) => {
        if (name.includes('/')) return this.nodes.has(name) ? `${name}-1` : [];
        return this.clusters.some((one) => one.name === name) ? name : [];
      });
    const targets = { nodes: [...this.nodes.values()].map((node) => ({ ...node, name: `${node.name}-1` })) };
    return this.simulation.outages.during(fromUs, fromUs + lengthUs).flatMap(({ fault, untilUs }) => {
      const unnamed = omitFields(fault, 'name');
      if (!('nodes' in fault || 'from' in fault)) this.notes.push(`${fault.kind} faults are left out`);
      const times = {
        atUs: Math.max(0, fault.atUs - fromUs),
        untilUs: untilUs < fromUs + lengthUs ? untilUs - fromUs : null,
      };
      const places =
        'nodes' in fault
          ? [{ nodes: rename(fault.nodes) }]
          : 'from' in fault
            ? [fault, ...(fault.more ?? [])].map(({ from, to }) => ({
                from: rename(from),
                to: rename(to),
                more: [],
              }))
            : [];
      return places
        .filter((one) => ('nodes' in one ? one.nodes.length > 0 : one.from.length > 0 && one.to.length > 0))
        .flatMap((one) => writeFault({ ...unnamed, ...times, ...one } as ResolvedFault, targets));
    });
  }
}

function writeGeography({ regions, network }: ResolvedScenario): Written {
  const roundTrip = (from: number, to: number): string => writeDuration(2 * network.oneWayP95Us[from][to]);
  const fromRegion = (from: number): Written =>
    Object.fromEntries(regions.flatMap(({ path }, to) => (to === from ? [] : [[path, roundTrip(from, to)]])));
  return {
    regions: Object.fromEntries(regions.map(({ path, ...place }) => [path, place])),
    insideRegion: roundTrip(0, 0),
    roundTrips: Object.fromEntries(regions.map(({ path }, from) => [path, fromRegion(from)])),
    network: {
      fixed: writeShare(network.fixedPpm),
      loss: writeShare(network.lossPpm),
      duplicate: writeShare(network.duplicatePpm),
    },
  };
}

function writeModel(model: ResolvedScenario['models'][number]): Written {
  return {
    memory: writeSize(model.requiredMemoryBytes),
    reads: model.readTokensPerSecond,
    writes: model.writeTokensPerSecond,
    ...(model.requestUs === undefined ? {} : { perRequest: writeDuration(model.requestUs) }),
  };
}

function writeDemand({
  workload: { gapQuantiles, isPoisson, contextTokens, generatedTokens, bytesPerToken },
}: UserGroup): Written {
  const gaps = isPoisson ? {} : { gaps: gapQuantiles.map(writeShare) };
  return { ...gaps, contextTokens, generatedTokens, bytesPerToken };
}

function writeProfile({
  name,
  prefill,
  decode,
  decodePer1000Tokens,
  prefillPerMillionPairs,
  cacheLayers,
  estimate,
}: ResolvedProfile): [string, Written] {
  const write = (curve: Curve): Written =>
    Object.fromEntries(curve.map(([size, us]) => [size, writeDuration(us)]));
  const context =
    decodePer1000Tokens === undefined ? {} : { decodePer1000Tokens: writeDuration(decodePer1000Tokens) };
  return [
    name,
    {
      prefill: write(prefill),
      decode: write(decode),
      ...context,
      ...(prefillPerMillionPairs !== undefined && {
        prefillPerMillionPairs: writeDuration(prefillPerMillionPairs),
      }),
      ...(cacheLayers !== undefined && { cacheLayers }),
      ...(estimate !== undefined && { estimate }),
    },
  ];
}

function writeNode(node: ResolvedNode): Written {
  const { types, region, compute, podStorage, slots, queueLimit, speedPpm } = node;
  const common = {
    types: [...types],
    region,
    trust: TRUST_LEVELS[Math.min(node.claimedTrust, node.attestedTrust) - 1],
  };
  const storage = podStorage === null ? {} : { podStorage: writeSize(podStorage.availableBytes) };
  if (compute === null) return { ...common, ...storage };
  const models = [...node.installedModels, ...(node.wantedModels ?? [])];
  return {
    ...common,
    ...storage,
    gpuMemory: writeSize(compute.gpuMemoryBytes),
    models,
    slots,
    ...(node.isQueueElastic === true ? {} : { queue: queueLimit }),
    speed: writeShare(speedPpm),
    ...(node.profile && { profile: node.profile.name }),
  };
}
