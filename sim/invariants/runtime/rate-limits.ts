import type { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, RUN, WORKING } from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { hasFixedTrust, trustOf } from '../trust/attested-trust.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { OVERLOADED, PEER } from '../support/constants.ts';
import { isPublic } from '../support/public-requests.ts';
import { timerUs } from '../fault-model/clock-jumps.ts';

/** Tolerance for clock drift. */
const SLACK_US = 20_000;

/** The requests that a node accepted in one boot, and the time at which its rate limit has fully refilled. */
interface Served {
  readonly startCount: number;
  readonly taken: Set<string>;
  evenUs: number;
}

/** A node at trust level `peer` serves public requests at a limited rate (R8.1-2). */
export class RateLimitsCheck extends InternalCheck {
  readonly name = 'rates-kept';
  readonly holds = ALWAYS;
  readonly promise =
    'a node at trust level peer serves public requests up to its rate limit, and rejects none below it';
  readonly watches = { handled: [RUN], sent: [WORKING, REFUSED] } as const;
  private readonly served = new Map<number, Served>();
  /** `hasTurn`: the request displaced another public request and takes over its allowance. */
  private asked: { readonly event: number; readonly key: string; hasTurn: boolean } | null = null;

  override onHandled(world: World, envelope: Handled<RateLimitsCheck>): void {
    const { from, to, body } = envelope;
    const machine = world.machines[to];
    if (
      !isPublic(body) ||
      machine.adversary !== null ||
      !hasFixedTrust(world, to) ||
      trustOf(world, to) !== PEER
    )
      return;
    this.asked = { event: world.events, key: keyOf(from, envelope), hasTurn: false };
  }

  override onSent(world: World, envelope: Sent<RateLimitsCheck>): void {
    const { asked } = this;
    if (asked?.event !== world.events) return;
    const { kind, from, to, body } = envelope;
    const key = keyOf(to, envelope);
    if (key !== asked.key) {
      asked.hasTurn ||= kind === REFUSED && this.served.get(from)?.taken.delete(key) === true;
      return;
    }
    const { spec, startCount, node } = world.machines[from];
    this.asked = null;
    let served = this.served.get(from);
    if (served?.startCount !== startCount)
      this.served.set(from, (served = { startCount, taken: new Set(), evenUs: 0 }));
    if (served.taken.has(asked.key)) return;
    const { publicEveryUs, publicBurst } = node.config.parameters;
    const nowUs = timerUs(world, world.machines[from]);
    const aheadUs = Math.max(0, served.evenUs - nowUs) - publicEveryUs * (Math.max(1, publicBurst) - 1);
    this.checked++;
    if (kind === WORKING) {
      served.taken.add(asked.key);
      if (asked.hasTurn) return;
      served.evenUs = Math.max(served.evenUs, nowUs) + publicEveryUs;
      if (aheadUs > SLACK_US)
        this.violate(
          world,
          `${spec.name} serves a public request ${aheadUs} µs before its rate limit allows`,
        );
    } else if (body.code === OVERLOADED && aheadUs < -SLACK_US) {
      const isFull = node.compute!.jobs.length >= spec.slots + spec.queueLimit;
      if (!isFull && codeOf(body.detail) !== 'queue-too-slow')
        this.violate(world, `${spec.name} rejects a public request below its rate limit`);
    }
  }
}

function keyOf(asker: number, { origin, originBoot, n, attempt }: Envelope): string {
  return `${asker} ${origin} ${originBoot} ${n} ${attempt}`;
}
