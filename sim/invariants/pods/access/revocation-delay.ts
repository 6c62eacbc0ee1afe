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
  PodMetadataKept,
  PodRead,
  PodRuled,
} from '../../../../core/schema/pod-records.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf } from './consent.ts';
import { Invariant } from '../../invariant.ts';
import { nameOf } from '../policy/data-residency.ts';

/** Steady clocks may differ by so much over the longest lease. */
const DRIFT_US = 10_000;

interface Given {
  readonly atUs: number;
  /** Until then the node that was given it may begin to use it. */
  readonly untilUs: number;
}

/** R6.2-4: models begin with what they were given of a pod for as long as a lease holds; who changes a rule waits for them. */
export class UsesAwaited extends Invariant {
  readonly name = 'uses-awaited';
  readonly tier = 'internal';
  override readonly subject = 'pods';
  readonly promise =
    'a pod host that confirms what an owner has said names the time for which others may still begin to use the pod';
  readonly watches = {
    sent: [POD_READ, POD_FOUND, POD_LAW_KEPT, POD_RULED, POD_CONSENTED, INFER],
    handled: [POD_CONSENT],
  } as const;
  /** By compute node, its life, and the number under which a job has asked for a pod: until when a model may begin with that. */
  private readonly freshUs = new Map<string, number>();
  /** By host and withdrawal: when it first heard of it. */
  private readonly withdrawn = new Map<string, number>();
  /** By host and request: since when it knows all that is taken back with it. */
  private readonly tellings = new Map<string, number>();
  /** Requests for models and agents: what people read has no end. */
  private readonly uses = new Set<string>();
  /** By host and pod. */
  private readonly given = new Map<string, Given>();

  /** Whoever is given a pod for a model may wait with it for as long as the host has said, however long that was on its way. */
  private noteFresh({ machines, nowUs }: World, { to, n, origin, body }: Envelope): void {
    const { leftUs } = body as PodFound;
    if (origin !== to || machines[to] === undefined || machines[to].spec.compute === null) return;
    const key = `${to} ${machines[to].lives} ${n}`;
    this.freshUs.set(key, Math.max(this.freshUs.get(key) ?? 0, nowUs + leftUs));
  }

  private judgeModel(world: World, { from, n }: Envelope): void {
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
          `${spec.name} has a model begin with pod ${i + 1} of ${job.fetches.length} when it was to ask for it anew`,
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
      this.judgeModel(world, envelope);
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
    const { pod: id } = body as PodMetadataKept | PodRuled | PodConsented;
    const given = this.given.get(`${from} ${id}`);
    // What is given after a withdrawal is given by another word of the owner, and who only asks takes nothing back.
    const heardUs = this.tellings.get(`${from} ${keyOf(envelope)}`) ?? -Infinity;
    if (kind === POD_CONSENTED && (given === undefined || given.atUs > heardUs)) return;
    // A lost disk has nothing of it any more.
    if (given === undefined || machine.diskLostUs >= given.atUs) return;
    this.checked++;
    const toldUs = kind === POD_LAW_KEPT ? (body as PodMetadataKept).inUseUs : 0;
    const leftUs = given.untilUs - world.nowUs;
    if (leftUs - toldUs <= DRIFT_US) return;
    const pod = world.podOwners.podOf(id);
    this.violate(
      world,
      `${pod === undefined ? id : nameOf(pod)}: ${machine.spec.name} says that it is used no more after ${toldUs} µs, and it may be for ${leftUs} µs`,
    );
  }
}
