import { ASK, AGENT, CROSS, INFER, INFERRED, REFUSED, RUN } from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled, NEWS_US } from '../fault-model/limits.ts';
import { areConnected, isLayoutSettled, lacksPath } from '../fault-model/paths.ts';
import { isSettled, isInService } from '../fault-model/settled.ts';
import { AUTHORITY_CHANGES, hasDecided } from '../fault-model/votes.ts';
import { NO_NODE_CODES, OVERLOADED, PEER, COMMUNITY } from '../support/constants.ts';
import { Guarantee, isCovered, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import { parameterRangesOf, SECOND_US, hasClusterPolicy } from '../support/node-conditions.ts';
import { OpenWork, WORK_WATCHES, type Call } from '../support/open-work.ts';
import { PerBoot } from '../support/per-boot.ts';
import { surelyHasTrust } from '../trust/attested-trust.ts';
import { JobTimes } from './job-times.ts';
import { countedSinceUs, timerUs } from '../fault-model/clock-jumps.ts';

/** Wire codes of candidates that timed out, were unreachable or were ejected by a circuit breaker. */
const FAILED_CANDIDATES = [7, 9, 12];
/** The reasons that `rates-kept` and `debtors-warned` check. */
const CHECKED_ELSEWHERE = ['peer-rate-limit', 'unpaid-bills'];
/** The reasons that rest on the node's own observations alone, so that no fault makes them untrue. */
const ALWAYS_TRUE = ['load-shed', 'queue-too-slow'];
const SERVICE_CHANGES = [...AUTHORITY_CHANGES, 'export', 'peering', 'model', 'release', 'audits'] as const;
const PROMPT_MEMORY_BYTES = 64 * 2 ** 20;

interface Overload {
  readonly want: UserRequest['want'];
  readonly untilUs: number;
}

/** Compares refusals with the true queues, quotas and paths (R3-6, R3-8). */
export class SpareCapacityCheck extends Guarantee {
  readonly name = 'capacity-used';
  readonly holds = onceSettled();
  readonly promise =
    'a node calls its queue too slow only if the durations of its jobs support that; in settled clusters, a node cites a queue or quota only if it is used up, and no request is refused while a node that may serve it, at home or at a peer, has had room for longer than the age of a load report; with lasting missing paths, this holds if that node, the gateway and an index node reach each other';
  readonly watches = WORK_WATCHES;
  private readonly work = new OpenWork();
  private readonly times = new PerBoot(() => new JobTimes());
  /** When each node's queue was last full, by node index. */
  private readonly fullUs: number[] = [];
  /** The requests that a gateway has received, and those that it has refused for overload, with their retry times. */
  private readonly gateways = new PerBoot(() => ({ asked: 0, overloads: [] as Overload[] }));
  /** The nodes that have refused each request for a true reason, as compute nodes or as routers. */
  private readonly excused = new WeakMap<UserRequest, { by: Machine; isRouter: boolean }[]>();

  override onHandled(world: World, envelope: Handled<SpareCapacityCheck>): void {
    const machine = world.machines[envelope.to];
    if (machine === undefined) return;
    if (envelope.kind === ASK || envelope.kind === AGENT) this.gateways.of(machine).asked++;
    if (this.isFull(machine)) this.fullUs[machine.index] = world.nowUs;
    if (envelope.kind === INFERRED && envelope.from < 0)
      this.times.of(machine).onEnded(envelope.n, envelope.body, timerUs(world, machine));
    this.work.onHandled(world, envelope);
  }

  override onSent(world: World, envelope: Sent<SpareCapacityCheck>): void {
    const by = world.machines[envelope.from];
    const isRefusal = envelope.kind === REFUSED && by !== undefined;
    const jobs = isRefusal ? this.work.countJobs(by) : 0;
    if (isRefusal && this.isFull(by)) this.fullUs[by.index] = world.nowUs;
    const call = this.work.onSent(world, envelope);
    if (envelope.kind === INFER && call?.kind === RUN)
      this.times.of(by).onStarted(envelope.n, call, timerUs(world, by));
    const request = isRefusal ? world.users.requestOf(envelope) : null;
    if (!isRefusal || request === null || call === undefined) return;
    const { code, detail, rejected, retryAfterUs } = envelope.body;
    const reason = codeOf(detail) ?? '';
    const isRouter = call.kind !== RUN;
    const excused = this.excused.get(request) ?? [];
    this.excused.set(request, excused);
    const gateway = this.gateways.of(by);
    if (call.kind === ASK && code === OVERLOADED && reason !== 'load-shed' && reason !== 'guest-quota')
      gateway.overloads = [
        ...gateway.overloads.filter(({ untilUs }) => untilUs >= world.nowUs),
        { want: request.want, untilUs: world.nowUs + retryAfterUs + SECOND_US },
      ];
    // A router passes on its callee's reason, and repeats its outcome for a duplicate.
    const isRelayed = isRouter && excused.some((one) => one.isRouter);
    const isTrue = isRelayed ? null : this.isTrue(world, by, call, reason, jobs, request);
    if (isTrue !== null) excused.push({ by, isRouter });
    const isFinal = call.kind === ASK && !excused.some((one) => one.by === by && one.isRouter);
    if (isFinal) excused.push({ by, isRouter });
    if (isTrue === null && !isFinal) return;
    const isInexcusable = ALWAYS_TRUE.includes(reason) && isTrue === false && by.adversary === null;
    const { askedUs } = request;
    if (
      !isInexcusable &&
      !isSettled(world, by.cluster, askedUs) &&
      !isLayoutSettled(world, by.cluster, askedUs)
    )
      return;
    this.checked++;
    const complain = (what: string): void =>
      this.violate(world, `${labelOf(request)}: ${by.spec.name} refuses it ${what}`, request);
    if (isTrue === false) complain(`for the untrue reason ${reason}`);
    // The hosts of a request's pods have reasons of their own, which `pods-served` checks.
    if (!isFinal || !NO_NODE_CODES.includes(code) || request.want.pods.length > 0) return;
    // Failed attempts use up the retries, and a congested link causes them without any fault.
    const failed = rejected.filter((one) => FAILED_CANDIDATES.includes(one.reason));
    if (failed.some(({ peer }) => !lacksPath(world, by, world.machines[peer]))) return;
    if (
      rejected.some((one) => one.cluster !== by.spec.cluster) &&
      code !== OVERLOADED &&
      this.mayLackRetries(world, by)
    )
      return;
    const spare = this.findSpare(world, request, by);
    if (spare !== undefined) complain(`although ${spare.spec.name} has room`);
  }

  /** Unless a cluster is merely busy, asking the next one is a retry. A bridge allows only a few at a time (R5.3-3). */
  private mayLackRetries(world: World, { cluster }: Machine): boolean {
    const [{ retryBudgetLeast }] = parameterRangesOf(world);
    return nodesOf(world, cluster, 'bridge').some(
      (one) => this.work.of(one).routed.length >= retryBudgetLeast,
    );
  }

  private isFull(machine: Machine): boolean {
    return this.work.countJobs(machine) >= machine.spec.slots + machine.spec.queueLimit;
  }

  /** Returns null if the reason names no queue or quota. Up to half of a quota may be reserved for higher priorities. */
  private isTrue(
    world: World,
    by: Machine,
    call: Call,
    reason: string,
    jobs: number,
    { want, askedUs }: UserRequest,
  ): boolean | null {
    const { slots, queueLimit, cluster } = by.spec;
    const [least] = parameterRangesOf(world);
    const { routed, queued, running } = this.work.of(by);
    switch (reason) {
      case 'queue-full':
        return jobs >= slots + queueLimit;
      case 'queue-too-slow': {
        if (call.kind !== RUN) return null;
        // The job may have waited at this node for as long as its request is old.
        const leftUs = call.body.timeLeftUs - countedSinceUs(world, by, askedUs);
        return jobs > 0 && this.times.of(by).longestDelayUs(call, queued, slots) > leftUs;
      }
      case 'queue-outranked':
        return jobs > 0;
      case 'queue-shared':
        return jobs > 1;
      case 'share-used': {
        const open = [...routed, ...queued, ...running.values()];
        const bytes = open.reduce((sum, one) => sum + promptBytesOf(one), want.prompt.sizeBytes);
        return 2 * routed.length >= least.maxSearches || 2 * bytes > PROMPT_MEMORY_BYTES;
      }
      case 'too-many-requests':
        return 2 * routed.length >= least.maxSearches;
      case 'guest-quota':
        return this.gateways.of(by).asked > least.strangerRequests;
      case 'load-shed':
        // An overload says nothing about nodes that the refused request could not use.
        return this.gateways
          .of(by)
          .overloads.some(
            ({ want: { model, minTrust, allowedRegions }, untilUs }) =>
              world.nowUs <= untilUs &&
              model === want.model &&
              minTrust <= want.minTrust &&
              want.allowedRegions.every((region) => isCovered(region, allowedRegions)),
          );
      case 'peering-limit': {
        const open = routed.filter(({ kind }) => kind === CROSS).length;
        const bridges = nodesOf(world, by.cluster, 'bridge').length;
        const sides = [cluster, world.machines[call.from]?.spec.cluster];
        return world.peerings.signed.some(
          ({ between, maxInFlight }) =>
            between.every((one) => sides.includes(one)) &&
            open > 0 &&
            (2 * open + 1) * bridges > (maxInFlight || Infinity),
        );
      }
      case 'accelerator-error':
        // A router passes this on, but it excuses only the node whose device has failed.
        return call.kind === RUN || null;
      default:
        return CHECKED_ELSEWHERE.includes(reason) || null;
    }
  }

  private findSpare(world: World, request: UserRequest, gateway: Machine): Machine | undefined {
    const { want, askedUs } = request;
    const [, { heartbeatUs, modelApproval }] = parameterRangesOf(world);
    const excused = this.excused.get(request)!.filter(({ by, isRouter }) => !isRouter || by !== gateway);
    const isAble = (one: Machine, trust: number): boolean =>
      isInService(world, one) && surelyHasTrust(world, one.peer, trust);
    // Routers below the level `community` may forward only tests (R8.1-2).
    const routerTrust = want.minTrust < PEER ? want.minTrust : COMMUNITY;
    const hasAll = (cluster: number, type: string): boolean => {
      const nodes = nodesOf(world, cluster, type);
      return nodes.length > 0 && nodes.every((one) => isAble(one, routerTrust));
    };
    const isOpen = (cluster: number): boolean =>
      hasAll(cluster, 'index') &&
      isSettled(world, cluster, askedUs) &&
      !hasDecided(world, cluster, SERVICE_CHANGES);
    const isInReach = ({ cluster, spec }: Machine): boolean =>
      !hasClusterPolicy(gateway) &&
      !excused.some(({ isRouter }) => isRouter) &&
      isExported(world, spec.cluster, gateway.spec.cluster, request) &&
      nodesOf(world, cluster, 'bridge').every((one) => isCovered(one.spec.region, want.allowedRegions)) &&
      hasAll(gateway.cluster, 'bridge') &&
      hasAll(cluster, 'bridge') &&
      isOpen(cluster);
    const hasPaths = (one: Machine): boolean =>
      one.cluster === gateway.cluster &&
      hasAll(one.cluster, 'index') &&
      isLayoutSettled(world, one.cluster, askedUs) &&
      !hasDecided(world, one.cluster, SERVICE_CHANGES) &&
      nodesOf(world, one.cluster, 'index').some((index) =>
        areConnected(world, [gateway, index, one], askedUs),
      );
    const model = world.scenario.models.find(({ name }) => name === want.model);
    if (model === undefined || modelApproval > 0) return undefined;
    return world.own.find(
      (one) =>
        one.spec.installedModels.includes(want.model) &&
        (this.fullUs[one.index] ?? -Infinity) < askedUs - 3 * heartbeatUs &&
        !this.isFull(one) &&
        !excused.some(({ by }) => by === one) &&
        (one.spec.compute?.gpuMemoryBytes ?? -1) >= model.requiredMemoryBytes &&
        isCovered(one.spec.region, want.allowedRegions) &&
        isAble(one, want.minTrust) &&
        isAble(gateway, routerTrust) &&
        (isOpen(gateway.cluster) ? one.cluster === gateway.cluster || isInReach(one) : hasPaths(one)),
    );
  }
}

function promptBytesOf(call: Call | undefined): number {
  if (call === undefined || call.kind === AGENT) return 0;
  return (call.kind === CROSS ? call.body.want : call.body).prompt.sizeBytes;
}

function nodesOf({ machines }: World, cluster: number, type: string): Machine[] {
  return machines.filter((one) => one.cluster === cluster && one.spec.types.includes(type));
}

/** Returns true if one version of a peering has exported the model since well before the request. */
function isExported(
  { peerings, nowUs }: World,
  from: string,
  to: string,
  { want, askedUs }: UserRequest,
): boolean {
  const peering = peerings.inForce(from, to, Math.max(0, askedUs - 3 * NEWS_US));
  if (peering === undefined || peering !== peerings.inForce(from, to, nowUs + SECOND_US)) return false;
  return peering.exports[peering.between.indexOf(from)].some((one) => one === '*' || one === want.model);
}
