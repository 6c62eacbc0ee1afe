import { KINDS } from '../../core/node/protocol.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import { AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { ERROR_CODES, OK, STAGES } from '../../core/schema/outcomes.ts';
import { findChecker } from '../checks/checker-first.ts';
import type { DiscoveryReport, MembershipReport } from '../checks/detector-accuracy.ts';
import { tellDecisions, type DecisionTold } from '../checks/decisions.ts';
import { listProposalFates, type ProposalFate } from '../checks/proposals.ts';
import { tellLifelines, type LifelinesTold } from '../checks/lifelines.ts';
import {
  tellFifths,
  tellMoney,
  tellTariffs,
  type FifthTold,
  type MoneyTold,
  type TariffTold,
} from '../checks/money.ts';
import type { Checker, InvariantCount, ToldBreach, Verdict } from '../checks/checker.ts';
import { endOf } from '../people/owned-pod.ts';
import { phasesOf, type Phase } from '../checks/phases.ts';
import { findSinglePoints } from '../base/topology.ts';
import type { UserRequest, Users } from '../people/users.ts';
import { VERSION } from '../../core/node/version.ts';
import type { World } from '../world/world.ts';

/** Milliseconds; null where no request ended well. */
export interface Latencies {
  /** Requests that ended well. */
  readonly count: number;
  /** Half of them took at most so long, ms. */
  readonly p50: number | null;
  /** 95 in a hundred took at most so long, ms. */
  readonly p95: number | null;
  /** 99 in a hundred took at most so long, ms. */
  readonly p99: number | null;
}

/** What a run came to. Everything but `wallMs` and `eventsPerSecond` follows from (version, scenario, seed). */
export interface Summary {
  /** Its name. */
  readonly scenario: string;
  /** Of all chance in the run. */
  readonly seed: number;
  /** Of Watershed. */
  readonly version: string;
  /** Of all that happened: equal for equal runs. */
  readonly digest: string;
  /** Whether the run kept the promises, and came to what the scenario expects. */
  readonly verdict: Verdict;
  /** Why it is no pass. */
  readonly reasons: readonly string[];
  /** Events of the simulation. */
  readonly events: number;
  /** How far the run came. */
  readonly simulatedUs: number;
  /** Real time that it took. */
  readonly wallMs: number;
  /** In a second of real time; NaN (null in JSON) if no time was measured. */
  readonly eventsPerSecond: number;
  /** Of the scenario. */
  readonly nodes: number;
  /** Of the scenario. */
  readonly clusters: number;
  /** Questions of users. */
  readonly requests: {
    /** All that were asked. */
    readonly total: number;
    /** Those that were answered. */
    readonly ok: number;
    /** Those that ended in an error. */
    readonly errors: Readonly<Record<string, number>>;
    /** Those that had not ended when the run did. */
    readonly open: number;
    /** Those that were answered: by the gateway asked, in the home cluster, by another cluster. */
    readonly servedBy: { readonly local: number; readonly cluster: number; readonly federation: number };
  };
  /** What was done with pods, by how it ended; absent if there were none. */
  readonly pods?: {
    /** All that was asked of pods. */
    readonly total: number;
    /** Deletions for which there is a certificate. */
    readonly certified: number;
    /** Copies that lie, at the end, where they may not be, and have for longer than moving may take (R6.1-6). */
    readonly astray: number;
    /** By what was done, or by the error. */
    readonly ended: Readonly<Record<string, number>>;
  };
  /** Agents that were asked for, by how they ended for their owners; absent if there were none. */
  readonly agents?: {
    /** All that were asked for. */
    readonly total: number;
    /** Those still at work when the run ended. */
    readonly open: number;
    /** By state, or by the error of those that did not begin. */
    readonly ended: Readonly<Record<string, number>>;
  };
  /** What operators have decided; absent if no cluster decides. */
  readonly decisions?: readonly DecisionTold[];
  /** Each proposal that the scenario plans, and how it ended; absent if no cluster decides. */
  readonly proposals?: readonly ProposalFate[];
  /** What became of money, by cluster and month; absent if nobody pays. */
  readonly money?: readonly MoneyTold[];
  /** What those got for it who earn little, and those who earn much; absent if nobody pays. */
  readonly fifths?: readonly FifthTold[];
  /** What use cost, by cluster, in order of time; absent if nobody pays. */
  readonly tariffs?: readonly TariffTold[];
  /** Whether requests within the free ones went before all others, by cluster and day; absent if nobody pays. */
  readonly lifelines?: readonly LifelinesTold[];
  /** From asking to the answer. */
  readonly latencyMs: Latencies;
  /** Time to first token of the streamed requests that ended well; absent if none was streamed. */
  readonly firstTokenMs?: Latencies;
  /** By home region of the user, and by whether faults acted when they were asked. */
  readonly latencyMsByRegion: Readonly<Record<string, Phased<Latencies>>>;
  /** How many requests ended in OK or an error, by whether faults acted when they were asked. */
  readonly outcomesByPhase: Phased<Readonly<Record<string, number>>>;
  /** Between nodes and users, sent, by kind. */
  readonly messages: Readonly<Record<string, number>>;
  /** Those of them that did not arrive, by what became of them. */
  readonly dropped: Readonly<Record<string, number>>;
  /** Those of them that arrived twice. */
  readonly duplicated: number;
  /** What nodes have not taken in, by reason; those that never were are left out. */
  readonly refused: Readonly<Record<string, number>>;
  /** How often each promise was put to the test, and how often it did not hold. */
  readonly invariants: Readonly<Record<string, InvariantCount>>;
  /** When promises were broken, and how: the first of them, in order of time. `reasons` begins with the same. */
  readonly breaches: readonly ToldBreach[];
  /** What was seen to happen, and how often: outcomes, stages that served, notes. */
  readonly witnesses: Readonly<Record<string, number>>;
  /** In the order of the scenario. */
  readonly faults: readonly {
    /** What it does to whom, in words. */
    label: string;
    /** How often it was to come. */
    armed: number;
    /** How often it came. */
    fired: number;
    /** Envelopes, nodes or whatever it harmed. */
    affected: number;
    /** When it came; null: never. */
    beganUs: number | null;
    /** When it ended; null: it never came, or acted to the end. */
    endedUs: number | null;
  }[];
  /** Malicious nodes, counted like faults. */
  readonly malice: readonly { label: string; armed: number; fired: number; affected: number }[];
  /** At the end: peerings in force, and sessions of bridges that are heard or are not. */
  readonly borders: { readonly peerings: number; readonly sessionsUp: number; readonly sessionsDown: number };
  /** What members of clusters thought of one another. */
  readonly membership: MembershipReport;
  /** What was found out about who is there, beyond membership. */
  readonly discovery: DiscoveryReport;
  /** What would be gone with one node: R3-1. */
  readonly singlePointsOfFailure: readonly string[];
}

/**
 * Summarises a world. Prefer `Simulation.summary()`, which supplies all arguments.
 * @param checker defaults to the checker that watches the world. Without one, the fields that only a checker records are omitted from
 * JSON, and reading them throws.
 */
export function summarize(
  world: World,
  verdict: Verdict,
  reasons: readonly string[],
  wallMs: number,
  checker: Checker | null = null,
): Summary {
  checker ??= findChecker(world.watcher);
  const { scenario, users, tally } = world;
  const ended = users.requests.filter(({ code }) => code >= 0);
  const streamed = ended.filter(({ want }) => want.isStreamed === true);
  const phaseAt = phasesOf(world);
  const regions = [...new Set(scenario.clusters.map(({ region }) => region))];
  const messages: Record<string, number> = {};
  for (const entry of KINDS) {
    if (entry !== undefined && tally.sent[entry.kind] > 0) messages[entry.name] = tally.sent[entry.kind];
  }
  const summary = {
    scenario: scenario.name,
    seed: scenario.seed,
    version: VERSION,
    digest: world.digest(),
    verdict,
    reasons,
    events: world.events,
    simulatedUs: world.nowUs,
    wallMs: Math.round(wallMs),
    eventsPerSecond: wallMs > 0 ? Math.round((world.events * 1000) / wallMs) : NaN,
    nodes: scenario.nodes.length,
    clusters: scenario.clusters.length,
    requests: countRequests(users),
    ...(world.owners.agents.length > 0 ? { agents: countAgents(world) } : {}),
    ...(world.podOwners.requests.length > 0 ? { pods: countPods(world) } : {}),
    ...(scenario.clusters.some(({ governance }) => governance !== undefined)
      ? { decisions: tellDecisions(world), proposals: listProposalFates(world) }
      : {}),
    ...(world.treasurers.list.length > 0
      ? {
          money: tellMoney(world),
          fifths: tellFifths(world),
          tariffs: tellTariffs(world),
          lifelines: tellLifelines(world),
        }
      : {}),
    latencyMs: latenciesOf(ended),
    ...(streamed.length > 0
      ? { firstTokenMs: latenciesOf(streamed, ({ firstTokenUs }) => firstTokenUs!) }
      : {}),
    latencyMsByRegion: Object.fromEntries(
      regions.map((region) => {
        const asked = ended.filter(({ cluster }) => scenario.clusters[cluster].region === region);
        return [region, byPhase(asked, phaseAt, latenciesOf)];
      }),
    ),
    outcomesByPhase: byPhase(ended, phaseAt, countOutcomes),
    messages,
    dropped: tally.dropped,
    duplicated: tally.duplicated,
    refused: sumRefusals(world),
    invariants: checker?.counts(),
    breaches: checker?.breaches(),
    witnesses: checker?.witnesses(world),
    faults: world.faults.counts.map(({ label, armed, fired, affected, beganUs, endedUs, isActing }) => ({
      label,
      armed,
      fired,
      affected,
      beganUs: fired > 0 ? beganUs : null,
      endedUs: fired > 0 && !isActing ? endedUs : null,
    })),
    malice: world.adversaries.map(({ label, armed, fired, affected }) => ({ label, armed, fired, affected })),
    borders: countBorders(world),
    membership: checker?.accuracy.membership(),
    discovery: checker?.accuracy.discovery(),
    singlePointsOfFailure: findSinglePoints(scenario),
  } satisfies Omit<Summary, CheckerField> & Record<CheckerField, unknown>;
  if (checker === null) for (const field of CHECKER_FIELDS) markUnrecorded(summary, field);
  return summary as Summary;
}

const CHECKER_FIELDS = ['invariants', 'breaches', 'witnesses', 'membership', 'discovery'] as const;
type CheckerField = (typeof CHECKER_FIELDS)[number];

/** Makes a field throw when it is read. An empty value would look like a run without crashes or violations. */
function markUnrecorded(summary: object, field: CheckerField): void {
  Object.defineProperty(summary, field, {
    enumerable: false,
    get: () => {
      throw new Error(
        `summary.${field} was not recorded, because no Checker was found for this world. ` +
          'Use simulate(scenario).summary(), or pass the checker to summarize().',
      );
    },
  });
}

/** How the questions of users ended. */
export function countRequests({ requests, open }: Users): Summary['requests'] {
  const errors: Record<string, number> = {};
  const servedBy = { local: 0, cluster: 0, federation: 0 };
  let ok = 0;
  for (const { code, answer } of requests) {
    if (code === OK) {
      ok++;
      servedBy[STAGES[answer!.stage]]++;
    } else if (code >= 0) errors[ERROR_CODES[code]] = (errors[ERROR_CODES[code]] ?? 0) + 1;
  }
  return { total: requests.length, ok, errors, open, servedBy };
}

/** Of all boots of all nodes. */
function sumRefusals({ tally, machines }: World): Record<string, number> {
  const counts = REFUSALS.map(
    (_, i) => tally.refused[i] + machines.reduce((sum, { node }) => sum + node.refusals[i], 0),
  );
  return Object.fromEntries(
    REFUSALS.map((reason, i) => [reason, counts[i]] as const).filter(([, count]) => count > 0),
  );
}

function countBorders({ peerings, machines, nowUs }: World): Summary['borders'] {
  const inForce = peerings.allInForce(nowUs);
  const sessions = machines.flatMap(({ isUp, node }) => (isUp ? (node.bridge?.sessions.sessions ?? []) : []));
  const up = sessions.filter((session) => session.isUp).length;
  return { peerings: inForce.length, sessionsUp: up, sessionsDown: sessions.length - up };
}

function countPods({ podOwners, machines }: World): NonNullable<Summary['pods']> {
  const ended: Record<string, number> = {};
  for (const request of podOwners.requests) {
    if (request.code < 0) continue;
    const how = endOf(request);
    ended[how] = (ended[how] ?? 0) + 1;
  }
  const certified = podOwners.pods.filter(({ certifiedUs }) => certifiedUs < Infinity).length;
  let astray = 0;
  for (const { node } of machines)
    for (const { isAstrayTold } of node.pods?.entries.values() ?? []) if (isAstrayTold) astray++;
  return { total: podOwners.requests.length, certified, astray, ended };
}

/** By state, or by the error of those that did not begin or of which nobody knows. */
function countAgents({ owners }: World): NonNullable<Summary['agents']> {
  const ended: Record<string, number> = {};
  for (const { endedUs, state, code } of owners.agents) {
    if (endedUs === 0) continue;
    const isKnown = state !== null && state.state !== 0;
    const how = isKnown ? AGENT_STATES[state.state] : ERROR_CODES[code];
    ended[how] = (ended[how] ?? 0) + 1;
  }
  return { total: owners.agents.length, open: owners.open, ended };
}

type Phased<T> = Readonly<Record<Phase, T>>;

function byPhase<T>(
  requests: readonly UserRequest[],
  phaseAt: (timeUs: number) => Phase,
  fold: (requests: readonly UserRequest[]) => T,
): Phased<T> {
  const of = (phase: Phase): T => fold(requests.filter(({ askedUs }) => phaseAt(askedUs) === phase));
  return { before: of('before'), during: of('during'), between: of('between'), after: of('after') };
}

function countOutcomes(requests: readonly UserRequest[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { code } of requests) counts[ERROR_CODES[code]] = (counts[ERROR_CODES[code]] ?? 0) + 1;
  return counts;
}

/** Of those that ended well: from asking to the answer, or to the time that `untilUs` gives; nearest rank. */
function latenciesOf(
  requests: readonly UserRequest[],
  untilUs = ({ endedUs }: UserRequest): number => endedUs,
): Latencies {
  const sorted = requests
    .filter(({ code }) => code === OK)
    .map((request) => untilUs(request) - request.askedUs)
    .sort((left, right) => left - right);
  const at = (share: number): number | null =>
    sorted.length === 0 ? null : Math.round(sorted[Math.ceil(share * sorted.length) - 1] / 100) / 10;
  return { count: sorted.length, p50: at(0.5), p95: at(0.95), p99: at(0.99) };
}
