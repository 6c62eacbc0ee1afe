import { OK } from '../../../core/schema/outcomes.ts';
import { Distribution } from '../../base/distribution.ts';
import { isWarmUp } from '../../base/token-timings.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import { expectNumber, type ResultCheck } from '../../extensions/guard.ts';
import { Policy } from '../../extensions/policy.ts';
import { KeyedRandom, randomRoot } from '../../extensions/random.ts';
import { viewRequest } from '../../extensions/run-view.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import type { UserRequest } from './user-request.ts';

/** The shortest delay, so that simulated time advances even if every attempt fails immediately. */
const LEAST_DELAY_US = 1_000;

/** Repeats failed requests as the workloads' retry policies decide. A schedule slot is the index of a failed attempt. */
export class Retries implements Actor {
  readonly isUsed: boolean;
  /** The number of attempts sent, not counting first ones. */
  sent = 0;
  /** The number of requests whose last attempt failed. */
  failed = 0;
  /** The times from the first attempt to the answer. */
  readonly latenciesUs = new Distribution();
  private readonly world: World;
  private readonly root: number;
  private readonly policies: readonly (Policy<'retryPolicies'> | undefined)[];
  private readonly waiting = new Map<number, UserRequest>();

  constructor(world: World) {
    this.world = world;
    this.root = randomRoot(world.scenario.seed, 'retryPolicies');
    this.policies = world.scenario.workloads.map(
      ({ retry }) => retry && new Policy(world, 'retryPolicies', retry),
    );
    this.isUsed = this.policies.some((policy) => policy !== undefined);
  }

  /** Returns true if the user intends to try again. */
  onEnded(request: UserRequest): boolean {
    const { world } = this;
    if (!this.isUsed) return false;
    const delay = request.code === OK ? null : this.chooseDelay(request);
    if (delay === null) {
      if (isWarmUp(request, world.scenario)) return false;
      if (request.code === OK) this.latenciesUs.add(world.nowUs - (request.first ?? request).askedUs);
      else this.failed++;
      return false;
    }
    const atUs = world.nowUs + Math.max(LEAST_DELAY_US, Math.round(delay * 1e6));
    if (atUs >= world.scenario.durationUs) return true;
    this.waiting.set(request.index, request);
    world.schedulePlan(this, atUs, request.user, request.index);
    return true;
  }

  act(slot: number): void {
    const failed = this.waiting.get(slot)!;
    if (!isWarmUp(failed, this.world.scenario)) this.sent++;
    this.world.users.repeat(failed);
    this.waiting.delete(slot);
  }

  private chooseDelay(request: UserRequest): number | null {
    const { user, workload, first, retries, refused, isCancelled } = request;
    const policy = this.policies[workload];
    if (policy === undefined || isCancelled) return null;
    const view = { ...viewRequest(this.world, request), retryAfter: (refused?.retryAfterUs ?? 0) / 1e6 };
    // The key does not depend on other requests' retries, so that paired runs draw the same jitter.
    const { askedUs, want } = first ?? request;
    const root = drawKeyed(this.root, this.world.keyOf(user), want.contextTokens);
    const random = new KeyedRandom(root, askedUs >>> 0, retries);
    return policy.call(random, (own, context) => own.retry(view, context), expectDelay);
  }
}

const expectDelay: ResultCheck = (delay) =>
  delay === null || expectNumber(0)(delay) === null
    ? null
    : 'a delay of at least 0 seconds, or null to give up';
