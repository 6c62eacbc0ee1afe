import type { Voucher } from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { REDEEM } from '../../../core/economy/ledger/vouchers.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { hadNodeFault } from '../../invariants/support/exemptions.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

const KEYS = 3;
const LIFETIME_US = 15 * SECOND_US;
/** The attempts continue after the voucher has expired. */
export const REDEEMING_US = 20 * SECOND_US;

/** Several new keys that hold the same voucher, and race to redeem it. An operator's connection carries their requests. */
export class Invitees {
  private readonly world: World;
  private readonly gateway: Machine;
  private readonly nonce: string;
  private readonly keys: readonly Peer[];
  private voucher: Voucher | null = null;
  private attempts = 0;

  constructor(world: World, gateway: Machine, nonce: string) {
    this.world = world;
    this.gateway = gateway;
    this.nonce = nonce;
    this.keys = Array.from({ length: KEYS }, (_, i) => world.addPeer(`invitee ${nonce}.${i + 1}`));
  }

  /** Two keys try the named gateway at once, and the third tries any gateway. The keys take turns. */
  attempt(): void {
    const { world, gateway, keys } = this;
    const { identities, operators, client } = world;
    // A gateway whose disk silently loses a redemption cannot know that the voucher is spent.
    if (hadNodeFault(world, gateway.spec.name, ['lostWrite', 'bitRot', 'tornWrite'])) return;
    const voucher = (this.voucher ??= this.sign());
    const turn = this.attempts++;
    const any = client.gatewayOf(voucher.operator, gateway.cluster, turn);
    for (const [i, machine] of [gateway, gateway, any].entries()) {
      const subscriber = keys[(turn + i) % KEYS];
      const acceptance = identities.mint(subscriber, nameOf(identities, 'voucher', voucher));
      operators.order(machine, REDEEM, { subscriber, redemption: { voucher, acceptance } }, null);
    }
  }

  private sign(): Voucher {
    const { gateway, nonce } = this;
    const { identities, operators, nowUs } = this.world;
    const terms = {
      genesis: genesisHash(identities, operators.genesisOf(gateway)),
      ...{ operator: operators.operatorOf(gateway), gateway: gateway.peer, epoch: gateway.node.epoch },
      ...{ nonce, invitee: '', untilWallUs: WALL_EPOCH_US + nowUs + LIFETIME_US, prepaidTokens: 0 },
    };
    return { ...terms, signature: identities.mint(terms.operator, nameOf(identities, 'voucher', terms)) };
  }
}
