import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import type { LedgerDocument, Voucher } from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { REDEEM } from '../../../core/economy/ledger/vouchers.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { HOUR_US, SECOND_US } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { hadNodeFault } from '../../invariants/fault-model/history.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { signMoney } from './signed-money.ts';
import { drawKeyed } from '../../engine/seeds.ts';

/** A withdrawal or closure precedes the first attempt. In a race, the withdrawal follows it at once. */
type Obstacle = '' | 'withdrawal' | 'closure' | 'race';
/** Each order signs one voucher per obstacle. */
export const OBSTACLES = { inviteMember: [''], refuseMember: ['withdrawal', 'closure', 'race'] } as const;
const PREPAID_TOKENS = 5_000;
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
  private readonly obstacle: Obstacle;
  private voucher: Voucher | null = null;
  private attempts = 0;

  constructor(world: World, gateway: Machine, nonce: string, obstacle: Obstacle) {
    this.world = world;
    this.gateway = gateway;
    this.nonce = nonce;
    this.obstacle = obstacle;
    this.keys = Array.from({ length: KEYS }, (_, i) => world.addPeer(`invitee ${nonce}.${i + 1}`));
  }

  /** Two keys try the named gateway at once, and the third tries any gateway. The keys take turns. */
  attempt(): void {
    const { world, gateway, keys, obstacle } = this;
    const { identities, operators, client } = world;
    // A gateway whose disk silently loses a redemption cannot know that the voucher is spent.
    if (hadNodeFault(world, gateway.spec.name, ['lostWrite', 'bitRot', 'tornWrite'])) return;
    const voucher = (this.voucher ??= this.sign());
    const turn = this.attempts++;
    if (turn === 0) this.record(voucher);
    if (turn === 0 && (obstacle === 'withdrawal' || obstacle === 'closure')) return this.obstruct(voucher);
    const any = client.gatewayOf(voucher.operator, gateway.cluster, turn);
    for (const [i, machine] of [gateway, gateway, any].entries()) {
      const subscriber = keys[(turn + i) % KEYS];
      const acceptance = identities.mint(subscriber, nameOf(identities, 'voucher', voucher));
      operators.order(machine, REDEEM, { subscriber, redemption: { voucher, acceptance } }, null);
    }
    if (turn === 0 && obstacle === 'race') this.obstruct(voucher);
  }

  /** Lists the invitation in the ledger, as the command line does. */
  private record(voucher: Voucher): void {
    const { identities, operators, nowUs } = this.world;
    const { genesis, operator, invitee, nonce, untilWallUs } = voucher;
    const gateway = identities.idOf(voucher.gateway);
    const terms = { genesis, wallUs: WALL_EPOCH_US + nowUs, nonce, untilWallUs, gateway, invitee };
    const documents = [signMoney(identities, 'invitation', terms, [operator])];
    operators.order(this.gateway, LEDGER_SUBMIT, { documents }, null);
  }

  private obstruct({ genesis, operator, nonce }: Voucher): void {
    const { identities, operators } = this.world;
    const memo = { genesis, nonce, wallUs: WALL_EPOCH_US };
    // The closure is older than any account that a key opens before it arrives, so it never ends that account.
    const closure = {
      genesis,
      fromWallUs: WALL_EPOCH_US - HOUR_US - 1,
      untilWallUs: WALL_EPOCH_US - HOUR_US,
      prepaidTokens: 0,
    };
    const documents: LedgerDocument[] =
      this.obstacle === 'closure'
        ? this.keys.map((subscriber) =>
            signMoney(identities, 'subscription', { ...closure, subscriber }, [operator]),
          )
        : [signMoney(identities, 'withdrawal', memo, [operator])];
    operators.order(this.gateway, LEDGER_SUBMIT, { documents }, null);
  }

  private sign(): Voucher {
    const { gateway, nonce } = this;
    const { identities, operators, nowUs, roots } = this.world;
    const hasOptions = drawKeyed(roots.users, this.world.keyOf(this.keys[0]), 0) % 2 === 0;
    const terms = {
      genesis: genesisHash(identities, operators.genesisOf(gateway)),
      operator: operators.operatorOf(gateway),
      gateway: gateway.peer,
      epoch: gateway.node.epoch,
      nonce,
      invitee: hasOptions ? `Zoë ${nonce}` : '',
      untilWallUs: WALL_EPOCH_US + nowUs + LIFETIME_US,
      prepaidTokens: hasOptions ? PREPAID_TOKENS : 0,
    };
    return { ...terms, signature: identities.mint(terms.operator, nameOf(identities, 'voucher', terms)) };
  }
}
