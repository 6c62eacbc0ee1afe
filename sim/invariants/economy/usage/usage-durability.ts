import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { UserRequest } from '../../../people/users/user-request.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData, hasLostPart } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { isInService, quietForUs } from '../../fault-model/settled.ts';
import { INDEFINITE, Guarantee, labelOf, OK, type Sent } from '../../support/invariant.ts';
import { RECEIPT, usesOnDisk } from '../support/accounts.ts';

/** Number of receipts and requests checked per second, in rotation. */
const CHECKS_PER_TICK = 8;

/** The age at which anti-entropy includes a record, and the duration of two rounds. */
const YOUNG_US = 125_000_000;
const ROUNDS_US = 130_000_000;
/** Time for a gateway to cancel a usage record and inform the other gateway. */
const CANCELLATION_US = 20_000_000;

interface Receipt {
  readonly request: UserRequest;
  readonly key: string;
  readonly cluster: number;
  /** The nodes that had the record when it was last on more than one disk. */
  hosts: readonly Machine[];
}

/** Checks that usage records for answered requests survive, and that those for rejected requests are cancelled (R2-2, R2-10). */
export class UsageDurabilityCheck extends Guarantee {
  readonly name = 'uses-kept';
  readonly holds = withinModel('accounts');
  readonly promise =
    'a usage record soon reaches two disks and survives the loss of one, and rejected requests are not metered';
  readonly watches = { sent: [RECEIPT], ticks: true } as const;
  private readonly receipts: Receipt[] = [];
  private nextReceipt = 0;
  private nextRequest = 0;

  override onSent({ users, machines }: World, envelope: Sent<UsageDurabilityCheck>): void {
    const request = users.requestOf(envelope);
    const machine = machines[envelope.from];
    if (request === null || machine === undefined || machine.adversary !== null) return;
    const { id } = envelope.body;
    this.receipts.push({ request, key: `usage/${id}`, cluster: machine.cluster, hosts: [] });
  }

  override onTick(world: World): void {
    if (this.receipts.length === 0) return;
    for (let i = 0; i < CHECKS_PER_TICK; i++) {
      this.checkKept(world, this.receipts[this.nextReceipt++ % this.receipts.length]);
      this.checkRefused(world, world.users.requests[this.nextRequest++ % world.users.requests.length]);
    }
  }

  private checkKept(world: World, receipt: Receipt): void {
    const { request, key, cluster, hosts } = receipt;
    const hasIt = ({ disk }: Machine): boolean => disk.records.has(key);
    this.checked++;
    if (hosts.length > 1 && hosts.every(hasIt)) return;
    const members = world.machines.filter((machine) => machine.cluster === cluster);
    const holders = members.filter(hasIt);
    if (holders.length > 1) {
      receipt.hosts = holders;

      return;
    }
    // Until a record has reached a second disk, one loss can destroy it.
    const isUnprotected =
      hosts.length === 0 && members.some((one) => hasLostData(one, request.askedUs) || hasLostPart(one));
    if (holders.length === 0 && !isUnprotected)
      this.violateFor(
        { by: members[0].spec.cluster, atUs: request.askedUs },
        world,
        `${labelOf(request)}: its usage record has disappeared from all disks`,
        request,
      );
    const gateways = members.filter(({ spec }) => spec.types.includes('gateway'));
    const isThere = (one: Machine): boolean =>
      isInService(world, one) && !world.writtenDecisions.wasRemoved(one, world.nowUs);
    const isOld = WALL_EPOCH_US + world.nowUs - request.want.notAfterWallUs >= YOUNG_US + ROUNDS_US;
    const isQuiet =
      isOld &&
      gateways.length > 1 &&
      quietForUs(world, [...holders, ...gateways]) >= ROUNDS_US &&
      gateways.every(isThere);
    // A record that is corrupt on its last disk cannot be replicated.
    if (holders.length === 1 && isQuiet && !holders[0].disk.isRotten(key))
      this.violateAlways(world, `${labelOf(request)}: its usage record is still on only one disk`, request);
  }

  /** Checks that a rejected request is not metered. A gateway that has crashed since could not cancel its record. */
  private checkRefused(world: World, request: UserRequest): void {
    const { user, cluster, code, askedUs, endedUs } = request;
    if (code <= OK || INDEFINITE.includes(code) || world.nowUs - endedUs < CANCELLATION_US) return;
    const gateways = world.machines.filter(
      (one) => one.cluster === cluster && one.spec.types.includes('gateway'),
    );
    const isQuiet =
      quietForUs(world, gateways) >= CANCELLATION_US && gateways.every((one) => one.anchorUs < askedUs);
    if (!isQuiet) return;
    const held = gateways.flatMap((gateway) => {
      return usesOnDisk(world, gateway, user)
        .filter(({ id }) => world.payers.useIdsOf(request).includes(id))
        .map((use) => ({ gateway, use }));
    });
    this.checked += held.length;
    const counted = held.filter(({ use }) => use.contextTokens + use.generatedTokens > 0);
    // A substitute for the account's gateway is not told of the cancellation, but two cancelled copies override its
    // record.
    if (held.length - counted.length >= 2) return;
    for (const { gateway } of counted)
      this.violateAlways(
        world,
        `${labelOf(request)}: the request was rejected, but ${gateway.spec.name} has a usage record for it`,
        request,
      );
  }
}
