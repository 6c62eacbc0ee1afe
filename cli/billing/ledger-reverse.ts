/** `watershed ledger reverse`: enters a signed counter-entry for a mistaken ledger entry. */
import { type LedgerDocument, ledgerDocumentShape } from '../../core/economy/ledger/documents.ts';
import { isReversible, reversalOf } from '../../core/economy/ledger/records.ts';
import { isPassedOn } from '../../core/economy/ledger/refunds.ts';
import { confirmDestruction, type YesOption } from '../terminal/confirm.ts';
import { labelOf } from './account-names.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { checkLength } from './bank-reference.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { withLedger, type OutOptions, type Session } from './ledger-entry.ts';
import { signAndSubmit } from './sign-entry.ts';
import { describeDocument, entryId } from './ledger-format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { isMeasure } from '../../core/economy/ledger/measures.ts';
import { isoTime, printJson, refuseJson, type JsonOption } from '../terminal/json.ts';
import { jsonOf } from '../../core/board/shapes.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface ReverseOptions extends ClusterOptions, OutOptions, JsonOption, YesOption {
  readonly reason?: string;
  readonly all?: boolean;
}

const LISTED = 20;
const LEAST_LETTERS = 4;

export function reverseEntry(id: string | undefined, options: ReverseOptions): Promise<number> {
  const { reason = '' } = options;
  checkLength('--reason', reason);
  if (id !== undefined) refuseJson(options, 'an entry');
  return withLedger(options, async (session) => {
    const entries = [...session.ledger.documents].filter(([, { kind }]) => kind !== 'reversal');
    if (id === undefined) return listEntries(session, entries, options);
    const found = entries.filter(([name]) => name.startsWith(id.toLowerCase()));
    if (found.length !== 1 || id.length < LEAST_LETTERS)
      throw new UsageError(
        found.length === 0
          ? `no entry has the id ${id}; watershed ledger reverse lists the entries`
          : `${id} is too short to identify an entry; type more of the id`,
      );
    const [name, document] = found[0]!;
    if (!isReversible(document))
      throw new UsageError(
        'a revocation or an erasure order cannot be reversed; to stop an order, reverse its notice',
      );
    const { treasurer, log, ids, ledger } = session;
    const isAdopted = ledger.tariffs.some((one) => one.name === name) || ledger.records!.reversed?.has(name);
    if (document.kind === 'tariff' && log.archive !== null && !isAdopted)
      throw new CallFailed('this tariff has not been adopted; to stop it, vote no on its proposal');
    await signAndSubmit(session, treasurer.draft(reversalOf(ids, document, log.wallUs, reason)), {
      ...options,
      confirm: () => confirmDebt(session, document, options),
    });
  });
}

/** A bank can take back a payment that was refunded, so the ledger must be able to record the debt. */
async function confirmDebt(session: Session, document: LedgerDocument, { yes }: YesOption): Promise<void> {
  if (document.kind !== 'payment' || !isPassedOn(session.ledger.records!, document.subscriber, document))
    return;
  const description = [
    `This payment has already been refunded or transferred. If you reverse it, ${labelOf(session, document.subscriber)} will owe that money.`,
    'If the refund was not paid out, reverse the refund first.',
  ];
  await confirmDestruction({ description, yes });
}

function listEntries(
  session: Session,
  entries: [string, LedgerDocument][],
  { all, json }: ReverseOptions,
): void {
  const inOrder = entries.toSorted(([, left], [, right]) => dateOf(left) - dateOf(right));
  const shown = all ? inOrder : inOrder.slice(-LISTED);
  if (json)
    return printJson({
      total: entries.length,
      entries: shown.map(([id, document]) => ({
        id,
        kind: document.kind,
        time: isoTime(dateOf(document)),
        isReversed: session.ledger.records!.reversed?.has(id) === true,
        description: describeDocument(session, document),
        document: jsonOf(ledgerDocumentShape, document, session.ids),
      })),
    });
  for (const [name, document] of shown) {
    const [first, ...more] = describeDocument(session, document);
    const reversal = session.ledger.records!.reversed?.get(name)?.reversal;
    const note = reversal === undefined ? '' : '(reversed) ';
    if (isMeasure(document) && reversal?.reason) more.push(`Lifted: ${escapeControls(reversal.reason)}`);
    printLine(`${entryId(name)}  ${note}${first}`);
    for (const line of more) printLine(`  ${line}`);
  }
  const hidden = entries.length - shown.length;
  if (hidden > 0) printLine(`--all also lists ${counted(hidden, 'earlier entry', 'earlier entries')}.`);
  printLine(
    entries.length === 0 ? 'The ledger is empty.' : 'To reverse an entry: watershed ledger reverse ID',
  );
}

function dateOf(document: LedgerDocument): number {
  return 'fromWallUs' in document ? document.fromWallUs : document.wallUs;
}
