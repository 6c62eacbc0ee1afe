import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Run } from '../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { InternalCheck, labelOf } from '../support/invariant.ts';
import { NO_ACCOUNT } from '../economy/support/accounts.ts';
import { isEligible } from './rejection-cause.ts';

/** Wire code for a candidate that was skipped because its circuit breaker is open. */
const EJECTED = 12;
/** Wire code for the routing stage that chooses a node within the cluster. */
const STAGE_CLUSTER = 1;

/** A node's lookup result and attempts for one request. */
interface Choice {
  readonly life: number;
  attempt: number;
  candidates: readonly kinds.Candidate[] | null;
  /** Nodes already tried. `passedOver` has the nodes skipped in earlier choices, because each routing note lists them again. */
  readonly asked: number[];
  passedOver: readonly number[];
  /** True if the request can displace lower-priority ones, so a full node is still eligible. */
  isProtected: boolean;
}

/** Checks that circuit breakers eject only a limited share of the candidates (R5.3-3). */
export class BreakerEjectionLimitCheck extends InternalCheck {
  readonly name = 'breakers-bounded';
  readonly promise =
    'circuit breakers eject at most the configured share of a small pool, and never all of a pool';
  readonly watches = {
    sent: [kinds.FIND, kinds.RUN, kinds.REFUSED],
    handled: [kinds.FOUND],
    notes: [kinds.NOTE_ASKED],
  };
  /** Keyed by request and node. */
  private readonly choices = new Map<number, Choice>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length) return;
    const key = keyOf(world, request, from);
    // A retry after a rejection starts afresh.
    if (kind === kinds.REFUSED) {
      this.choices.delete(key);
      return;
    }
    const life = world.machines[from].lives;
    let choice = this.choices.get(key);
    if (choice === undefined || choice.life !== life)
      this.choices.set(
        key,
        (choice = { life, attempt: 0, candidates: null, asked: [], passedOver: [], isProtected: false }),
      );
    if (kind === kinds.RUN) {
      choice.asked.push(to);
      choice.isProtected = ((envelope.body as Run).priority ?? NO_ACCOUNT) < NO_ACCOUNT;
    }
    // Ignore a lookup result that arrives after an attempt has begun, because that choice used the cache.
    choice.attempt = envelope.attempt;
  }

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const choice = this.choices.get(keyOf(world, request, envelope.to));
    if (choice === undefined || choice.attempt !== envelope.attempt) return;
    if (choice.life === world.machines[envelope.to].lives)
      choice.candidates = (envelope.body as kinds.Found).candidates;
  }

  override onNoted(world: World, envelope: Envelope): void {
    const { from } = envelope;
    const { stage, struck, chosen } = envelope.body as kinds.Noted;
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const choice = this.choices.get(keyOf(world, request, from));
    if (choice === undefined) return;
    const before = choice.passedOver;
    const passedOver = struck.filter(({ reason }) => reason === EJECTED).map(({ peer }) => peer);
    choice.passedOver = passedOver;
    if (stage !== STAGE_CLUSTER || choice.candidates === null || choice.asked.at(-1) !== chosen) return;
    // Nodes already tried are not in the pool.
    const earlier = choice.asked.slice(0, -1);
    const pool = choice.candidates.filter(
      (candidate) =>
        !earlier.includes(candidate.peer) &&
        isEligible(world, world.machines[from], request, candidate, choice.isProtected),
    );
    choice.candidates = null;
    const ejected = pool.filter(({ peer }) => passedOver.includes(peer) && !before.includes(peer)).length;
    this.checked++;
    const { breakerPool, breakerSharePpm } = world.machines[from].node.config.parameters;
    const most =
      pool.length < breakerPool ? Math.floor((pool.length * breakerSharePpm) / 1_000_000) : pool.length - 1;
    if (ejected > most)
      this.violate(
        world,
        `${labelOf(request)}: ${world.machines[from].spec.name} ejected ${ejected} of ${pool.length} nodes, but the limit is ${most}`,
        request,
      );
  }
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}
