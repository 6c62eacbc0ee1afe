/** Signs a ledger entry, and then enters it or leaves it for other operators to sign. */
import { documentHashOf, draftHash, joinDrafts, signedDocumentOf } from '../../core/board/drafts.ts';
import { fingerprintOf, type Draft } from '../../core/board/shapes.ts';
import type { LedgerDocument, LedgerEntry } from '../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { isReversible } from '../../core/economy/ledger/records.ts';
import { announcedUntil, takesOneSignature, type LedgerState } from '../../core/economy/ledger/validation.ts';
import { numberOfChange } from '../../core/governance/documents/changes.ts';
import { counted } from '../../formats/quantity-text.ts';
import { CallFailed } from '../../live/client/caller.ts';
import {
  clusterStateOf,
  cosignDraft,
  explainAmounts,
  type DraftOutcome,
  type DraftSigning,
} from '../../live/client/cosigning.ts';
import { formatDraftFile } from '../../live/client/draft-file.ts';
import { Operator } from '../../live/client/operator.ts';
import { formatTime } from '../../live/client/times.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { checkSoleRefund, requireCredit } from './balances.ts';
import { requireCompleteBooks } from './incomplete-books.ts';
import { printKnownEntry, type OutOptions, type Session } from './ledger-entry.ts';
import { describeDocument, entryId } from './ledger-format.ts';
import { draftDefaultsOf, draftFileOf, findWaitingDraft, postDraft, readBoard } from './waiting-drafts.ts';

interface SignOptions extends OutOptions {
  /** Runs after the checks, unless the command would change nothing. It throws to stop the command. */
  readonly confirm?: (document: LedgerDocument) => Promise<void>;
  /** Introduces the command that reverses the entry, if that undoes only part of the act. */
  readonly undoText?: string;
}

/**
 * Signs a document and submits it. If it needs more signatures, saves it to a file and, without `out`, on the board.
 * A waiting draft of the same act takes its place. Returns the signed document if this call submitted it.
 */
export async function signAndSubmit(
  session: Session,
  wanted: LedgerDocument,
  options: SignOptions = {},
): Promise<LedgerDocument | null> {
  const isProposed = wanted.kind === 'tariff' && session.log.archive !== null;
  if (!isProposed && !takesOneSignature(wanted)) {
    const waiting = await findWaitingDraft(session, wanted, options.out);
    const terms = { ...draftDefaultsOf(session), charter: null, entry: { ...wanted, signatures: [] } };
    const force = options.force === true || waiting !== null;
    return signDraft(session, waiting ?? { terms, endorsements: [] }, { ...options, force });
  }
  if (isKnown(session, wanted)) return null;
  await requireCompleteBooks(session, wanted);
  const document = session.treasurer.sign(wanted);
  await options.confirm?.(document);
  await enter(session, document);
  if (!isProposed) return reportEntered(session, document, options);
  for (const line of describeDocument(session, document)) printLine(line);
  await proposeTariff(session, document as LedgerEntry<'tariff'>);
  return document;
}

/** Like `signAndSubmit`, for a draft. Signatures in its file and on the board count together. */
export async function signDraft(
  session: Session,
  given: Draft,
  options: SignOptions,
): Promise<LedgerDocument | null> {
  const { ids, log, caller } = session;
  const entry = given.terms.entry!;
  if (isKnown(session, entry)) return null;
  const hash = documentHashOf(given.terms, ids);
  const copies = (await readBoard(session)).filter(({ terms }) => documentHashOf(terms, ids) === hash);
  const path = options.out ?? draftFileOf(session, entry);
  let isPosted = caller.card.isGuarded && (options.out === undefined || copies.length > 0);
  const outcome = await cosignEntry(
    session,
    joinDrafts(ids, log.authority, copies[0] ?? given, given, ...copies),
    {
      async confirm(missing) {
        if (missing > 0) checkOutput(path, options.force);
        await options.confirm?.(entry);
      },
      async store(draft) {
        writeOutput(path, formatDraftFile({ draft }, ids), true);
        const stored = isPosted ? await postDraft(session, draft) : 'refused';
        isPosted = stored !== 'refused';
        return stored === 'refused' ? draft : stored;
      },
    },
  );
  if (outcome.isInForce) return reportEntered(session, signedDocumentOf(outcome.draft).entry!, options);
  reportWaiting(session, outcome, path, isPosted);
  return null;
}

/** Signs the draft of a ledger entry after checking it against the ledgers of all gateways, and enters it if it is complete. */
export async function cosignEntry(
  session: Session,
  draft: Draft,
  { confirm, store }: Pick<DraftSigning, 'confirm' | 'store'>,
): Promise<DraftOutcome> {
  const { log, ledger, caller } = session;
  const entry = draft.terms.entry!;
  await requireCompleteBooks(session, entry);
  return cosignDraft(draft, {
    log,
    state: { ...clusterStateOf(log), wallUs: ledger.wallUs, ledger: ledgerStateOf(session) },
    key: caller.identity,
    async confirm(missing) {
      // The credit may have gone since an earlier command checked it.
      if (entry.kind === 'refund' && draft.endorsements.length > 0)
        requireCredit(session, entry.subscriber, entry.micros);
      await confirm?.(missing);
    },
    store,
    submit: (complete) => enter(session, signedDocumentOf(complete).entry!),
  });
}

function ledgerStateOf({ ids, log, ledger, parameters }: Session): LedgerState {
  const records = ledger.records!;
  const charter = log.archive?.charter;
  const fromWallUs = new Map(ledger.tariffs.map((one) => [one.name, one.fromWallUs]));
  return {
    pure: ids,
    parameters,
    decided: charter === undefined ? null : { sinceWallUs: charter.wallUs, fromWallUs },
    has: (name) => ledger.documents.has(name),
    tariffs: () => ledger.tariffs,
    records: () => records,
    totalOf: (total) =>
      (total === 'paidMicros' ? records.payments : records.spendings).reduce(
        (sum, one) => sum + one.micros,
        0,
      ),
  };
}

async function enter(session: Session, document: LedgerDocument): Promise<void> {
  const { treasurer, caller, ledger } = session;
  await treasurer.bring(document).catch((error: unknown) => {
    throw error instanceof CallFailed && error.reason !== null
      ? new CallFailed(
          `${caller.card.name} rejected the document: ${explainAmounts(error.reason, ledger)}`,
          error,
        )
      : error;
  });
  if (document.kind === 'refund') await checkSoleRefund(session, document);
}

function reportEntered(
  session: Session,
  document: LedgerDocument,
  { undoText = 'To undo it' }: SignOptions,
): LedgerDocument {
  for (const line of describeDocument(session, document)) printLine(line);
  const id = entryId(nameOfDocument(session.ids, document));
  const undo = isReversible(document) ? ` ${undoText}: watershed ledger reverse ${id}` : '';
  printLine(`Entered in ${escapeControls(session.ledger.cluster)}.${undo}`);
  return document;
}

function reportWaiting(
  session: Session,
  { draft: { terms }, missing, hadSigned }: DraftOutcome,
  path: string,
  isPosted: boolean,
): void {
  const { ids, ledger, log } = session;
  const entry = terms.entry!;
  if (hadSigned) printLine('You have already signed this entry.');
  printLine(`Not entered yet in ${escapeControls(ledger.cluster)}:`);
  for (const line of describeDocument(session, entry)) printLine(`  ${line}`);
  const must = `${counted(missing, 'more operator')} must sign it:`;
  const byFile = `watershed ledger sign ${path} --key KEY`;
  const byCode = `watershed cluster sign --approve ${fingerprintOf(draftHash(terms, ids))}`;
  printLine(isPosted ? `${must}\n  ${byCode}\nor, with the file:\n  ${byFile}` : `${must} ${byFile}`);
  if (entry.kind !== 'tariff') return;
  const untilWallUs = announcedUntil(entry, ledger.tariffs.length === 0);
  printLine(`The signatures are due by ${formatTime(untilWallUs, log.wallUs)}.`);
}

/** Prints a notice and returns true if the ledger already has this document. Throws if the entry was reversed. */
function isKnown(session: Session, document: LedgerDocument): boolean {
  const { ledger, ids } = session;
  const name = nameOfDocument(ids, document);
  const reversed = ledger.records?.reversed;
  if (reversed?.has(name) === true)
    throw new UsageError(
      `this was entered as ${entryId(name)} and then reversed; to enter it again, give it another time or reference`,
    );
  const earlier = document.kind === 'reversal' && reversed?.get(document.entry)?.reversal;
  // A tariff that was not adopted may be proposed again.
  const isEntered =
    document.kind === 'tariff' ? ledger.tariffs.some((one) => one.name === name) : ledger.documents.has(name);
  if (earlier) printKnownEntry(session, nameOfDocument(ids, earlier));
  else if (isEntered) printKnownEntry(session, name);
  return Boolean(earlier) || isEntered;
}

async function proposeTariff({ caller, log }: Session, document: LedgerEntry<'tariff'>): Promise<void> {
  const name = nameOfDocument(caller.ids, document);
  const change = { what: numberOfChange('tariff'), name, value: 1, subject: null, validator: null };
  const title = `Tariff from ${new Date(document.fromWallUs / 1_000).toISOString().slice(0, 10)} or later`;
  const proposed = await new Operator(caller, log).propose(title, [change]);
  printLine('If the vote is extended or counted late, the notice period may delay the start.');
  printLine(`Operators must now vote on it: watershed vote ${log.shortNameOf(proposed.name)} yes`);
}
