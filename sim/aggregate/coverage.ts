/**
 * Declares the parts of a resolved scenario that aggregate mode implements. Anything else gets a warning unless it has
 * its default value, so a new key is reported as ignored until it is listed here.
 */
import { CLUSTER_TRACKS, type Track } from '../../core/governance/documents/tracks.ts';
import {
  DEFAULT_IMPLEMENTATIONS,
  DEFAULT_REVIEWERS,
  findMinorityError,
} from '../../core/governance/rules/appointed-council.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { trackFrom } from '../../formats/track-fields.ts';
import { sumOf } from '../base/arithmetic.ts';
import { TARIFF_PARAMETERS } from '../scenario/aggregate/resolved-aggregate.ts';
import { hasMemberRows } from '../scenario/aggregate/resolved-members.ts';
import { defaultBilling, defaultEconomy } from '../scenario/economy/resolve-economy.ts';
import { listIdleDecisions, NO_EFFECT } from '../scenario/governance/idle-decisions.ts';
import { defaultPolling, isSetupProposal } from '../scenario/governance/resolve-scope.ts';
import type { ResolvedChange, ResolvedGovernance } from '../scenario/governance/resolved-governance.ts';
import { FIXED_PPM } from '../scenario/places/resolve-network.ts';
import { NODE_DEFAULTS } from '../scenario/places/resolve-nodes.ts';
import type {
  ResolvedCluster,
  ResolvedFault,
  ResolvedScenario,
  ResolvedWorkload,
} from '../scenario/resolved.ts';

/** The resolved fields that take effect or only describe something, by the section of the scenario file. */
const FIELDS = {
  '': `format name about seed durationUs aggregate notes extensions parameters regions network models clusters
    assemblies nodes peerings workloads faults expectations warmUpUs`,
  parameters: `billingMonthUs billingDayUs debtDueUs debtNoticeUs debtToleratedPpm ${TARIFF_PARAMETERS.join(' ')}`,
  network: 'oneWayP95Us',
  expect: 'checks',
  models: 'name requiredMemoryBytes readTokensPerSecond writeTokensPerSecond requestUs source file moves',
  clusters: 'name label region exports operators governance economy today',
  'clusters.operators': 'count',
  nodes: `name cluster region types claimedTrust attestedTrust compute installedModels stockedModels wantedModels
    slots queueLimit isQueueElastic speedPpm profile accelerator gpus joinsUs leavesUs isAdmitted`,
  peerings: 'between exports fromUs untilUs price pays',
  'peerings.pays': 'sharePpm afterUs fromUs isByLevy',
  users: `cluster users fromUs untilUs meanGapUs gapQuantiles contextTokens generatedTokens bytesPerToken deadlineUs
    isPoisson asks streaming cancelWithinUs position group thinkUs members traits`,
  'users.asks': 'model weight minTrust allowedRegions',
  economy: `currency tariffs prepaidTokens people spending name fromUs announcedUs fixedMicros lifelineRequests blocks
    renewalPpm jobsPpm levyPpm cashMicros equalRevenue`,
  'economy.people': 'incomeMicros inequalityPpm spendsPpm worthMicros neverPpm closesPpm',
  'economy.spending': 'atUs everyUs untilUs purpose micros sharePpm microsPerThousand payee',
  governance: `name scope council members fromUs tiresPpm tellers people rule delegateLimit hasSafeguards tracks
    proposals memberAssembly`,
  'governance.council': 'clusters',
  'governance.people': 'operators are also behaviour votesPpm whom pays weight stake',
  'governance.tracks': `name decides discussionUs ballotUs quorumPpm yesPpm passPpm passUnheardPpm timelockUs lastsUs
    probationUs`,
  'governance.proposals': 'atUs by name track changes appeal position wantedBy unwantedBy everyUs when',
  faults: 'kind name atUs untilUs nodes toPpm from to bothWays more',
};
const FAULTS = 'crash wipe pause outOfMemory slowNode slowAccelerator cut heal';
const VOTERS = 'honest absent delegating rubber-stamping colluding bribed captured sybils abstaining';
/** Changes of parameters, limits, tracks and election rules are checked field by field. */
const DECISIONS = 'admit-operator remove-operator export peering node confirm stand recall tariff';

/** The keys that are not the resolved name without its prefix and unit. */
const KEYS: Readonly<Record<string, string>> = {
  lookUs: 'looks',
  recoverUs: 'recovers',
  replaceUs: 'replaces',
  signers: 'by',
  maxInFlight: 'inFlight',
  publishedModels: 'publishes',
  attestor: 'attestors',
  publisher: 'publishers',
  auditor: 'auditors',
  join: 'seat',
};

/** The queueing model has no network delay, which matters if a round trip exceeds this share of a deadline. */
const NEGLIGIBLE_DELAY = 0.1;

const wordSets = new Map<string, ReadonlySet<string>>();

function isListed(words: string, word: string): boolean {
  if (!wordSets.has(words)) wordSets.set(words, new Set(words.split(/\s+/)));
  return wordSets.get(words)!.has(word);
}

function keyOf(field: string): string {
  const bare = field.replace(/^(is|has)(?=[A-Z])|(Us|Ppm|Micros|Bytes|BytesPerSecond)$/g, '');
  return KEYS[field] ?? bare[0].toLowerCase() + bare.slice(1);
}

function ignored(key: string, what = 'this key'): string {
  return `${key}: aggregate mode ignores ${what}`;
}

/** Warns of the undeclared fields of `values` that are set and differ from `defaults`. */
function checkFields<T extends object>(
  section: keyof typeof FIELDS,
  values: readonly (T | undefined)[],
  defaults: NoInfer<Partial<T>> = {},
): string[] {
  return values.flatMap((value) =>
    Object.entries<unknown>(value ?? {})
      .filter(([field]) => !isListed(FIELDS[section], field))
      .filter(
        ([field, one]) => JSON.stringify(one ?? null) !== JSON.stringify(defaults[field as keyof T] ?? null),
      )
      .map(([field]) => ignored(section === '' ? keyOf(field) : `${section}.${keyOf(field)}`)),
  );
}

/** Returns one warning for each key, kind of fault and kind of decision that has no effect in aggregate mode. */
export function listIgnoredInput(scenario: ResolvedScenario): string[] {
  const { metrics = [], invariants = [], ...sections } = scenario;
  const { parameters, clusters, nodes, peerings, network, durationUs } = scenario;
  const billing = clusters.some(({ economy }) => economy) ? defaultBilling(durationUs, parameters) : {};
  const bodies = [...clusters.flatMap(({ governance }) => governance ?? []), ...(scenario.assemblies ?? [])];
  const roundTripUs = 2 * Math.max(...network.oneWayP95Us.map((row) => Math.max(...row)));
  const accelerators = nodes.map(({ accelerator }) => accelerator);
  const paying = peerings.flatMap(({ pays = [] }) => pays);
  const warnings = [
    ...checkFields('', [sections], { start: 'settled' }),
    ...metrics.map(({ name }) => ignored(`metrics.${name}`, 'this metric; use aggregateMetrics')),
    ...invariants.map(({ name }) => ignored(`invariants.${name}`, 'this invariant; use aggregateInvariants')),
    ...checkFields('parameters', [parameters], { ...DEFAULT_PARAMETERS, ...billing }),
    ...checkFields('network', [network], { fixedPpm: FIXED_PPM, lossPpm: 0, duplicatePpm: 0 }),
    ...checkFields('expect', [scenario.expectations], {
      okAtLeastPpm: 0,
      sometimes: [],
      never: ['INTERNAL'],
    }),
    ...checkFields('models', scenario.models),
    ...clusters.flatMap(checkCluster),
    ...checkFields('nodes', nodes, NODE_DEFAULTS),
    ...checkFields('nodes', accelerators),
    ...checkFields('peerings', peerings),
    ...checkFields('peerings.pays', paying),
    ...scenario.workloads.flatMap(checkWorkload),
    ...bodies.flatMap(checkGovernance),
    ...listIdleDecisions(scenario),
    ...checkTariffLimits(bodies),
    ...checkAppointedCouncil(scenario),
    ...scenario.faults.flatMap(checkFault),
  ];
  if (
    scenario.aggregate!.spreadPpm > 0 &&
    scenario.workloads.every(({ members }) => members) &&
    hasMemberRows(scenario)
  )
    warnings.push("aggregate.spread: it has no effect, because the table gives each member's use");
  if (nodes.some(({ wantedModels }) => wantedModels))
    warnings.push(ignored('models.size', 'the distribution of models and their versions'));
  if (scenario.workloads.some(({ deadlineUs }) => roundTripUs > NEGLIGIBLE_DELAY * deadlineUs))
    warnings.push(ignored('roundTrips', 'network delays, which here exceed a tenth of a deadline'));
  return [...new Set(warnings)];
}

function checkCluster(cluster: ResolvedCluster): string[] {
  const { operators, economy } = cluster;
  return [
    ...checkFields('clusters', [cluster]),
    ...checkFields('clusters.operators', [operators], { threshold: 1 }),
    ...checkFields('economy', [economy]),
    ...checkFields('economy', economy?.tariffs ?? []),
    // Nobody pays late in aggregate mode.
    ...checkFields('economy.people', [economy?.people], {
      ...defaultEconomy().people,
      ...(economy?.people.latePpm === 0 && { latePpm: 0 }),
    }),
    ...checkFields('economy.spending', economy?.spending ?? [], { isImport: false }),
  ];
}

function checkWorkload({ trace, packedTrace, ...workload }: ResolvedWorkload): string[] {
  const warnings = [
    ...checkFields('users', [workload], { maxTokens: 0 }),
    ...checkFields('users', [workload.streaming], { streamedPpm: 0, cancelledPpm: 0, invalidPpm: 0 }),
    ...checkFields('users.asks', workload.asks),
  ];
  if (workload.thinkUs !== undefined)
    warnings.push(
      ignored(
        'users.think',
        'waiting, so these people send at the rate of an idle server even under overload',
      ),
    );
  if (trace ?? packedTrace) warnings.push(ignored('traces', 'everything but the mean rate and the sizes'));
  else if (!resemblesPoisson(workload.gapQuantiles))
    warnings.push(ignored('demands.gaps', 'bursts and regular gaps, and assumes Poisson arrivals'));
  return warnings;
}

/** The variance of exponential gaps equals their squared mean. This allows a factor of two. */
function resemblesPoisson(gapsPpm: readonly number[]): boolean {
  const squares = gapsPpm
    .slice(1)
    .map((to, i) => (to * to + to * gapsPpm[i] + gapsPpm[i] * gapsPpm[i]) / 3e12);
  const variance = sumOf(squares, (one) => one) / squares.length - 1;
  return variance >= 0.5 && variance <= 2;
}

function checkGovernance(governance: ResolvedGovernance): string[] {
  const { people, tracks } = governance;
  const proposals = governance.proposals.filter((one) => !isSetupProposal(one));
  return [
    ...checkFields('governance', [governance], defaultPolling(tracks)),
    ...checkFields('governance.people', people),
    ...people
      .flatMap(({ are, also = [] }) => [are, ...also])
      .filter((habit) => !isListed(VOTERS, habit))
      .map((habit) => ignored(`${habit} voters`, 'this behaviour')),
    ...tracks.filter(({ name }) => proposals.some(({ track }) => track === name)).flatMap(checkTrack),
    ...checkFields('governance.proposals', proposals),
    ...proposals
      .flatMap(({ changes }) => changes.flatMap((change) => findIgnoredChange(change) ?? []))
      .map((key) =>
        ignored(`governance.proposals.${key}`, 'the effect of this decision, but counts the vote'),
      ),
  ];
}

/** Limits apply only when a tariff is adopted. */
function checkTariffLimits(bodies: readonly ResolvedGovernance[]): string[] {
  const changes = bodies.flatMap(({ proposals }) => proposals.flatMap((one) => one.changes));
  if (changes.some(({ what }) => what === 'tariff')) return [];
  return changes
    .filter((one) => (one.what === 'parameter' || one.what === 'limit') && findIgnoredChange(one) === null)
    .map(
      ({ what, name }) =>
        `governance.proposals.${what}s.${keyOf(name.split('.')[0])}: ${NO_EFFECT}it limits only new tariffs, and none is proposed`,
    );
}

function checkAppointedCouncil({ assemblies = [], clusters }: ResolvedScenario): string[] {
  const assembly = assemblies.find(({ council }) => council !== undefined);
  if (assembly?.council === undefined) return [];
  const { council, tracks } = assembly;
  const proposes = (
    body: ResolvedGovernance | undefined,
    test: (change: ResolvedChange) => boolean,
  ): boolean => body?.proposals.some(({ changes }) => changes.some(test)) === true;
  const dropsMajority = ({ name, value }: ResolvedChange): boolean =>
    name.endsWith('.yesPpm') && findMinorityError({ ...tracks[0], yesPpm: value! }) !== null;
  const defaults = { reviewers: DEFAULT_REVIEWERS, implementations: DEFAULT_IMPLEMENTATIONS };
  const warnings = checkFields('governance.council', [council], defaults);
  if (proposes(assembly, dropsMajority))
    warnings.push(ignored('council, tracks', 'the rule that "yes" must stay above 50 %'));
  if (assemblies.some((body) => proposes(body, ({ what }) => what === 'stand' || what === 'recall')))
    warnings.push('council, seats: elections and recalls do not change appointed seats');
  for (const { name, governance } of clusters)
    if (!council.clusters.includes(name))
      warnings.push(`${name}, seat: it has none, so the council neither represents nor binds it`);
    else if (proposes(governance, ({ what, operator }) => what === 'remove-operator' && operator === 1))
      warnings.push(`${name}, seat: operator 1 keeps it even if the cluster removes that operator`);
  return warnings;
}

function checkTrack(track: Track): string[] {
  const usual = trackFrom(CLUSTER_TRACKS[0], { ballot: track.ballotUs });
  return checkFields('governance.tracks', [track], track.swingUs === 0 ? { ...usual, swingUs: 0 } : usual);
}

/** Returns the key of a change that has no effect, or null. */
function findIgnoredChange({ what, name }: ResolvedChange): string | null {
  const [first, second] = name.split('.');
  if (what === 'parameter' || what === 'limit')
    return TARIFF_PARAMETERS.some((one) => one === first) ? null : `${what}s.${keyOf(first)}`;
  if (what === 'track')
    return isListed(FIELDS['governance.tracks'], second) ? null : `tracks.${keyOf(second)}`;
  if (what === 'election') return name === 'method' ? null : 'elections.perController';
  return isListed(DECISIONS, what) ? null : keyOf(what);
}

export function checkFault(fault: ResolvedFault): string[] {
  if (!isListed(FAULTS, fault.kind)) return [ignored(`faults.${fault.kind}`, 'these faults')];
  const condition = ['after', 'flap', 'only'].find((key) => key in fault);
  if (condition !== undefined) return [ignored(`faults.${condition}`, 'the faults that have this key')];
  const sides =
    'from' in fault ? [fault, ...(fault.more ?? [])].flatMap(({ from, to }) => [...from, ...to]) : [];
  return sides.some((side) => side.includes('/'))
    ? [ignored('faults.cut', 'cuts of single nodes')]
    : checkFields('faults', [fault]);
}
