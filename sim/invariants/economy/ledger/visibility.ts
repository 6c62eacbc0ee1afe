import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import type { Asked, Page } from '../../../../core/economy/ledger/ledger.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { Invariant } from '../../invariant.ts';

const [LEDGER_ASKED, LEDGER_PAGE] = [kindOf('DISCOVER', 8), kindOf('RESPONSE', 26)];

/** R2-10: who pays what is nobody else's business, and whoever checks books or a bill must be shown all of it. */
export class LedgerShown extends Invariant {
  readonly name = 'ledger-shown';
  readonly promise =
    'a page of the ledger leaves nothing out that its reader may see, and shows a subscriber only tariffs and what is about it';
  readonly watches = { handled: [LEDGER_ASKED], sent: [LEDGER_PAGE] } as const;
  /** By node: after which name the page that it was last asked for begins. It answers in the same step. */
  private readonly after = new Map<Peer, string>();
  /** By cluster. */
  private readonly subscribers: (ReadonlySet<Peer> | undefined)[] = [];

  override onHandled(_world: World, { to, body }: Envelope): void {
    this.after.set(to, (body as Asked).after);
  }

  override onSent(world: World, { from, to, body }: Envelope): void {
    const machine = world.machines[from];
    if (machine.adversary !== null) return;
    this.checked++;
    const { documents, next } = body as Page;
    const { name } = machine.spec;
    const isSubscriber = (this.subscribers[machine.cluster] ??= new Set(
      world.payers.in(machine.cluster).map(({ user }) => user),
    )).has(to);
    if (isSubscriber && !documents.every((document) => isOpenTo(document, to)))
      this.violate(world, `${name} shows a subscriber what is about others`);
    const isOperator = world.operators.genesisOf(machine).operators.includes(to);
    const [after, reader] = [this.after.get(from)!, ownPeerOf(world, machine, to)];
    let due = 0;
    for (const [id, document] of (machine.node.features['ledger'] as Ledger | null)?.documents ?? [])
      if (id > after && (next === null || id <= next) && (isOperator || isOpenTo(document, reader))) due++;
    if (documents.length < due)
      this.violate(world, `${name} leaves ${due - documents.length} documents out of a page of its ledger`);
  }
}

function isOpenTo(
  { tariff, subscription, payment, spending, reversal }: LedgerDocument,
  reader: Peer,
): boolean {
  return tariff !== null || (subscription ?? payment ?? spending ?? reversal)?.subscriber === reader;
}
