import {
  ANSWER,
  CANCEL,
  INFER,
  INFERRED,
  PIECE,
  POD_CHECK,
  POD_CHECKED,
  REFUSED,
  RUN,
} from '../../../../core/schema/kinds.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Refused } from '../../../../core/schema/request-bodies.ts';
import type { PodCheck, PodChecked } from '../../../../core/schema/pod-records.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS, PAUSE_US } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { LATE_US, parameterRangesOf, isHonest, SECOND_US } from '../../support/node-conditions.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { nameOf, endOf } from '../../support/pod-policies.ts';
import { storesWithdrawal } from './consent.ts';
import { knowsAlive } from '../../support/host-views.ts';
import { mayBeVoid } from '../../fault-model/salvages.ts';
import { mayBeLocked, mayBeSuspended } from '../../fault-model/restrictions.ts';
import { podHostsOf, policiesOn } from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';

/** When the consent for one pod of a running job was last queried and confirmed, on the node's monotonic clock. */
interface PodUse {
  readonly job: string;
  askedUs: number;
  /** The time of the last query that was confirmed. `acceptedUs` counts only the replies that the node certainly accepted. */
  confirmedUs: number;
  acceptedUs: number;
  isRefused: boolean;
  readonly isStreamed: boolean;
}

/** A stream may outlast its lease by a pause, and by the time that connections need to recover from it. */
const STREAM_GRACE_US = PAUSE_US + 5 * SECOND_US;

/** Checks the consent queries of jobs that run on pod data, and the hosts' replies (R6.2-4). */
export class RunningJobsCheck extends Guarantee {
  readonly name = 'uses-stopped';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a job that runs on pod data stops if its consent has ended, its pod is gone, or no host has confirmed the consent for one lease; a stream may then wait, but sends nothing; valid consent is never reported as ended';
  readonly watches = {
    sent: [INFER, CANCEL, REFUSED, POD_CHECK, POD_CHECKED, PIECE, ANSWER],
    handled: [RUN, INFERRED, POD_CHECK, POD_CHECKED],
    ticks: true,
  } as const;
  /** The pods of each running job, by boot number and job number. */
  private readonly jobs = new PerBoot(() => new Map<string, PodUse[]>());
  /** The pods of each stream whose answer has not been sent, by prompt. */
  private readonly streams = new PerBoot(() => new Map<string, PodUse[]>());
  /** The number of pods of each job that has more than one, by prompt. */
  private readonly podCounts = new Map<string, number>();
  /** The query that a host is answering. */
  private query: PodCheck | null = null;
  private stopped: { readonly event: number; readonly uses: readonly PodUse[] } | null = null;

  override onHandled(
    world: World,
    { kind, from, to, originBoot, n, attempt, body }: Handled<RunningJobsCheck>,
  ): void {
    if (world.podOwners.pods.length === 0) return;
    if (kind === RUN) {
      const { prompt, pods } = body;
      if (pods.length > 1) this.podCounts.set(prompt.hash, pods.length);
      return;
    }
    if (kind === POD_CHECK) {
      this.query = world.machines[from]?.adversary === null ? body : null;
      return;
    }
    const machine = world.machines[to];
    const jobs = this.jobs.of(machine);
    const job = `${originBoot} ${n}`;
    const running = jobs.get(job);
    if (kind === INFERRED) {
      if (running !== undefined) this.checkRunning(world, machine, running);
      jobs.delete(job);
      return;
    }
    // A stream's result may wait for a confirmation after its job has ended.
    const uses = running ?? [...this.streams.of(machine).values()].find(([first]) => first.job === job);
    if (uses === undefined) return;
    const use = uses.at(attempt);
    if (use === undefined) return;
    if (body.refusal !== null) use.isRefused ||= knowsAlive(machine, from);
    else {
      use.confirmedUs = Math.max(use.confirmedUs, body.askedUs);
      if (knowsAlive(machine, from)) use.acceptedUs = Math.max(use.acceptedUs, body.askedUs);
    }
  }

  override onSent(world: World, envelope: Sent<RunningJobsCheck>): void {
    const { kind, from, to, originBoot, n, attempt, body } = envelope;
    const { events, machines, podOwners } = world;
    const machine = machines[from];
    if (podOwners.pods.length === 0 || machine?.adversary !== null) return;
    if (kind === PIECE || kind === ANSWER) return this.checkOutput(world, machine, envelope);
    const jobs = this.jobs.of(machine);
    const job = `${originBoot} ${n}`;
    const uses = jobs.get(job);
    const { monoUs } = world.stepper.clockOf(machine);
    if (kind === POD_CHECKED) this.checkReply(world, machine, body);
    else if (kind === REFUSED) this.checkTimeout(world, machine, body);
    else if (kind === INFER) {
      const { prompt, contexts } = body;
      if (contexts.length === 0) return;
      const isStreamed = body.isStreamed === true;
      const fresh = {
        job,
        askedUs: monoUs,
        confirmedUs: monoUs,
        acceptedUs: monoUs,
        isRefused: false,
        isStreamed,
      };
      const begun = Array.from({ length: this.podCounts.get(prompt.hash) ?? 1 }, () => ({ ...fresh }));
      jobs.set(job, begun);
      if (isStreamed) this.streams.of(machine).set(prompt.hash, begun);
    } else if (kind === POD_CHECK) {
      if (uses?.[attempt] !== undefined) uses[attempt].askedUs = monoUs;
    } else if (to < 0 && uses !== undefined) {
      // A CANCEL to a device (a negative peer number) stops the job.
      this.stopped = { event: events, uses };
      jobs.delete(job);
    }
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;
    for (const machine of world.machines)
      for (const uses of this.jobs.of(machine).values()) this.checkRunning(world, machine, uses);
  }

  private checkRunning(world: World, machine: Machine, uses: readonly PodUse[]): void {
    const { monoUs } = world.stepper.clockOf(machine);
    const [, { podLeaseUs, silenceUs }] = parameterRangesOf(world);
    const report = (what: string): void =>
      this.violate(world, `${machine.spec.name} keeps running a job on pod data ${what}`);
    const knowsHost = podHostsOf(world, machine.cluster).some(({ peer }) => knowsAlive(machine, peer));
    // A paused or busy node has not run its timers yet.
    const isLate =
      machine.alarmAtUs >= Number.MAX_SAFE_INTEGER ||
      machine.alarmAtUs <= Math.max(world.nowUs + 1, machine.busyUntilUs);
    for (const use of uses) {
      if (!knowsHost) use.askedUs = monoUs;
      if (use.isRefused) report('after a host has refused the use');
      if (!isHonest(machine) || isLate) continue;
      if (monoUs > use.askedUs + LATE_US) report('without querying the consent');
      const graceUs = use.isStreamed ? STREAM_GRACE_US + silenceUs : 0;
      if (monoUs > use.confirmedUs + Math.max(podLeaseUs, silenceUs) + graceUs + SECOND_US)
        report('although no host has confirmed the consent for a lease');
    }
  }

  /** Checks the output that a compute node sends to a gateway. A repeated answer has already been exported. */
  private checkOutput(world: World, machine: Machine, envelope: Envelope): void {
    const streams = this.streams.of(machine);
    if (streams.size === 0 || envelope.to >= world.machines.length) return;
    const prompt = world.users.requestOf(envelope)?.want.prompt.hash ?? '';
    const uses = streams.get(prompt) ?? [];
    if (envelope.kind === ANSWER) streams.delete(prompt);
    const [, { podLeaseUs, silenceUs }] = parameterRangesOf(world);
    const oldestUs = world.stepper.clockOf(machine).monoUs - Math.max(podLeaseUs, silenceUs);
    if (uses.some(({ confirmedUs }) => confirmedUs < oldestUs))
      this.violate(world, `${machine.spec.name} streams output from pod data without a lease`);
  }

  private checkTimeout(world: World, machine: Machine, { detail }: Refused): void {
    const { stopped } = this;
    this.stopped = null;
    if (stopped?.event !== world.events || codeOf(detail) !== 'consent-unconfirmed') return;
    this.checked++;
    const [{ podLeaseUs }] = parameterRangesOf(world);
    const { monoUs } = world.stepper.clockOf(machine);
    if (stopped.uses.every(({ acceptedUs }) => monoUs < acceptedUs + podLeaseUs))
      this.violate(world, `${machine.spec.name} stops a job although its consent was confirmed in time`);
  }

  /** Checks a host's reply against the documents that the owner signed. */
  private checkReply(world: World, host: Machine, { refusal }: PodChecked): void {
    const signature = this.query?.permission?.proposal.signature ?? '';
    const flow = world.consentFlows.flowOf(signature);
    const round = flow?.rounds.find(({ proposal }) => proposal.signature === signature);
    if (flow === undefined || round === undefined) return;
    this.checked++;
    const { pod, pattern, withdrawAskedUs } = flow;
    const { wallUs } = world.stepper.clockOf(host);
    const isExpired = [round.proposal.terms, round.decided, pattern?.terms].some(
      (signed) => wallUs >= (signed?.untilWallUs ?? Infinity),
    );
    const report = (what: string): void => this.violate(world, `${nameOf(pod)}: ${host.spec.name} ${what}`);
    if (refusal === null) {
      const isDeleted = !host.disk.hasRotten && (policiesOn(host, pod.id)?.deletion ?? null) !== null;
      const isGone = isDeleted || pod.policies.every(({ document }) => wallUs >= endOf(document));
      if (isExpired || isGone || storesWithdrawal(host, flow, signature))
        report('confirms a running job’s consent after it has ended');
      return;
    }
    if (mayBeSuspended(world, pod) || mayBeLocked(world, flow.proposer, 0)) return;
    const isWithdrawn = withdrawAskedUs < Infinity || round.veto !== null || pod.revokedTo > 0;
    const isVoid = mayBeVoid(world, (pattern?.terms ?? round.decided)?.wallUs ?? Infinity);
    if (!isExpired && !isWithdrawn && !isVoid && pod.deletedUs === Infinity && !mayBeExpired(world, pod))
      report('refuses a running job whose consent is valid');
  }
}
