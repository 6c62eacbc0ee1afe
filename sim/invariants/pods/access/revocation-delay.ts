import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  INFER,
  POD_CONSENT,
  POD_CONSENTED,
  POD_FOUND,
  POD_LAW_KEPT,
  POD_READ,
  POD_RULED,
} from '../../../../core/schema/kinds.ts';
import type {
  PodConsent,
  PodConsented,
  PodFound,
  PodMetadataAck,
  PodRead,
  PodRuled,
} from '../../../../core/schema/pod-records.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf } from '../support/envelopes.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { nameOf } from '../support/policies.ts';
import { DRIFT_US } from '../../support/constants.ts';

interface Given {
  readonly atUs: number;
  /** The receiving node may start to use the pod until this time. */
  readonly untilUs: number;
}

/** Checks that policy and consent changes wait until no model may still start on an already fetched pod (R6.2-4). */
export class RevocationDelayCheck extends InternalCheck {
  readonly name = 'uses-awaited';
  override readonly subject = 'pods';
  readonly promise =
    'when a pod host confirms a policy or consent change, it reports how long models may still start on data that it served earlier';
  readonly watches = {
    sent: [POD_READ, POD_FOUND, POD_LAW_KEPT, POD_RULED, POD_CONSENTED, INFER],
    handled: [POD_CONSENT],
  } as const;
  /** The latest time at which a model may start on a fetched pod, keyed by compute node, boot and fetch number. */
  private readonly freshUs = new Map<string, number>();
  /** When a host first received each withdrawal. */
  private readonly withdrawn = new Map<string, number>();
  /** Since when a host has known all the withdrawals in a request, keyed by host and request. */
  private readonly tellings = new Map<string, number>();
  /** Reads on behalf of models and agents. Reads by people have no expiry. */
  private readonly uses = new Set<string>();
  /** Keyed by host and pod. */
  private readonly given = new Map<string, Given>();

  /** Records the expiry of a fetched pod, counted from when the host sent it, so that network delay cannot extend it. */
  private noteFresh({ machines, nowUs }: World, { to, n, origin, body }: Envelope): void {
    const { leftUs } = body as PodFound;
    if (origin !== to || machines[to] === undefined || machines[to].spec.compute === null) return;
    const key = `${to} ${machines[to].lives} ${n}`;
    this.freshUs.set(key, Math.max(this.freshUs.get(key) ?? 0, nowUs + leftUs));
  }

  private checkModel(world: World, { from, n }: Envelope): void {
    const { node, lives, spec, adversary } = world.machines[from];
    const job = node.compute?.jobs.find(({ number }) => number === n);
    if (job === undefined || adversary !== null) return;
    for (const [i, fetch] of job.fetches.entries()) {
      const untilUs = this.freshUs.get(`${from} ${lives} ${fetch.n}`);
      if (untilUs === undefined) continue;
      this.checked++;
      if (world.nowUs > untilUs + DRIFT_US)
        this.violate(
          world,
          `${spec.name} starts a model on pod ${i + 1} of ${job.fetches.length} after it should have fetched the pod again`,
        );
    }
  }

  override onHandled(world: World, envelope: Envelope): void {
    const { to, body } = envelope;
    if (world.machines[to]?.spec.types.includes('pod-host') !== true || isWithinNode(envelope)) return;
    const { owner, number, told } = body as PodConsent;
    const targets = told.withdrawals.map(({ target }) => target);
    if (targets.length === 0) return;
    const sinceUs = targets.map((target) => {
      const key = `${to} ${owner} ${number} ${target}`;
      const heardUs = this.withdrawn.get(key) ?? world.nowUs;
      this.withdrawn.set(key, heardUs);
      return heardUs;
    });
    this.tellings.set(`${to} ${keyOf(envelope)}`, Math.max(...sinceUs));
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    if (kind === INFER) {
      this.checkModel(world, envelope);
      return;
    }
    if (isWithinNode(envelope)) return;
    if (kind === POD_READ) {
      if ((body as PodRead).use !== 0) this.uses.add(keyOf(envelope));
      return;
    }
    const machine = world.machines[from];
    if (machine === undefined || to >= world.machines.length || machine.adversary !== null) return;
    if (!machine.spec.types.includes('pod-host')) return;
    if (kind === POD_FOUND) {
      this.noteFresh(world, envelope);
      const { policy, leftUs } = body as PodFound;
      if (!this.uses.has(keyOf(envelope))) return;
      const pod = world.podOwners.findPod(policy.terms);
      if (pod === undefined) return;
      const key = `${from} ${pod.id}`;
      const untilUs = Math.max(world.nowUs + leftUs, this.given.get(key)?.untilUs ?? 0);
      this.given.set(key, { atUs: world.nowUs, untilUs });
      return;
    }
    const { pod: id } = body as PodMetadataAck | PodRuled | PodConsented;
    const given = this.given.get(`${from} ${id}`);
    // A read served after the withdrawal relies on another consent. A request without withdrawals revokes nothing.
    const heardUs = this.tellings.get(`${from} ${keyOf(envelope)}`) ?? -Infinity;
    if (kind === POD_CONSENTED && (given === undefined || given.atUs > heardUs)) return;
    // A host that lost its disk has forgotten the read.
    if (given === undefined || machine.diskLostUs >= given.atUs) return;
    this.checked++;
    const toldUs = kind === POD_LAW_KEPT ? (body as PodMetadataAck).inUseUs : 0;
    const leftUs = given.untilUs - world.nowUs;
    if (leftUs - toldUs <= DRIFT_US) return;
    const pod = world.podOwners.podOf(id);
    this.violate(
      world,
      `${pod === undefined ? id : nameOf(pod)}: ${machine.spec.name} reports that use ends after ${toldUs} µs, but it may continue for ${leftUs} µs`,
    );
  }
}
