import * as kinds from '../../core/schema/kinds.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import { AGENT_BEGUN, AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { ERROR_CODES, STAGES, REJECTION_CODES } from '../../core/schema/outcomes.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { OUTCOMES, PASSED } from '../../core/governance/documents/documents.ts';
import { ORDER_KINDS } from '../scenario/orders/order-schema.ts';
import type { World } from '../world/world.ts';
import { entriesOf } from './decisions.ts';
import type { Mark } from '../../core/kernel/marks.ts';

/** The enumerations whose values are the coverage targets. */
const TABLES = {
  // Requests to devices are omitted, because the replies cover them.
  message: KINDS.map((entry) =>
    entry === undefined || /^node → [A-Z]/.test(entry.direction) ? '' : entry.name,
  ),
  event: kinds.NOTES,
  'not taken in': REFUSALS,
  refused: ERROR_CODES,
  'passed over': REJECTION_CODES,
  served: STAGES,
  'pod host': kinds.PLACEMENTS,
  'deletion waits': kinds.ABSENCES,
  agent: AGENT_STATES,
  order: ORDER_KINDS,
  decided: CHANGES,
  counted: OUTCOMES,
} as const;
type Table = keyof typeof TABLES;

/** Branches that no simulated run can reach, with the reason for each. */
export const UNREACHABLE: Readonly<Record<string, string>> = {
  'refused: OK': 'OK is not an error',
  'passed over: rejected-none': 'it means that no candidate was rejected',
  'passed over: rejected-accelerator': 'nodes report this as a rejection',
  'passed over: rejected-node-type': 'it only reserves its number on the wire',
  'passed over: rejected-upstream': 'simulated nodes have no upstream servers',
  'refused: INTERNAL': 'it indicates a defect',
  'message: REPLICATE/model-stock': 'simulated publishers put versions on disks before the run',
  'message: DEVICE/content-false': 'simulated contents have no bytes that could be corrupted',
  'not taken in: unknown operation': 'all simulated nodes support the same operations',
  'not taken in: of no device': 'a Byzantine node cannot send envelopes as a device',
};

export const BRANCHES: readonly string[] = Object.entries(TABLES).flatMap(([table, names]) =>
  names.filter((name) => name !== '').map((name) => `${table}: ${name}`),
);
const PLACE_OF = new Map(BRANCHES.map((name, i) => [name, i]));
/** Index into `BRANCHES` for each value of each table. */
const PLACES = Object.fromEntries(
  Object.entries(TABLES).map(([table, names]) => [
    table,
    names.map((name) => PLACE_OF.get(`${table}: ${name}`)),
  ]),
) as Record<Table, (number | undefined)[]>;

export function unseenBranches(seen: ReadonlySet<number>): string[] {
  return BRANCHES.filter((name, i) => !seen.has(i) && UNREACHABLE[name] === undefined);
}

export class Coverage {
  readonly marks = new Set<Mark>();
  private readonly seen = new Set<number>();

  onNoted({ note, rejected }: kinds.Noted): void {
    this.add('event', note);
    const table =
      note === kinds.NOTE_POD_PLACED
        ? 'pod host'
        : note === kinds.NOTE_POD_PENDING
          ? 'deletion waits'
          : note === kinds.NOTE_REJECTED || note === kinds.NOTE_OUTCOME
            ? 'passed over'
            : null;
    if (table !== null) for (const { reason } of rejected) this.add(table, reason);
  }

  onRefused({ code, rejected }: kinds.Refused): void {
    this.add('refused', code);
    for (const { reason } of rejected) this.add('passed over', reason);
  }

  /** Returns the indexes in `BRANCHES` of all covered branches. */
  taken(world: World): number[] {
    const { tally, machines, users, owners, orders, scopes } = world;
    tally.handled.forEach((count, kind) => {
      if (count > 0) this.add('message', kind);
    });
    REFUSALS.forEach((_, i) => {
      const isSeen = tally.refused[i] > 0 || machines.some(({ node }) => node.refusals[i] > 0);
      if (isSeen) this.add('not taken in', i);
    });
    for (const [i, stage] of STAGES.entries()) if (users.totals.servedBy[stage] > 0) this.add('served', i);
    for (const { state } of owners.agents) {
      if (state === null) continue;
      this.add('agent', AGENT_BEGUN);
      this.add('agent', state.state);
    }
    for (const { proposal, count } of scopes.flatMap((scope) => entriesOf(world, scope))) {
      if (count !== null) this.add('counted', count.outcome);
      if (count?.outcome === PASSED) for (const { what } of proposal!.changes) this.add('decided', what);
    }
    for (const kind of orders.counts.keys()) this.add('order', ORDER_KINDS.indexOf(kind as never));
    return [...this.seen].sort((left, right) => left - right);
  }

  private add(table: Table, place: number): void {
    const at = PLACES[table][place];
    if (at !== undefined) this.seen.add(at);
  }
}
