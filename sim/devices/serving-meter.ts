import { OK } from '../../core/schema/outcomes.ts';
import { Distribution } from '../base/distribution.ts';
import { seriesMean } from '../base/series.ts';
import { subtractCounters, sumCounters, type ServingCounters } from '../base/serving-counters.ts';
import { isWarmUp, isWithinObjective, timePerToken } from '../base/token-timings.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { ContextLimitHits } from './context-limit.ts';

/** One joule at 1 g/kWh. */
const MICROGRAMS_PER_JOULE = 1 / 3.6;

export type JobTokens = Pick<ServingCounters, 'promptTokens' | 'cachedTokens' | 'outputTokens'>;

/** Requests count for their user's cluster, and work for the cluster that did it. */
class ClusterMeter {
  readonly firstTokenUs = new Distribution();
  readonly perTokenUs = new Distribution();
  readonly counters = sumCounters([]);
  /** The part of `counters` that belongs to the warm-up. */
  warmUp = sumCounters([]);
  /** The levels below have been constant since this time, and `counters` includes everything before it. */
  sinceUs = 0;
  gpus = 0;
  busyGpus = 0;
  slots = 0;
  busySlots = 0;
  blockedJobs = 0;
  watts = 0;
}

/** Accumulates the serving metrics from time 0, in constant time per request and bounded memory. It never affects the run. */
export class ServingMeter {
  readonly clusters: readonly ClusterMeter[];
  readonly contextLimitHits: ContextLimitHits;
  /** True once a stream that was requested after the warm-up has failed at `MAX_STREAM_US`. */
  hasExpiredStreams = false;
  /** The first start and the last end among the requests and jobs. */
  private fromUs = Infinity;
  private untilUs = 0;
  private readonly world: World;
  /** By machine index. */
  private readonly powered: Uint8Array;
  private readonly jobs: Uint16Array;
  /** The jobs among them that wait for KV memory, and so count as queued. */
  readonly blocked: Uint16Array;

  constructor(world: World) {
    const { clusters, nodes } = world.scenario;
    this.world = world;
    this.clusters = clusters.map(() => new ClusterMeter());
    this.contextLimitHits = new ContextLimitHits(world);
    this.powered = new Uint8Array(nodes.length);
    this.jobs = new Uint16Array(nodes.length);
    this.blocked = new Uint16Array(nodes.length);
  }

  /** Repeated calls are harmless. A machine that loses power loses its jobs, but their tokens so far still count. */
  setPowered(machine: Machine, isPowered: boolean): void {
    if (machine.spec.compute === null) return;
    if (!isPowered && this.jobs[machine.index] > 0) {
      this.addProgress(machine, this.clusters[machine.cluster].counters);
      this.untilUs = this.world.nowUs;
    }
    this.setState(machine, isPowered, isPowered ? this.jobs[machine.index] : 0);
  }

  onJobStarted(machine: Machine): void {
    this.setState(machine, true, this.jobs[machine.index] + 1);
    this.clusters[machine.cluster].counters.jobs++;
    this.fromUs = Math.min(this.fromUs, this.world.nowUs);
  }

  onJobEnded(machine: Machine, tokens: JobTokens): void {
    this.setState(machine, true, this.jobs[machine.index] - 1);
    addTokens(this.clusters[machine.cluster].counters, tokens);
    this.untilUs = this.world.nowUs;
  }

  setBlocked(machine: Machine, blocked: number): void {
    if (blocked !== this.blocked[machine.index])
      this.setState(machine, true, this.jobs[machine.index], blocked);
  }

  onPreempted(machine: Machine, count: number): void {
    this.clusters[machine.cluster].counters.preemptions += count;
  }

  onRequestEnded(request: UserRequest): void {
    const meter = this.clusters[request.cluster];
    this.fromUs = Math.min(this.fromUs, request.askedUs);
    this.untilUs = request.endedUs;
    const isGood = isWithinObjective(request, this.world.scenario);
    if (isGood !== null) meter.counters.judged++;
    if (isGood === true) meter.counters.good++;
    if (isWarmUp(request, this.world.scenario)) {
      if (isGood !== null) meter.warmUp.judged++;
      if (isGood === true) meter.warmUp.good++;
      return;
    }
    this.hasExpiredStreams ||= isExpiredStream(request);
    if (request.code !== OK || request.firstTokenUs === null) return;
    meter.firstTokenUs.add(request.firstTokenUs - request.askedUs);
    const perTokenUs = timePerToken(request);
    if (perTokenUs !== null) meter.perTokenUs.add(perTokenUs);
  }

  /** Returns each cluster's totals until now. It works on copies, so that recording a run cannot change its rounding. */
  read(): ServingCounters[] {
    const totals = this.clusters.map(({ counters }, cluster) => this.integrate(cluster, { ...counters }));
    for (const machine of this.world.machines)
      if (this.jobs[machine.index] > 0) this.addProgress(machine, totals[machine.cluster]);
    return totals;
  }

  endWarmUp(): void {
    for (const [i, totals] of this.read().entries()) this.clusters[i].warmUp = totals;
  }

  /** Returns each cluster's totals since the warm-up. */
  readMeasured(): ServingCounters[] {
    const isOver = this.world.nowUs > (this.world.scenario.warmUpUs ?? -Infinity);
    return this.read().map((totals, i) =>
      subtractCounters(totals, isOver ? this.clusters[i].warmUp : totals),
    );
  }

  /** The time from the first request after the warm-up to the last outcome, or until now while a job runs. */
  get activeUs(): number {
    return Math.max(
      0,
      (this.jobs.some((count) => count > 0) ? this.world.nowUs : this.untilUs) -
        Math.max(this.fromUs, this.world.scenario.warmUpUs ?? -Infinity),
    );
  }

  private addProgress(machine: Machine, counters: ServingCounters): void {
    const { batches, jobs } = this.world.stepper;
    for (const tokens of (machine.spec.profile === undefined ? jobs : batches).listProgress(machine))
      addTokens(counters, tokens);
  }

  private setState(
    machine: Machine,
    isPowered: boolean,
    jobs: number,
    blocked = this.blocked[machine.index],
  ): void {
    const meter = this.clusters[machine.cluster];
    this.integrate(machine.cluster, meter.counters);
    meter.sinceUs = Math.max(0, this.world.nowUs);
    this.addLevels(meter, machine, -1);
    this.powered[machine.index] = Number(isPowered);
    this.jobs[machine.index] = jobs;
    this.blocked[machine.index] = Math.min(blocked, jobs);
    this.addLevels(meter, machine, 1);
  }

  private addLevels(meter: ClusterMeter, { index, spec }: Machine, sign: 1 | -1): void {
    if (this.powered[index] === 0) return;
    const jobs = this.jobs[index];
    const gpus = spec.accelerator?.gpus ?? 1;
    meter.gpus += sign * gpus;
    if (jobs > 0) meter.busyGpus += sign * gpus;
    meter.slots += sign * spec.slots;
    meter.busySlots += sign * (jobs - this.blocked[index]);
    meter.blockedJobs += sign * this.blocked[index];
    meter.watts += sign * (spec.accelerator?.power?.[jobs > 0 ? 'busy' : 'idle'] ?? 0);
  }

  /** Adds the time since the cluster's last change to `counters`. */
  private integrate(cluster: number, counters: ServingCounters): ServingCounters {
    const { nowUs, scenario } = this.world;
    const { sinceUs, gpus, busyGpus, slots, busySlots, blockedJobs, watts } = this.clusters[cluster];
    if (nowUs <= sinceUs) return counters;
    const { carbon = 0 } = scenario.clusters[cluster];
    const intensity =
      typeof carbon === 'number' ? carbon : seriesMean(scenario.series![carbon], sinceUs, nowUs);
    const ms = (nowUs - sinceUs) / 1_000;
    const joules = (watts * ms) / 1_000;
    counters.gpuMs += gpus * ms;
    counters.busyGpuMs += busyGpus * ms;
    counters.slotMs += slots * ms;
    counters.busySlotMs += busySlots * ms;
    counters.memoryWaitMs += blockedJobs * ms;
    counters.joules += joules;
    counters.micrograms += joules * intensity * MICROGRAMS_PER_JOULE;
    return counters;
  }
}

/** The accelerator and the gateway both enforce the limit. After its first token, a job has no other timeout. */
function isExpiredStream({ firstTokenUs, refused }: UserRequest): boolean {
  const code = refused?.reason?.code;
  return firstTokenUs !== null && (code === 'model-timed-out' || code === 'stream-too-long');
}

function addTokens(counters: ServingCounters, { promptTokens, cachedTokens, outputTokens }: JobTokens): void {
  counters.promptTokens += promptTokens;
  counters.cachedTokens += cachedTokens;
  counters.outputTokens += outputTokens;
}
