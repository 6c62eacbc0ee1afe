import {
  ANSWER,
  INFER,
  INFERRED,
  POD_FOUND,
  type Answer,
  type Infer,
  type Inferred,
} from '../../../core/schema/kinds.ts';
import type { PodFound } from '../../../core/schema/pod-records.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isWithinNode } from '../pods/support/envelopes.ts';
import { worldPeerOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';

type Job = NonNullable<Machine['node']['compute']>['jobs'][number];

/** The jobs on a node's accelerator during one boot. */
interface Work {
  readonly startCount: number;
  /** Keyed by job number. */
  readonly begun: Map<number, Infer>;
  /** The pods fetched for the node's jobs, keyed by fetch number. */
  readonly found: Map<number, PodFound>;
}

/** Checks the requests to accelerators and their replies (R3-4, R6.2-4). */
export class JobExecutionCheck extends InternalCheck {
  readonly name = 'jobs-run';
  readonly holds = ALWAYS;
  readonly promise =
    'a node never exceeds its slots, runs each member’s equal-priority jobs in order with the requested inputs, and reports accurately how and where each answer was computed';
  readonly watches = { sent: [INFER, ANSWER], handled: [INFERRED, POD_FOUND] } as const;
  private readonly works: (Work | undefined)[] = [];
  /** The job that an accelerator completed in this event. */
  private made: { readonly event: number; readonly infer: Infer; readonly inferred: Inferred } | null = null;

  override onHandled(world: World, envelope: Handled<JobExecutionCheck>): void {
    const { kind, from, to, originBoot, n, body } = envelope;
    const machine = world.machines[to];
    if (machine === undefined || originBoot !== machine.node.bootCount) return;
    if (kind === POD_FOUND) {
      if (isWithinNode(envelope) && !this.workOf(machine).found.has(n))
        this.workOf(machine).found.set(n, body);
      return;
    }
    const { begun } = this.workOf(machine);
    const infer = begun.get(n);
    if (infer === undefined || from >= 0) return;
    begun.delete(n);
    this.made = { event: world.events, infer, inferred: body };
  }

  override onSent(world: World, { kind, from, n, body }: Sent<JobExecutionCheck>): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === INFER) this.checkStart(world, machine, n, body);
    else if (this.made?.event === world.events) this.checkAnswer(world, machine, body);
  }

  private workOf({ index, startCount }: Machine): Work {
    let work = this.works[index];
    if (work?.startCount !== startCount)
      this.works[index] = work = { startCount, begun: new Map(), found: new Map() };
    return work;
  }

  private checkStart(world: World, machine: Machine, number: number, infer: Infer): void {
    const { node, spec } = machine;
    const { begun, found } = this.workOf(machine);
    const say = (what: string): void => this.violate(world, `${spec.name} ${what}`);
    this.checked++;
    if (begun.set(number, infer).size > spec.slots)
      say(`runs ${begun.size} jobs at once in ${spec.slots} slots`);
    const { jobs } = node.compute!;
    const job = jobs.find((one) => one.number === number);
    if (job === undefined) return;
    const { want, fetches, priority } = job;
    if (
      jobs.some(
        (one) =>
          one.number < number &&
          one.origin === job.origin &&
          isReady(one) &&
          one.want.model === want.model &&
          one.priority === priority,
      )
    )
      say('starts a job before an earlier one');
    if (
      infer.model !== want.model ||
      infer.prompt.hash !== want.prompt.hash ||
      infer.contextTokens !== want.contextTokens ||
      infer.maxTokens !== want.maxTokens
    )
      say('runs a job that differs from the request');
    if (want.pods.length + infer.contexts.length === 0) return;
    const given = want.pods.map(({ owner, number: of }, i) => {
      const { policy, copy } = found.get(fetches[i]?.n) ?? {};
      const isIt = policy?.terms.owner === worldPeerOf(world, machine, owner) && policy.terms.number === of;
      if (!isIt) return ['nothing'];
      // Two hosts may each have stored a version of the same write (R5.3-2).
      const writes = copy!.versions.map(
        ({ writer, writerBoot, n, content: { hash } }) =>
          [`${writer} ${writerBoot} ${n} ${hash}`, hash] as const,
      );
      return [...new Map(writes).values()];
    });
    if (
      given.flat().join() !== infer.contexts.map(({ hash }) => hash).join() ||
      infer.contexts.some(({ keyId }) => keyId !== 0)
    )
      say('passes a model data that differs from the job’s pods');
  }

  private checkAnswer(world: World, { spec }: Machine, answer: Answer): void {
    const { infer, inferred } = this.made!;
    this.checked++;
    const isTrue =
      answer.contextTokens === infer.contextTokens &&
      answer.generatedTokens === inferred.generatedTokens &&
      answer.computedUs === inferred.computedUs &&
      answer.region === spec.region &&
      answer.cluster === spec.cluster;
    if (!isTrue) this.violate(world, `${spec.name} misreports how or where an answer was computed`);
  }
}

/** Returns true if a job needs only a free slot. */
function isReady({ isStarted, want }: Job): boolean {
  return !isStarted && want.pods.length === 0;
}
