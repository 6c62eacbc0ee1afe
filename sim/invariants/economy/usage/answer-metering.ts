import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { ANSWER, ASK } from '../../../../core/schema/kinds.ts';
import type { UserRequest } from '../../../people/users/user-request.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, labelOf, type Handled, type Sent } from '../../support/invariant.ts';
import { KnownAccounts, RECEIPT } from '../support/accounts.ts';

/** An answer whose receipt has not been sent yet. */
interface Owed {
  readonly machine: Machine;
  readonly request: UserRequest;
  readonly tokens: number;
}

/** Checks the receipts sent to users against the disks (R2-2, R2-7). */
export class AnswerMeteringCheck extends Guarantee {
  readonly name = 'uses-counted';
  readonly holds = ALWAYS;
  readonly promise =
    'a subscriber’s answer is sent with a receipt and only after its usage record is on disk; retries share that record, and other requests do not';
  readonly watches = { handled: [ASK], sent: [ANSWER, RECEIPT], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly owed = new Map<UserRequest, Owed>();
  /** Answered requests, keyed by request, gateway and boot. A gateway resends the answer on every retry. */
  private readonly answered = new Set<string>();
  private readonly requests = new Map<string, UserRequest>();
  private readonly ids = new Map<string, string>();
  /** By request and gateway: the gateway's wall clock each time that it received the request. */
  private readonly received = new Map<string, number[]>();
  /** The keys of `received` for which the gateway knew of no tariff yet, and so did not record the time. */
  private readonly untimed = new Set<string>();

  override onHandled(world: World, envelope: Handled<AnswerMeteringCheck>): void {
    if (world.treasurers.list.length === 0) return;
    const machine = world.machines[envelope.to];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || request === null) return;
    const key = `${request.index} ${machine.index}`;
    const { wallUs } = world.stepper.clockOf(machine);
    if (!this.accounts.tariffsOf(world, machine).some(({ fromWallUs }) => fromWallUs <= wallUs))
      this.untimed.add(key);
    this.received.set(key, [...(this.received.get(key) ?? []), wallUs]);
  }

  override onSent(world: World, envelope: Sent<AnswerMeteringCheck>): void {
    if (world.treasurers.list.length === 0) return;
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || machine.adversary !== null || request === null || to !== request.user)
      return;
    if (kind === RECEIPT) {
      this.checkReceipt(world, machine, request, body);
      return;
    }
    const key = `${request.index} ${from} ${machine.startCount}`;
    const isFirst = !this.answered.has(key);
    this.answered.add(key);
    const { contextTokens, generatedTokens } = body;
    if (isFirst && this.accounts.termsOf(world, machine, request.user) !== null)
      this.owed.set(request, { machine, request, tokens: contextTokens + generatedTokens });
  }

  /** An answer and its receipt are sent in the same step, so any receipt still owed is missing. */
  override onTick(world: World): void {
    if (this.owed.size === 0) return;
    for (const { machine, request } of this.owed.values())
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} answered without metering the request`,
        request,
      );
    this.owed.clear();
  }

  private checkReceipt(world: World, machine: Machine, request: UserRequest, use: UsageRecord): void {
    this.checked++;
    const { id, subscriber, wallUs, contextTokens, generatedTokens } = use;
    const { name } = machine.spec;
    const complain = (what: string): void =>
      this.violate(world, `${labelOf(request)}: ${name} ${what}`, request);
    const tokens = contextTokens + generatedTokens;
    const owed = this.owed.get(request);
    this.owed.delete(request);
    if (owed !== undefined && owed.tokens !== tokens)
      complain(`meters ${tokens} tokens for an answer of ${owed.tokens}`);
    const key = `${request.index} ${machine.index}`;
    const isWhenAccepted = this.untimed.has(key) || this.received.get(key)?.includes(wallUs) === true;
    if (subscriber !== request.user || !isWhenAccepted)
      complain('meters the request for the wrong user or time');
    const known = this.requests.get(id) ?? request;
    // A stream that reaches a second gateway is a new use there (R5.3-5).
    const useKey = request.want.isStreamed === true ? key : `${request.index}`;
    const before = this.ids.get(useKey) ?? id;
    if (known !== request || before !== id)
      complain('meters the request under a second id or under the id of another request');
    this.requests.set(id, request);
    this.ids.set(useKey, id);
    if (!isOnDisk(world, machine, id, request.askedUs))
      complain('answered before the usage record was on any disk');
  }
}

/** Returns true if a disk in the cluster has the usage record or was lost since `sinceUs`. */
function isOnDisk({ machines }: World, gateway: Machine, id: string, sinceUs: number): boolean {
  const mayHaveIt = (one: Machine): boolean =>
    one.disk.records.has(`usage/${id}`) || hasLostData(one, sinceUs);
  return mayHaveIt(gateway) || machines.some((one) => one.cluster === gateway.cluster && mayHaveIt(one));
}
