/** `watershed cluster sign`: shows what waits for the operators' signatures, and signs the chosen items. */
import { createInterface } from 'node:readline/promises';
import { PEER, TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { LiveIds, type Identity } from '../../live/base/identity.ts';
import type { AdmissionChoices, AgendaItem } from '../../core/board/agenda.ts';
import { batchHash, endorse } from '../../core/board/batches.ts';
import { ClusterError, fingerprintOf } from '../../core/board/shapes.ts';
import { checkOutput, readJsonInput, writeOutput } from '../terminal/files.ts';
import { counted, escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { boardAccessOf, BoardView, submitBatches, type AccessOptions, type Call } from './board-access.ts';
import { dateOf, printItem } from './item-text.ts';
import { readKey } from './operator-keys.ts';
import { signerOf } from '../../live/cluster/live-board.ts';
import { explain } from '../../core/wording/reason.ts';

export interface SignOptions extends AccessOptions {
  readonly approve?: readonly string[];
  readonly trust?: string;
  readonly runBy?: string;
  readonly export?: string;
  readonly force?: boolean;
}

export function admissionChoicesOf({ trust, runBy = '' }: SignOptions, usual: number): AdmissionChoices {
  if (Buffer.byteLength(runBy) > 128) throw new UsageError('--run-by: the name is longer than 128 bytes');
  return { trust: trust === undefined ? usual : TRUST_LEVELS.findIndex((one) => one === trust), runBy };
}

export async function sign(file: string | undefined, options: SignOptions): Promise<number> {
  const ids = new LiveIds([]);
  if (options.export !== undefined) checkOutput(options.export, options.force);
  const isOffline = file !== undefined && options.gateway === undefined && options.folder === undefined;
  const call = isOffline ? null : boardAccessOf(options);
  let view = file === undefined ? null : new BoardView(readJsonInput(file), ids, file);
  if (call !== null)
    view = view === null ? new BoardView(await call(''), ids, 'the node') : await deliver(call, view);
  const { board, agenda } = view!;
  const { cluster, threshold, operators } = board.authority;
  printLine(
    `Cluster ${escapeControls(cluster)} (${fingerprintOf(board.genesis)}): ${threshold} of ${counted(operators.length, 'operator')} must sign.`,
  );
  const items = agenda.list(admissionChoicesOf(options, PEER), options.approve?.includes('renewal'));
  const chosen =
    options.approve === undefined ? await ask(view!, items, options) : select(view!, items, options);
  if (chosen.length > 0) {
    if (options.approve !== undefined) for (const item of chosen) printItem(view!, item);
    view = await signItems(view!, chosen, operatorKey(view!, options), call);
  }
  const target = options.export ?? (isOffline && chosen.length > 0 ? file : undefined);
  if (target === undefined) return 0;
  writeOutput(target, Buffer.from(`${JSON.stringify(view!.toJson(), null, 1)}\n`), true);
  printLine(`Wrote ${target}. Operators sign it with: watershed cluster sign ${target} --key FOLDER`);
  printLine(`It takes effect when it is delivered: watershed cluster sign ${target} --folder NODE_FOLDER`);
  return 0;
}

export function operatorKey({ board }: Pick<BoardView, 'board'>, options: AccessOptions): Identity {
  const key = readKey(options.key);
  const { operators, cluster } = board.authority;
  if (operators.includes(board.ids.peerOf(key.id))) return key;
  throw new ClusterError(`the key in ${options.key} does not belong to a current operator of ${cluster}`);
}

/** Sends the signatures in a file to a node. */
async function deliver(call: Call, { board }: BoardView): Promise<BoardView> {
  const before = new BoardView(await call(''), board.ids, 'the node');
  if (before.board.genesis !== board.genesis)
    throw new ClusterError(`the file belongs to another cluster, which is named ${board.authority.cluster}`);
  const fresh = [...board.batches].filter(([hash]) => before.board.batches.get(hash)?.isComplete !== true);
  const { view, faults } = await submitBatches(
    call,
    fresh.map(([, batch]) => batch),
    board.ids,
  );
  for (const fault of faults) printError(`warning: a batch in the file was skipped, because ${fault}`);
  printLine(`Delivered the signatures of ${counted(fresh.length - faults.length, 'batch', 'batches')}.`);
  return view;
}

/** Signs items, and reports for each how many signatures it still needs. Without `call`, only the view changes. */
export async function signItems(
  view: BoardView,
  items: readonly AgendaItem[],
  key: Identity,
  call: Call | null,
): Promise<BoardView> {
  const { ids } = view.board;
  const batches = items.map(({ terms }) => endorse(terms, signerOf(key, ids)));
  const { view: after, faults } =
    call === null
      ? { view, faults: batches.flatMap((batch) => view.board.mergeBatch(batch) ?? []).map(explain) }
      : await submitBatches(call, batches, ids);
  if (faults.length > 0) throw new ClusterError(`a signature was refused, because ${faults[0]}`);
  for (const { code, terms } of items) {
    const signed = after.board.batches.get(batchHash(terms, ids))?.endorsements.length ?? 0;
    const missing = after.board.authority.threshold - signed;
    const more = `${counted(missing, 'more operator')} must run: watershed cluster sign`;
    printLine(`Signed ${code}. ${missing > 0 ? more : 'It needs no more signatures from this cluster.'}`);
  }
  return after;
}

function select(
  { board, agenda }: BoardView,
  items: readonly AgendaItem[],
  options: SignOptions,
): AgendaItem[] {
  const plain = (code: string): string => code.toLowerCase().replace(/[\s\p{Pd}]/gu, '');
  return [...new Set(options.approve!.map(plain))].map((code) => {
    const item = items.find((one) => plain(one.code) === code);
    if (item === undefined)
      throw new ClusterError(
        `no pending item has the code ${options.approve!.find((one) => plain(one) === code)}; run the command without --approve to list the items`,
      );
    const [first] = item.terms.admissions;
    if (item.kind !== 'admission' || first === undefined) return item;
    // An operator who chooses a different trust level from the first signer starts a separate batch.
    const wanted = admissionChoicesOf({ runBy: first.runBy, ...options }, first.trust);
    if (wanted.trust === first.trust && wanted.runBy === first.runBy) return item;
    const same = items.find(
      ({
        kind,
        terms: {
          admissions: [one],
        },
      }) =>
        kind === 'admission' &&
        one!.subject === first.subject &&
        one!.trust === wanted.trust &&
        one!.runBy === wanted.runBy,
    );
    const card = board.cards.get(first.subject);
    if (card === undefined) throw new ClusterError(`${first.name} has not applied, so it cannot be admitted`);
    return same ?? agenda.itemOf(agenda.draftAdmission(card, wanted), []);
  });
}

/** Lists the items. On a terminal it asks about each one that the operator has not signed. */
async function ask(
  view: BoardView,
  items: readonly AgendaItem[],
  options: SignOptions,
): Promise<AgendaItem[]> {
  const { board } = view;
  if (items.length === 0) {
    const { firstExpiryUs } = view.agenda;
    const next = firstExpiryUs === null ? '' : `\nThe first document expires on ${dateOf(firstExpiryUs)}.`;
    printLine(`Nothing needs to be signed.${next}`);
    return [];
  }
  const isAsking =
    process.stdin.isTTY && process.stdout.isTTY && options.key !== undefined && options.export === undefined;
  const self = isAsking ? board.ids.peerOf(operatorKey(view, options).id) : null;
  const chosen: AgendaItem[] = [];
  for (const item of items) {
    printLine();
    printItem(view, item);
    if (self !== null && !item.signers.includes(self) && (await confirm(item))) chosen.push(item);
  }
  printLine();
  if (!isAsking) {
    printLine('Compare each fingerprint with the one that the other side sees.');
    printLine(`To sign, repeat this command with:\n  --key FOLDER --approve ${items[0]!.code}`);
  }
  return chosen;
}

async function confirm({ kind }: AgendaItem): Promise<boolean> {
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const question = kind === 'admission' ? 'Does the applicant see this fingerprint? Sign' : 'Sign';
  try {
    return /^y(es)?$/i.test((await terminal.question(`${question}? [y/N] `)).trim());
  } catch {
    throw new UsageError('interrupted; nothing was signed');
  } finally {
    terminal.close();
  }
}
