import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { isWithinNode, keyOf, POD_REPLIES } from '../support/envelopes.ts';
import { parameterRangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { Guarantee, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { FEW_REQUESTS, isDue, mayWaitForLeases, type PodOperation } from './expected-service.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { canReachHosts, findStableHosts, type StableHosts } from './stable-hosts.ts';
import {
  CANCELLED,
  DEADLINE_EXCEEDED,
  OVERLOADED,
  TRUST_TOO_LOW,
  UNKNOWN_OUTCOME,
  NOT_READY,
  NO_CAPABLE_NODE,
} from '../../support/constants.ts';
import { wasDemoted } from '../../trust/attested-trust.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { damagedUsOn, bytesOf } from '../../support/stored-data.ts';
import { congestedUntilUs, losesMessages, transferAllowanceUs } from '../../fault-model/impediments.ts';
import { handoverDueUs } from '../../fault-model/replicas.ts';

/** With all nodes up and no packet loss, a call takes less than this, plus the time that its data needs to move. */
const PROMPT_US = 3 * SECOND_US;
/** A request with a shorter deadline may legitimately time out. */
const ENOUGH_US = 9 * SECOND_US;

/** The errors of a request that has reached its deadline. It may end with the last refusal of a host. */
const TIMEOUTS: readonly number[] = [DEADLINE_EXCEEDED, UNKNOWN_OUTCOME, NOT_READY, NO_CAPABLE_NODE];

const DOES: Readonly<Record<number, string>> = {
  [kinds.POD_WRITE]: 'a write',
  [kinds.POD_READ]: 'a read',
  [kinds.POD_DELETE]: 'a deletion',
  [kinds.POD_RULE]: 'a policy change',
  [kinds.POD_CONSENT]: 'a consent change',
};

interface Failure {
  readonly operation: PodOperation;
  readonly what: string;
}

/**
 * Checks availability, because rejecting every request would satisfy all other pod invariants (R3-1, R6.1-6, R6.2).
 *
 * Each operation is judged once. An upload or a download consists of many calls, which can all succeed without completing
 * it, so it ends only with a refusal or with the result that the person gets.
 */
export class PodAvailabilityCheck extends Guarantee {
  readonly name = 'pods-served';
  readonly holds = onceSettled();
  override readonly subject = 'pods';
  readonly promise =
    'while a majority of pod hosts are up, every pod operation that policy, consent, trust levels and capacity allow completes promptly, with all its chunks';
  readonly watches = { handled: kinds.POD_REQUESTS, sent: POD_REPLIES, ticks: true } as const;
  /** Keyed by cluster. */
  private readonly stable = new Map<number, StableHosts>();
  /** The last tick at which each cluster was examined. Several owner groups may share a cluster. */
  private readonly lookedUs = new Map<number, number>();
  /** Keyed by request. Null if the request went to several gateways, because a host replies only to the last gateway. */
  private readonly operations = new Map<string, PodOperation | null>();
  /** Failures since the last tick. They are reported only if the cluster is still stable at the next tick. */
  private failed: Failure[] = [];
  /** The uploads and downloads among the operations, by the same key. */
  private readonly transfers = new Map<string, PodRequest>();

  override onHandled(world: World, envelope: Handled<PodAvailabilityCheck>): void {
    const { kind, from, to, origin, attempt, body } = envelope;
    if (this.stable.size === 0 || (from < world.machines.length && !isWithinNode(envelope))) return;
    const gateway = world.machines[to];
    const stable = this.stable.get(gateway.cluster);
    if (stable === undefined || world.nowUs < stable.sinceUs) return;
    const key = operationKeyOf(world, envelope);
    const known = this.operations.get(key);
    if (known?.gateway === gateway) {
      this.operations.set(key, { ...known, body });
      return;
    }
    const request = world.podOwners.requestOf(envelope);
    const isUnderWay = attempt > 0 || (request?.transfer?.sinceUs ?? 0) > (request?.askedUs ?? 0);
    if (known !== undefined || isUnderWay) {
      // The first gateway may never get a reply now, but any delay so far is still checked.
      this.finish(world, key, OK);
      return;
    }
    const named =
      kind === kinds.POD_DELETE
        ? body.deletion
        : kind === kinds.POD_WRITE || kind === kinds.POD_RULE
          ? body.policy.terms
          : body;
    const pod = world.podOwners.findPod(named);
    if (pod === undefined || body.timeLeftUs < ENOUGH_US || !canReachHosts(world, gateway)) return;
    this.operations.set(key, { gateway, pod, kind, origin, body, atUs: world.nowUs });
  }

  override onSent(world: World, envelope: Sent<PodAvailabilityCheck>): void {
    const { kind, from, to, body } = envelope;
    if (this.operations.size === 0 || (to < world.machines.length && !isWithinNode(envelope))) return;
    const key = operationKeyOf(world, envelope);
    if (this.operations.get(key)?.gateway.peer !== from) return;
    const request = world.podOwners.requestOf(envelope);
    const isTransfer = request?.transfer || (kind === kinds.POD_FOUND && body.listed);
    if (request !== null && isTransfer && kind !== kinds.REFUSED) {
      this.transfers.set(key, request);
      return;
    }
    const isUncertified = kind === kinds.POD_DELETED && !body.isCertified;
    const code = kind === kinds.REFUSED ? causeOf(body) : isUncertified ? UNKNOWN_OUTCOME : OK;
    // A download cannot continue once its version has been overwritten.
    if (kind === kinds.REFUSED && codeOf(body.detail) === 'version-overwritten')
      this.operations.set(key, null);
    else this.finish(world, key, code);
  }

  private finish(world: World, key: string, code: number, endedUs = world.nowUs): void {
    const operation = this.operations.get(key);
    // A later duplicate of the request is not checked.
    this.operations.set(key, null);
    if (!operation) return;
    this.checked++;
    const tookUs = endedUs - operation.atUs;
    const calls = 1 + (this.transfers.get(key)?.transfer?.calls ?? 0);
    const stable = this.stable.get(operation.gateway.cluster);
    if ((code === OK && tookUs < calls * PROMPT_US) || stable === undefined) return;
    if (wasUnderWay(world, operation, { code, calls, endedUs })) return;
    if (isExcused(world, operation, stable, code) || !isDue(world, operation, stable)) return;
    const what =
      code === OK
        ? `takes ${tookUs} µs for ${DOES[operation.kind]}`
        : `ends ${DOES[operation.kind]} with error ${code}`;
    this.failed.push({ operation, what });
  }

  override onTick(world: World): void {
    for (const [key, { code, endedUs }] of this.transfers) {
      if (code < 0) continue;
      // Owners abandon some uploads by choice.
      this.finish(world, key, code === CANCELLED ? OK : code, endedUs);
      this.transfers.delete(key);
    }
    for (const { cluster: name } of world.scenario.pods ?? []) {
      const cluster = world.scenario.clusters.findIndex((one) => one.name === name);
      if (this.lookedUs.get(cluster) === world.nowUs) continue;
      this.lookedUs.set(cluster, world.nowUs);
      const stable = findStableHosts(world, cluster, this.stable.get(cluster) ?? null);
      if (stable === null) this.stable.delete(cluster);
      else this.stable.set(cluster, stable);
    }
    if (this.stable.size === 0) this.operations.clear();
    for (const { operation, what } of this.failed) {
      const { gateway, pod, atUs } = operation;
      const wasStable = (this.stable.get(gateway.cluster)?.sinceUs ?? Infinity) <= atUs;

      if (wasStable && canReachHosts(world, gateway))
        this.violate(
          world,
          `${nameOf(pod)}: ${gateway.spec.name} ${what}, requested at ${atUs} µs in a healthy cluster`,
        );
    }
    this.failed = [];
  }
}

/** The calls of a transfer have the key of their read or write. */
function operationKeyOf({ podOwners }: World, envelope: Envelope): string {
  const request = podOwners.requestOf(envelope);
  return keyOf(request === null ? envelope : { origin: request.person, originBoot: 0, n: request.n });
}

/** Returns a refusal's error code. A displaced request failed because of overload, even if its outcome is unknown. */
function causeOf({ code, detail }: kinds.Refused): number {
  return codeOf(detail) === 'pod-request-displaced' ? OVERLOADED : code;
}

/**
 * Returns true if moving the pod's data explains a delay or a timeout. A transfer may fail for silence, but not for its
 * duration (R5.2-5), so only the time in which nothing had to move counts against it.
 */
function wasUnderWay(
  world: World,
  { gateway: { cluster }, pod, kind, atUs }: PodOperation,
  { code, calls, endedUs }: { readonly code: number; readonly calls: number; readonly endedUs: number },
): boolean {
  const handoverUs = kind === kinds.POD_READ ? handoverDueUs(world, pod) : -Infinity;
  const freeUs = Math.max(atUs, congestedUntilUs(world, cluster), handoverUs);
  const bytes = Math.max(bytesOf(world, pod), world.scenario.pods![pod.group].sizeBytes);
  const idleUs = endedUs - freeUs - transferAllowanceUs(world, cluster, { calls, bytes, sinceUs: atUs });
  if (code === OK) return idleUs < calls * PROMPT_US;
  const hasWaited = freeUs > atUs || endedUs - atUs >= PROMPT_US;
  return hasWaited && idleUs < PROMPT_US && TIMEOUTS.includes(code);
}

/** Returns true if the run's parameters, network or demotions explain the failure or delay. */
function isExcused(world: World, operation: PodOperation, stable: StableHosts, code: number): boolean {
  const [{ maxPodRequests }, { podLeaseUs, podSilenceUs }] = parameterRangesOf(world);
  if (maxPodRequests <= FEW_REQUESTS && (code === OVERLOADED || code === OK)) return true;
  if (code === TRUST_TOO_LOW) return [operation.gateway, ...stable.up].some((one) => wasDemoted(world, one));
  const isLossy = losesMessages(world);
  // A reply with a damaged chunk is dropped, which costs a timeout.
  const wasDamaged = stable.up.some((host) => damagedUsOn(host, operation.pod) >= 0);
  if (code === OK)
    return isLossy || wasDamaged || !stable.isWhole || mayWaitForLeases(world, operation, stable);
  if (code !== UNKNOWN_OUTCOME && code !== DEADLINE_EXCEEDED) return false;
  const isInUse = mayWaitForLeases(world, operation, { ...stable, isWhole: true });
  return (
    isLossy ||
    isInUse ||
    (mayWaitForLeases(world, operation, stable) && podLeaseUs + podSilenceUs > ENOUGH_US)
  );
}
