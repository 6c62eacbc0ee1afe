/** Signs a ledger document, then submits it to the cluster or saves it for other operators to sign. */
import {
  announcedUntil,
  findChangedBasis,
  findMeasureError,
  findReversalError,
  findSpendingError,
} from '../../core/economy/ledger/validation.ts';
import {
  ledgerDocumentShape,
  type LedgerDocument,
  type LedgerEntry,
} from '../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { isReversible } from '../../core/economy/ledger/records.ts';
import { findTariffError } from '../../core/economy/ledger/tariffs.ts';
import { numberOfChange } from '../../core/governance/documents/changes.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { fieldsOf, toJson } from '../../live/base/json-shape.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { Caller, CallFailed, callSigned } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { Operator } from '../../live/client/operator.ts';
import { currencyOf, namesOf, readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { Treasurer } from '../../live/client/treasurer.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { entryKeeperOf } from '../connection/key-folder.ts';
import type { NamedAccounts } from './account-names.ts';
import { warnIfIncomplete } from './incomplete.ts';
import { describeDocument, entryId } from './ledger-format.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { UsageError } from '../terminal/usage.ts';
import { explain, type Reason } from '../../core/wording/reason.ts';
import { draftHash, endorseDraft } from '../../core/board/drafts.ts';
import { draftsShape, fingerprintOf, jsonOf, type DraftTerms } from '../../core/board/shapes.ts';
import { formatTime } from '../../live/client/times.ts';
import { signerOf } from '../../live/cluster/live-board.ts';
import { draftFileOf, findWaitingDraft } from './waiting-drafts.ts';
import { counted } from '../../formats/quantity-text.ts';

const CHECK_GATEWAY =
  'Try again in a minute. If this persists, run `watershed node status` on that gateway: if running members refuse it, entries made through it may never reach the cluster.';
const POST_MS = 15_000;
/** For `withLedger`: includes every charge so far, which balances need. */
export const ALL_CHARGES = Number.MAX_SAFE_INTEGER;

export interface Session extends NamedAccounts {
  readonly log: DecisionLog;
  readonly ids: LiveIds;
  readonly caller: Caller;
  readonly ledger: LedgerReport;
  readonly parameters: Parameters;
  readonly treasurer: Treasurer;
  /** The names of present and removed nodes, by id. */
  readonly nodeNames: Readonly<Record<string, string | undefined>>;
  /** The cluster's gateways, starting with the chosen node if it is one. */
  readonly gatewayUrls: readonly string[];
}

/** `act` may return an exit code. With `asOfUs`, the ledger has each account's charges up to that time. */
export async function withLedger(
  where: ClusterOptions,
  act: (session: Session) => Promise<number | void>,
  asOfUs?: number,
): Promise<number> {
  const at = new ClusterClient(where);
  const ids = new LiveIds([]);
  const { url, log, json } = await at.read(ids);
  const folder = keyFolder(where, log.genesis.cluster);
  const identity = readIdentity(folder);
  const gatewayUrls = at.nodesOf('gateway');
  const ledger = await readLedger(gatewayUrls, identity, ids, asOfUs);
  warnIfIncomplete(ledger, 'The ledger', CHECK_GATEWAY);
  const caller = await Caller.open(url, identity, ids);
  const treasurer = new Treasurer(caller, log, ledger.genesis, entryKeeperOf(folder, ledger.genesis, ids));
  try {
    // Read the getter first, so that "not an operator's key" is reported before any other error.
    void treasurer.operator;
    const names = namesOf(ledger, ids);
    const parameters = json['inForce'] as Parameters;
    const nodeNames = (json['names'] ?? {}) as Session['nodeNames'];
    return (
      (await act({ log, ids, names, nodeNames, caller, ledger, treasurer, gatewayUrls, parameters })) ?? 0
    );
  } finally {
    caller.close();
  }
}

export interface OutOptions {
  readonly out?: string;
  readonly force?: boolean;
}

interface SignOptions extends OutOptions {
  /** Runs after the checks, unless the command would change nothing. It throws to stop the command. */
  readonly confirm?: (document: LedgerDocument) => Promise<void>;
  /** Introduces the command that reverses the entry, if that undoes only part of the act. */
  readonly undoText?: string;
}

/**
 * Signs a document and submits it. If it needs more signatures, saves it to a file and, without `out`, on the board.
 * A waiting draft of the same act takes its place. Returns the signed document if this call submitted it.
 * `basis` is the hash of the latest tariff when the document was drafted.
 */
export async function signAndSubmit(
  session: Session,
  wanted: LedgerDocument,
  { out, force, confirm, undoText = 'To undo it' }: SignOptions = {},
  basis = session.ledger.tariffs.at(-1)?.name ?? '',
): Promise<LedgerDocument | null> {
  const { treasurer, caller, log, ledger } = session;
  const waiting = await findWaitingDraft(session, wanted, out);
  const drafted = waiting?.document ?? wanted;
  const name = nameOfDocument(caller.ids, drafted);
  if (isKnown(session, name, drafted)) return null;
  const conflict = drafted.kind === 'tariff' ? findChangedBasis(ledger.tariffs, basis) : null;
  if (conflict !== null) throw new CallFailed(`the tariff was not signed, because ${explain(conflict)}`);
  const document = treasurer.sign(drafted);
  const lacking = treasurer.lacking(document);
  checkReversal(session, document);
  checkMeasure(session, document);
  if (lacking === 0) {
    await confirm?.(document);
    await treasurer.bring(document).catch((error: unknown) => {
      throw error instanceof CallFailed && error.reason !== null
        ? new CallFailed(
            `${session.caller.card.name} rejected the document: ${inAmounts(session, error.reason)}`,
            error,
          )
        : error;
    });
    for (const line of describeDocument(session, document)) printLine(line);
    if (document.kind === 'tariff' && log.archive !== null) await proposeTariff(session, document);
    else if (!isReversible(document)) printLine(`Entered in ${escapeControls(ledger.cluster)}.`);
    else
      printLine(
        `Entered in ${escapeControls(ledger.cluster)}. ${undoText}: watershed ledger reverse ${entryId(name)}`,
      );
    return document;
  }
  checkDraft(session, document);
  const path = out ?? draftFileOf(session, document);
  checkOutput(path, force === true || waiting !== null);
  if (lacking === treasurer.lacking(drafted)) printLine('You have already signed this entry.');
  else await confirm?.(document);
  const json = toJson(ledgerDocumentShape, document, (peer) => caller.ids.idOf(peer));
  writeOutput(path, Buffer.from(`${JSON.stringify({ format: 1, document: json, basis }, null, 1)}\n`), true);
  printLine(`Not entered yet in ${escapeControls(ledger.cluster)}:`);
  for (const line of describeDocument(session, document)) printLine(`  ${line}`);
  const terms = waiting?.terms ?? { draftedWallUs: log.wallUs, basis, charter: null, entry: drafted };
  const code = out === undefined && caller.card.isGuarded ? await postDraft(session, terms) : null;
  const must = `${counted(lacking, 'more operator')} must sign it:`;
  const byFile = `watershed ledger sign ${path} --key KEY`;
  printLine(
    code === null
      ? `${must} ${byFile}`
      : `${must}\n  watershed cluster sign --approve ${code}\nor, with the file:\n  ${byFile}`,
  );
  if (drafted.kind !== 'tariff') return null;
  const untilWallUs = announcedUntil(drafted, ledger.tariffs.length === 0);
  printLine(`The signatures are due by ${formatTime(untilWallUs, log.wallUs)}.`);
  return null;
}

/** Puts an entry on the board, and returns its code for `cluster sign`. Returns null if the node does not store it. */
async function postDraft({ caller, ids }: Session, terms: DraftTerms): Promise<string | null> {
  const drafts = jsonOf(draftsShape, [endorseDraft(terms, signerOf(caller.identity, ids))], ids);
  const response = await callSigned(
    caller.url,
    caller.identity,
    '/v1/cluster',
    { batches: [], drafts },
    POST_MS,
  );
  const { draftStates, faults: errors, detail } = fieldsOf(await response.json().catch(() => ({})), 'answer');
  const error: unknown = Array.isArray(errors) ? errors[0] : detail;
  if (draftStates !== undefined && error === undefined) return fingerprintOf(draftHash(terms, ids));
  const reason = typeof error === 'string' ? escapeControls(error) : 'the node did not accept it';
  printError(`warning: \`cluster sign\` will not list this entry, because ${reason}`);
  return null;
}

/** Prints a notice and returns true if the ledger already has this document. Throws if the entry was reversed. */
function isKnown(session: Session, name: string, document: LedgerDocument): boolean {
  const { ledger, ids } = session;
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

/** When a command is repeated, prints the ledger entry that its first run made. */
export function printKnownEntry(session: Session, name: string): void {
  const { ledger } = session;
  printLine(
    `Already entered in ${escapeControls(ledger.cluster)} as ${entryId(name)}, so nothing has changed:`,
  );
  for (const line of describeDocument(session, ledger.documents.get(name)!)) printLine(`  ${line}`);
}

/** Operators must be able to read the entry whose reversal they sign. */
function checkReversal({ ledger, log }: Session, reversal: LedgerDocument): void {
  if (reversal.kind !== 'reversal') return;
  const entry = ledger.documents.get(reversal.entry);
  if (entry === undefined) throw new UsageError(`${ledger.cluster} has no entry ${entryId(reversal.entry)}`);
  if (
    entry.kind === 'tariff' &&
    log.archive !== null &&
    !ledger.tariffs.some(({ name }) => name === reversal.entry)
  )
    throw new CallFailed('this tariff has not been adopted; to stop it, vote no on its proposal');
  const error = findReversalError(reversal, ledger.records!, null, log.wallUs);
  if (error !== null) throw new CallFailed(`nodes would reject this entry: ${explain(error)}`);
}

function checkMeasure({ ids, ledger }: Session, document: LedgerDocument): void {
  const error = findMeasureError(ids, ledger.records!, document, ledger.wallUs);
  if (error !== null) throw new CallFailed(`nodes would reject this entry: ${explain(error)}`);
}

/** Validates a draft, so that other operators are not asked to sign a document that nodes will reject. */
function checkDraft(session: Session, document: LedgerDocument): void {
  let error = document.kind === 'spending' ? findSpendingError(document) : null;
  if (document.kind === 'tariff')
    error = findTariffError(document, session.ledger.tariffs, session.parameters);
  if (error !== null) throw new CallFailed(`nodes would reject this entry: ${inAmounts(session, error)}`);
}

/** Explains a reason with its amounts in currency units instead of millionths. */
function inAmounts(session: Session, reason: Reason): string {
  if (typeof reason === 'string') return reason;
  const { code, args } = reason;
  if (code === 'micros') return formatAmount(Number(args[0]), currencyOf(session.ledger));
  return explain({
    code,
    args: args.map((arg) => (typeof arg === 'number' ? arg : inAmounts(session, arg))),
  });
}

async function proposeTariff({ caller, log }: Session, document: LedgerEntry<'tariff'>): Promise<void> {
  const name = nameOfDocument(caller.ids, document);
  const change = { what: numberOfChange('tariff'), name, value: 1, subject: null, validator: null };
  const title = `Tariff from ${new Date(document.fromWallUs / 1_000).toISOString().slice(0, 10)} or later`;
  const proposed = await new Operator(caller, log).propose(title, [change]);
  printLine('If the vote is extended or counted late, the notice period may delay the start.');
  printLine(`Operators must now vote on it: watershed vote ${log.shortNameOf(proposed.name)} yes`);
}
