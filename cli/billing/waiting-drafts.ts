/** Finds and stores the drafts of ledger entries, on the board and in files. */
import { readdirSync, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { documentHashOf, draftHash, joinDrafts } from '../../core/board/drafts.ts';
import {
  boardShape,
  draftsShape,
  draftStatesShape,
  jsonOf,
  PENDING_US,
  type Draft,
  type DraftTerms,
} from '../../core/board/shapes.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { isMeasure } from '../../core/economy/ledger/measures.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { fieldsOf, fromJson, JsonError } from '../../live/base/json-shape.ts';
import { callSigned, readFrom } from '../../live/client/caller.ts';
import { readDraftFile } from '../../live/client/draft-file.ts';
import { liveBoard } from '../../live/cluster/live-board.ts';
import { readJsonInput } from '../terminal/files.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import { isSystemError, UsageError } from '../terminal/usage.ts';
import type { Session } from './ledger-entry.ts';
import { entryId } from './ledger-format.ts';
import { ignoreFailedCall } from './measure-delivery.ts';
import type { RollbackCard } from '../../live/base/resubmission-json.ts';

const DRAFT_FILE = /^[a-z]+-[0-9a-f]{8}\.json$/;
const POST_MS = 15_000;

export function draftFileOf({ ids }: Session, document: LedgerDocument): string {
  return `${document.kind}-${entryId(nameOfDocument(ids, document))}.json`;
}

/** Returns the date and the basis of a draft that is made now. */
export function draftDefaultsOf({ log, ledger }: Session): Pick<DraftTerms, 'draftedWallUs' | 'basis'> {
  return { draftedWallUs: log.wallUs, basis: ledger.tariffs.at(-1)?.name ?? '' };
}

/**
 * Returns the draft that an earlier run of a command has left. Searches only the file `out` if it is given, and
 * otherwise the board and the current folder.
 */
export async function findWaitingDraft(
  session: Session,
  wanted: LedgerDocument,
  out: string | undefined,
): Promise<Draft | null> {
  const { ids, log } = session;
  // A tariff's draft also depends on the prices that it replaces.
  if (wanted.kind === 'tariff' || log.authority.threshold === 1) return null;
  const drafts = [
    ...(out === undefined ? await readBoard(session) : []),
    ...(out === undefined ? listDraftFiles() : [out]).flatMap((file) => tryDraftFile(session, file) ?? []),
  ];
  const same = drafts.filter(({ terms }) => isSameAct(session, wanted, terms.entry!));
  const first = await findFresh(session, same);
  if (first === undefined) return null;
  const hash = documentHashOf(first.terms, ids);
  return joinDrafts(
    ids,
    log.authority,
    first,
    ...drafts.filter(({ terms }) => documentHashOf(terms, ids) === hash),
  );
}

/** Skips notices and erasure orders from before a restore, because the cluster may need fresh signatures for them (R6.1-14). */
async function findFresh({ caller }: Session, drafts: readonly Draft[]): Promise<Draft | undefined> {
  const dates = drafts.map(({ terms: { entry } }) =>
    entry?.kind === 'notice' || entry?.kind === 'order' ? entry.wallUs : Infinity,
  );
  if (dates.every((wallUs) => wallUs === Infinity)) return drafts[0];
  const rollback = (await caller.read('/v1/node'))['rollback'] as RollbackCard | null;
  return drafts.find((_, i) => rollback === null || dates[i] > rollback.wallUs);
}

/** Two drafts of a measure or a reversal differ in the time of their commands, and two of a refund also in their limits. */
function isSameAct({ ids, ledger }: Session, wanted: LedgerDocument, found: LedgerDocument): boolean {
  const name = nameOfDocument(ids, found);
  if (ledger.documents.has(name)) return false;
  if (found.kind !== 'reversal' && !isMeasure(found)) return nameOfDocument(ids, wanted) === name;
  const { wallUs, signatures, storedVersion } = found;
  const limit = found.kind === 'refund' ? { limit: found.limit } : {};
  const redated = { storedVersion, ...wanted, ...limit, wallUs, signatures };
  return ledger.wallUs < wallUs + PENDING_US && isDeepStrictEqual(redated, { storedVersion, ...found });
}

/** Returns the ledger entries that wait on the board and can still take effect. */
export async function readBoard(session: Session): Promise<Draft[]> {
  const { caller, log } = session;
  if (!caller.card.isGuarded || log.authority.threshold === 1) return [];
  const answer = await readFrom(caller.url, '/v1/cluster', caller.identity).catch(ignoreFailedCall);
  return answer?.['draftStates'] === undefined ? [] : draftsIn(session, answer);
}

function draftsIn({ ids, log }: Session, answer: Record<string, unknown>): Draft[] {
  const board = liveBoard(ids, () => log.authority).review(
    fromJson(boardShape, answer['board'], ids, 'the node'),
  );
  return fromJson(draftStatesShape, answer['draftStates'], ids, 'the node')
    .filter(({ fault: error }) => error === '')
    .flatMap(({ hash }) => board.drafts.get(hash) ?? [])
    .filter(({ terms }) => terms.entry !== null);
}

/** Puts a draft on the board. Returns it with all signatures there, or null if the node has entered it. */
export async function postDraft(session: Session, draft: Draft): Promise<Draft | null | 'refused'> {
  const { caller, ids } = session;
  const body = { batches: [], drafts: jsonOf(draftsShape, [draft], ids) };
  const response = await callSigned(caller.url, caller.identity, '/v1/cluster', body, POST_MS);
  const answer = fieldsOf(await response.json().catch(() => ({})), 'answer');
  const { draftStates, faults: errors, detail } = answer;
  const error: unknown = Array.isArray(errors) ? errors[0] : detail;
  if (draftStates === undefined || error !== undefined) {
    const reason = typeof error === 'string' ? escapeControls(error) : 'the node did not accept it';
    printError(`warning: \`cluster sign\` will not list this entry, because ${reason}`);
    return 'refused';
  }
  const hash = draftHash(draft.terms, ids);
  if (fromJson(draftStatesShape, draftStates, ids, 'the node').every((one) => one.hash !== hash)) return null;
  return draftsIn(session, answer).find(({ terms }) => draftHash(terms, ids) === hash) ?? draft;
}

function listDraftFiles(): string[] {
  return readdirSync('.').filter((file) => DRAFT_FILE.test(file));
}

/** Returns null for anything but the draft of an entry, because the user has not named the file as an input. */
function tryDraftFile(session: Session, file: string): Draft | null {
  try {
    if (!statSync(file).isFile()) return null;
    const { draft } = readDraftFile(readJsonInput(file), session.ids, file, draftDefaultsOf(session));
    return draft.terms.entry === null ? null : draft;
  } catch (error) {
    if (error instanceof UsageError || error instanceof JsonError || isSystemError(error)) return null;
    throw error;
  }
}
