/** `cluster sign` for a charter or a ledger entry on the board. */
import { resolve } from 'node:path';
import { ClusterError, type Draft } from '../../core/board/shapes.ts';
import { explain } from '../../core/wording/reason.ts';
import { counted } from '../../formats/quantity-text.ts';
import type { Identity } from '../../live/base/identity.ts';
import { clusterStateOf, cosignDraft, type DraftOutcome } from '../../live/client/cosigning.ts';
import { requireCompleteBooksAt } from '../billing/incomplete-books.ts';
import { ALL_CHARGES, withLedger, type Session } from '../billing/ledger-entry.ts';
import { cosignEntry } from '../billing/sign-entry.ts';
import { printLine } from '../terminal/lines.ts';
import { printStepsAfterCharter } from '../terminal/next-steps.ts';
import { BoardView, submitSigned, type AccessOptions, type Call, type DraftItem } from './board-access.ts';

/** Signs a draft, and returns the board afterwards. Without `call`, only the view changes. */
export async function signDraft(
  view: BoardView,
  { hash, code, terms }: DraftItem,
  key: Identity,
  call: Call | null,
  options: AccessOptions,
): Promise<BoardView> {
  const { log, board } = view;
  const draft = board.drafts.get(hash) ?? { terms, endorsements: [] };
  let after = view;

  async function store(signed: Draft): Promise<Draft | null> {
    const stored =
      call === null
        ? { view, faults: [board.mergeDraft(signed) ?? []].flat().map(explain) }
        : await submitSigned(call, [], [signed], board.ids);
    if (stored.faults.length > 0)
      throw new ClusterError(`${code} cannot take effect, because ${stored.faults[0]}`);
    after = stored.view;
    return after.drafts.some((one) => one.hash === hash) ? after.board.drafts.get(hash)! : null;
  }

  const { gateway, folder } = options;
  if (terms.entry !== null && folder !== undefined && call !== null)
    await requireCompleteBooksAt(folder, terms.entry);
  if (terms.entry === null || gateway === undefined || folder !== undefined) {
    printOutcome(view, code, await cosignDraft(draft, { log, state: clusterStateOf(log), key, store }));
    return after;
  }
  const sign = async (session: Session): Promise<void> =>
    printOutcome(view, code, await cosignEntry(session, draft, { store }));
  await withLedger({ federation: gateway, key: resolve(options.key!) }, sign, ALL_CHARGES, board.ids);
  return new BoardView(await call!(''), board.ids, 'the node');
}

function printOutcome({ board }: BoardView, code: string, { draft, missing, isInForce }: DraftOutcome): void {
  const { charter, entry } = draft.terms;
  if (charter?.council)
    printLine(
      `Signed ${code}. ${missing > 0 ? `${counted(missing, 'more seat holder')} must run \`cluster sign\`.` : 'All seat holders have signed.'}`,
    );
  else if (!isInForce && missing === 0 && entry?.kind === 'refund')
    printLine(
      `Signed ${code}. No credit moves until an operator approves it through a gateway, which checks the balance: watershed cluster sign --approve ${code} --gateway URL`,
    );
  else if (!isInForce) printSigned(code, missing);
  else if (charter === null) printLine(`Signed ${code}. The entry is in the ledger.`);
  else {
    printLine(`Signed ${code}. The charter is in force.`);
    if (board.authority.operators.length < 3) printStepsAfterCharter(charter.tracks);
  }
}

export function printSigned(code: string, missing: number): void {
  const more = `${counted(missing, 'more operator')} must run \`cluster sign\`.`;
  printLine(`Signed ${code}. ${missing > 0 ? more : 'It needs no more signatures from this cluster.'}`);
}
