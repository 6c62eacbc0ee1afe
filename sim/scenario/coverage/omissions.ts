/**
 * Finds the input that aggregate mode does not implement. If the results would be wrong without it, the scenario is
 * refused. Otherwise the run has a note.
 */
import { CLUSTER_TRACKS, type Track } from '../../../core/governance/documents/tracks.ts';
import {
  DEFAULT_IMPLEMENTATIONS,
  DEFAULT_REVIEWERS,
  findMinorityError,
} from '../../../core/governance/rules/appointed-council.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { trackFrom } from '../../../formats/track-fields.ts';
import { sumOf } from '../../base/arithmetic.ts';
import { cacheTokensOf } from '../../devices/cache-rule.ts';
import { contextLimitOf } from '../../devices/context-limit.ts';
import { profileOf } from '../../devices/model-rates.ts';
import { TARIFF_PARAMETERS } from '../aggregate/resolved-aggregate.ts';
import { hasMemberRows } from '../aggregate/resolved-members.ts';
import { defaultBilling, defaultEconomy } from '../economy/resolve-economy.ts';
import { listIdleDecisions, NO_EFFECT } from '../governance/idle-decisions.ts';
import { defaultPolling, isSetupProposal } from '../governance/resolve-scope.ts';
import type { ResolvedChange, ResolvedGovernance } from '../governance/resolved-governance.ts';
import { FIXED_PPM } from '../places/resolve-network.ts';
import { NODE_DEFAULTS } from '../places/resolve-nodes.ts';
import type {
  ResolvedCluster,
  ResolvedFault,
  ResolvedNode,
  ResolvedScenario,
  ResolvedWorkload,
} from '../resolved.ts';
import { isHarmless, isImplemented, isListed, type Section } from './covered-keys.ts';
import type { AggregateWarningKind } from '../../aggregate/warning-kinds.ts';
import { formatDuration } from '../../../formats/units.ts';
import { valueAtQuantile } from '../../engine/seeds.ts';
import { todaysPricesOf } from '../aggregate/todays-prices.ts';

/** Input that has no effect in aggregate mode. */
export interface Omission {
  readonly kind: AggregateWarningKind;
  readonly text: string;
  /** Set if the results are wrong without this input: its key, what the user asked for, and what to write instead. */
  readonly refusal?: { readonly key: string; readonly what: string; readonly remedy: string };
}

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
/** An interval of at least this share of a month, such as `30d`, counts as monthly. */
const ABOUT_MONTHLY = 0.9;
/** The quantile of a group's prompts that must fit the nodes' `contextLimit` and `kvCapacity`. */
const LONG_PROMPT = 0.99;

function keyOf(field: string): string {
  const bare = field.replace(/^(is|has)(?=[A-Z])|(Us|Ppm|Micros|Bytes|BytesPerSecond)$/g, '');
  return KEYS[field] ?? bare[0].toLowerCase() + bare.slice(1);
}

function ignored(key: string, what = 'this key'): Omission {
  return { kind: 'ignored-input', text: `${key}: aggregate mode ignores ${what}` };
}

function unchecked(key: string, what: string): Omission {
  return { kind: 'unchecked', text: `${key}: aggregate mode does not check ${what}` };
}

function idle(text: string): Omission {
  return { kind: 'no-effect', text };
}

function refused(key: string, what = `"${key}"`, remedy = 'Remove it, or set "fidelity: message"'): Omission {
  const text = `${key}: aggregate mode cannot model ${what}`;
  return { kind: 'unsupported', text, refusal: { key, what, remedy } };
}

/** Finds the unimplemented fields of `values` that are set and differ from `defaults`. */
function checkFields<T extends object>(
  section: Section,
  values: readonly (T | undefined)[],
  defaults: NoInfer<Partial<T>> = {},
): Omission[] {
  return values.flatMap((value) =>
    Object.entries<unknown>(value ?? {})
      .filter(([field]) => !isImplemented(section, field))
      .filter(
        ([field, one]) => JSON.stringify(one ?? null) !== JSON.stringify(defaults[field as keyof T] ?? null),
      )
      .map(([field]) => {
        const key = section === '' ? keyOf(field) : `${section}.${keyOf(field)}`;
        return isHarmless(section, field) ? ignored(key) : refused(key);
      }),
  );
}

/** Returns each key, kind of fault and kind of decision that has no effect in aggregate mode, once. */
export function listOmissions(scenario: ResolvedScenario): Omission[] {
  const { metrics = [], invariants = [], ...sections } = scenario;
  const { parameters, clusters, nodes, peerings, network, durationUs } = scenario;
  const billing = clusters.some(({ economy }) => economy) ? defaultBilling(durationUs, parameters) : {};
  const bodies = [...clusters.flatMap(({ governance }) => governance ?? []), ...(scenario.assemblies ?? [])];
  const roundTripUs = 2 * Math.max(...network.oneWayP95Us.map((row) => Math.max(...row)));
  const accelerators = nodes.map(({ accelerator }) => accelerator);
  const paying = peerings.flatMap(({ pays = [] }) => pays);
  const found = [
    ...checkFields('', [sections], { start: 'settled' }),
    ...metrics.map(({ name }) => ignored(`metrics.${name}`, 'this metric; use aggregateMetrics')),
    ...invariants.map(({ name }) =>
      unchecked(`invariants.${name}`, 'this invariant; use aggregateInvariants'),
    ),
    ...checkFields('parameters', [parameters], { ...DEFAULT_PARAMETERS, ...billing }),
    ...checkFields('network', [network], { fixedPpm: FIXED_PPM, lossPpm: 0, duplicatePpm: 0 }),
    ...checkExpectations(scenario),
    ...checkFields('models', scenario.models),
    ...clusters.flatMap(checkCluster),
    ...checkStorage(scenario),
    ...checkFields('nodes', nodes, NODE_DEFAULTS),
    ...checkFields('nodes', accelerators),
    ...checkContextLimits(scenario),
    ...checkFields('peerings', peerings),
    ...checkFields('peerings.pays', paying),
    ...scenario.workloads.flatMap(checkWorkload),
    ...checkLifelineColumns(scenario),
    ...bodies.flatMap(checkGovernance),
    ...checkRepeats(bodies, scenario.aggregate!.monthUs),
    ...listIdleDecisions(scenario).map(idle),
    ...checkTariffLimits(bodies),
    ...checkAppointedCouncil(scenario),
    ...scenario.faults.flatMap(checkFault),
  ];
  if (
    scenario.aggregate!.spreadPpm > 0 &&
    scenario.workloads.every(({ members }) => members) &&
    hasMemberRows(scenario)
  )
    found.push(idle("aggregate.spread: it has no effect, because the table gives each member's use"));
  if (nodes.some(({ wantedModels }) => wantedModels))
    found.push(ignored('models.size', 'the distribution of models and their versions'));
  if (scenario.workloads.some(({ deadlineUs }) => roundTripUs > NEGLIGIBLE_DELAY * deadlineUs))
    found.push(ignored('roundTrips', 'network delays, which here exceed a tenth of a deadline'));
  return [...new Map(found.map((one) => [one.text, one])).values()];
}

/** Only success rates can be checked without messages. */
function checkExpectations({ expectations }: ResolvedScenario): Omission[] {
  const { sometimes, never, always = [], eventually = [], levels = [] } = expectations;
  const named = {
    sometimes,
    never: never.filter((witness) => witness !== 'INTERNAL'),
    always,
    eventually: eventually.map(({ goal }) => goal),
    levels: levels.some(({ p95Us }) => p95Us !== null) ? ['p95'] : [],
  };
  return Object.entries(named)
    .filter(([, names]) => names.length > 0)
    .map(([key, names]) => unchecked(`expect.${key}`, names.join(', ')));
}

function checkCluster(cluster: ResolvedCluster): Omission[] {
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

/** Pods and a price for storage are harmless apart, but together they change the bills. */
function checkStorage({ pods, clusters }: ResolvedScenario): Omission[] {
  const isPriced = clusters.some(({ economy }) => economy?.tariffs.some((one) => one.storageMicros));
  return pods !== undefined && isPriced ? [refused('economy.storage', 'charges for pod storage')] : [];
}

function checkContextLimits({ nodes, workloads }: ResolvedScenario): Omission[] {
  const limited = nodes.filter(({ accelerator }) => accelerator !== undefined);
  return workloads.flatMap(({ asks, contextTokens }) => {
    const longTokens = Math.ceil(valueAtQuantile(contextTokens, LONG_PROMPT * 2 ** 32));
    return asks.flatMap(({ model }) =>
      limited
        .filter(
          ({ installedModels, wantedModels = [] }) =>
            installedModels.includes(model) || wantedModels.includes(model),
        )
        .flatMap((node) => checkPromptFits(node, model, longTokens)),
    );
  });
}

function checkPromptFits(node: ResolvedNode, model: string, promptTokens: number): Omission[] {
  const { key, tokens } = contextLimitOf(node, model);
  if (promptTokens <= tokens) return [];
  const isCache = key === 'kvCapacity';
  const what = isCache ? 'the refusal of prompts that exceed the KV cache' : 'the refusal of long prompts';
  const needed = isCache ? cacheTokensOf(profileOf(node, model)?.cacheLayers, promptTokens) : promptTokens;
  const remedy = `Shorten the prompts, or set "${key}: ${Math.ceil(needed)}" or more on the nodes`;
  return [refused(`nodes.${key}`, what, remedy)];
}

function checkWorkload({ trace, packedTrace, ...workload }: ResolvedWorkload): Omission[] {
  const found = [
    ...checkFields('users', [workload], { maxTokens: 0 }),
    ...checkFields('users', [workload.streaming], { streamedPpm: 0, cancelledPpm: 0, invalidPpm: 0 }),
    ...checkFields('users.asks', workload.asks),
  ];
  if (workload.thinkUs !== undefined)
    found.push(ignored('users.think', 'waiting, so these people send at the rate of an idle server'));
  if (trace ?? packedTrace) found.push(ignored('traces', 'everything but the mean rate and the sizes'));
  else if (!resemblesPoisson(workload.gapQuantiles))
    found.push(ignored('demands.gaps', 'bursts and regular gaps, and assumes Poisson arrivals'));
  return found;
}

/** Either the table or the tariff is wrong, and the bills depend on which. */
function checkLifelineColumns(scenario: ResolvedScenario): Omission[] {
  const isContradicted = scenario.workloads.some(
    ({ cluster, members }) =>
      members?.lifelineRequests?.some((one) => one > 0) &&
      todaysPricesOf(scenario, cluster).lifelineRequests === 0,
  );
  const what = "the table's free requests, because today's tariff has no lifeline";
  const remedy = 'Add "aggregate: { today: { lifeline: REQUESTS } }", or remove the lifeline columns';
  return isContradicted ? [refused('members', what, remedy)] : [];
}

function checkRepeats(bodies: readonly ResolvedGovernance[], monthUs: number): Omission[] {
  if (
    bodies.every(({ proposals }) =>
      proposals.every(({ everyUs = Infinity }) => everyUs >= ABOUT_MONTHLY * monthUs),
    )
  )
    return [];
  const what = 'a proposal that repeats more than once a month';
  return [refused('governance.proposals.every', what, `Write "every: ${formatDuration(monthUs)}"`)];
}

/** The variance of exponential gaps equals their squared mean. This allows a factor of two. */
function resemblesPoisson(gapsPpm: readonly number[]): boolean {
  const squares = gapsPpm
    .slice(1)
    .map((to, i) => (to * to + to * gapsPpm[i] + gapsPpm[i] * gapsPpm[i]) / 3e12);
  const variance = sumOf(squares, (one) => one) / squares.length - 1;
  return variance >= 0.5 && variance <= 2;
}

function checkGovernance(governance: ResolvedGovernance): Omission[] {
  const { people, tracks } = governance;
  const proposals = governance.proposals.filter((one) => !isSetupProposal(one));
  return [
    ...checkFields('governance', [governance], defaultPolling(tracks)),
    ...checkFields('governance.people', people),
    ...people
      .flatMap(({ are, also = [] }) => [are, ...also])
      .filter((habit) => !isListed(VOTERS, habit))
      .map((habit) => refused('governance.people', `${habit} voters`, 'Choose another behaviour')),
    ...tracks.filter(({ name }) => proposals.some(({ track }) => track === name)).flatMap(checkTrack),
    ...checkFields('governance.proposals', proposals),
    ...proposals
      .flatMap(({ changes }) => changes.flatMap((change) => findIgnoredChange(change) ?? []))
      .map((key) =>
        idle(
          `governance.proposals.${key}: aggregate mode ignores the effect of this decision, but counts the vote`,
        ),
      ),
  ];
}

/** Limits apply only when a tariff is adopted. */
function checkTariffLimits(bodies: readonly ResolvedGovernance[]): Omission[] {
  const changes = bodies.flatMap(({ proposals }) => proposals.flatMap((one) => one.changes));
  if (changes.some(({ what }) => what === 'tariff')) return [];
  return changes
    .filter((one) => (one.what === 'parameter' || one.what === 'limit') && findIgnoredChange(one) === null)
    .map(({ what, name }) =>
      idle(
        `governance.proposals.${what}s.${keyOf(name.split('.')[0])}: ${NO_EFFECT}it limits only new tariffs, and none is proposed`,
      ),
    );
}

function checkAppointedCouncil({ assemblies = [], clusters }: ResolvedScenario): Omission[] {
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
  const found = checkFields('governance.council', [council], defaults);
  if (proposes(assembly, dropsMajority))
    found.push(
      refused(
        'governance.proposals.yes',
        'a change of a council track that the protocol rejects',
        'Keep "yes" above 50%',
      ),
    );
  if (assemblies.some((body) => proposes(body, ({ what }) => what === 'stand' || what === 'recall')))
    found.push(idle('council, seats: elections and recalls do not change appointed seats'));
  for (const { name, governance } of clusters)
    if (!council.clusters.includes(name))
      found.push({
        kind: 'council-seats',
        text: `${name}, seat: it has none, so the council neither represents nor binds it`,
      });
    else if (proposes(governance, ({ what, operator }) => what === 'remove-operator' && operator === 1))
      found.push(idle(`${name}, seat: operator 1 keeps it even if the cluster removes that operator`));
  return found;
}

function checkTrack(track: Track): Omission[] {
  const usual = trackFrom(CLUSTER_TRACKS[0], { ballot: track.ballotUs });
  return checkFields('governance.tracks', [track], track.swingUs === 0 ? { ...usual, swingUs: 0 } : usual);
}

/** Returns the key of a change that has no effect, or null. */
function findIgnoredChange({ what, name }: ResolvedChange): string | null {
  const [first, second] = name.split('.');
  if (what === 'parameter' || what === 'limit')
    return TARIFF_PARAMETERS.some((one) => one === first) ? null : `${what}s.${keyOf(first)}`;
  if (what === 'track') return isImplemented('governance.tracks', second) ? null : `tracks.${keyOf(second)}`;
  if (what === 'election') return name === 'method' ? null : 'elections.perController';
  return isListed(DECISIONS, what) ? null : keyOf(what);
}

export function checkFault(fault: ResolvedFault): Omission[] {
  const remedy =
    'Describe the outage as e.g. "{ at: 1mo, for: 2d, crash: NODE }", or set "fidelity: message"';
  const { kind } = fault;
  if (!isListed(FAULTS, kind)) return [refused(`faults.${kind}`, `the fault "${kind}"`, remedy)];
  const condition = ['after', 'flap', 'only', 'point'].find((key) => key in fault);
  if (condition !== undefined) return [refused(`faults.${condition}`, `a fault with "${condition}"`, remedy)];
  const sides =
    'from' in fault ? [fault, ...(fault.more ?? [])].flatMap(({ from, to }) => [...from, ...to]) : [];
  return sides.some((side) => side.includes('/'))
    ? [refused('faults.cut', 'a network partition of single nodes', remedy)]
    : checkFields('faults', [fault]);
}
