import type { Envelope } from '../../../core/kernel/envelope.ts';
import { JOIN, LEAVE, LEFT, STORE } from '../../../core/schema/kinds.ts';
import { codeOf, type ReasonCode } from '../../../core/wording/reason.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, hasLostData } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';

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
  readonly startCount: number;
  readonly atUs: number;
  /** The keys on the node's disk when it was told to leave, except those that it has deleted since. */
  readonly keys: Set<string>;
}

/** Compares the disk of a node that has left with the disks of the other members (R5.1-3). */
export class HandoverCheck extends Guarantee {
  readonly name = 'state-handed-over';
  readonly holds = ALWAYS;
  readonly promise =
    'when a node has left, a node that has not left stores its usage records, ledger, API keys, decisions, settlements and pod policies, unless they were reported as remaining';
  readonly watches = { handled: [JOIN, LEAVE], sent: [LEFT, STORE] } as const;
  private readonly orders = new Map<Machine, Order>();
  /** The nodes that have left, with the kinds of records that they reported. */
  private readonly gone = new Map<
    Machine,
    { readonly atUs: number; readonly reported: readonly unknown[] }
  >();
  private orderEvent = -1;

  override onHandled({ machines, operators, nowUs, events }: World, { kind, from, to }: Envelope): void {
    if (!operators.holds(from)) return;
    const machine = machines[to];
    this.orderEvent = events;
    if (kind === JOIN) for (const table of [this.orders, this.gone]) table.delete(machine);
    else if (this.orders.get(machine)?.startCount !== machine.startCount)
      this.orders.set(machine, {
        startCount: machine.startCount,
        atUs: nowUs,
        keys: new Set(machine.disk.records.keys()),
      });
  }

  override onSent(world: World, { kind, from, body }: Sent<HandoverCheck>): void {
    const leaver = world.machines[from];
    const order = this.orders.get(leaver);
    if (kind === STORE) {
      // A stalled disk may still hold a deleted record, such as a decision that a fork has undone.
      for (const { key, record } of body.writes) if (record === null) order?.keys.delete(key);
      return;
    }
    this.orders.delete(leaver);
    // A node that replies at once was not a member.
    if (order?.startCount !== leaver.startCount || this.orderEvent === world.events) return;
    this.gone.set(leaver, { atUs: world.nowUs, reported: (body.remaining ?? []).map(codeOf) });
    const cluster = world.machines.filter((one) => one.cluster === leaver.cluster);
    if (leaver.adversary !== null || hasLostPart(leaver)) return;
    // A member may have confirmed a record and then lost its disk.
    if (cluster.some((one) => hasLostData(one, order.atUs))) return;
    for (const [pattern, code] of KINDS) {
      // A node that has left since the order accounts for a record only by reporting it.
      const heirs = cluster.filter((one) => {
        const left = this.gone.get(one);
        return (
          left === undefined ||
          (left.atUs >= order.atUs && left.reported.includes(code)) ||
          hasLostData(one, left.atUs)
        );
      });
      if (heirs.includes(leaver)) continue;
      const keys = [...order.keys].filter((key) => pattern.test(key) && leaver.disk.records.has(key));
      this.checked += keys.length;
      const lost = keys.find((key) => !heirs.some(({ disk }) => disk.records.has(key)));
      if (lost !== undefined)
        this.violate(
          world,
          `${leaver.spec.name} has left with the only copy of ${lost}, without reporting it`,
        );
    }
  }
}
