import * as kinds from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf, POD_REPLIES } from '../support/envelopes.ts';
import { parameterRangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { Guarantee, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { isDue, mayWaitForLeases, type PodOperation } from './expected-service.ts';
import { damagedUsOn } from '../support/stored-data.ts';
import { nameOf } from '../support/policies.ts';
import { canReachHosts, findStableHosts, type StableHosts } from './stable-hosts.ts';
import { DEADLINE_EXCEEDED, OVERLOADED, TRUST_TOO_LOW, UNKNOWN_OUTCOME } from '../../support/constants.ts';
import { wasDemoted } from '../../trust/attested-trust.ts';
import { codeOf } from '../../../../core/wording/reason.ts';

/** Time for earlier messages to arrive or be lost. */
const SETTLED_US = 3 * SECOND_US;
/** With all nodes up and no packet loss, a request on a pod of up to `SMALL_BYTES` takes less than `PROMPT_US`. */
const PROMPT_US = 3 * SECOND_US;
const SMALL_BYTES = 1_000_000;
/** A request with a shorter deadline may legitimately time out. */
const ENOUGH_US = 9 * SECOND_US;
/** A limit on open requests at or below this number may really be reached, which excuses a rejection. */
const FEW_REQUESTS = 64;

const DOES: Readonly<Record<number, string>> = {
  [kinds.POD_WRITE]: 'a write',
  [kinds.POD_READ]: 'a read',
  [kinds.POD_DELETE]: 'a deletion',
  [kinds.POD_RULE]: 'a policy change',
  [kinds.POD_CONSENT]: 'a consent change',
};

/** Checks availability, because rejecting every request would satisfy all other pod invariants (R3-1, R6.1-6, R6.2). */
export class PodAvailabilityCheck extends Guarantee {
  readonly name = 'pods-served';
  override readonly subject = 'pods';
  readonly promise =
    'while a majority of pod hosts are up and connected, every pod request that policy, consent, trust levels and capacity allow succeeds, and promptly if all nodes are up';
  readonly watches = { handled: kinds.POD_REQUESTS, sent: POD_REPLIES, ticks: true } as const;
  /** Keyed by cluster. */
  private readonly stable = new Map<number, StableHosts>();
  /** The last tick at which each cluster was examined. Several owner groups may share a cluster. */
  private readonly lookedUs = new Map<number, number>();
  /** Keyed by request. Null if the request went to several gateways, because a host replies only to the last gateway. */
  private readonly operations = new Map<string, PodOperation | null>();
  /** Failures since the last tick. They are reported only if the cluster is still stable at the next tick. */
  private failed: { readonly operation: PodOperation; readonly what: string }[] = [];

  override onHandled(world: World, envelope: Handled<PodAvailabilityCheck>): void {
    const { kind, from, to, origin, attempt, body } = envelope;
    if (this.stable.size === 0 || (from < world.machines.length && !isWithinNode(envelope))) return;
    const gateway = world.machines[to];
    const stable = this.stable.get(gateway.cluster);
    if (stable === undefined || world.nowUs < stable.sinceUs + SETTLED_US) return;
    const key = keyOf(envelope);
    const known = this.operations.get(key);
    if (known !== undefined || attempt > 0) {
      if (known?.gateway === gateway) return;
      this.operations.set(key, null);
      // The first gateway may never get a reply now, but any delay so far is still checked.
      if (known !== undefined && known !== null) this.check(world, known, OK);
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
    const key = keyOf(envelope);
    const operation = this.operations.get(key);
    if (operation?.gateway.peer !== from) return;
    // A later duplicate of the request is not checked.
    this.operations.set(key, null);
    const isUncertified = kind === kinds.POD_DELETED && !body.isCertified;
    const code = kind === kinds.REFUSED ? causeOf(body) : isUncertified ? UNKNOWN_OUTCOME : OK;
    // A download cannot continue once its version has been overwritten.
    if (kind !== kinds.REFUSED || codeOf(body.detail) !== 'version-overwritten')
      this.check(world, operation, code);
  }

  private check(world: World, operation: PodOperation, code: number): void {
    this.checked++;
    const tookUs = world.nowUs - operation.atUs;
    const stable = this.stable.get(operation.gateway.cluster);
    if ((code === OK && tookUs < PROMPT_US) || stable === undefined) return;
    if (!canReachHosts(world, operation.gateway)) return;
    if (isExcused(world, operation, stable, code) || !isDue(world, operation, stable)) return;
    const what =
      code === OK
        ? `takes ${tookUs} µs for ${DOES[operation.kind]}`
        : `ends ${DOES[operation.kind]} with error ${code}`;
    this.failed.push({ operation, what });
  }

  override onTick(world: World): void {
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
      if ((this.stable.get(gateway.cluster)?.sinceUs ?? Infinity) + SETTLED_US <= atUs)
        this.violate(
          world,
          `${nameOf(pod)}: ${gateway.spec.name} ${what}, requested at ${atUs} µs in a healthy cluster`,
        );
    }
    this.failed = [];
  }
}

/** Returns a refusal's error code. A displaced request failed because of overload, even if its outcome is unknown. */
function causeOf({ code, detail }: kinds.Refused): number {
  return codeOf(detail) === 'pod-request-displaced' ? OVERLOADED : code;
}

/** Returns true if the run's parameters, network or demotions explain the failure or delay. */
function isExcused(world: World, operation: PodOperation, stable: StableHosts, code: number): boolean {
  const { network, pods } = world.scenario;
  const [{ maxPodRequests }, { podLeaseUs, podSilenceUs }] = parameterRangesOf(world);
  if (maxPodRequests <= FEW_REQUESTS && (code === OVERLOADED || code === OK)) return true;
  if (code === TRUST_TOO_LOW) return [operation.gateway, ...stable.up].some((one) => wasDemoted(world, one));
  const isSlow = network.lossPpm > 0 || pods![operation.pod.group].sizeBytes > SMALL_BYTES;
  // A reply with a damaged chunk is dropped, which costs a timeout.
  const wasDamaged = stable.up.some((host) => damagedUsOn(host, operation.pod) >= 0);
  if (code === OK)
    return isSlow || wasDamaged || !stable.isWhole || mayWaitForLeases(world, operation, stable);
  if (code !== UNKNOWN_OUTCOME && code !== DEADLINE_EXCEEDED) return false;
  const isInUse = mayWaitForLeases(world, operation, { ...stable, isWhole: true });
  return (
    isSlow || isInUse || (mayWaitForLeases(world, operation, stable) && podLeaseUs + podSilenceUs > ENOUGH_US)
  );
}
