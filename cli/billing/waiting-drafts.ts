/** Finds the draft that an earlier run of a command left on the board or in a file. */
import { readdirSync, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { signedDocumentOf } from '../../core/board/drafts.ts';
import { boardShape, draftStatesShape, PENDING_US, type DraftTerms } from '../../core/board/shapes.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { isMeasure } from '../../core/economy/ledger/measures.ts';
import { fieldsOf, fromJson, JsonError } from '../../live/base/json-shape.ts';
import { readFrom } from '../../live/client/caller.ts';
import { readLedgerDocument } from '../../live/client/ledger-client.ts';
import { liveBoard } from '../../live/cluster/live-board.ts';
import { readJsonInput } from '../terminal/files.ts';
import { isSystemError, UsageError } from '../terminal/usage.ts';
import type { Session } from './ledger-entry.ts';
import { entryId } from './ledger-format.ts';
import { ignoreFailedCall } from './measure-delivery.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';

interface WaitingDraft {
  /** The entry, with the signatures so far. */
  readonly document: LedgerDocument;
  /** Null unless the draft is on the board. */
  readonly terms: DraftTerms | null;
}

const DRAFT_FILE = /^[a-z]+-[0-9a-f]{8}\.json$/;

export function draftFileOf({ ids }: Session, document: LedgerDocument): string {
  return `${document.kind}-${entryId(nameOfDocument(ids, document))}.json`;
}

/** Searches only the file `out` if it is given, and otherwise the board and the current folder. */
export async function findWaitingDraft(
  session: Session,
  wanted: LedgerDocument,
  out: string | undefined,
): Promise<WaitingDraft | null> {
  const { ids, log, treasurer } = session;
  // A tariff's draft also depends on the prices that it replaces.
  if (wanted.kind === 'tariff' || treasurer.lacking(treasurer.sign(wanted)) === 0) return null;
  const drafts = [
    ...(out === undefined ? await readBoard(session) : []),
    ...(out === undefined ? listDraftFiles() : [out]).flatMap((file) => readDraftFile(session, file) ?? []),
  ];
  const first = drafts.find(({ document }) => isSameAct(session, wanted, document));
  if (first === undefined) return null;
  // Some operators may have signed on the board, and others in the file.
  const collected = drafts
    .filter(({ document }) => nameOfDocument(ids, document) === nameOfDocument(ids, first.document))
    .flatMap(({ document }) => document.signatures);
  const signatures = log.authority.operators.flatMap(
    (operator) => collected.find((one) => one.operator === operator) ?? [],
  );
  return { terms: first.terms, document: { ...first.document, signatures } };
}

/** A measure or a reversal carries the time of its command, so two drafts of it differ in that field. */
function isSameAct({ ids, ledger }: Session, wanted: LedgerDocument, found: LedgerDocument): boolean {
  const name = nameOfDocument(ids, found);
  if (ledger.documents.has(name)) return false;
  if (found.kind !== 'reversal' && !isMeasure(found)) return nameOfDocument(ids, wanted) === name;
  const { wallUs, signatures, storedVersion } = found;
  const redated = { storedVersion, ...wanted, wallUs, signatures };
  return ledger.wallUs < wallUs + PENDING_US && isDeepStrictEqual(redated, { storedVersion, ...found });
}

async function readBoard({ caller, ids, log }: Session): Promise<WaitingDraft[]> {
  if (!caller.card.isGuarded) return [];
  const answer = await readFrom(caller.url, '/v1/cluster', caller.identity).catch(ignoreFailedCall);
  if (answer?.['draftStates'] === undefined) return [];
  const board = liveBoard(ids, () => log.authority).review(
    fromJson(boardShape, answer['board'], ids, 'the node'),
  );
  return fromJson(draftStatesShape, answer['draftStates'], ids, 'the node')
    .filter(({ fault: error }) => error === '')
    .flatMap(({ hash }) => board.drafts.get(hash) ?? [])
    .filter(({ terms }) => terms.entry !== null)
    .map((draft) => ({ terms: draft.terms, document: signedDocumentOf(draft).entry! }));
}

function listDraftFiles(): string[] {
  return readdirSync('.').filter((file) => DRAFT_FILE.test(file));
}

/** Returns null for anything but a draft, because the user has not named the file as an input. */
function readDraftFile({ ids }: Session, file: string): WaitingDraft | null {
  try {
    if (!statSync(file).isFile()) return null;
    const document = readLedgerDocument(fieldsOf(readJsonInput(file), file)['document'], ids, file);
    return { document, terms: null };
  } catch (error) {
    if (error instanceof UsageError || error instanceof JsonError || isSystemError(error)) return null;
    throw error;
  }
}
