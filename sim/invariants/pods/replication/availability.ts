import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodDelete, PodDeleted, PodRead, PodWrite } from '../../../../core/schema/pod-records.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf } from '../support/envelopes.ts';
import { isDraining, parameterRangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { Guarantee, OK } from '../../support/invariant.ts';
import { isDue, mayWaitForLeases, type PodOperation } from './expected-service.ts';
import { nameOf } from '../support/policies.ts';
import { findStableHosts, type StableHosts } from './stable-hosts.ts';
import { DEADLINE_EXCEEDED, OVERLOADED, TRUST_TOO_LOW, UNKNOWN_OUTCOME } from '../../support/constants.ts';
import { wasDemoted } from '../../trust/attested-trust.ts';
import { codeOf } from '../../../../core/wording/reason.ts';

/** Time for earlier messages to arrive or be lost. */
const SETTLED_US = 3 * SECOND_US;
/** With all nodes up and no packet loss, a request on a pod of up to `SMALL_BYTES` takes less than `PROMPT_US`. */
const [PROMPT_US, SMALL_BYTES] = [3 * SECOND_US, 1_000_000];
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
  readonly watches = {
    handled: [kinds.POD_WRITE, kinds.POD_READ, kinds.POD_DELETE, kinds.POD_RULE, kinds.POD_CONSENT],
    sent: [
      kinds.POD_WRITTEN,
      kinds.POD_FOUND,
      kinds.POD_DELETED,
      kinds.POD_RULED,
      kinds.POD_CONSENTED,
      kinds.REFUSED,
    ],
    ticks: true,
  } as const;
  /** Keyed by cluster. */
  private readonly steady = new Map<number, StableHosts>();
  /** The last tick at which each cluster was examined. Several owner groups may share a cluster. */
  private readonly lookedUs = new Map<number, number>();
  /** Keyed by request. Null if the request went to several gateways, because a host replies only to the last gateway. */
  private readonly errands = new Map<string, PodOperation | null>();
  /** Failures since the last tick. They are reported only if the cluster is still stable at the next tick. */
  private failed: { readonly errand: PodOperation; readonly what: string }[] = [];

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, origin, attempt, body } = envelope;
    if (this.steady.size === 0 || (from < world.machines.length && !isWithinNode(envelope))) return;
    const gateway = world.machines[to];
    const steady = this.steady.get(gateway.cluster);
    if (steady === undefined || world.nowUs < steady.sinceUs + SETTLED_US) return;
    const key = keyOf(envelope);
    const known = this.errands.get(key);
    if (known !== undefined || attempt > 0) {
      if (known?.gateway === gateway) return;
      this.errands.set(key, null);
      // The first gateway may never get a reply now, but any delay so far is still checked.
      if (known !== undefined && known !== null) this.check(world, known, OK);
      return;
    }
    const named =
      kind === kinds.POD_DELETE
        ? (body as PodDelete).deletion
        : kind === kinds.POD_WRITE || kind === kinds.POD_RULE
          ? (body as PodWrite).policy.terms
          : (body as PodRead);
    const pod = world.podOwners.findPod(named);
    if (pod === undefined || (body as PodRead).timeLeftUs < ENOUGH_US) return;
    this.errands.set(key, { gateway, pod, kind, origin, body, atUs: world.nowUs });
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    if (this.errands.size === 0 || (to < world.machines.length && !isWithinNode(envelope))) return;
    const key = keyOf(envelope);
    const errand = this.errands.get(key);
    if (errand?.gateway.peer !== from) return;
    // A later duplicate of the request is not checked.
    this.errands.set(key, null);
    const isUncertified = kind === kinds.POD_DELETED && !(body as PodDeleted).isCertified;
    const code =
      kind === kinds.REFUSED ? causeOf(body as kinds.Refused) : isUncertified ? UNKNOWN_OUTCOME : OK;
    this.check(world, errand, code);
  }

  private check(world: World, errand: PodOperation, code: number): void {
    this.checked++;
    const tookUs = world.nowUs - errand.atUs;
    const steady = this.steady.get(errand.gateway.cluster);
    if ((code === OK && tookUs < PROMPT_US) || steady === undefined) return;
    // The gateway may rejoin before the next tick sees that it is leaving.
    if (isDraining(errand.gateway.node)) return;
    if (isExcused(world, errand, steady, code) || !isDue(world, errand, steady)) return;
    const what =
      code === OK
        ? `takes ${tookUs} µs for ${DOES[errand.kind]}`
        : `ends ${DOES[errand.kind]} with error ${code}`;
    this.failed.push({ errand, what });
  }

  override onTick(world: World): void {
    for (const { cluster: name } of world.scenario.pods ?? []) {
      const cluster = world.scenario.clusters.findIndex((one) => one.name === name);
      if (this.lookedUs.get(cluster) === world.nowUs) continue;
      this.lookedUs.set(cluster, world.nowUs);
      const steady = findStableHosts(world, cluster, this.steady.get(cluster) ?? null);
      if (steady === null) this.steady.delete(cluster);
      else this.steady.set(cluster, steady);
    }
    if (this.steady.size === 0) this.errands.clear();
    for (const { errand, what } of this.failed) {
      const { gateway, pod, atUs } = errand;
      if ((this.steady.get(gateway.cluster)?.sinceUs ?? Infinity) + SETTLED_US <= atUs)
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
function isExcused(world: World, errand: PodOperation, steady: StableHosts, code: number): boolean {
  const { network, pods } = world.scenario;
  const [{ maxPodRequests }, { podLeaseUs, podSilenceUs }] = parameterRangesOf(world);
  if (maxPodRequests <= FEW_REQUESTS && (code === OVERLOADED || code === OK)) return true;
  if (code === TRUST_TOO_LOW) return [errand.gateway, ...steady.up].some((one) => wasDemoted(world, one));
  const isSlow = network.lossPpm > 0 || pods![errand.pod.group].sizeBytes > SMALL_BYTES;
  if (code === OK) return isSlow || !steady.isWhole || mayWaitForLeases(world, errand, steady);
  if (code !== UNKNOWN_OUTCOME && code !== DEADLINE_EXCEEDED) return false;
  const isInUse = mayWaitForLeases(world, errand, { ...steady, isWhole: true });
  return (
    isSlow || isInUse || (mayWaitForLeases(world, errand, steady) && podLeaseUs + podSilenceUs > ENOUGH_US)
  );
}
