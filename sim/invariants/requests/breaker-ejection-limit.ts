import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  FIND,
  FOUND,
  NOTE_ASKED,
  REFUSED,
  RUN,
  type Candidate,
  type Found,
  type Noted,
} from '../../../core/schema/kinds.ts';
import type { Run } from '../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';
import { NO_ACCOUNT } from '../economy/usage/accounts.ts';
import { isEligible } from './rejection-cause.ts';

/** Why a candidate was passed over: its breaker. On the wire. */
const EJECTED = 12;
/** Where the choice among nodes of a cluster is noted. On the wire. */
const STAGE_CLUSTER = 1;

/** What a node was told for a request, until it has chosen. */
interface Choice {
  readonly life: number;
  attempt: number;
  candidates: readonly Candidate[] | null;
  /** Whom it has asked already, and passed over in earlier choices: a note names all of them. */
  readonly asked: number[];
  passedOver: readonly number[];
  /** Whether the request goes before some others: nodes that are full for these are not for it. */
  isProtected: boolean;
}

/** R5.3-3. */
export class BreakersBounded extends Invariant {
  readonly name = 'breakers-bounded';
  readonly tier = 'internal';
  readonly promise = 'breakers eject at most their share of a small pool, and never everybody';
  readonly watches = { sent: [FIND, RUN, REFUSED], handled: [FOUND], notes: [NOTE_ASKED] };
  /** By request and node. */
  private readonly choices = new Map<number, Choice>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || from >= world.machines.length) return;
    const key = keyOf(world, request, from);
    // Who is asked for the same once more begins anew.
    if (kind === REFUSED) {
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
    if (kind === RUN) {
      choice.asked.push(to);
      choice.isProtected = ((envelope.body as Run).priority ?? NO_ACCOUNT) < NO_ACCOUNT;
    }
    // What an index node says once somebody was asked comes too late: the choice was made by what was remembered.
    choice.attempt = envelope.attempt;
  }

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const choice = this.choices.get(keyOf(world, request, envelope.to));
    if (choice === undefined || choice.attempt !== envelope.attempt) return;
    if (choice.life === world.machines[envelope.to].lives)
      choice.candidates = (envelope.body as Found).candidates;
  }

  override onNoted(world: World, envelope: Envelope): void {
    const { from } = envelope;
    const { stage, struck, chosen } = envelope.body as Noted;
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const choice = this.choices.get(keyOf(world, request, from));
    if (choice === undefined) return;
    const before = choice.passedOver;
    const passedOver = struck.filter(({ reason }) => reason === EJECTED).map(({ peer }) => peer);
    choice.passedOver = passedOver;
    if (stage !== STAGE_CLUSTER || choice.candidates === null || choice.asked.at(-1) !== chosen) return;
    // Who was asked before is none of the pool.
    const earlier = choice.asked.slice(0, -1);
    const pool = choice.candidates.filter(
      (candidate) =>
        !earlier.includes(candidate.peer) && isEligible(world, request, candidate, choice.isProtected),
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
        `${labelOf(request)}: ${world.machines[from].spec.name} passed over ${ejected} of ${pool.length} as failing, at most ${most} are allowed`,
        request,
      );
  }
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}
