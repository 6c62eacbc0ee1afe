import { readParameters, parametersSchema } from './base/parameters-schema.ts';
import { checkTimers } from './base/timer-limits.ts';
import { DEFAULT_PARAMETERS, type Parameters } from '../../core/schema/parameters.ts';
import { losesMessages, streamsOnlyTraces, TRACE_PIECE_US } from '../base/stream-pieces.ts';
import { MAX_MODELS } from '../../core/schema/manifest.ts';
import { checkAggregateLevel, checkMessageLevel, refuseUnsupported } from './fidelity-checks.ts';
import { membersSchema } from './aggregate/members-schema.ts';
import { describeBilling, resolveAggregate } from './aggregate/resolve-aggregate.ts';
import { resolveMembers } from './aggregate/resolve-members.ts';
import { faultSchema } from './faults/fault-schema.ts';
import { MODEL, NAME, oneOf, REGION } from '../../formats/fields.ts';
import type { Problems } from './problems.ts';
import { recoveryPhaseSchema, expectSchema } from './expect/expect-schema.ts';
import { resolveRecoveryPhase, resolveExpect } from './expect/resolve-expect.ts';
import { federationGovernanceSchema } from './governance/governance-schema.ts';
import { resolveBoards } from './governance/needed-boards.ts';
import { listIdleDecisions } from './governance/idle-decisions.ts';
import { resolveGovernance } from './governance/resolve-governance.ts';
import { economySchema } from './economy/economy-schema.ts';
import { resolveEconomy, defaultBilling } from './economy/resolve-economy.ts';
import { resolveFaults } from './faults/resolve-faults.ts';
import { adversarySchema } from './adversaries/adversary-schema.ts';
import { auditSchema } from './trust/audit-schema.ts';
import { resolveAudits } from './trust/resolve-audits.ts';
import { computerSchema } from './places/computer-schema.ts';
import { resolveComputers } from './places/resolve-computers.ts';
import { resolveVouches } from './trust/resolve-vouches.ts';
import { vouchSchema } from './trust/vouch-schema.ts';
import { resolveAdversaries } from './adversaries/resolve-adversaries.ts';
import { orderSchema } from './orders/order-schema.ts';
import { resolveOrders } from './orders/resolve-orders.ts';
import { resolveSwarm } from './adversaries/resolve-swarm.ts';
import { seriesSchema } from './data/data-schema.ts';
import { resolveLogs, resolveMeasuredNetwork } from './data/resolve-data.ts';
import { INTRA_REGION_US, resolveNetwork, resolveRegions } from './places/resolve-network.ts';
import { distributionOf, resolveRollouts } from './models/resolve-models.ts';
import { resolveNodes } from './places/resolve-nodes.ts';
import { exportsOf, resolvePeerings } from './places/resolve-peerings.ts';
import { dropEmptyGroups, resolveUsers } from './resolve-users.ts';
import { resolveBills } from './economy/resolve-bills.ts';
import {
  checkCarbon,
  checkTokenObjectives,
  listProfileNotes,
  listServingNotes,
  resolveObjective,
  resolveWarmUp,
} from './resolve-serving.ts';
import { rolloutSchema } from './models/rollout-schema.ts';
import { agentsSchema } from './agents/agents-schema.ts';
import { resolveAgents } from './agents/resolve-agents.ts';
import { peeringsSchema } from './places/peering-schema.ts';
import { podsSchema } from './pods/pods-schema.ts';
import { listSlotNotes } from './models/slot-notes.ts';
import { profileSchema } from './base/profile-schema.ts';
import { resolvePods } from './pods/resolve-pods.ts';
import type {
  ResolvedCluster,
  ResolvedModel,
  ResolvedNode,
  ResolvedOperators,
  ResolvedPeering,
  ResolvedScenario,
} from './resolved.ts';
import { ScenarioError } from './scenario-error.ts';
import { MAX_REPORTED } from '../../formats/problem-report.ts';
import {
  clusterSchema,
  demandSchema,
  librarySchema,
  modelSchema,
  networkSchema,
  regionSchema,
  roundTripsSchema,
  scenarioSchema,
  templateSchema,
  type Cluster,
  type Model,
} from './schema.ts';
import { usersSchema } from './users-schema.ts';
import { SectionReader, type SectionEntries } from './sections.ts';
import { swarmSchema } from './adversaries/swarm-schema.ts';
import { SourcePath, problemOfFile, type Source } from '../../formats/source.ts';
import { resolveClusterPolicies } from './places/cluster-policies.ts';
import { resolveTimes } from './resolve-times.ts';
import { resolveObservers } from './resolve-observers.ts';
import { describeDecimals } from './decimal-points.ts';
import { FilePrices } from './aggregate/file-prices.ts';

type Operators = NonNullable<Cluster['operators']>;

/** Resolves all sections. Returns null if any problem was recorded. */
export function resolveSections(
  reader: SectionReader,
  withoutOverrides: Source,
  included: readonly Source[],
  problems: Problems,
): ResolvedScenario | null {
  checkKeys(reader.main, Object.keys(scenarioSchema.shape), problems);
  for (const source of included) checkKeys(source, Object.keys(librarySchema.shape), problems);
  const { shape } = scenarioSchema;
  const name = reader.required('scenario', shape.scenario);
  const about = reader.required('about', shape.about);
  const seed = reader.required('seed', shape.seed);
  problems.isAggregate = reader.required('fidelity', shape.fidelity) === 'aggregate';
  const start = reader.required('start', shape.start);
  const startsWithinUs = reader.required('startsWithin', shape.startsWithin) ?? 0;
  const boards = reader.required('boards', shape.boards);
  const sharing =
    reader.required('sharedAccounts', shape.sharedAccounts) === true
      ? ({ hasSharedAccounts: true } as const)
      : {};
  reader.required('include', shape.include);
  const series = reader.named('series', seriesSchema, NAME, 'lower-case letters, digits and hyphens');
  problems.data.seriesNames = new Set(series.keys());
  const { regions, roundTrips, models, demands, profiles, templates, insideUs } = readLibrary(reader);
  const users = reader.listed('users', usersSchema);
  const objective = resolveObjective(reader, problems);
  const times = resolveTimes(reader, { users, demands, ...objective }, problems);
  if (!problems.isAggregate) checkMessageLevel(reader.main, times.duration, problems);
  // Treat an invalid duration as infinite, to avoid follow-on errors about times after the end.
  const durationUs = times.duration ?? Number.MAX_SAFE_INTEGER;
  const clusters = reader.named(
    'clusters',
    clusterSchema,
    NAME,
    'lower-case letters, digits and hyphens, e.g. us-east',
  );
  const usedRegions = resolveRegions(regions, clusters, problems);
  const measured = resolveMeasuredNetwork(
    reader,
    usedRegions,
    regions,
    insideUs ?? INTRA_REGION_US,
    problems,
  );
  const { topology } = measured;
  const network = resolveNetwork(
    reader.single('network', networkSchema),
    insideUs,
    roundTrips,
    usedRegions,
    regions,
    problems,
    measured.roundTrips,
  );
  const nodes = resolveNodes(clusters, { templates, models, profiles, regions, problems });
  const computers = resolveComputers(reader.listed('computers', computerSchema), { nodes, problems });
  const peerings = resolvePeerings(reader.single('peerings', peeringsSchema), {
    clusters,
    models,
    durationUs,
    problems,
  });
  checkClusters(reader.main, clusters, nodes, peerings, models, problems);
  const changed = readParameters(reader.single('parameters', parametersSchema)?.value ?? {});
  checkTimers(changed, new SourcePath(reader.main, ['parameters']), { durationUs, nodes, problems });
  const billed = { ...DEFAULT_PARAMETERS, ...defaultBilling(durationUs, changed), ...changed };
  const { maxDeadlineUs } = billed;
  const town = { durationUs, maxDeadlineUs, regions, models, demands, clusters, nodes, topology, problems };
  const economies = reader.dependent(
    reader.single('economy', economySchema),
    ['parameters', 'economy'],
    (item) => resolveEconomy(item, billed, town),
  );
  const parameters: Parameters = economies.size > 0 ? billed : { ...DEFAULT_PARAMETERS, ...changed };
  const governing = reader.single('governance', federationGovernanceSchema);
  const governance = reader.dependent(governing, ['clusters', 'models', 'economy', 'governance'], (item) =>
    resolveGovernance(item, economies, town),
  );
  const workloads = users.flatMap((group) => resolveUsers(group, town, times.untilUs));
  const agents = reader.listed('agents', agentsSchema).flatMap((owned) => resolveAgents(owned, town));
  const pods = reader.listed('pods', podsSchema).flatMap((owned) => resolvePods(owned, town));
  const rollouts = reader.dependent(reader.listed('rollouts', rolloutSchema), ['models'], (items) =>
    resolveRollouts(items, town),
  );
  const faults = resolveFaults(reader.listed('faults', faultSchema), town);
  const filePrices = new FilePrices(withoutOverrides, reader.main);
  const billing = describeBilling(filePrices, parameters, economies);
  const logged = resolveLogs(reader, series, { ...town, billing });
  // Logs with users come last, beside the tables, so that rewriting them as tables keeps every group's position.
  workloads.push(...logged.workloads.toSorted((a, b) => Number('members' in a) - Number('members' in b)));
  if (problems.isAggregate)
    workloads.push(...resolveMembers(reader.listed('members', membersSchema), workloads, billing, town));
  const orders = reader.dependent(
    reader.listed('orders', orderSchema),
    ['models', 'users', 'agents', 'pods'],
    (items) => resolveOrders(items, { ...town, workloads, agents, pods, ...sharing }),
  );
  faults.push(...logged.faults);
  faults.sort((left, right) => left.atUs - right.atUs);
  const adversaries = resolveAdversaries(reader.listed('malice', adversarySchema), town);
  const audits = resolveAudits(reader.listed('audits', auditSchema), town);
  const vouches = resolveVouches(reader.listed('vouches', vouchSchema), town);
  const swarm = resolveSwarm(reader.single('swarm', swarmSchema), {
    ...town,
    start: start ?? undefined,
  });
  const bills = resolveBills(reader, problems);
  const warmUp = resolveWarmUp(times.warmUp, workloads, problems);
  checkCarbon(clusters, logged.series, problems);
  const prospect = { durationUs, clusters, faults, swarm, problems };
  const expectations = reader.dependent(
    reader.single('expect', expectSchema),
    ['clusters', 'faults', 'swarm'],
    (item) => resolveExpect(item, prospect),
  );
  const recovery = resolveRecoveryPhase(reader.single('calm', recoveryPhaseSchema), prospect);
  const observers = resolveObservers(reader, problems);
  const policies = resolveClusterPolicies(town);
  if (problems.isAggregate) checkAggregateLevel(reader.main, problems);
  if (problems.list.length > 0) return null;
  const hasTracePieces =
    !problems.isAggregate &&
    changed.pieceUs === undefined &&
    streamsOnlyTraces(workloads) &&
    !losesMessages({ faults, network: network! });
  const stated: ResolvedScenario = {
    format: 1,
    name: name!,
    about: (about ?? '').trim(),
    seed: seed ?? 1,
    durationUs,
    ...(start === undefined || start === null ? {} : { start }),
    ...(hasTracePieces ? { hasTracePieces } : {}),
    parameters: hasTracePieces ? { ...parameters, pieceUs: TRACE_PIECE_US } : parameters,
    regions: usedRegions,
    network,
    ...(topology === undefined ? {} : { topology: topology! }),
    ...(series.size > 0 ? { series: logged.series } : {}),
    models: [...models.values()].map(({ name, place, value }) =>
      resolveModel(name, value!, [...usedRegions.map(({ path }) => path)], place.source !== reader.main),
    ),
    clusters: [...clusters.values()].map(({ name, value }) => ({
      ...resolveCluster(name, value!),
      ...policies.get(name),
      ...(governance.clusters.has(name) ? { governance: governance.clusters.get(name)! } : {}),
      ...(economies.has(name) ? { economy: economies.get(name)! } : {}),
    })),
    ...(governance.assemblies.length > 0 ? { assemblies: governance.assemblies } : {}),
    nodes: [...nodes.values()].flatMap((ofCluster) => ofCluster!),
    ...(computers.length > 0 ? { computers } : {}),
    ...(startsWithinUs > 0 ? { startsWithinUs } : {}),
    ...sharing,
    peerings,
    ...(rollouts.length > 0 ? { rollouts } : {}),
    workloads: dropEmptyGroups(workloads),
    ...(vouches.length > 0 ? { vouches } : {}),
    ...(audits.length > 0 ? { audits } : {}),
    ...(agents.length > 0 ? { agents } : {}),
    ...(pods.length > 0 ? { pods } : {}),
    ...(orders.length > 0 ? { orders } : {}),
    faults,
    ...(adversaries.length > 0 ? { malice: adversaries } : {}),
    ...(swarm === null ? {} : { swarm }),
    ...objective,
    ...warmUp,
    ...(times.chosenTimes && { chosenTimes: times.chosenTimes }),
    ...bills,
    expectations,
    ...(recovery === null ? {} : { calm: recovery }),
    ...observers,
  };
  const hasBoards = resolveBoards(boards ?? undefined, stated, reader.main, problems);
  const scenario: ResolvedScenario = hasBoards ? { ...stated, hasBoards } : stated;
  if (!problems.isAggregate) checkTokenObjectives(scenario, reader.main, problems);
  const aggregate = problems.isAggregate ? resolveAggregate(reader, scenario, filePrices, problems) : {};
  if (problems.isAggregate) refuseUnsupported(reader.main, { ...scenario, ...aggregate }, problems);
  const { notes, decimals } = problems;
  notes.push(...listProfileNotes(scenario), ...listSlotNotes(scenario));
  if (!problems.isAggregate) notes.push(...listServingNotes(scenario), ...listIdleDecisions(scenario));
  if (decimals.size > 0) notes.push(describeDecimals(decimals));
  const excerptNotes = notes.filter((note) => problems.excerptNotes.has(note));
  const noted = { ...(notes.length > 0 && { notes }), ...(excerptNotes.length > 0 && { excerptNotes }) };
  return { ...scenario, ...noted, ...aggregate };
}

function checkKeys(source: Source, known: readonly string[], problems: Problems): void {
  const keys = Object.keys(source.data).filter((key) => !known.includes(key) && !key.startsWith('x-'));
  if (keys.length === 0) return;
  if (keys.length > MAX_REPORTED && !known.some((key) => key in source.data))
    throw new ScenarioError([
      problemOfFile(source.file, 'this file has none of the sections of a scenario', oneOf(known)),
    ]);
  const message = oneOf(known);
  problems.addIssues(new SourcePath(source, []), source.data, [
    { code: 'unrecognized_keys', keys, path: [], message },
  ]);
}

function readLibrary(reader: SectionReader) {
  const inside = reader.single('insideRegion', librarySchema.shape.insideRegion);
  return {
    insideUs: inside?.value ?? null,
    regions: reader.named('regions', regionSchema, REGION, 'a region, e.g. eu/fr'),
    roundTrips: reader.gathered('roundTrips', roundTripsSchema, REGION, 'a region, e.g. eu/fr'),
    models: reader.named('models', modelSchema, MODEL, 'a name, e.g. lifeos/sense-maker-v1'),
    demands: reader.named('demands', demandSchema, NAME, 'lower-case letters, digits and hyphens'),
    profiles: reader.named('profiles', profileSchema, NAME, 'lower-case letters, digits and hyphens'),
    templates: reader.named('templates', templateSchema, NAME, 'lower-case letters, digits and hyphens'),
  };
}

/** Validates an included file on its own. References between entries are not checked. */
export function checkLibrary(source: Source, problems: Problems): void {
  checkKeys(source, Object.keys(librarySchema.shape), problems);
  readLibrary(new SectionReader(source, [], problems));
}

/** Checks that each cluster has the node types that it needs, and that the protocol's limits are respected. */
function checkClusters(
  main: Source,
  clusters: SectionEntries<Cluster>,
  nodes: ReadonlyMap<string, readonly ResolvedNode[] | null>,
  peerings: readonly ResolvedPeering[],
  models: SectionEntries<Model>,
  problems: Problems,
): void {
  if (clusters.size === 0 && problems.areNamesKnown) {
    problems.areNamesKnown = false;
    problems.addOfKey(
      new SourcePath(main, ['clusters']),
      'there is no cluster',
      'at least one under clusters',
    );
  }
  if (models.size > MAX_MODELS) {
    const place = [...models.values()][MAX_MODELS].place;
    problems.addOfKey(place, `this is model ${MAX_MODELS + 1}`, `at most ${MAX_MODELS} models`);
  }
  const peered = new Set(peerings.flatMap(({ between }) => between));
  for (const { name, place, value } of clusters.values()) {
    const own = nodes.get(name) ?? null;
    if (value === null) continue;
    checkOperators(place, value, own ?? [], problems);
    if (own === null) continue;
    const has = (type: string): boolean => own.some(({ types }) => types.includes(type));
    if (!has('index'))
      problems.addOfKey(place.at('nodes'), `${name} has no index node`, 'at least one node of type index');
    if (!has('bridge') && peered.has(name))
      problems.addOfKey(
        place.at('nodes'),
        `${name} has a peering and no bridge`,
        'at least one node of type bridge',
      );
    if (!Array.isArray(value.exports)) continue;
    value.exports.forEach((model, i) => {
      if (!models.has(model)) problems.addUnknown(place.at('exports', i), 'model', model, models.keys());
    });
  }
}

/** Checks that the admission threshold can be met and that renewal comes before expiry. */
function checkOperators(
  place: SourcePath,
  { operators = {} }: Cluster,
  nodes: readonly ResolvedNode[],
  problems: Problems,
): void {
  const { count = 1, threshold = 1, term, renewBefore } = operators;
  const here = place.at('operators');
  if (threshold > count)
    problems.add(
      here,
      `the threshold is ${threshold}, but there are ${count} operators`,
      'a threshold of at most count',
    );
  if (renewBefore !== undefined && (term === undefined || renewBefore >= term))
    problems.add(
      here.at('renewBefore'),
      'renewBefore needs a longer term',
      'a term that is longer than renewBefore',
    );
  if (term === undefined && nodes.some(({ isRenewed }) => isRenewed === false))
    problems.addOfKey(
      place.at('nodes'),
      '"renewed: false" has no effect without a term',
      'a term under operators',
    );
}

/** By default, operators renew an admission when a quarter of its term remains. */
function resolveOperators({ count = 1, threshold = 1, term, renewBefore }: Operators): ResolvedOperators {
  if (term === undefined) return { count, threshold };
  return { count, threshold, termUs: term, renewBeforeUs: renewBefore ?? Math.ceil(term / 4) };
}

function resolveModel(
  name: string,
  model: Model,
  everywhere: readonly string[],
  isIncluded: boolean,
): ResolvedModel {
  const { memory, reads, writes, perRequest, source, file } = model;
  const moves = distributionOf(model, everywhere);
  const rates = { readTokensPerSecond: reads, writeTokensPerSecond: writes };
  return {
    name,
    requiredMemoryBytes: memory,
    ...rates,
    ...(perRequest === undefined ? {} : { requestUs: perRequest }),
    ...(moves === null ? {} : { moves: isIncluded ? { ...moves, isIncluded } : moves }),
    ...(source === undefined ? {} : { source }),
    ...(file === undefined ? {} : { file }),
  };
}

function resolveCluster(
  name: string,
  { label, region, exports, operators, auditors, seedClusters, detector, carbon }: Cluster,
): ResolvedCluster {
  return {
    name,
    label:
      label ??
      name.replace(
        /(^|-)([a-z])/g,
        (_, dash: string, letter: string) => (dash ? ' ' : '') + letter.toUpperCase(),
      ),
    region,
    exports: exportsOf(exports),
    ...(seedClusters === undefined ? {} : { seedClusters }),
    ...(operators === undefined ? {} : { operators: resolveOperators(operators) }),
    ...(auditors === undefined ? {} : { auditors }),
    ...(detector === undefined ? {} : { detector }),
    ...(carbon === undefined ? {} : { carbon }),
  };
}
