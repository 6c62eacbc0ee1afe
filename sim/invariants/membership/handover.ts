import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Left } from '../../../core/membership/affiliation-bodies.ts';
import { LEAVE, LEFT } from '../../../core/schema/kinds.ts';
import type { ReasonCode } from '../../../core/wording/reason.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { Guarantee, mayLoseData } from '../support/invariant.ts';

/** The disk keys of records that are never deleted everywhere, and the reason with which a node reports each kind. */
const KINDS: readonly (readonly [RegExp, ReasonCode])[] = [
  [/^usage\//, 'unmoved-usage'],
  [/^ledger\//, 'unmoved-ledger'],
  [/^api-keys\/(?!own$)/, 'unmoved-keys'],
  [/^governance\/cluster\/(charter|decision)/, 'unmoved-decisions'],
  [/^settlement\/[^/]+\/(statement|remittance)\//, 'unmoved-debts'],
  [/^pod-law\//, 'unmoved-pod-rules'],
];

interface Order {
  readonly life: number;
  readonly atUs: number;
  /** The keys on the node's disk when it was told to leave. */
  readonly keys: readonly string[];
}

/** Compares the disk of a node that has left with the disks of the other members (R5.1-3). */
export class HandoverCheck extends Guarantee {
  readonly name = 'state-handed-over';
  readonly promise =
    'when a node has left, another member stores its usage records, ledger, API keys, decisions, settlements and pod policies, unless the node has reported them as remaining';
  readonly watches = { handled: [LEAVE], sent: [LEFT] } as const;
  private readonly orders = new Map<Machine, Order>();
  private readonly leftUs = new Map<Machine, number>();

  override onHandled({ machines, nowUs }: World, { to }: Envelope): void {
    const { node, lives, platter } = machines[to];
    if (node.membership === null || (node.affiliation?.leaving ?? null) !== null) return;
    this.orders.set(machines[to], { life: lives, atUs: nowUs, keys: [...platter.records.keys()] });
  }

  override onSent(world: World, { from, body }: Envelope): void {
    const leaver = world.machines[from];
    const order = this.orders.get(leaver);
    this.orders.delete(leaver);
    if (order === undefined || order.life !== leaver.lives) return;
    this.leftUs.set(leaver, world.nowUs);
    const cluster = world.machines.filter((one) => one.cluster === leaver.cluster);
    if (leaver.adversary !== null || mayLoseData(world, leaver.spec.name)) return;
    // A member may have confirmed a record and then lost its disk.
    if (cluster.some(({ diskLostUs }) => diskLostUs >= order.atUs)) return;
    // A node that has left since the order is itself responsible for the records that it confirmed.
    const hadLeft = (one: Machine): boolean =>
      one.isUp && one.node.membership === null && (this.leftUs.get(one) ?? Infinity) < order.atUs;
    const heirs = cluster.filter((one) => one !== leaver && !hadLeft(one));
    const reported = (body as Left).remaining ?? [];
    for (const [pattern, code] of KINDS) {
      if (reported.some((reason) => typeof reason !== 'string' && reason.code === code)) continue;
      const keys = order.keys.filter((key) => pattern.test(key) && leaver.platter.records.has(key));
      this.checked += keys.length;
      const lost = keys.find((key) => !heirs.some(({ platter }) => platter.records.has(key)));
      if (lost !== undefined)
        this.violate(
          world,
          `${leaver.spec.name} has left with the only copy of ${lost}, without reporting it`,
        );
    }
  }
}
