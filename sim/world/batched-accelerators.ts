import { copyEnvelope, Envelope, setPayload } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import { ACCELERATOR } from '../../core/kernel/peers.ts';
import { INFERRED, PIECE, type Infer, type Inferred, type INFER } from '../../core/schema/kinds.ts';
import { measureEnvelope } from '../base/body-sizes.ts';
import type { Timings } from '../scenario/base/profile-schema.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';
import type { Machine } from './machine.ts';
import { ARRIVE } from './transport.ts';
import type { World } from './world.ts';
import { losesJob, speedOf } from '../devices/accelerator.ts';
import { Batch, Sequence } from '../devices/batch.ts';
import { requestDelayUs } from '../devices/profile-times.ts';
import { RunningJob } from '../devices/running-jobs.ts';
import { PrefixCache, type CacheablePrompt } from '../devices/prefix-cache.ts';
import { profileOf, ratesOf } from '../devices/model-rates.ts';
import type { JobTokens } from '../devices/serving-meter.ts';

/** Event kind: a node's batch needs attention. */
export const BATCH = 14;

interface Job {
  /** The INFERRED reply, and the event that asked for it. */
  readonly reply: Envelope;
  readonly cause: number;
  readonly running: RunningJob;
  readonly sequence: Sequence;
  readonly isStreamed: boolean;
  /** The cache and the prompt's description, if the job can use one. */
  readonly cache: PrefixCache | undefined;
  readonly prompt: CacheablePrompt | undefined;
  /** When the job joins the batch, or Infinity once it has. */
  joinsUs: number;
  /** The time that it has waited for KV memory. */
  waitedUs: number;
}

/** One accelerator during one boot of its node. */
class Device {
  readonly batch: Batch;
  /** Keyed by job number. */
  readonly jobs = new Map<number, Job>();
  /** The time of the valid BATCH event. Any others in the schedule are stale. */
  dueUs = Infinity;
  /** The time of the last BATCH event. */
  wokenUs = 0;
  /** The batch has its own clock, which read `anchorBatchUs` at `anchorUs` and runs at the accelerator's speed. */
  private anchorUs = 0;
  private anchorBatchUs = 0;
  private speedPpm = 0;
  /** Each model version has its own prefix cache of this size. */
  private readonly cacheTokens: number;
  private readonly caches = new Map<string, PrefixCache>();

  constructor({ profile, accelerator }: ResolvedNode) {
    this.batch = new Batch(profile!, accelerator?.kvCapacity);
    this.cacheTokens = accelerator?.prefixCache ?? 0;
  }

  cacheOf({ model, version }: Infer, { cacheLayers }: Timings): PrefixCache | undefined {
    if (this.cacheTokens === 0) return undefined;
    const key = `${model} ${version}`;
    if (!this.caches.has(key)) this.caches.set(key, new PrefixCache(this.cacheTokens, cacheLayers));
    return this.caches.get(key);
  }

  setSpeed(nowUs: number, speedPpm: number): void {
    this.anchorBatchUs = this.batchUsAt(nowUs);
    this.anchorUs = nowUs;
    this.speedPpm = speedPpm;
  }

  batchUsAt(worldUs: number): number {
    return this.anchorBatchUs + Math.floor(((worldUs - this.anchorUs) * this.speedPpm) / 1_000_000);
  }

  worldUsAt(batchUs: number): number {
    return this.anchorUs + Math.ceil(((batchUs - this.anchorBatchUs) * 1_000_000) / this.speedPpm);
  }
}

/**
 * Runs the jobs of the nodes that have a `profile`. Each accelerator has one timer, which fires when a job joins, changes
 * its phase, is stopped or times out. While a job is streamed, it also fires once per piece interval.
 */
export class BatchedAccelerators {
  private readonly world: World;
  /** Keyed by machine index. */
  private readonly devices = new Map<number, Device>();

  constructor(world: World) {
    this.world = world;
  }

  /** Starts the job that `request` asks for. `whole` is its result if it runs to its end. */
  start(machine: Machine, request: Envelope<typeof INFER>, whole: Inferred, atUs: number): void {
    const { world } = this;
    const infer = request.body;
    const device = this.devices.get(machine.index) ?? new Device(machine.spec);
    this.devices.set(machine.index, device);
    const speedPpm = speedOf(machine, false);
    if (device.jobs.size === 0) device.setSpeed(world.nowUs, speedPpm);
    const model = ratesOf(world.scenario, infer.model);
    const slowPpm = world.library?.find(infer.version)?.slowPpm ?? 1_000_000;
    const reply = copyEnvelope(request, new Envelope());
    setPayload(reply, INFERRED, whole);
    reply.from = ACCELERATOR;
    reply.to = machine.peer;
    const running = new RunningJob(infer, whole, model, atUs);
    const asked = world.users.byPrompt.get(infer.prompt.hash);
    const prompt = asked?.cacheable;
    const profile = profileOf(machine.spec, infer.model)!;
    const cache = prompt && device.cacheOf(infer, profile);
    const cachedTokens = cache?.find(prompt!, world.nowUs) ?? 0;
    if (asked !== undefined) asked.cachedTokens = cachedTokens;
    const timings = profile === machine.spec.profile ? undefined : profile;
    const delayUs = requestDelayUs(profile, infer.contextTokens - cachedTokens);
    const joinsUs = atUs + Math.ceil((((model.requestUs ?? 0) + delayUs) * slowPpm) / speedPpm);
    world.serving.onJobStarted(machine);
    device.jobs.set(request.n, {
      reply,
      cause: world.events,
      running,
      sequence: new Sequence(infer.contextTokens, whole.generatedTokens, slowPpm, cachedTokens, timings),
      cache,
      prompt,
      isStreamed: infer.isStreamed === true,
      joinsUs,
      waitedUs: 0,
    });
    this.setTimer(machine, device, Math.max(atUs, Math.min(joinsUs, running.limitUs)));
  }

  /** Ends a job with the tokens that it has generated, unless it has already ended. */
  stop(machine: Machine, n: number, atUs: number): void {
    const device = this.devices.get(machine.index);
    const job = device?.jobs.get(n);
    if (job === undefined) return;
    job.running.stop();
    this.setTimer(machine, device!, atUs);
  }

  /** Applies a fault that changes the machine's speed to the running batch. */
  onSpeedChanged(machine: Machine): void {
    const device = this.devices.get(machine.index);
    if (device === undefined) return;
    device.setSpeed(this.world.nowUs, speedOf(machine, device.jobs.size > 0));
    if (device.jobs.size > 0) this.setTimer(machine, device, this.world.nowUs);
  }

  onCrash(machine: Machine): void {
    for (const { reply } of this.devices.get(machine.index)?.jobs.values() ?? [])
      this.world.countDrop(reply, 'down');
    this.devices.delete(machine.index);
  }

  /** Returns the tokens of the jobs that have not ended. It changes nothing. */
  listProgress(machine: Machine): JobTokens[] {
    const device = this.devices.get(machine.index);
    if (device === undefined) return [];
    const steps = device.batch.countEndedSteps(device.batchUsAt(this.world.nowUs));
    return [...device.jobs.values()].map(({ sequence }) =>
      tokensOf(sequence, sequence.phase === 'decode' ? steps : 0),
    );
  }

  /** Returns the KV memory that the machine's jobs hold or wait for. It changes nothing. */
  countWantedMemory(machine: Machine): number {
    const device = this.devices.get(machine.index);
    return device?.batch.countWantedMemory(device.batchUsAt(this.world.nowUs)) ?? 0;
  }

  /** Handles a BATCH event, unless it is stale. */
  wake(machine: Machine): void {
    const { nowUs, events, serving } = this.world;
    const device = this.devices.get(machine.index);
    if (device?.dueUs !== nowUs) return;
    const { batch, jobs } = device;
    const earlierPreemptions = batch.preemptions;
    if (serving.blocked[machine.index] > 0)
      for (const job of jobs.values())
        if (job.joinsUs === Infinity && job.sequence.phase === 'waiting')
          job.waitedUs += nowUs - device.wokenUs;
    batch.advance(device.batchUsAt(nowUs));
    const { minPieceUs } = this.world.pace;
    let nextUs = Infinity;
    for (const [n, job] of jobs) {
      const { running, sequence } = job;
      if (job.joinsUs <= nowUs) {
        batch.join(sequence);
        job.joinsUs = Infinity;
      }
      if (running.hasStreamed && losesJob(machine, n)) running.lose();
      const inferred = running.resultAt(nowUs, sequence.tokens, sequence.phase === 'done');
      if (inferred !== null) {
        batch.leave(sequence);
        jobs.delete(n);
        this.onEnded(machine, job);
        this.send(job.reply, job.cause, INFERRED, withWait(inferred, job.waitedUs));
        continue;
      }
      const piece = running.takePiece(nowUs, sequence.tokens, minPieceUs);
      if (piece !== null) this.send(job.reply, events, PIECE, piece);
      const isStreaming = job.isStreamed && sequence.hasReadPrompt;
      nextUs = Math.min(
        nextUs,
        job.joinsUs,
        running.limitUs,
        isStreaming ? nowUs + running.pieceUs(minPieceUs) : Infinity,
      );
    }
    device.dueUs = Infinity;
    this.setTimer(machine, device, Math.max(nowUs + 1, Math.min(nextUs, device.worldUsAt(batch.plan()))));
    serving.setBlocked(machine, batch.countBlocked());
    serving.onPreempted(machine, batch.preemptions - earlierPreemptions);
    device.wokenUs = nowUs;
  }

  /** Counts a job's tokens and caches its prefix, even if it was stopped, provided that its KV cache is complete. */
  private onEnded(machine: Machine, { sequence, cache, prompt }: Job): void {
    const { serving, nowUs } = this.world;
    serving.onJobEnded(machine, tokensOf(sequence, 0));
    if (sequence.phase === 'decode' || sequence.phase === 'done') cache?.add(prompt!, sequence.tokens, nowUs);
  }

  private setTimer(machine: Machine, device: Device, atUs: number): void {
    if (atUs >= device.dueUs) return;
    device.dueUs = atUs;
    this.world.pushFrom(machine.peer, atUs, BATCH, machine.index);
  }

  private send<K extends Kind>(reply: Envelope, cause: number, kind: K, body: BodyFor<K>): void {
    const { world } = this;
    const slot = world.transport.pool.take(reply, cause);
    const sent = world.transport.pool.at(slot);
    setPayload(sent, kind, body);
    sent.sizeBytes = measureEnvelope(sent);
    world.pushFrom(reply.to, world.nowUs, ARRIVE, slot);
  }
}

function tokensOf(sequence: Sequence, moreSteps: number): JobTokens {
  if (!sequence.hasReadPrompt) return { promptTokens: 0, cachedTokens: 0, outputTokens: 0 };
  const { promptTokens, cachedTokens } = sequence;
  return { promptTokens, cachedTokens, outputTokens: sequence.tokensAfter(moreSteps) };
}

/** Reports the wait for memory separately from the compute time. */
function withWait(inferred: Inferred, waitedUs: number): Inferred {
  return waitedUs === 0 ? inferred : { ...inferred, computedUs: inferred.computedUs - waitedUs, waitedUs };
}
