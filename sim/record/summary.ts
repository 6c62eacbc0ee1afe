import { KINDS } from '../../core/node/protocol.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import { AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { findBeyondModel, type BeyondModel } from '../checks/beyond-model.ts';
import { checksOf, type Checks } from '../checks/suspensions.ts';
import { findChecker } from '../checks/checker-first.ts';
import type { DiscoveryReport, MembershipReport } from '../checks/detector-accuracy.ts';
import { reportDecisions, type DecisionReport } from '../checks/decisions.ts';
import { listProposalOutcomes, type ProposalOutcome } from '../checks/proposals.ts';
import { reportLifelines, type LifelineReport } from '../checks/lifelines.ts';
import {
  reportQuintiles,
  reportMoney,
  reportTariffs,
  type QuintileReport,
  type MoneyReport,
  type TariffReport,
} from '../checks/money.ts';
import type { Checker, InvariantCount, NamedViolation, Verdict } from '../checks/checker.ts';
import { projectBill } from './projected-bill.ts';
import type { DebtReport } from '../people/economy/creditors.ts';
import { endOf } from '../people/pods/owned-pod.ts';
import type { Phase } from '../base/phases.ts';
import { findSinglePoints } from '../base/topology.ts';
import { Outcomes } from '../people/users/request-totals.ts';
import { isWarmUp } from '../base/token-timings.ts';
import { VERSION } from '../../core/node/version.ts';
import { judgeRun, listRunWarnings } from './run-warnings.ts';
import { isServing, reportServing, type ServingReport } from './serving.ts';
import type { World } from '../world/world.ts';
import { measureExtensions } from '../extensions/measure.ts';
import type { MetricValue } from '../extensions/metric.ts';
import type { Distribution } from '../base/distribution.ts';
import { reportFastMode, type FastReport } from '../base/fast-mode.ts';
import type { Warning } from '../base/warnings.ts';
import { reportPieces } from '../base/stream-pieces.ts';

/** Latency percentiles of successful requests, in ms. They are null if no request succeeded, and within 0.05 % above 20,000 requests. */
export interface Latencies {
  /** Number of successful requests. */
  readonly count: number;
  /** Median, in ms. */
  readonly p50: number | null;
  /** 95th percentile, in ms. */
  readonly p95: number | null;
  /** 99th percentile, in ms. */
  readonly p99: number | null;
}

/** The results of a run. The version, scenario and seed determine every field except `wallMs` and `eventsPerSecond`. */
export interface Summary {
  /** Scenario name. */
  readonly scenario: string;
  /** Random seed. */
  readonly seed: number;
  /** Watershed version. */
  readonly version: string;
  /** Hash of the whole run. Identical runs have the same digest. */
  readonly digest: string;
  /** Whether the run upheld the invariants and met the scenario's expectations. */
  readonly verdict: Verdict;
  /** Why the verdict is not `pass`. */
  readonly reasons: readonly string[];
  /** The texts of the run's warnings. Absent if there are none. */
  readonly warnings?: readonly string[];
  /** The same warnings, each with its type and kind. One of type `invalid` turns `pass` into `unknown`. Absent if there are none. */
  readonly typedWarnings?: readonly Warning[];
  /** Set if the run exceeded the fault model. `warnings` says the same in words. */
  readonly beyondModel?: BeyondModel;
  /** Which invariants were checked: `all`, or only the `guarantees`. Absent if the run did not record it. */
  readonly checks?: Checks;
  /** Present if the run used fast mode, which checks only some of the guarantees. */
  readonly fast?: FastReport;
  /** The interval between stream pieces. Present if it is longer than in a live chat, as it is by default for traces. */
  readonly pieceUs?: number;
  /** Number of simulation events processed. */
  readonly events: number;
  /** Simulated time reached. */
  readonly simulatedUs: number;
  /** Elapsed real time. */
  readonly wallMs: number;
  /** Events per second of real time. NaN (null in JSON) if no time was measured. */
  readonly eventsPerSecond: number;
  /** Number of nodes. */
  readonly nodes: number;
  /** Number of clusters. */
  readonly clusters: number;
  /** The time at the start that the request counts, latencies and serving metrics exclude. Absent without `warmUp`. */
  readonly warmUpUs?: number;
  /** Counts of users' inference requests. */
  readonly requests: {
    /** Requests sent. */
    readonly total: number;
    /** Requests answered. */
    readonly ok: number;
    /** Failed requests, by error code. */
    readonly errors: Readonly<Record<string, number>>;
    /** Requests still open at the end of the run. */
    readonly open: number;
    /** Answered requests, by where they were served: the gateway itself, the home cluster or another cluster. */
    readonly servedBy: { readonly local: number; readonly cluster: number; readonly federation: number };
  };
  /** Users' requests, each counted once. `requests` counts every attempt. Absent unless some users have `retry`. */
  readonly retries?: {
    /** First attempts. */
    readonly requests: number;
    /** Requests whose user gave up. */
    readonly failed: number;
    /** Time from the first attempt to the answer. */
    readonly latencyMs: Latencies;
  };
  /** Counts of pod requests. Absent if there were none. */
  readonly pods?: {
    /** Pod requests sent. */
    readonly total: number;
    /** Deletions that received a certificate. */
    readonly certified: number;
    /** Replicas still in a forbidden region at the end, past the time allowed for moving them (R6.1-6). */
    readonly astray: number;
    /** Successful reads that were marked as possibly stale (R6.1-8). Absent if the run did not record it. */
    readonly stale?: number;
    /** Completed pod requests, by result or error code. */
    readonly ended: Readonly<Record<string, number>>;
  };
  /** Counts of agents, as their owners saw them. Absent if there were none. */
  readonly agents?: {
    /** Agents requested. */
    readonly total: number;
    /** Agents still running at the end of the run. */
    readonly open: number;
    /** Finished agents, by final state, or by error code if they never started. */
    readonly ended: Readonly<Record<string, number>>;
  };
  /** All vote counts. Absent if no cluster has governance. */
  readonly decisions?: readonly DecisionReport[];
  /** The result of each proposal in the scenario. Absent if no cluster has governance. */
  readonly proposals?: readonly ProposalOutcome[];
  /** One account's projected bill, in millionths of the currency. Absent unless the scenario has `bills`. */
  readonly monthlyBill?: { readonly micros: number; readonly currency: string };
  /** Finances by cluster and month. Absent if no cluster has billing. */
  readonly money?: readonly MoneyReport[];
  /** Usage and payments by income quintile. Absent if no cluster has billing. */
  readonly fifths?: readonly QuintileReport[];
  /** Tariffs by cluster, in time order. Absent if no cluster has billing. */
  readonly tariffs?: readonly TariffReport[];
  /** Service of lifeline (free allowance) and other requests, by cluster and day. Absent if no cluster has billing. */
  readonly lifelines?: readonly LifelineReport[];
  /** The bills between clusters, in order of issue. Absent if there were none, and in older runs. */
  readonly debts?: readonly DebtReport[];
  /** The metrics that extensions define. Absent if there are none. */
  readonly metrics?: readonly MetricValue[];
  /** End-to-end latency of successful requests. */
  readonly latencyMs: Latencies;
  /** Time to first token of successful streamed requests. Absent if no request was streamed. */
  readonly firstTokenMs?: Latencies;
  /** Token timings, goodput, throughput, utilisation and energy. Absent without users and agents, and in older runs. */
  readonly serving?: ServingReport;
  /** Latency by the user's home region and by the fault phase in which the request was sent. */
  readonly latencyMsByRegion: Readonly<Record<string, Phased<Latencies>>>;
  /** Counts of outcomes, by the fault phase in which the request was sent. */
  readonly outcomesByPhase: Phased<Readonly<Record<string, number>>>;
  /** Messages sent by nodes and users, by kind. */
  readonly messages: Readonly<Record<string, number>>;
  /** Messages dropped, by reason. */
  readonly dropped: Readonly<Record<string, number>>;
  /** Messages duplicated. */
  readonly duplicated: number;
  /** Messages that nodes rejected on receipt, by reason. Zero counts are omitted. */
  readonly refused: Readonly<Record<string, number>>;
  /** How often each invariant was checked and violated. */
  readonly invariants: Readonly<Record<string, InvariantCount>>;
  /** The first invariant violations, in time order. `reasons` starts with the same ones. */
  readonly breaches: readonly NamedViolation[];
  /** Counts of notable events by witness name, such as request outcomes and serving stages. */
  readonly witnesses: Readonly<Record<string, number>>;
  /** Statistics for each fault, in scenario order. */
  readonly faults: readonly {
    /** Description of the fault and its target. */
    label: string;
    /** Number of times that the fault was scheduled. */
    armed: number;
    /** Number of times that the fault started. */
    fired: number;
    /** Number of envelopes, nodes or other targets affected. */
    affected: number;
    /** Start time, or null if the fault never started. */
    beganUs: number | null;
    /** End time, or null if the fault never started or was still active at the end. */
    endedUs: number | null;
  }[];
  /** Statistics for each Byzantine node, with the same counters as faults. */
  readonly malice: readonly { label: string; armed: number; fired: number; affected: number }[];
  /** Peerings in force, and bridge sessions up and down, at the end of the run. */
  readonly borders: { readonly peerings: number; readonly sessionsUp: number; readonly sessionsDown: number };
  /** Accuracy and speed of the failure detector. */
  readonly membership: MembershipReport;
  /** Counts of discovery events at index nodes and bridges. */
  readonly discovery: DiscoveryReport;
  /** Roles and peerings that depend on a single node (R3-1). */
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
  const totals = users.measured;
  const regions = [...new Set(scenario.clusters.map(({ region }) => region))];
  const messages: Record<string, number> = {};
  for (const entry of KINDS) {
    if (entry !== undefined && tally.sent[entry.kind] > 0) messages[entry.name] = tally.sent[entry.kind];
  }
  const beyondModel = findBeyondModel(world, checker?.invariants ?? []);
  const warnings = listRunWarnings(world, beyondModel);
  const summary = {
    scenario: scenario.name,
    seed: scenario.seed,
    version: VERSION,
    digest: world.digest(),
    ...judgeRun({ verdict, reasons }, warnings),
    ...(checker === null ? {} : { checks: checksOf(scenario) }),
    ...(warnings.length > 0 ? { warnings: warnings.map(({ text }) => text), typedWarnings: warnings } : {}),
    ...(beyondModel === undefined ? {} : { beyondModel }),
    ...reportFastMode(scenario),
    ...reportPieces(scenario),
    events: world.events,
    simulatedUs: world.nowUs,
    wallMs: Math.round(wallMs),
    eventsPerSecond: wallMs > 0 ? Math.round((world.events * 1000) / wallMs) : NaN,
    nodes: scenario.nodes.length,
    clusters: scenario.clusters.length,
    ...(scenario.warmUpUs === undefined ? {} : { warmUpUs: scenario.warmUpUs }),
    requests: countRequests(world),
    ...(world.retries.isUsed ? { retries: countRetries(world) } : {}),
    ...(world.owners.agents.length > 0 ? { agents: countAgents(world) } : {}),
    ...(world.podOwners.requests.length > 0 ? { pods: countPods(world) } : {}),
    ...(scenario.clusters.some(({ governance }) => governance !== undefined)
      ? { decisions: reportDecisions(world), proposals: listProposalOutcomes(world) }
      : {}),
    ...(world.treasurers.list.length > 0
      ? {
          money: reportMoney(world),
          fifths: reportQuintiles(world),
          tariffs: reportTariffs(world),
          lifelines: reportLifelines(world),
        }
      : {}),
    ...(world.creditors.debts.length > 0
      ? { debts: world.creditors.debts.map((debt) => ({ ...debt })) }
      : {}),
    ...(scenario.bills && {
      monthlyBill: { micros: projectBill(world, scenario.bills), currency: scenario.bills.currency },
    }),
    latencyMs: latenciesOf(totals.all.latencyUs),
    ...(totals.firstTokenUs === null ? {} : { firstTokenMs: latenciesOf(totals.firstTokenUs) }),
    ...(isServing(scenario) ? { serving: reportServing(world) } : {}),
    latencyMsByRegion: Object.fromEntries(
      regions.map((region) => [region, byPhase((phase) => latenciesOf(totals.of(region)[phase].latencyUs))]),
    ),
    outcomesByPhase: byPhase((phase) => Outcomes.sum(regions.map((one) => totals.of(one)[phase])).counts),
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
  if (scenario.metrics === undefined) return summary as Summary;
  return Object.assign(summary as Summary, { metrics: measureExtensions(world, summary as Summary) });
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

/** @internal */
export function countRequests({ users, scenario }: World): Summary['requests'] {
  const { all, servedBy } = users.measured;
  const { OK: ok = 0, ...errors } = all.counts;
  const open = users.openRequests().filter((request) => !isWarmUp(request, scenario)).length;
  return { total: all.ended + open, ok, errors, open, servedBy: { ...servedBy } };
}

function countRetries(world: World): NonNullable<Summary['retries']> {
  const { sent, failed, latenciesUs } = world.retries;
  return { requests: countRequests(world).total - sent, failed, latencyMs: latenciesOf(latenciesUs) };
}

/** Sums the rejection counts over all nodes and boots. */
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
    for (const { isAstrayReported } of node.pods?.entries.values() ?? []) if (isAstrayReported) astray++;
  const stale = podOwners.requests.filter(({ mayBeStale }) => mayBeStale).length;
  return { total: podOwners.requests.length, certified, astray, stale, ended };
}

/** Groups finished agents by final state, or by error code if the state is unknown. */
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

function byPhase<T>(of: (phase: Phase) => T): Phased<T> {
  return { before: of('before'), during: of('during'), between: of('between'), after: of('after') };
}

function latenciesOf(timesUs: Distribution): Latencies {
  const at = (share: number): number | null =>
    timesUs.count === 0 ? null : Math.round(timesUs.quantile(share)! / 100) / 10;
  return { count: timesUs.count, p50: at(0.5), p95: at(0.95), p99: at(0.99) };
}
