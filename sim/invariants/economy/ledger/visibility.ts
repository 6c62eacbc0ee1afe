import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { ownPeerOf, CLOCKS_APART_US } from '../../support/node-conditions.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { countDocuments, countNames, indexOfWrittenLedger } from '../support/ledger-index.ts';
import { writtenBy } from '../../support/written-records.ts';

const LEDGER_QUERY = kindOf('DISCOVER', 8);
const LEDGER_PAGE = kindOf('RESPONSE', 26);

/** Payments are private, but a reader who audits the books or a bill must see all relevant documents (R2-10). */
export class LedgerVisibilityCheck extends Guarantee {
  readonly name = 'ledger-shown';
  readonly holds = ALWAYS;
  readonly promise =
    'a ledger page contains every document that its reader may see, and a subscriber sees only tariffs and their own documents';
  readonly watches = { handled: [LEDGER_QUERY], sent: [LEDGER_PAGE] } as const;
  /** The cursor of the last page request, by node. The node replies in the same step. */
  private readonly after = new Map<Peer, string>();
  private readonly subscribers: (ReadonlySet<Peer> | undefined)[] = [];

  override onHandled(_world: World, { to, body }: Handled<LedgerVisibilityCheck>): void {
    this.after.set(to, body.after);
  }

  override onSent(world: World, { from, to, body }: Sent<LedgerVisibilityCheck>): void {
    const machine = world.machines[from];
    if (machine.adversary !== null) return;
    this.checked++;
    const { documents, next } = body;
    const { name } = machine.spec;
    const isSubscriber = (this.subscribers[machine.cluster] ??= new Set(
      world.payers.in(machine.cluster).map(({ user }) => user),
    )).has(to);
    if (isSubscriber && !documents.every((document) => isOpenTo(document, to)))
      this.violate(world, `${name} shows a subscriber the documents of others`);
    const after = this.after.get(from)!;
    const reader = ownPeerOf(world, machine, to);
    // The right to read follows the decisions that this node knows, so a removed operator loses it.
    // The node may apply a change of operators a little before or after its clock says so.
    const isOperator = [-CLOCKS_APART_US, 0, CLOCKS_APART_US].every(
      (offsetUs) =>
        world.writtenDecisions
          .termAt(machine, world.stepper.clockOf(machine).wallUs + offsetUs)
          ?.operators.includes(world.identities.idOf(to)) ??
        machine.node.given.genesis.operators.includes(reader),
    );
    const index = indexOfWrittenLedger(machine);
    if (index === null) return;
    const due = isOperator
      ? countDocuments(index, after, next)
      : countNames(index.tariffs.keys(), after, next) +
        countNames(index.bySubscriber.get(reader) ?? [], after, next);
    if (documents.length >= due) return;
    // A gateway opens an account from a voucher only once it has heard that the write has completed.
    const isBehind = (machine.inbox?.size ?? 0) > 0;
    const opening = [...writtenBy(machine)!.ledger].flatMap(([key, entry]) =>
      entry.kind === 'subscription' &&
      entry.redemption &&
      (isBehind || !machine.disk.records.has(`ledger/${key}`))
        ? key
        : [],
    );
    if (documents.length < due - countNames(opening, after, next))
      this.violate(world, `${name} omits ${due - documents.length} documents from a ledger page`);
  }
}

function isOpenTo(document: LedgerDocument, reader: Peer): boolean {
  return document.kind === 'tariff' || ('subscriber' in document && document.subscriber === reader);
}
