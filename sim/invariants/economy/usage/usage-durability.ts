import type { Use } from '../../../../core/economy/ledger/documents.ts';
import type { Usage } from '../../../../core/economy/usage/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { UserRequest } from '../../../people/users.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { easeUs, isAlive, lastHarmUs, ownPeerOf } from '../../support/node-conditions.ts';
import { INDEFINITE, Invariant, labelOf, mayForget, OK } from '../../invariant.ts';
import { RECEIPT } from './accounts.ts';

/** Of all that there is so many are looked at each second, one after the other. */
const A_TICK = 8;
/** Two rounds in which keepers compare what is old enough. */
const COMPARED_US = 300_000_000;
/** Of that: what they leave out as too young, and the rounds. */
const YOUNG_US = 125_000_000;
const ROUNDS_US = 130_000_000;
/** A gateway takes back what it has counted, and tells the other. */
const TAKEN_BACK_US = 20_000_000;

interface Receipt {
  readonly request: UserRequest;
  /** Of its record on a disk. */
  readonly key: string;
  readonly cluster: number;
  /** Disks that had it when it last lay on more than one, and when. */
  hosts: readonly Machine[];
  atUs: number;
}

/** R2-2, R2-10: what has been used stays known, and is all that is billed. */
export class UsesKept extends Invariant {
  readonly name = 'uses-kept';
  readonly promise =
    'the use of an answer lies on two disks soon, and is not lost with one of them; what a subscriber was refused is no use';
  readonly watches = { sent: [RECEIPT], ticks: true } as const;
  private readonly receipts: Receipt[] = [];
  private nextReceipt = 0;
  private nextRequest = 0;

  override onSent({ users, machines, nowUs }: World, envelope: Envelope): void {
    const request = users.requestOf(envelope);
    const machine = machines[envelope.from];
    if (request === null || machine === undefined || machine.adversary !== null) return;
    const { id } = envelope.body as Use;
    this.receipts.push({ request, key: `usage/${id}`, cluster: machine.cluster, hosts: [], atUs: nowUs });
  }

  override onTick(world: World): void {
    if (this.receipts.length === 0) return;
    for (let i = 0; i < A_TICK; i++) {
      this.judgeKept(world, this.receipts[this.nextReceipt++ % this.receipts.length]);
      this.judgeRefused(world, world.users.requests[this.nextRequest++ % world.users.requests.length]);
    }
  }

  private judgeKept(world: World, receipt: Receipt): void {
    const { request, key, cluster, hosts } = receipt;
    const hasIt = ({ platter }: Machine): boolean => platter.records.has(key);
    this.checked++;
    if (hosts.length > 1 && hosts.every(hasIt)) {
      receipt.atUs = world.nowUs;
      return;
    }
    const members = world.machines.filter((machine) => machine.cluster === cluster);
    const holders = members.filter(hasIt);
    if (holders.length > 1) {
      receipt.hosts = holders;
      receipt.atUs = world.nowUs;
      return;
    }
    // What lay on one disk is lost with any. What lay on two is lost with both: a gateway erases what its keepers have, and what one of them
    // loses comes back when they compare.
    const sinceUs = Math.max(request.askedUs, receipt.atUs - COMPARED_US);
    const lost = members.filter(
      ({ diskLostUs, spec }) => diskLostUs >= sinceUs || mayForget(world, spec.name),
    );
    const isLost = lost.length > (receipt.hosts.length > 0 ? 1 : 0);
    if (holders.length === 0 && !isLost)
      this.violate(world, `${labelOf(request)}: its use was on a disk, and is on none any more`, request);
    const gateways = members.filter(({ spec }) => spec.types.includes('gateway'));
    const isThere = (one: Machine): boolean =>
      easeUs(world, one) >= ROUNDS_US &&
      gateways.every((other) => other === one || isAlive(world, one, other.peer));
    const isOld = WALL_EPOCH_US + world.nowUs - request.want.notAfterWallUs >= YOUNG_US + ROUNDS_US;
    const isQuiet =
      isOld && gateways.length > 1 && world.nowUs - lastHarmUs(world) >= ROUNDS_US && gateways.every(isThere);
    // What has rotted on the last disk that had it nobody can copy.
    if (holders.length === 1 && isQuiet && !holders[0].platter.isRotten(key))
      this.violate(world, `${labelOf(request)}: its use still lies on one disk only`, request);
  }

  /** Where the gateway has crashed since nobody could take back what it had written. */
  private judgeRefused(world: World, request: UserRequest): void {
    const { user, cluster, code, askedUs, endedUs } = request;
    if (code <= OK || INDEFINITE.includes(code) || world.nowUs - endedUs < TAKEN_BACK_US) return;
    const gateways = world.machines.filter((one) => one.cluster === cluster && one.node.gateway !== null);
    const isQuiet =
      world.nowUs - lastHarmUs(world) >= TAKEN_BACK_US &&
      gateways.every((one) => easeUs(world, one) >= TAKEN_BACK_US && one.anchorUs < askedUs);
    if (!isQuiet) return;
    const held = gateways.flatMap((gateway) => {
      const usage = gateway.node.features['usage'] as Usage | null;
      const months = usage?.accounts.get(ownPeerOf(world, gateway, user))?.months.values() ?? [];
      const uses = [...months].flatMap((month) => [...month.values()]);
      return uses
        .filter(({ id }) => world.payers.useIdsOf(request).includes(id))
        .map((use) => ({ gateway, use }));
    });
    this.checked += held.length;
    const counted = held.filter(({ use }) => use.contextTokens + use.generatedTokens > 0);
    // Who stood in for a keeper is not told. What two others have counts before what it has, wherever they meet.
    if (held.length - counted.length >= 2) return;
    for (const { gateway } of counted)
      this.violate(
        world,
        `${labelOf(request)}: it was refused, and ${gateway.spec.name} has a use of it`,
        request,
      );
  }
}
