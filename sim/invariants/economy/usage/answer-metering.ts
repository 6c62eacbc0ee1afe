import type { Use } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, ASK, type Answer } from '../../../../core/schema/kinds.ts';
import type { UserRequest } from '../../../people/users.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { Invariant, labelOf } from '../../invariant.ts';
import { KnownAccounts, RECEIPT } from './accounts.ts';

/** An answer that has left without its receipt, so far. */
interface Owed {
  readonly machine: Machine;
  readonly request: UserRequest;
  readonly tokens: number;
}

/** R2-2, R2-7: by what users are told, and by what lies on disks. */
export class UsesCounted extends Invariant {
  readonly name = 'uses-counted';
  readonly promise =
    'the answer of a subscriber leaves when its use is on a disk, and with a receipt for it; whoever asks again for the same has the same use, and no other request has it';
  readonly watches = { handled: [ASK], sent: [ANSWER, RECEIPT], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly owed = new Map<UserRequest, Owed>();
  /** Gateways that have answered a request, each in one life: they say it again as often as they are asked. */
  private readonly answered = new Set<string>();
  private readonly requests = new Map<string, UserRequest>();
  private readonly ids = new Map<UserRequest, string>();
  /** By request and gateway: the gateway's wall clock each time that it received the request. */
  private readonly received = new Map<string, number[]>();
  /** The same keys, where the gateway knew of no tariff yet and so did not note the time. */
  private readonly untimed = new Set<string>();

  override onHandled(world: World, envelope: Envelope): void {
    if (world.treasurers.list.length === 0) return;
    const machine = world.machines[envelope.to];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || request === null) return;
    const key = `${request.index} ${machine.index}`;
    const { wallUs } = world.stepper.clockOf(machine);
    if (!this.accounts.tariffsOf(machine).some(({ fromWallUs }) => fromWallUs <= wallUs))
      this.untimed.add(key);
    this.received.set(key, [...(this.received.get(key) ?? []), wallUs]);
  }

  override onSent(world: World, envelope: Envelope): void {
    if (world.treasurers.list.length === 0) return;
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    const request = world.users.requestOf(envelope);
    if (machine === undefined || machine.adversary !== null || request === null || to !== request.user)
      return;
    if (kind === RECEIPT) {
      this.judgeReceipt(world, machine, request, body as Use);
      return;
    }
    const key = `${request.index} ${from} ${machine.lives}`;
    const isFirst = !this.answered.has(key);
    this.answered.add(key);
    const { contextTokens, generatedTokens } = body as Answer;
    if (isFirst && this.accounts.termsOf(world, machine, request.user) !== null)
      this.owed.set(request, { machine, request, tokens: contextTokens + generatedTokens });
  }

  /** Both leave in one step. */
  override onTick(world: World): void {
    if (this.owed.size === 0) return;
    for (const { machine, request } of this.owed.values())
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} has answered, and counts nothing`,
        request,
      );
    this.owed.clear();
  }

  private judgeReceipt(world: World, machine: Machine, request: UserRequest, use: Use): void {
    this.checked++;
    const { id, subscriber, wallUs, contextTokens, generatedTokens } = use;
    const { name } = machine.spec;
    const complain = (what: string): void =>
      this.violate(world, `${labelOf(request)}: ${name} ${what}`, request);
    const tokens = contextTokens + generatedTokens;
    const owed = this.owed.get(request);
    this.owed.delete(request);
    if (owed !== undefined && owed.tokens !== tokens)
      complain(`counts ${tokens} tokens, and has answered with ${owed.tokens}`);
    const key = `${request.index} ${machine.index}`;
    const isWhenAccepted = this.untimed.has(key) || this.received.get(key)?.includes(wallUs) === true;
    if (subscriber !== request.user || !isWhenAccepted)
      complain('counts it as what somebody else has used, or at another time');
    const known = this.requests.get(id) ?? request;
    const before = this.ids.get(request) ?? id;
    if (known !== request || before !== id)
      complain('counts it under another id, or under that of another request');
    this.requests.set(id, request);
    this.ids.set(request, id);
    if (!isOnDisk(world, machine, id, request.askedUs)) complain('has answered, and its use is on no disk');
  }
}

/** Whether a disk of the cluster has a use, or has lost something since. */
function isOnDisk({ machines }: World, gateway: Machine, id: string, sinceUs: number): boolean {
  const mayHaveIt = ({ platter, diskLostUs }: Machine): boolean =>
    platter.records.has(`usage/${id}`) || diskLostUs >= sinceUs;
  return mayHaveIt(gateway) || machines.some((one) => one.cluster === gateway.cluster && mayHaveIt(one));
}
