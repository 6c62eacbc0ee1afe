import type { Use } from '../../../../core/economy/ledger/documents.ts';
import type { Settlement } from '../../../../core/economy/settlement/state.ts';
import type { Usage } from '../../../../core/economy/usage/state.ts';
import type { Held } from '../../../../core/economy/usage/replication.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf, NOTE_DEAD, type Noted } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isHonest, ownPeerOf, SUSPECT, worldPeerOf } from '../../support/node-conditions.ts';
import { Invariant, mayForget } from '../../invariant.ts';
import { RECEIPT } from '../usage/accounts.ts';
import { isPaidFor } from '../settlement/agreed-prices.ts';

/** A keeper says which uses are on its disk. */
const USES_HELD = kindOf('REPLICATE', 8);
/** With so many gateways, or bridges, each is to have all. */
const PAIR = 2;

/** What a node has written itself, and another is to have as well. */
interface Written {
  readonly by: Machine;
  /** In which life: whoever starts again does not know what it was bringing. */
  readonly life: number;
  readonly to: Machine;
  /** Of a use its id; of a batch between clusters its account and name. */
  readonly id: string;
  readonly atUs: number;
}

/** R2-10: nobody forgets to bring what the other has yet to have. */
export class MoneyCopied extends Invariant {
  readonly name = 'money-copied';
  readonly promise =
    'who has entered what somebody has used, or what has crossed a border, brings it to another node until that has all of it on its disk, and most of all where its own disk does not take it';
  readonly watches = { sent: [RECEIPT, USES_HELD], notes: [NOTE_DEAD], ticks: true } as const;
  private uses: Written[] = [];
  private readonly batches = new Map<string, Written & { length: number; isThere: boolean }>();
  /** When a node last took another for dead: who is gone is brought nothing. */
  private readonly buriedUs = new Map<string, number>();

  override onNoted(world: World, { from, body }: Envelope): void {
    this.buriedUs.set(`${from} ${(body as Noted).chosen}`, world.nowUs);
  }

  override onSent(world: World, { kind, from, body }: Envelope): void {
    const by = world.machines[from];
    if (by === undefined || by.adversary !== null) return;
    if (kind === USES_HELD) {
      this.judgeHeld(world, by, body as Held);
      return;
    }
    const to = partnerOf(world, by, 'gateway');
    if (to === null || isDeadTo(world, by, to)) return;
    this.uses.push({ by, life: by.lives, to, id: (body as Use).id, atUs: world.nowUs });
  }

  /** Whoever hears that erases its own copy, or lets an answer leave. */
  private judgeHeld(world: World, { node, platter, spec }: Machine, { uses }: Held): void {
    const { accounts } = node.features['usage'] as Usage;
    this.checked++;
    // What it has passed on meanwhile, and is not to keep, it has erased.
    const isUnkept = ({ id }: Held['uses'][number]): boolean =>
      !platter.records.has(`usage/${id}`) &&
      [...accounts.values()].some(({ months }) => [...months.values()].some((month) => month.has(id)));
    if (uses.some(isUnkept))
      this.violate(world, `${spec.name} says that it keeps a use which is not on its disk`);
  }

  override onTick(world: World): void {
    if (!isPaidFor(world)) return;
    this.uses = this.uses.filter((use) => this.isOpen(world, use) && !this.judgeUse(world, use));
    for (const machine of world.own) {
      if (!isHonest(machine)) continue;
      this.judgeRefused(world, machine);
      const settlement = machine.node.features['settlement'] as Settlement | null;
      if (settlement === null) continue;
      const to = partnerOf(world, machine, 'bridge');
      if (to !== null) this.judgeBatches(world, machine, to, settlement);
    }
  }

  /** Whether it still has to be brought, and can be. */
  private isOpen(world: World, { by, life, to, atUs }: Written): boolean {
    if (isDeadTo(world, by, to)) this.buriedUs.set(`${by.index} ${to.peer}`, world.nowUs);
    const isForgiven =
      by.lives !== life ||
      to.diskLostUs >= atUs ||
      mayForget(world, to.spec.name) ||
      mayForget(world, by.spec.name) ||
      (this.buriedUs.get(`${by.index} ${to.peer}`) ?? -1) >= atUs;
    return !isForgiven;
  }

  /** Whether the other has it. */
  private judgeUse(world: World, { by, to, id }: Written): boolean {
    if (to.platter.records.has(`usage/${id}`)) return true;
    if (!isHonest(by)) return false;
    this.checked++;
    const usage = by.node.features['usage'] as Usage | null;
    if (usage?.fresh.has(id) === true) return false;
    this.violate(world, `${by.spec.name} does not bring ${to.spec.name} a use that lies on one disk only`);
    return true;
  }

  /** Whoever waits for an answer that the disk of its gateway does not take gets it with the help of the other. */
  private judgeRefused(world: World, by: Machine): void {
    const { writes } = by.node.features;
    const usage = by.node.features['usage'] as Usage | null;
    if (usage === null || usage.pending.size === 0 || writes === null) return;
    const refused = new Set([...writes.values()].flatMap(({ key, hasFailed }) => (hasFailed ? [key] : [])));
    for (const id of usage.pending.keys()) {
      if (!refused.has(`usage/${id}`)) continue;
      this.checked++;
      if (!usage.fresh.has(id))
        this.violate(world, `${by.spec.name} keeps an answer back that its disk does not take`);
    }
  }

  private judgeBatches(world: World, by: Machine, to: Machine, { accounts }: Settlement): void {
    const theirs = (to.node.features['settlement'] as Settlement | null)?.accounts;
    for (const [account, held] of accounts) {
      const { growing, batches, uncopied } = held;
      const length = batches.get(growing)?.length ?? 0;
      if (length === 0) continue;
      const key = `${by.index} ${account} ${growing}`;
      let known = this.batches.get(key);
      if (known?.life !== by.lives) {
        known = { by, life: by.lives, to, id: growing, atUs: world.nowUs, length, isThere: false };
        this.batches.set(key, known);
      }
      const has = theirs?.get(account)?.batches.get(growing)?.length ?? 0;
      // What it once had it may have dropped since, as settled.
      known.isThere = has >= length || (known.isThere && known.length === length);
      known.length = length;
      if (known.isThere || !isHonest(to) || !this.isOpen(world, known)) continue;
      this.checked++;
      if (!uncopied.some((one) => one.name === growing && worldPeerOf(world, by, one.to) === to.peer))
        this.violate(
          world,
          `${by.spec.name} does not bring ${to.spec.name} ${length - has} of the answers that have crossed the border`,
        );
    }
  }
}

function isDeadTo(world: World, by: Machine, to: Machine): boolean {
  const table = by.node.membership?.table;
  const row = table?.find(ownPeerOf(world, by, to.peer)) ?? -1;
  return row < 0 || table!.stateAt(row) > SUSPECT;
}

/** The other one of its type in the cluster, where there are two, and both stay. */
function partnerOf(world: World, { cluster, peer }: Machine, type: 'gateway' | 'bridge'): Machine | null {
  const all = world.machines.filter((one) => one.cluster === cluster && one.spec.types.includes(type));
  if (all.length !== PAIR || all.some((one) => !isStaying(world, one))) return null;
  return all.find((one) => one.peer !== peer)!;
}

function isStaying({ scenario, operators }: World, machine: Machine): boolean {
  const { name, joinsUs, leavesUs } = machine.spec;
  const isOrdered = (scenario.orders ?? []).some(
    (order) => (order.kind === 'join' || order.kind === 'leave') && order.nodes.includes(name),
  );
  return !isOrdered && joinsUs === undefined && leavesUs === undefined && operators.isMember(machine);
}
