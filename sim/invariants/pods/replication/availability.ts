import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_CONSENT,
  POD_CONSENTED,
  POD_DELETE,
  POD_DELETED,
  POD_FOUND,
  POD_READ,
  POD_RULE,
  POD_RULED,
  POD_WRITE,
  POD_WRITTEN,
  REFUSED,
  type Refused,
} from '../../../../core/schema/kinds.ts';
import type { PodDelete, PodDeleted, PodRead, PodWrite } from '../../../../core/schema/pod-records.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf } from '../access/consent.ts';
import { rangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { Invariant, OK } from '../../invariant.ts';
import { isDue, mayWaitForLeases, type Errand } from './expected-service.ts';
import { nameOf } from '../policy/data-residency.ts';
import { findSteadyHosts, type SteadyHosts } from './stable-hosts.ts';

/** On the wire. */
const [OVERLOADED, DEADLINE_EXCEEDED, UNKNOWN_OUTCOME] = [3, 4, 11];
/** By then what was on its way before has come, or is lost. */
const SETTLED_US = 3 * SECOND_US;
/** Where all are there and nothing is lost nobody waits for so long, with pods of up to so many bytes. */
const [PROMPT_US, SMALL_BYTES] = [3 * SECOND_US, 1_000_000];
/** Who has less time than this may be too late by rights. */
const ENOUGH_US = 9 * SECOND_US;
/** Where no more requests may be open, that many may be. */
const FEW_REQUESTS = 64;

const DOES: Readonly<Record<number, string>> = {
  [POD_WRITE]: 'a write',
  [POD_READ]: 'a read',
  [POD_DELETE]: 'its deletion',
  [POD_RULE]: 'a policy',
  [POD_CONSENT]: 'what is said of consent',
};

/** R3-1, R6.1-6, R6.2: to refuse everything breaks no other promise about pods. */
export class PodsServed extends Invariant {
  readonly name = 'pods-served';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'while most pod hosts run and hear one another, what policy, consent and room allow is done with a pod, and at once where all are there';
  readonly watches = {
    handled: [POD_WRITE, POD_READ, POD_DELETE, POD_RULE, POD_CONSENT],
    sent: [POD_WRITTEN, POD_FOUND, POD_DELETED, POD_RULED, POD_CONSENTED, REFUSED],
    ticks: true,
  } as const;
  /** By cluster. */
  private readonly steady = new Map<number, SteadyHosts>();
  /** By cluster: several groups of owners may have the same. */
  private readonly lookedUs = new Map<number, number>();
  /** By request. Null: it was said to several gateways, and a host answers only the last. */
  private readonly errands = new Map<string, Errand | null>();
  /** What has gone wrong since the last tick counts if nothing else has. */
  private failed: { readonly errand: Errand; readonly what: string }[] = [];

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
      // The first gateway may get no answer now. What has taken too long by then is judged all the same.
      if (known !== undefined && known !== null) this.judge(world, known, OK);
      return;
    }
    const named =
      kind === POD_DELETE
        ? (body as PodDelete).deletion
        : kind === POD_WRITE || kind === POD_RULE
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
    // A double of the request may come later, and is judged by nothing.
    this.errands.set(key, null);
    const isUncertified = kind === POD_DELETED && !(body as PodDeleted).isCertified;
    const code = kind === REFUSED ? (body as Refused).code : isUncertified ? UNKNOWN_OUTCOME : OK;
    this.judge(world, errand, code);
  }

  private judge(world: World, errand: Errand, code: number): void {
    this.checked++;
    const tookUs = world.nowUs - errand.atUs;
    const steady = this.steady.get(errand.gateway.cluster);
    if ((code === OK && tookUs < PROMPT_US) || steady === undefined) return;
    // It may have been told to come back before the next tick sees that it leaves.
    if ((errand.gateway.node.affiliation?.leaving ?? null) !== null) return;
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
      const steady = findSteadyHosts(world, cluster, this.steady.get(cluster) ?? null);
      if (steady === null) this.steady.delete(cluster);
      else this.steady.set(cluster, steady);
    }
    if (this.steady.size === 0) this.errands.clear();
    for (const { errand, what } of this.failed) {
      const { gateway, pod, atUs } = errand;
      if ((this.steady.get(gateway.cluster)?.sinceUs ?? Infinity) + SETTLED_US <= atUs)
        this.violate(
          world,
          `${nameOf(pod)}: ${gateway.spec.name} ${what}, asked at ${atUs} µs, and nothing is amiss`,
        );
    }
    this.failed = [];
  }
}

/** What the parameters and the network of a run bring about by themselves. */
function isExcused(world: World, errand: Errand, steady: SteadyHosts, code: number): boolean {
  const { network, pods } = world.scenario;
  const [{ maxPodRequests }, { podLeaseUs, podSilenceUs }] = rangesOf(world);
  if (maxPodRequests <= FEW_REQUESTS && (code === OVERLOADED || code === OK)) return true;
  const isSlow = network.lossPpm > 0 || pods![errand.pod.group].sizeBytes > SMALL_BYTES;
  if (code === OK) return isSlow || !steady.isWhole || mayWaitForLeases(world, errand, steady);
  if (code !== UNKNOWN_OUTCOME && code !== DEADLINE_EXCEEDED) return false;
  const isInUse = mayWaitForLeases(world, errand, { ...steady, isWhole: true });
  return (
    isSlow || isInUse || (mayWaitForLeases(world, errand, steady) && podLeaseUs + podSilenceUs > ENOUGH_US)
  );
}
