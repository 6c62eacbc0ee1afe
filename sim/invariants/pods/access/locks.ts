import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import {
  AGENT,
  AGENT_STATE,
  ANSWER,
  ASK,
  kindOf,
  POD_READ,
  POD_REQUESTS,
  REFUSED,
} from '../../../../core/schema/kinds.ts';
import type { PodRead } from '../../../../core/schema/pod-records.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { Restriction } from '../../../people/operators/measures.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { accountStateAt } from '../../economy/support/standing.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { writtenBy } from '../../support/written-records.ts';
import { keyOf, POD_REPLIES } from '../support/envelopes.ts';

/** The requests other than those for pods, and the replies that serve them. */
const OTHER_REQUESTS = [ASK, AGENT, kindOf('REQUEST', 30)] as const;
const OTHER_REPLIES = [ANSWER, AGENT_STATE, kindOf('ANNOUNCE', 31)] as const;

/** Checks that each node obeys the locks, blocks and closures that it has written to its disk (R2-14, R6.2-5). */
export class LocksCheck extends Guarantee {
  readonly name = 'locks-enforced';
  readonly holds = ALWAYS;
  readonly promise =
    'a gateway that knows of a lock serves no new request, agent, API key or pod request of that account until it is unlocked, and no node that knows of a lock, a block or a closure gives the pod to another reader';
  readonly watches = {
    handled: [...POD_REQUESTS, ...OTHER_REQUESTS],
    sent: [...POD_REPLIES, ...OTHER_REPLIES],
  } as const;
  /** By node and request: the restriction that forbade it, or null if one of its attempts was allowed. */
  private readonly requests = new Map<string, Restriction | null>();

  override onHandled(world: World, envelope: Handled<LocksCheck>): void {
    const { kind, from, to, origin, body } = envelope;
    if (!world.orders.hasSanctions) return;
    const machine = world.machines[to];
    const isOther = OTHER_REQUESTS.some((one) => one === kind);
    const key = `${to} ${keyOf(envelope)} ${isOther}`;
    if (machine.adversary !== null || (isOther && from !== origin) || this.requests.get(key) === null) return;
    const lock = from === origin ? findLock(world, machine, origin) : undefined;
    // A compute node passes its own read on to a pod host.
    const isJudged = kind === POD_READ && from !== to;
    this.requests.set(key, lock ?? (isJudged ? findSuspension(world, machine, body, origin) : null) ?? null);
  }

  override onSent(world: World, envelope: Sent<LocksCheck>): void {
    const machine = world.machines[envelope.from];
    if (machine?.adversary !== null) return;
    const { name } = machine.spec;
    if (isLockRefusal(envelope) && findLock(world, machine, envelope.origin) === undefined)
      this.violate(world, `${name} refuses an account that is not locked`);
    if (this.requests.size === 0) return;
    const { kind, from, to, origin } = envelope;
    const find = (isOther: boolean) => this.requests.get(`${from} ${keyOf(envelope)} ${isOther}`);
    const isOther = OTHER_REPLIES.some((one) => one === kind);
    const restriction = kind === REFUSED ? (find(false) ?? find(true)) : find(isOther);
    if (!restriction || (isOther && to !== origin)) return;
    this.checked++;
    if (kind !== REFUSED && isInForce(machine, restriction))
      this.violate(world, `${name} serves ${world.identities.names[origin]} despite a ${restriction.kind}`);
  }
}

function isLockRefusal({ kind, body }: Envelope): boolean {
  return kind === REFUSED && codeOf(body.detail) === 'account-locked';
}

function isInForce(machine: Machine, { name, lifting }: Restriction): boolean {
  const ledger = writtenBy(machine)?.ledger;
  return ledger !== undefined && ledger.has(name) && !ledger.has(lifting);
}

/** Returns the restrictions on an account, and on one of its pods, that a node knows to be in force. */
function restrictionsOn(world: World, machine: Machine, owner: Peer, number: number | null): Restriction[] {
  return world.orders
    .measuresOn(owner)
    .flatMap(({ pod, restrictions }) =>
      restrictions.filter(({ kind }) => kind !== 'block' || pod?.number === number),
    )
    .filter((one) => isInForce(machine, one))
    .filter(({ kind }) => kind !== 'closure' || accountStateAt(world, machine, owner) === 'closed');
}

function findLock(world: World, machine: Machine, person: Peer): Restriction | undefined {
  return restrictionsOn(world, machine, person, null).find(({ kind }) => kind === 'lock');
}

function findSuspension(
  world: World,
  machine: Machine,
  { owner, number, permission }: PodRead,
  origin: Peer,
): Restriction | undefined {
  const isOwn = origin === owner || permission?.proposal.terms.proposer === owner;
  return isOwn ? undefined : restrictionsOn(world, machine, owner, number)[0];
}
