/** The serving metrics in a run's summary. */
import { Distribution } from '../base/distribution.ts';
import { isCutOff, judgeOpenRequest } from '../base/open-requests.ts';
import { percentOf, sumCounters, type ServingCounters } from '../base/serving-counters.ts';
import { objectiveOf } from '../base/token-timings.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { DemandCounts, GroupTotals } from '../people/users/demand-totals.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';
import type { Latencies } from './summary.ts';

/** The serving metrics of a run. */
export interface ServingReport {
  /** The time from the first request to the last outcome. Rates are per second of this time. */
  readonly activeUs: number;
  /** All clusters together. */
  readonly total: ServingFigures;
  /** Each cluster. Timings and goodput are those of its users, and the rest is the work of its compute nodes. */
  readonly clusters: Readonly<Record<string, ServingFigures>>;
  /** Each named group of users. Absent if no group has a name. */
  readonly groups?: Readonly<Record<string, GroupFigures>>;
}

/** The metrics of a named group of users. Times start at a request's first attempt, and cover only answers. */
export interface GroupFigures {
  /** The outcomes of the requests that the group wanted to send. */
  readonly demand: DemandCounts;
  /** Time until the whole answer arrived. */
  readonly latencyMs: Latencies;
  /** Time to first token of streamed answers. */
  readonly firstTokenMs: Latencies;
  /** Each streamed answer's mean time per output token after the first. */
  readonly perTokenMs: Latencies;
  /** Answers per second of the time in which the group sends requests. */
  readonly answersPerSecond: number;
  /** The tokens of those answers, per second of the same time. */
  readonly outputTokensPerSecond: number;
}

/** The serving metrics of one cluster, or of all. A figure is null if its input is not set or there was nothing to measure. */
export interface ServingFigures {
  /** The outcomes of all the requests that users wanted to send. Absent in older runs. */
  readonly demand?: DemandCounts;
  /** Time to first token of streamed answers. */
  readonly firstTokenMs: Latencies;
  /** Each streamed answer's mean time per output token after the first. */
  readonly perTokenMs: Latencies;
  /** Requests that ended without being cancelled, and open ones that can be judged. 0 without an `objective`. */
  readonly judged: number;
  /** Those that were answered within the objective, or were open streams on course to meet it. */
  readonly withinObjective: number;
  /** Answers within the objective per second. */
  readonly goodput: number | null;
  /** Prompt tokens read per second, including cached ones. */
  readonly promptTokensPerSecond: number;
  /** Tokens generated per second, including those of failed and cancelled requests. */
  readonly outputTokensPerSecond: number;
  /** The share of the GPU hours in which the node ran at least one request. */
  readonly utilisationPercent: number | null;
  /** The mean share of the powered nodes' slots that were in use. */
  readonly occupancyPercent: number | null;
  /** The share of the prompt tokens that came from a prefix cache. */
  readonly cacheHitPercent: number | null;
  /** The jobs that compute nodes started. Absent in older runs. */
  readonly jobs?: number;
  /** The mean time that those jobs waited for KV cache memory. Absent in older runs. */
  readonly memoryWaitSeconds?: number | null;
  /** How often a running job had to free its KV cache and recompute it later. Absent in older runs. */
  readonly preemptions?: number | null;
  /** The time for which compute nodes were powered, multiplied by their `gpus`. */
  readonly gpuHours: number;
  /** The powered time multiplied by the nodes' slots. Absent in older runs. */
  readonly slotHours?: number;
  /** Prompt tokens read, including cached ones. Absent in older runs. */
  readonly promptTokens?: number;
  /** The energy of the compute nodes. Null unless each has a `power`. */
  readonly energyKwh: number | null;
  /** The emissions of that energy, as CO2e. Null unless each cluster with compute nodes has a `carbon` intensity. */
  readonly carbonKg: number | null;
}

/** An optional input that some metrics need. */
export type ServingInput = 'objective' | 'kvCapacity' | 'prefixCache' | 'power' | 'carbon';

/** Returns true if the scenario has a workload that runs models. */
export function isServing({ workloads, agents }: ResolvedScenario): boolean {
  return workloads.length > 0 || agents !== undefined;
}

/** Returns the inputs that are set for each cluster, in scenario order. */
export function listServingInputs({
  objective,
  workloads,
  clusters,
  nodes,
}: ResolvedScenario): ServingInput[][] {
  const clustersWith = (key: 'power' | 'kvCapacity' | 'prefixCache'): Set<string> =>
    new Set(
      nodes.filter(({ accelerator }) => accelerator?.[key] !== undefined).map(({ cluster }) => cluster),
    );
  const powered = clustersWith('power');
  for (const { cluster, compute, accelerator } of nodes)
    if (compute !== null && accelerator?.power === undefined) powered.delete(cluster);
  const limited = clustersWith('kvCapacity');
  const cached = clustersWith('prefixCache');
  const judged = new Set(workloads.filter((one) => one.objective).map(({ cluster }) => cluster));
  return clusters.map(({ name, carbon }) => {
    const inputs: ServingInput[] = objective !== undefined || judged.has(name) ? ['objective'] : [];
    if (limited.has(name)) inputs.push('kvCapacity');
    if (cached.has(name)) inputs.push('prefixCache');
    if (powered.has(name)) inputs.push('power');
    if (powered.has(name) && carbon !== undefined) inputs.push('carbon');
    return inputs;
  });
}

export function reportServing(world: World): ServingReport {
  const { scenario, serving, users } = world;
  const open = users.openRequests().filter((request) => isCutOff(request, scenario));
  const groups = [...users.demand.groups].map(
    ([name, totals]) => [name, reportGroup(world, name, totals, open)] as const,
  );
  const { activeUs } = serving;
  const counters = serving.readMeasured();
  const inputs = listServingInputs(scenario);
  const hasServers = scenario.clusters.map(({ name }) =>
    scenario.nodes.some(({ cluster, compute }) => cluster === name && compute !== null),
  );
  // A sum that leaves out some servers would fall whenever work moves to them.
  const isComplete = (input: ServingInput, clusters: readonly number[]): boolean =>
    (input !== 'power' && input !== 'carbon') ||
    clusters.every((i) => !hasServers[i] || inputs[i].includes(input));
  const figuresOf = (
    clusters: readonly number[],
    demand: DemandCounts,
    own: readonly UserRequest[],
  ): ServingFigures => ({
    demand: withOpenRequests(world, demand, own),
    firstTokenMs: mergeTimes(clusters.map((i) => serving.clusters[i].firstTokenUs)),
    perTokenMs: mergeTimes(clusters.map((i) => serving.clusters[i].perTokenUs)),
    ...deriveFigures(
      sumCounters(clusters.map((i) => counters[i])),
      clusters.flatMap((i) => inputs[i]).filter((input) => isComplete(input, clusters)),
      activeUs,
      own.map((request) => judgeOpenRequest(request, scenario, world.nowUs)),
    ),
  });
  return {
    activeUs,
    total: figuresOf([...counters.keys()], users.demand.all, open),
    clusters: Object.fromEntries(
      scenario.clusters.map(({ name }, i) => [
        name,
        figuresOf(
          [i],
          users.demand.clusters.get(name)!,
          open.filter(({ cluster }) => cluster === i),
        ),
      ]),
    ),
    ...(groups.length === 0 ? {} : { groups: Object.fromEntries(groups) }),
  };
}

/** The running totals count a request as judged when it is wanted, and as within the objective only when it ends. */
function withOpenRequests(
  { scenario, nowUs }: World,
  counts: DemandCounts,
  open: readonly UserRequest[],
): DemandCounts {
  if (open.length === 0) return { ...counts };
  const verdicts = open
    .filter(({ workload }) => objectiveOf(scenario, workload) !== undefined)
    .map((request) => judgeOpenRequest(request, scenario, nowUs, (request.first ?? request).askedUs));
  return {
    ...counts,
    open: open.length,
    judged: counts.judged - verdicts.filter((verdict) => verdict === null).length,
    withinObjective: counts.withinObjective + verdicts.filter((verdict) => verdict === true).length,
  };
}

function reportGroup(
  world: World,
  name: string,
  totals: GroupTotals,
  open: readonly UserRequest[],
): GroupFigures {
  const { scenario } = world;
  const own = scenario.workloads.filter(({ group }) => group === name);
  const fromUs = Math.max(scenario.warmUpUs ?? 0, Math.min(...own.map((one) => one.fromUs)));
  const spanUs = Math.min(totals.lastUs, Math.max(...own.map(({ untilUs }) => untilUs))) - fromUs;
  const perSecond = (count: number): number => (spanUs > 0 ? (count * 1e6) / spanUs : 0);
  return {
    demand: withOpenRequests(
      world,
      totals.counts,
      open.filter(({ workload }) => scenario.workloads[workload].group === name),
    ),
    latencyMs: mergeTimes([totals.latencyUs]),
    firstTokenMs: mergeTimes([totals.firstTokenUs]),
    perTokenMs: mergeTimes([totals.perTokenUs]),
    answersPerSecond: perSecond(totals.counts.answered),
    outputTokensPerSecond: perSecond(totals.outputTokens),
  };
}

function deriveFigures(
  sum: ServingCounters,
  inputs: readonly ServingInput[],
  activeUs: number,
  openVerdicts: readonly (boolean | null)[],
): Omit<ServingFigures, 'firstTokenMs' | 'perTokenMs'> {
  const perSecond = (count: number): number => (activeUs === 0 ? 0 : (count * 1e6) / activeUs);
  return {
    judged: sum.judged + openVerdicts.filter((verdict) => verdict !== null).length,
    withinObjective: sum.good + openVerdicts.filter((verdict) => verdict === true).length,
    goodput: inputs.includes('objective') ? perSecond(sum.good) : null,
    promptTokensPerSecond: perSecond(sum.promptTokens),
    outputTokensPerSecond: perSecond(sum.outputTokens),
    utilisationPercent: percentOf(sum.busyGpuMs, sum.gpuMs),
    occupancyPercent: percentOf(sum.busySlotMs, sum.slotMs),
    cacheHitPercent: inputs.includes('prefixCache') ? percentOf(sum.cachedTokens, sum.promptTokens) : null,
    jobs: sum.jobs,
    memoryWaitSeconds:
      inputs.includes('kvCapacity') && sum.jobs > 0 ? sum.memoryWaitMs / sum.jobs / 1_000 : null,
    preemptions: inputs.includes('kvCapacity') ? sum.preemptions : null,
    // Rounding keeps floating-point error from looking like variation between seeds.
    gpuHours: Math.round(sum.gpuMs) / 3.6e6,
    slotHours: Math.round(sum.slotMs) / 3.6e6,
    promptTokens: sum.promptTokens,
    energyKwh: inputs.includes('power') ? Math.round(sum.joules) / 3.6e6 : null,
    carbonKg: inputs.includes('carbon') ? Math.round(sum.micrograms) / 1e9 : null,
  };
}

function mergeTimes(parts: readonly Distribution[]): Latencies {
  const all = new Distribution();
  for (const part of parts) all.merge(part);
  const at = (share: number): number | null => (all.count === 0 ? null : all.quantile(share)! / 1_000);
  return { count: all.count, p50: at(0.5), p95: at(0.95), p99: at(0.99) };
}
