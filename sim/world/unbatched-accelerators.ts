import { PIECE, INFERRED, type Infer } from '../../core/schema/kinds.ts';
import { setPayload } from '../../core/kernel/envelope.ts';
import { expectBody, type Kind, type BodyFor } from '../../core/kernel/payload.ts';
import { measureEnvelope } from '../base/body-sizes.ts';
import { losesJob } from '../devices/accelerator.ts';
import { RunningJob, type Progress } from '../devices/running-jobs.ts';
import type { Machine } from './machine.ts';
import { ARRIVE } from './transport.ts';
import type { World } from './world.ts';
import { ratesOf } from '../devices/model-rates.ts';
import type { JobTokens } from '../devices/serving-meter.ts';

interface Scheduled {
  readonly job: RunningJob;
  readonly promptTokens: number;
  /** The pool slot of the job's INFERRED reply. */
  readonly slot: number;
}

/**
 * Runs the jobs of nodes that have no accelerator profile. A job's INFERRED reply doubles as its timer: the reply is
 * rescheduled for each piece of a stream, and delivered when the job completes or times out.
 */
export class UnbatchedAccelerators {
  private readonly world: World;
  /** Each node's running jobs, by job number. */
  private readonly running = new Map<Machine, Map<number, Scheduled>>();
  /** The timers of stopped jobs. The event queue cannot remove an event, so these are discarded when they fire. */
  private readonly obsolete = new Set<number>();

  constructor(world: World) {
    this.world = world;
  }

  /** @param slot holds the reply that the job gives if it runs to its end */
  start(machine: Machine, infer: Infer, slot: number, atUs: number): void {
    const { world } = this;
    const reply = world.transport.pool.at(slot);
    const { n } = reply;
    const whole = expectBody(reply, INFERRED);
    const model = ratesOf(world.scenario, infer.model);
    if (!this.running.has(machine)) this.running.set(machine, new Map());
    this.running
      .get(machine)!
      .set(n, { job: new RunningJob(infer, whole, model, atUs), promptTokens: infer.contextTokens, slot });
    world.serving.onJobStarted(machine);
    machine.computer?.takeWork(slot, machine.index, whole.computedUs);
    world.pushFrom(machine.peer, atUs, ARRIVE, slot);
  }

  /** Ends job `n`, if it is running, and replies with the tokens that it has written. */
  stop(machine: Machine, n: number, atUs: number): void {
    const scheduled = this.running.get(machine)?.get(n);
    if (scheduled === undefined) return;
    scheduled.job.stop();
    this.obsolete.add(scheduled.slot);
    this.send(machine, scheduled.slot, INFERRED, this.advance(machine, n, scheduled, atUs).inferred!, atUs);
  }

  onCrash(machine: Machine): void {
    this.running.delete(machine);
    machine.computer?.dropWorks(machine.index, this.world.nowUs);
  }

  /** Returns the tokens of the jobs that have not ended. It changes nothing, so a shared processor is not asked for its progress. */
  listProgress(machine: Machine): JobTokens[] {
    const isShared = machine.computer?.runsModels === true;
    return [...(this.running.get(machine)?.values() ?? [])].map(({ job, promptTokens }) => {
      const outputTokens = isShared ? job.advancedTokens : job.tokensAt(this.world.nowUs, null);
      return { promptTokens: outputTokens > 0 ? promptTokens : 0, cachedTokens: 0, outputTokens };
    });
  }

  /** Handles an envelope from the accelerator. Returns true if it was only a timer, which the node must not receive. */
  intercept(machine: Machine, slot: number): boolean {
    const { nowUs, transport } = this.world;
    if (this.obsolete.delete(slot)) {
      transport.pool.release(slot);
      return true;
    }
    const envelope = transport.pool.at(slot);
    const scheduled = this.running.get(machine)?.get(envelope.n);
    if (scheduled?.slot !== slot) return false;
    if (scheduled.job.hasStreamed && losesJob(machine, envelope.n)) scheduled.job.lose();
    const { piece, inferred, nextUs } = this.advance(machine, envelope.n, scheduled, nowUs);
    if (inferred !== null) {
      setPayload(envelope, INFERRED, inferred);
      envelope.sizeBytes = measureEnvelope(envelope);
      return false;
    }
    if (piece !== null) this.send(machine, slot, PIECE, piece, nowUs);
    this.world.pushFrom(machine.peer, nowUs + nextUs, ARRIVE, slot);
    return true;
  }

  /** Advances a job to `atUs`, and removes it if it has ended. */
  private advance(
    machine: Machine,
    n: number,
    { job, promptTokens, slot }: Scheduled,
    atUs: number,
  ): Progress {
    const { computer } = machine;
    const { nowUs } = this.world;
    const progress = job.advance(
      atUs,
      computer?.runsModels === true ? computer.workOn(slot, nowUs) : null,
      this.world.pace.minPieceUs,
    );
    if (progress.inferred !== null) {
      computer?.finishWork(slot, nowUs);
      this.running.get(machine)!.delete(n);
      const { generatedTokens } = progress.inferred;
      const hasRead = generatedTokens > 0 || job.isComplete;
      this.world.serving.onJobEnded(machine, {
        promptTokens: hasRead ? promptTokens : 0,
        cachedTokens: 0,
        outputTokens: generatedTokens,
      });
    }
    return progress;
  }

  /** Sends the node a message that is addressed like the reply in `replySlot`. */
  private send<K extends Kind>(
    machine: Machine,
    replySlot: number,
    kind: K,
    body: BodyFor<K>,
    atUs: number,
  ): void {
    const { transport, events } = this.world;
    const slot = transport.pool.take(transport.pool.at(replySlot), events);
    const sent = setPayload(transport.pool.at(slot), kind, body);
    sent.sizeBytes = measureEnvelope(sent);
    this.world.pushFrom(machine.peer, atUs, ARRIVE, slot);
  }
}
