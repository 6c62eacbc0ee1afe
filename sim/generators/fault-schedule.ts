import { undoTracePieces } from '../base/stream-pieces.ts';
import { isTraced } from '../base/trace-rows.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { planRecoveryPhase } from './base/recovery-phase.ts';
import { withoutLate } from './base/late-activity.ts';
import { expectationsUnderFaults } from './base/expectations.ts';
import { keepWithinModel, keepTolerated } from './faults/within-model.ts';
import { drawRunSetup, type RunSetup } from './run-length.ts';
import { withCatalogue, type Catalogue } from './models/catalogues.ts';
import type { GovernanceByScope } from './governance/governance.ts';
import { drawLimits } from './limits.ts';
import type { Habits } from './workload/habits.ts';
import { withForgers } from './adversaries/forgers.ts';
import { drawHardware, type Hardware } from './hardware.ts';
import { drawAccountKeepers, withGateways, type GatewayChanges } from './economy/account-keepers.ts';
import { drawAccountChanges } from './economy/account-changes.ts';
import { withAccomplices } from './adversaries/roles.ts';
import { drawBilling, withBilling, type Economies } from './economy/billing.ts';
import { drawHomeNetwork } from './faults/home-networks.ts';
import { drawPlannedFaults } from './faults/planned-faults.ts';
import { drawSlowRepairs } from './faults/slow-repairs.ts';
import { drawScripts } from './membership/event-scripts.ts';
import { drawReleases } from './models/releases.ts';
import { withTrade, type Trade } from './economy/trade.ts';
import type { FaultKind, ResolvedFault } from '../scenario/faults/resolved-faults.ts';
import {
  UNDEFENDED_ROLES,
  type MaliciousRole,
  type ResolvedAdversary,
} from '../scenario/adversaries/resolved-adversaries.ts';
import type {
  ResolvedCalm,
  ResolvedModel,
  ResolvedOrder,
  ResolvedScenario,
  ResolvedSwarm,
} from '../scenario/resolved.ts';
import { withMembershipChanges, type MembershipChanges } from './membership/variants.ts';
import { drawExtraPods, withExtraPods, type ExtraPods } from './pods/extra-pods.ts';
import { drawTransfers } from './pods/transfers.ts';
import type { PodTransfers } from '../scenario/pods/resolved-pods.ts';
import { BoundedSchedule, namedBounds, withoutSwarm } from './base/bounds.ts';
import {
  degradesPodHosts,
  drawUntil,
  profileOf,
  uses,
  type FuzzFeature,
  isUnbounded,
  mayLosePods,
  replacesPodHost,
} from './profiles.ts';
import { drawDegradedHosts } from './pods/degraded-hosts.ts';
import { withAudits } from './audits.ts';
import { withBoardsForBridges } from '../scenario/governance/needed-boards.ts';
import { withBoards } from './boards.ts';
import { drawIndependent, limitClockFaults, swarmOf } from './independent.ts';
import {
  addBillingEpisodes,
  addGovernance,
  addMembershipEpisodes,
  addPodEpisodes,
  drawProfileHabits,
  addShortQueues,
  needsTariff,
} from './episodes.ts';
import { withOutdatedTicket } from './membership/outdated-tickets.ts';
import { drawBacklog, drawDeepQueues, drawFlood } from './workload/backlogs.ts';
import { drawLongRequests } from './workload/long-requests.ts';
import { drawStreamFaults } from './workload/stream-faults.ts';
import { drawStreamPauses } from './workload/stream-pauses.ts';
import { drawCleanRestarts } from './membership/maintenance.ts';

export type { FaultKind, MaliciousRole };

/**
 * A random fault schedule, with the workload and settings that go with it. It is plain data that a scenario file could
 * also express.
 *
 * `drawStorm` builds one from a seed by calling the generators in the subfolders, each with its own random stream.
 * `underStorm` applies it to a scenario. `stormsOver` samples only independent faults and adversaries.
 */
export interface Storm extends Partial<RunSetup>, Hardware, Habits, Pick<GatewayChanges, 'gateways'> {
  /** Sorted by time. */
  readonly faults: readonly ResolvedFault[];
  readonly malice: readonly ResolvedAdversary[];
  /** All orders, both planned and random. If absent, the scenario's orders apply. */
  readonly orders?: readonly ResolvedOrder[];
  /** If set, no recovery phase is added. The scenario's own `calm` section still applies. */
  readonly skipsRecovery?: true;
  readonly trade?: Trade;
  /** Runs the scenario with boards. */
  readonly hasBoards?: true;
  /** Lets the same people chat, run agents and own pods. */
  readonly hasSharedAccounts?: true;
  /** Faults and orders may refer to these pods and hosts. */
  readonly morePods?: ExtraPods;
  /** Applies to all groups of pod owners. */
  readonly podTransfers?: PodTransfers;
  readonly parameters?: Partial<Parameters>;
  /** This field and those below replace parts of the scenario. An absent field leaves its part unchanged. */
  readonly deciding?: GovernanceByScope;
  readonly economies?: Economies;
  readonly variant?: MembershipChanges;
  readonly catalogue?: Catalogue;
  /** An additional model, to which proposals in `deciding` may refer. */
  readonly reviewedModel?: ResolvedModel;
}

/** Maximum number of independent random faults in a quiet or focused seed. */
const FEW_FAULTS = 2;
/** The random orders that a seed omits when it concentrates on another feature. */
const ORDERS_OF: readonly (readonly [FuzzFeature, readonly ResolvedOrder['kind'][]])[] = [
  ['membership', ['leave', 'unpeer']],
  ['pods', ['setPolicy', 'deletePods']],
  ['models', ['release']],
];

/** Returns the fault schedule of a seed, including its start mode, workload and hardware. */
export function drawFaultSchedule(loaded: ResolvedScenario, seed: number): Storm {
  const scenario = withoutSwarm(loaded);
  const bounds = namedBounds(loaded);
  const profile = profileOf(scenario, seed);
  const { feature, isQuiet } = profile;
  const isWindowed = (bounds.fromUs ?? bounds.untilUs) !== undefined;
  const isDegraded = degradesPodHosts(scenario, seed);
  const mostFaults = Math.min(bounds.most ?? Infinity, isDegraded ? 1 : isQuiet ? FEW_FAULTS : Infinity);
  const mostAdversaries = isQuiet ? 0 : (bounds.malice ?? Infinity);
  const schedule = new BoundedSchedule({ ...bounds, most: mostFaults });

  const {
    faults: wipes,
    durationUs,
    ...keepers
  }: GatewayChanges = uses(profile, 'billing') ? drawAccountKeepers(scenario, seed) : { faults: [] };
  const setup = {
    ...drawRunSetup(scenario, seed, profile, isWindowed || scenario.calm !== undefined),
    ...keepers,
    ...(durationUs !== undefined && !isWindowed && schedule.add({ faults: wipes }) ? { durationUs } : {}),
  };
  const morePods = uses(profile, 'pods')
    ? drawUntil(
        seed,
        (one) => drawExtraPods(scenario, setup, one),
        ({ owners, host }) =>
          feature === null ||
          (owners !== undefined && !(replacesPodHost(profile, seed) && host !== undefined)),
      )
    : {};
  const shortened = withGateways({ ...withExtraPods(scenario, morePods), ...setup }, keepers.gateways);
  const recoveryUs = scenario.calm?.fromUs ?? Infinity;
  const window = endedBy(isWindowed ? swarmOf(loaded) : { ...swarmOf(shortened), ...bounds }, recoveryUs);
  const draft = { seed, profile, window, schedule };
  if (isDegraded) schedule.add({ faults: drawDegradedHosts(shortened, window, seed) });

  const { catalogue, askHabits, ...releases }: ReturnType<typeof drawReleases> = uses(profile, 'models')
    ? drawUntil(
        seed,
        (one) => drawReleases(shortened, window, one),
        ({ orders }) => feature === null || orders.length > 0,
      )
    : { orders: [], faults: [] };
  const stocked = withCatalogue(shortened, catalogue);
  const money =
    uses(profile, 'billing') || scenario.clusters.some(({ economy }) => economy !== undefined)
      ? drawUntil(
          seed,
          (one) => drawBilling(stocked, one),
          ({ parameters }) => !needsTariff(profile, seed) || parameters !== undefined,
        )
      : {};
  const plotted = uses(profile, 'membership')
    ? drawScripts(stocked, window, seed, money.economies !== undefined)
    : {};
  const scripts = (plotted.malice?.length ?? 0) <= mostAdversaries && schedule.add(plotted) ? plotted : {};
  const varied = withMembershipChanges(stocked, scripts.variant);
  const longRequests = profile.isLong ? drawLongRequests(varied, window, seed, schedule) : {};

  const queues = isQuiet ? addShortQueues(varied, draft) : {};
  const homeFaults = uses(profile, 'requests', 'membership', 'pods', 'models')
    ? drawHomeNetwork(varied, window, seed).filter((fault) => schedule.add({ faults: [fault] }))
    : [];
  // Answers are due despite missing paths or degraded hosts only while nothing else disturbs the cluster.
  const staysSettled = isDegraded || (isQuiet && homeFaults.length > 0);

  const habits = drawProfileHabits(withExtraPods(scenario, morePods), draft);
  const hasStreams = scenario.workloads.some(({ streaming }) => streaming !== undefined);
  if (
    uses(profile, 'requests', 'billing', 'pods') &&
    !staysSettled &&
    (hasStreams || habits.streaming !== undefined)
  )
    schedule.add({ faults: drawStreamPauses(varied, window, seed) });

  const most = Math.min(
    window.most,
    mostFaults - schedule.faults.length,
    feature === null ? Infinity : FEW_FAULTS,
  );
  const orders = Math.min(window.orders ?? 0, (bounds.orders ?? Infinity) - schedule.orders.length);
  const omitted = ORDERS_OF.flatMap(([of, kinds]) => (uses(profile, of) ? [] : kinds));
  const random = drawIndependent(varied, { ...window, most, orders }, seed, omitted);
  if (!staysSettled) {
    schedule.add({ orders: random.orders });
    for (const fault of random.faults) schedule.add({ faults: [fault] });
  }
  schedule.add({ orders: releases.orders });
  if (!isQuiet) schedule.add({ faults: releases.faults });

  const podParameters = uses(profile, 'pods') ? addPodEpisodes(varied, draft) : {};
  const transfers = uses(profile, 'pods') ? drawTransfers(varied, seed) : {};
  const billed = { ...varied, parameters: { ...scenario.parameters, ...money.parameters } };
  const trading = uses(profile, 'billing') ? addBillingEpisodes(billed, draft) : {};
  const voters = { ...varied, seed, clusters: withBilling(varied.clusters, money.economies) };
  const sharing =
    (scenario.pods ?? scenario.agents) === undefined ? {} : ({ hasSharedAccounts: true } as const);
  if (uses(profile, 'billing', 'pods')) {
    const changes = drawAccountChanges({ ...voters, ...sharing }, window, seed);
    if (schedule.add({ orders: changes.orders }) && !staysSettled) schedule.add({ faults: changes.faults });
  }
  const voting = addGovernance(voters, draft, releases.orders);
  const planned =
    isQuiet || replacesPodHost(profile, seed)
      ? { faults: [], malice: [] }
      : drawPlannedFaults(scenario, seed);
  // A scenario file cannot express faults that start after the end of the run.
  schedule.add({ faults: planned.faults.filter(({ atUs }) => atUs < setup.durationUs) });
  if (uses(profile, 'membership') && !staysSettled) addMembershipEpisodes(varied, draft);
  if (
    uses(profile, 'membership', 'requests', 'billing', 'pods') &&
    !staysSettled &&
    !replacesPodHost(profile, seed)
  )
    for (const restart of drawCleanRestarts(varied, window, seed)) schedule.add(restart);

  const scripted = [scripts.malice ?? [], planned.malice].find(({ length }) => length > 0);
  const governed = { ...voters, ...withVotingBodies(voters, voting.deciding ?? {}) };
  const adversaries = profile.hasAdversaries
    ? withForgers(governed, window, withAccomplices(varied, scripted ?? random.malice, seed))
    : (scripted ?? []);
  const isStrained = !isQuiet && uses(profile, 'requests');
  const mayQueue = !isQuiet && !profile.isLong && uses(profile, 'requests', 'models');
  const backlog = mayQueue ? drawBacklog(varied, window, seed, schedule) : {};
  const faultSchedule: Storm = {
    faults: [],
    orders: [],
    malice: adversaries.slice(0, mostAdversaries),
    ...(scripts.variant === undefined ? {} : { variant: scripts.variant }),
    ...setup,
    ...(isStrained ? drawHardware(scenario, seed) : queues),
    ...(catalogue === undefined ? {} : { catalogue }),
    ...(askHabits === undefined ? {} : { askHabits }),
    ...trading,
    ...sharing,
    morePods,
    ...transfers,
    ...habits,
    ...longRequests,
    ...(isQuiet && !profile.isLong && queues.room === undefined ? drawDeepQueues(varied, seed) : {}),
    ...backlog,
    ...voting,
    ...money,
    parameters: {
      ...undoTracePieces(scenario),
      ...random.parameters,
      ...(isStrained ? drawLimits(seed) : {}),
      ...morePods.limits,
      ...scripts.parameters,
      ...releases.parameters,
      ...podParameters,
      ...transfers.parameters,
      ...trading.parameters,
      ...money.parameters,
    },
  };
  if (isStrained && (hasStreams || (feature !== null && faultSchedule.streaming !== undefined)))
    schedule.add({ faults: drawStreamFaults(varied, window, seed) });
  const boarded = withBoards(voters, window, profile, faultSchedule);
  const whole = uses(profile, 'membership', 'governance')
    ? withAudits(voters, window, withOutdatedTicket(voters, window, boarded))
    : boarded;
  schedule.add(whole);
  if (!isQuiet) schedule.add({ faults: drawSlowRepairs(governed, window, seed, schedule.faults) });
  const drawn = {
    ...whole,
    ...drawFlood(varied, whole, seed),
    faults: byTime(limitClockFaults(schedule.faults)).filter(({ atUs }) => atUs < recoveryUs),
    orders: byTime([...(varied.orders ?? []), ...schedule.orders]),
  };
  if (isUnbounded(scenario, seed)) return drawn;
  const applied = underSchedule(loaded, { ...drawn, skipsRecovery: true });
  // A focused seed keeps the faults that aim at its feature's recovery paths, such as a lost majority.
  const keepsAimed = (feature !== null && feature !== 'pods') || mayLosePods(profile, seed);
  const optional = keepsAimed ? random.faults : drawn.faults.filter((one) => !planned.faults.includes(one));
  const faults = keepWithinModel(applied, drawn.faults, optional);
  const malice = scripted === undefined ? keepTolerated(applied, drawn.malice, faults) : drawn.malice;
  return { ...drawn, faults, malice };
}

/** Moves a window before a recovery phase whose time the scenario sets. */
function endedBy(window: ResolvedSwarm, untilUs: number): ResolvedSwarm {
  if (window.untilUs <= untilUs || untilUs < SECOND_US) return window;
  return { ...window, fromUs: Math.min(window.fromUs, Math.floor(untilUs / 2)), untilUs };
}

export function byTime<T extends { readonly atUs: number }>(items: readonly T[]): T[] {
  return items.toSorted((left, right) => left.atUs - right.atUs);
}

/** Adds the faults, adversaries and orders that the scenario's `swarm` section yields for its seed. */
export function withSwarm(scenario: ResolvedScenario): ResolvedScenario {
  const swarm = swarmOf(scenario);
  const drawn = drawIndependent(scenario, swarm, scenario.seed);
  const planned = scenario.malice ?? [];
  const free = drawn.malice.filter(({ node }) => planned.every((other) => other.node !== node));
  const adversaries = [...planned, ...free.map(withExemption)];
  const faults = byTime([...scenario.faults, ...drawn.faults]);
  const orders = byTime([...(scenario.orders ?? []), ...drawn.orders]);
  const added = <T>(all: readonly T[] = [], scripted: readonly T[] = []): number[] =>
    all.flatMap((item, i) => (scripted.includes(item) ? [] : [i]));
  const generated = {
    faults: added(faults, scenario.faults),
    malice: added(adversaries, planned),
    orders: added(orders, scenario.orders),
  };
  return {
    ...scenario,
    swarm: { ...swarm, generated },
    faults,
    ...(adversaries.length === 0 ? {} : { malice: adversaries }),
    ...(orders.length === 0 ? {} : { orders }),
  };
}

/** The default recovery phase: a random core of nodes must recover within a minute, or by the end of the run. */
const DEFAULT_RECOVERY: ResolvedCalm = { fromUs: null, withinUs: 60_000_000, clusters: null, settled: null };

/** Applies a fault schedule and a recovery phase to a scenario, and drops the expectations that faults may break. */
export function underSchedule(
  base: ResolvedScenario,
  { variant, catalogue, gateways, morePods, reviewedModel, skipsRecovery, ...schedule }: Storm,
): ResolvedScenario {
  const extended = withGateways(withExtraPods(withoutSwarm(base), morePods), gateways);
  const scenario = withMembershipChanges(withCatalogue(extended, catalogue), variant);
  const expectations = expectationsUnderFaults(scenario.expectations);
  const parameters = { ...scenario.parameters, ...schedule.parameters };
  const { costs, room, duplicatePpm, askHabits, podHabits, agentHabits, economies, ...rest } = schedule;
  const { deciding, trade, streaming, chatHabits, floodPpm, podTransfers, ...others } = rest;
  const asking = { ...askHabits, ...chatHabits, ...(streaming === undefined ? {} : { streaming }) };
  const changesNodes = costs !== undefined || room !== undefined;
  const nodes = changesNodes
    ? scenario.nodes.map((node) =>
        Object.assign(
          {},
          node,
          costs === undefined ? {} : { costs },
          room && { ...room, isQueueElastic: false },
        ),
      )
    : scenario.nodes;
  const bodies =
    deciding === undefined ? { clusters: scenario.clusters } : withVotingBodies(scenario, deciding);
  const applied = {
    ...scenario,
    ...bodies,
    // Billing comes second, because a cluster that votes only in this seed must also propose its tariffs.
    clusters: withBilling(bodies.clusters, economies),
    ...others,
    nodes,
    ...(reviewedModel === undefined ? {} : { models: [...scenario.models, reviewedModel] }),
    ...(duplicatePpm === undefined ? {} : { network: { ...scenario.network, duplicatePpm } }),
    ...(trade === undefined ? {} : { peerings: withTrade(scenario.peerings, trade) }),
    workloads: scenario.workloads.map((group) =>
      isTraced(group)
        ? group
        : { ...group, ...asking, ...(floodPpm !== undefined && group.thinkUs === undefined && { floodPpm }) },
    ),
    ...((podHabits ?? podTransfers) === undefined
      ? {}
      : { pods: scenario.pods!.map((group) => ({ ...group, ...podHabits, ...podTransfers })) }),
    ...(agentHabits === undefined
      ? {}
      : { agents: scenario.agents!.map((group) => ({ ...group, ...agentHabits })) }),
    parameters,
    malice: schedule.malice.map(withExemption),
    expectations,
  };
  const recovery = skipsRecovery === true ? {} : { calm: scenario.calm ?? DEFAULT_RECOVERY };
  return planRecoveryPhase(
    withBoardsForBridges({ ...applied, ...withoutLate(applied), ...recovery }),
    scenario.calm === undefined,
  );
}

function withVotingBodies(
  { clusters, assemblies }: ResolvedScenario,
  deciding: GovernanceByScope,
): Pick<ResolvedScenario, 'clusters' | 'assemblies'> {
  return {
    clusters: clusters.map((one) =>
      one.name in deciding ? { ...one, governance: deciding[one.name] } : one,
    ),
    ...(assemblies === undefined
      ? {}
      : { assemblies: assemblies.map((one) => ({ ...one, ...deciding[one.name] })) }),
  };
}

/** Marks a generated adversary as exempt if its role is known to break a guarantee. */
function withExemption(adversary: ResolvedAdversary): ResolvedAdversary {
  return UNDEFENDED_ROLES.includes(adversary.as)
    ? { ...adversary, isExempt: adversary.isExempt ?? true }
    : adversary;
}
