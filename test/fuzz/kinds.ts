/** Lists the kinds of ledger entry, order and signed document, and observes which of them a run produces. */
import { boardShape, reportShape } from '../../core/board/shapes.ts';
import {
  PURPOSES,
  type LedgerDocument,
  entryShape,
  type EntryKind,
} from '../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { type Shape, caseOf } from '../../core/kernel/shape.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { STORE } from '../../core/schema/kinds.ts';
import { ORDER_KINDS } from '../../sim/scenario/orders/order-schema.ts';
import { ACCOUNT_ACTIONS, type ResolvedOrder } from '../../sim/scenario/orders/resolved-orders.ts';
import type { Watcher, World } from '../../sim/world/world.ts';
import { isReversible } from '../../core/economy/ledger/records.ts';

export const ORDERS = [
  ...ORDER_KINDS.map((kind) => `order ${kind}`),
  ...ACCOUNT_ACTIONS.map((action) => `order changeAccount ${action}`),
];

export function kindsOfOrder(order: ResolvedOrder): string[] {
  return [
    `order ${order.kind}`,
    ...(order.kind === 'changeAccount' ? [`order changeAccount ${order.action}`] : []),
  ];
}

const ENTRY_KINDS = (entryShape as Shape & { names: EntryKind[] }).names;

export const ENTRIES = [
  ...ENTRY_KINDS.map((kind) => `entry ${kind}`),
  ...ENTRY_KINDS.filter((kind) => isReversible({ kind } as LedgerDocument)).map(
    (kind) => `entry reversal of a ${kind}`,
  ),
  ...PURPOSES.map((purpose) => `entry spending on ${purpose}`),
];

function kindsOfEntry(document: LedgerDocument): string[] {
  const kinds = [`entry ${document.kind}`];
  if (document.kind === 'spending') kinds.push(`entry spending on ${PURPOSES[document.purpose]}`);
  if (document.kind === 'reversal') kinds.push(`entry reversal of a ${document.entryKind}`);
  return kinds;
}

function partsOf(shape: Shape): (readonly [field: string, shape: Shape])[] {
  if (shape.tag === 'record' || shape.tag === 'variant')
    return shape.names.map((name, i) => [`.${name}`, shape.shapes[i]!]);
  if (shape.tag === 'optional' || shape.tag === 'list') return [['', shape.item]];
  return shape.tag === 'shared' ? [['', shape.shape]] : [];
}

/** A signed document is a record with a field for signatures. It is named after the first place in which it occurs. */
const names = new Map<Shape, string>();
/** The shapes that contain a signed document. */
const carriers = new Set<Shape>();

function survey(shape: Shape, path: string): boolean {
  const isSigned = shape.tag === 'record' && shape.names.some((name) => /signature/i.test(name));
  if (isSigned && !names.has(shape)) names.set(shape, `document ${path}`);
  const parts = partsOf(shape).filter(([field, part]) => survey(part, path + field));
  if (isSigned || parts.length > 0) carriers.add(shape);
  return carriers.has(shape);
}

for (const kind of KINDS) if (kind !== undefined) survey(kind.body as Shape, kind.name);
survey(boardShape, 'board');
survey(reportShape, 'report');

export const DOCUMENTS = [...names.values()];

/** Collects the documents that honest nodes and people send or have on their boards, and the entries that nodes store. */
export class KindObserver implements Watcher {
  readonly seen = new Set<string>();

  onSent(world: World, { kind, from, body }: Envelope): void {
    if (world.machines[from]?.adversary) return;
    this.observe(KINDS[kind]!.body as Shape, body);
    // An entry counts only once a node has accepted it.
    if (kind !== STORE) return;
    for (const { key } of body.writes) {
      const entry = world.machines[from]!.node.features.ledger?.documents.get(key.replace('ledger/', ''));
      if (entry !== undefined) for (const one of kindsOfEntry(entry)) this.seen.add(one);
    }
  }

  observeBoards({ boards }: World): void {
    for (const { board } of boards?.replicas ?? []) this.observe(boardShape, board.contents);
  }

  private observe(shape: Shape, value: unknown): void {
    if (value === null || value === undefined || !carriers.has(shape)) return;
    if (names.has(shape)) this.seen.add(names.get(shape)!);
    if (shape.tag === 'variant') return this.observe(caseOf(shape, value), value);
    for (const [field, part] of partsOf(shape)) {
      if (shape.tag === 'list') for (const item of value as unknown[]) this.observe(part, item);
      else this.observe(part, field === '' ? value : (value as Record<string, unknown>)[field.slice(1)]);
    }
  }
}
