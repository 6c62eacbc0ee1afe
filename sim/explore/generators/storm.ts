import fc from 'fast-check';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { drawAbsence } from './membership/absences.ts';
import { planRecoveryPhase } from './base/recovery-phase.ts';
import { SUSPENDED_INVARIANTS } from './suspended-invariants.ts';
import { drawRunSetup, type RunSetup } from './run-length.ts';
import { withCatalogue, type Catalogue } from './models/catalogues.ts';
import { drawConsensusFaults } from './governance/consensus-faults.ts';
import { drawAllGovernance, type GovernanceByScope } from './governance/governance.ts';
import { drawAgendas } from './governance/agendas.ts';
import { withAuthorityProposals } from './governance/authority.ts';
import { drawFork } from './governance/forks.ts';
import { drawLimits } from './limits.ts';
import { drawLongPartition } from './membership/partitions.ts';
import { drawHabits, type Habits } from './workload/habits.ts';
import { drawRequiredRegions } from './pods/required-regions.ts';
import { DOCUMENT_ROLES, withForgers } from './adversaries/forgers.ts';
import { faultTargetsOf, type FaultGenerator, type Focus, type FaultTargets } from './base/fault-targets.ts';
import { drawHardware, type Hardware } from './hardware.ts';
import { drawAccountKeepers, withGateways, type Keepers } from './economy/account-keepers.ts';
import { LINK_FAULT_GENERATORS } from './faults/link-faults.ts';
import { drawLinkCuts } from './faults/topology-faults.ts';
import { drawIsolatedRestart } from './membership/isolated-restarts.ts';
import { withHostRemovals } from './pods/host-removals.ts';
import { drawHostFailures } from './pods/host-failures.ts';
import { adversariesOf, withAccomplices } from './adversaries/roles.ts';
import { drawFullDisks, drawMoney, withMoney, type Economies } from './economy/billing.ts';
import { NODE_FAULT_GENERATORS } from './faults/node-faults.ts';
import { ordersOver } from './workload/orders.ts';
import { drawPlannedFaults } from './faults/planned-faults.ts';
import { drawParameters } from './base/parameters.ts';
import { drawPlots } from './membership/plots.ts';
import { drawReleases } from './models/releases.ts';
import { drawSettlementFaults } from './economy/settlement-faults.ts';
import { drawTrade, withTrade, type Trade } from './economy/trade.ts';
import type { FaultKind, ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import {
  MALICIOUS_ROLES,
  type MaliciousRole,
  type ResolvedMalice,
} from '../../scenario/malice/resolved-malice.ts';
import { defaultSwarm } from '../../scenario/malice/resolve-swarm.ts';
import type {
  ResolvedCalm,
  ResolvedExpectations,
  ResolvedModel,
  ResolvedOrder,
  ResolvedScenario,
  ResolvedSwarm,
} from '../../scenario/resolved.ts';
import { createRoots, drawKeyed, keyOfName } from '../../engine/seeds.ts';
import { withVariant, type Variant } from './membership/variants.ts';
import { drawExtraPods, withExtraPods, type ExtraPods } from './pods/extra-pods.ts';
import { drawPodAbsences } from './pods/long-absences.ts';
import { drawTargetedPodFaults } from './pods/targeted-faults.ts';
import { drawMaintenance } from './membership/maintenance.ts';
import { drawTesters } from './membership/testers.ts';
import { drawDemotions } from './membership/demotions.ts';
import { withBoards } from './boards.ts';

export type { FaultKind, MaliciousRole };

/**
 * A random fault schedule, with the workload and settings that go with it. It is plain data that a scenario file could
 * also express.
 *
 * `drawStorm` builds one from a seed by calling the generators in the subfolders, each with its own random stream.
 * `underStorm` applies it to a scenario. Property tests use `stormsOver`, which samples only faults and adversaries.
 */
export interface Storm extends Partial<RunSetup>, Hardware, Habits, Pick<Keepers, 'gateways'> {
  /** Sorted by time. */
  readonly faults: readonly ResolvedFault[];
  readonly malice: readonly ResolvedMalice[];
  /** All orders, both planned and random. If absent, the scenario's orders apply. */
  readonly orders?: readonly ResolvedOrder[];
  readonly trade?: Trade;
  /** Runs the scenario with boards. */
  readonly hasBoards?: true;
  /** Faults and orders may refer to these pods and hosts. */
  readonly morePods?: ExtraPods;
  readonly parameters?: Partial<Parameters>;
  /** This field and those below replace parts of the scenario. An absent field leaves its part unchanged. */
  readonly deciding?: GovernanceByScope;
  readonly economies?: Economies;
  readonly variant?: Variant;
  readonly catalogue?: Catalogue;
  /** An additional model, to which proposals in `deciding` may refer. */
  readonly reviewedModel?: ResolvedModel;
}

const FAULT_GENERATORS: Readonly<Record<FaultKind, FaultGenerator>> = {
  ...LINK_FAULT_GENERATORS,
  ...NODE_FAULT_GENERATORS,
};

/** The kinds that apply to every scenario. A scenario with a topology also gets `cutLink`. */
export const DRAWN_KINDS: FaultKind[] = (Object.keys(FAULT_GENERATORS) as FaultKind[]).filter(
  (kind) => kind !== 'cutLink',
);

const DRAWN_ROLES = MALICIOUS_ROLES.filter((role) => !DOCUMENT_ROLES.includes(role));

const MOST_MOMENTS = 3;
const HARMED_NODES = 4;

/** Returns the scenario's bounds on random faults, or the default bounds. */
export function swarmOf({ swarm, durationUs, start, topology }: ResolvedScenario): ResolvedSwarm {
  return swarm ?? defaultSwarm(durationUs, start, topology !== undefined);
}

/** Returns an arbitrary of fault schedules that use only the given kinds of fault and adversary roles. */
export function stormsOver(
  scenario: ResolvedScenario,
  kinds: readonly FaultKind[] = swarmOf(scenario).kinds,
  roles: readonly MaliciousRole[] = DRAWN_ROLES,
): fc.Arbitrary<Storm> {
  const swarm = swarmOf(scenario);
  return stormsOn(faultTargetsOf(scenario, swarm), swarm, kinds, roles);
}

function stormsOn(
  ground: FaultTargets,
  { most, malice }: ResolvedSwarm,
  kinds: readonly FaultKind[],
  roles: readonly MaliciousRole[],
): fc.Arbitrary<Storm> {
  return fc
    .record({ faults: faultsOver(ground, kinds, most), malice: maliceOver(ground, roles, malice) })
    .map(({ faults, malice }) => ({ faults, malice }));
}

function faultsOver(
  ground: FaultTargets,
  kinds: readonly FaultKind[],
  most: number,
): fc.Arbitrary<ResolvedFault[]> {
  const drawn = kinds.flatMap((kind) => FAULT_GENERATORS[kind](ground) ?? []);
  if (drawn.length === 0) return fc.constant([]);
  return fc
    .array(fc.oneof(...drawn), { maxLength: most, size: 'max' })
    .map((misfortunes) =>
      keepAssumptions(misfortunes.flat().slice(0, most)).toSorted((left, right) => left.atUs - right.atUs),
    );
}

function maliceOver(
  ground: FaultTargets,
  roles: readonly MaliciousRole[],
  most: number,
): fc.Arbitrary<ResolvedMalice[]> {
  const drawn = roles.flatMap((role) => adversariesOf(role, ground) ?? []);
  if (drawn.length === 0) return fc.constant([]);
  return fc.uniqueArray(fc.oneof(...drawn), { maxLength: most, size: 'max', selector: ({ node }) => node });
}

/** Keeps at most one clock fault per node, because several could add up to more than the assumed clock error. */
function keepAssumptions(faults: readonly ResolvedFault[]): ResolvedFault[] {
  const harmed = new Set<string>();
  return faults.filter((fault) => {
    if (fault.kind !== 'clock') return true;
    if (fault.nodes.some((name) => harmed.has(name))) return false;
    for (const name of fault.nodes) harmed.add(name);
    return true;
  });
}

/** Keys of the random streams. */
const ORDERS = 201;
const PARAMETERS = 202;
const FOCUS = 203;

/** Selects about half of the names for a seed (swarm testing). Omitting the rest makes rare combinations likelier. */
function drawHalf<T extends string>(names: readonly T[], seed: number): T[] {
  const { nemesis } = createRoots(seed);
  const half = names.filter((name) => drawKeyed(nemesis, keyOfName(name), 0) < 0x80000000);
  if (half.length > 0 || names.length === 0) return half;
  return [names[drawKeyed(nemesis, 0, 1) % names.length]];
}

export function drawKinds(seed: number, kinds: readonly FaultKind[] = DRAWN_KINDS): FaultKind[] {
  return drawHalf(kinds, seed);
}

export function drawRoles(seed: number): MaliciousRole[] {
  return drawHalf(DRAWN_ROLES, seed);
}

/** Returns the fault schedule of a seed, including its start mode, workload and hardware. */
export function drawStorm(scenario: ResolvedScenario, seed: number): Storm {
  const { faults: lostUses, ...keepers } = drawAccountKeepers(scenario, seed);
  const beginning = { ...drawRunSetup(scenario, seed), ...keepers };
  const morePods = drawExtraPods(scenario, beginning, seed);
  const shorter = withGateways({ ...withExtraPods(scenario, morePods), ...beginning }, keepers.gateways);
  const { catalogue, askHabits, ...releases } = drawReleases(shorter, swarmOf(shorter), seed);
  const told = withCatalogue(shorter, catalogue);
  const money = drawMoney(told, seed);
  const plots = drawPlots(told, swarmOf(told), seed, money.economies !== undefined);
  const begun = withVariant(told, plots.variant);
  const troubles = drawTargetedPodFaults(begun, seed);
  const away = drawPodAbsences(begun, seed);
  const storm = drawOver(begun, seed);
  const own = drawPlannedFaults(scenario, seed);
  const lost = drawHostFailures(begun, swarmOf(begun), seed);
  const places = drawRequiredRegions(begun, swarmOf(begun), seed);
  const rules = { ...scenario.parameters, ...money.parameters };
  const traded = drawTrade({ ...begun, parameters: rules }, seed);
  const { faults: settling, ...crowd } = drawSettlementFaults(
    { ...begun, parameters: rules },
    swarmOf(begun),
    seed,
  );
  const deciders = { ...begun, seed, clusters: withMoney(begun.clusters, money.economies) };
  const proposed = { ...drawAllGovernance(deciders, swarmOf(begun).untilUs), ...drawAgendas(deciders) };
  if (proposed.deciding !== undefined) {
    const removing = withHostRemovals(deciders, swarmOf(begun), proposed.deciding);
    proposed.deciding = withAuthorityProposals(deciders, swarmOf(begun), removing, releases.orders);
  }
  const fork = drawFork(deciders, swarmOf(begun));
  const decided =
    fork === null ? proposed : { ...proposed, deciding: { ...proposed.deciding, ...fork.deciding } };
  const counting = drawConsensusFaults(deciders, decided.deciding ?? {}, swarmOf(begun));
  const absence = drawAbsence(begun, swarmOf(begun), seed);
  const maintenance = drawMaintenance(begun, swarmOf(begun), seed);
  // A scenario file cannot express faults that start after the end of the run.
  const planned = own.faults.filter(({ atUs }) => atUs < beginning.durationUs);
  const others = [
    ...planned,
    ...storm.faults,
    ...lost,
    ...places.faults,
    ...troubles.faults,
    ...away.faults,
    ...counting,
    ...(fork?.faults ?? []),
    ...releases.faults,
    ...lostUses,
    ...settling,
    ...(traded.faults ?? []),
    ...absence.faults,
    ...maintenance.faults,
    ...(plots.faults ?? []),
    ...drawLongPartition(begun, swarmOf(begun), seed),
    ...drawFullDisks(begun, seed),
    ...drawLinkCuts(begun, swarmOf(begun), seed),
  ];
  const faults = keepAssumptions([...others, ...drawIsolatedRestart(begun, swarmOf(begun), seed, others)]);
  const orders = [
    ...(storm.orders ?? []),
    ...places.orders,
    ...troubles.orders,
    ...away.orders,
    ...(traded.orders ?? []),
    ...absence.orders,
    ...maintenance.orders,
    ...drawTesters(begun, swarmOf(begun), seed),
    ...drawDemotions(begun, swarmOf(begun), seed),
  ];
  const malice = withAccomplices(
    begun,
    [plots.malice ?? [], own.malice, storm.malice].find(({ length }) => length > 0) ?? [],
    seed,
  );
  return withBoards(deciders, swarmOf(begun), {
    ...storm,
    ...(traded.trade === undefined ? {} : { trade: traded.trade }),
    orders: [...orders, ...(plots.orders ?? []), ...releases.orders].toSorted(
      (left, right) => left.atUs - right.atUs,
    ),
    faults: faults.toSorted((left, right) => left.atUs - right.atUs),
    malice: withForgers(
      { ...deciders, ...decideBy(deciders, decided.deciding ?? {}) },
      swarmOf(begun),
      malice,
    ),
    ...(plots.variant === undefined ? {} : { variant: plots.variant }),
    ...beginning,
    ...drawHardware(scenario, seed),
    ...(catalogue === undefined ? {} : { catalogue }),
    ...(askHabits === undefined ? {} : { askHabits }),
    ...crowd,
    morePods,
    ...drawHabits(withExtraPods(scenario, morePods), seed),
    ...decided,
    ...money,
    parameters: {
      ...storm.parameters,
      ...drawLimits(scenario, seed),
      ...plots.parameters,
      ...releases.parameters,
      ...places.parameters,
      ...troubles.parameters,
      ...away.parameters,
      ...traded.parameters,
      ...money.parameters,
    },
  });
}

/** In half of the seeds, concentrates faults and orders on a few moments and a few nodes. */
function drawFocus({ nodes, fromUs, untilUs }: FaultTargets, root: number): Focus | undefined {
  if (drawKeyed(root, 0, 0) < 0x80000000) return undefined;
  const momentsUs = Array.from({ length: 1 + (drawKeyed(root, 0, 1) % MOST_MOMENTS) }, (_, i) =>
    Math.floor(fromUs + (drawKeyed(root, 1, i) / 4294967296) * (untilUs - fromUs)),
  );
  const harmed = Array.from(
    { length: HARMED_NODES },
    (_, i) => nodes[drawKeyed(root, 2, i) % nodes.length].name,
  );
  return { momentsUs, nodes: harmed };
}

function drawOver(scenario: ResolvedScenario, seed: number): Storm {
  const swarm = swarmOf(scenario);
  const { nemesis } = createRoots(seed);
  const everywhere = faultTargetsOf(scenario, swarm);
  const focus = drawFocus(everywhere, drawKeyed(nemesis, FOCUS, 0));
  const ground = focus === undefined ? everywhere : { ...everywhere, focus };
  const storms = stormsOn(ground, swarm, drawKinds(seed, swarm.kinds), drawRoles(seed));
  const { orders: planned = [] } = scenario;
  const drawn = drawOrders(scenario, ground, drawKeyed(nemesis, ORDERS, 0));
  const orders = [...planned, ...drawn].toSorted((left, right) => left.atUs - right.atUs);
  // fast-check takes a 32-bit seed.
  const parameters = drawParameters(drawKeyed(nemesis, PARAMETERS, 0));
  return { ...fc.sample(storms, { seed: nemesis, numRuns: 1 })[0], orders, parameters };
}

function drawOrders(scenario: ResolvedScenario, ground: FaultTargets, seed: number): ResolvedOrder[] {
  return fc.sample(ordersOver(scenario, ground, swarmOf(scenario)), { seed, numRuns: 1 })[0];
}

/** Adds the faults, adversaries and orders that the scenario's `swarm` section yields for its seed. */
export function withSwarm(scenario: ResolvedScenario): ResolvedScenario {
  const { faults, malice, orders = [] } = drawOver(scenario, scenario.seed);
  const planned = scenario.malice ?? [];
  const free = malice.filter(({ node }) => planned.every((other) => other.node !== node));
  const adversaries = [...planned, ...free];
  return {
    ...scenario,
    faults: [...scenario.faults, ...faults].toSorted((left, right) => left.atUs - right.atUs),
    ...(adversaries.length === 0 ? {} : { malice: adversaries }),
    ...(orders.length === 0 ? {} : { orders }),
    expectations: suspended(scenario.expectations, { faults, malice: free }),
  };
}

/** The default recovery phase: a random core of nodes must recover within a minute, or by the end of the run. */
const DRAWN_CALM: ResolvedCalm = { fromUs: null, withinUs: 60_000_000, clusters: null, settled: null };

/** Applies a fault schedule and a recovery phase to a scenario. Invariants replace the scenario's own expectations. */
export function underStorm(
  story: ResolvedScenario,
  { variant, catalogue, gateways, morePods, reviewedModel, ...storm }: Storm,
): ResolvedScenario {
  const staffed = withGateways(withExtraPods(story, morePods), gateways);
  const scenario = withVariant(withCatalogue(staffed, catalogue), variant);
  const { suspends } = scenario.expectations;
  const expectations = {
    okAtLeastPpm: 0,
    sometimes: [],
    never: [],
    ...(suspends === undefined ? {} : { suspends }),
  };
  const parameters = { ...scenario.parameters, ...storm.parameters };
  const { costs, room, duplicatePpm, askHabits, podHabits, agentHabits, economies, ...rest } = storm;
  const { deciding, trade, streaming, ...others } = rest;
  const asking = { ...askHabits, ...(streaming === undefined ? {} : { streaming }) };
  const isOther = costs !== undefined || room !== undefined;
  const nodes = isOther
    ? scenario.nodes.map((node) => Object.assign({}, node, costs === undefined ? {} : { costs }, room))
    : scenario.nodes;
  const clusters = withMoney(scenario.clusters, economies);
  const judged = {
    ...scenario,
    clusters,
    ...others,
    nodes,
    ...(reviewedModel === undefined ? {} : { models: [...scenario.models, reviewedModel] }),
    ...(duplicatePpm === undefined ? {} : { network: { ...scenario.network, duplicatePpm } }),
    ...(trade === undefined ? {} : { peerings: withTrade(scenario.peerings, trade) }),
    workloads: scenario.workloads.map((group) =>
      group.trace === undefined ? { ...group, ...asking } : group,
    ),
    ...(deciding === undefined ? {} : decideBy({ ...scenario, clusters }, deciding)),
    ...(podHabits === undefined ? {} : { pods: scenario.pods!.map((group) => ({ ...group, ...podHabits })) }),
    ...(agentHabits === undefined
      ? {}
      : { agents: scenario.agents!.map((group) => ({ ...group, ...agentHabits })) }),
    parameters,
    expectations: suspended(expectations, storm),
  };
  return planRecoveryPhase(
    { ...judged, ...withoutLate(judged), calm: scenario.calm ?? DRAWN_CALM },
    scenario.calm === undefined,
  );
}

/** Stops all new activity at the end of a shortened run, because the run may continue while recovery completes. */
function withoutLate(scenario: ResolvedScenario): Partial<ResolvedScenario> {
  const { durationUs, workloads, pods, agents, orders, rollouts } = scenario;
  const stop = <Group extends { readonly untilUs: number }>(group: Group): Group =>
    group.untilUs > durationUs ? { ...group, untilUs: durationUs } : group;
  return {
    workloads: workloads.map(stop),
    ...(pods === undefined ? {} : { pods: pods.map(stop) }),
    ...(agents === undefined ? {} : { agents: agents.map(stop) }),
    ...(orders === undefined ? {} : { orders: orders.filter(({ atUs }) => atUs < durationUs) }),
    ...(rollouts === undefined ? {} : { rollouts: rollouts.filter(({ atUs }) => atUs < durationUs) }),
  };
}

function decideBy(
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

/** Suspends the invariants that these faults and adversaries are known to break. */
function suspended(expectations: ResolvedExpectations, { faults, malice }: Storm): ResolvedExpectations {
  const harms = [...faults.map(({ kind }) => kind), ...malice.map(({ as }) => as)];
  const broken = harms.flatMap((harm) => SUSPENDED_INVARIANTS[harm] ?? []);
  if (broken.length === 0) return expectations;
  return { ...expectations, suspends: [...new Set([...(expectations.suspends ?? []), ...broken])] };
}
