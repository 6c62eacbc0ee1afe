/** `watershed cluster sign`: shows what waits for the operators' signatures, and signs the chosen items. */
import { LiveIds, type Identity } from '../../live/base/identity.ts';
import type { AgendaItem } from '../../core/board/agenda.ts';
import { batchHash, endorse } from '../../core/board/batches.ts';
import { ClusterError, fingerprintOf } from '../../core/board/shapes.ts';
import { isInteractive, type YesOption } from '../terminal/confirm.ts';
import { checkOutput, readJsonInput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printError, printLine, printNote } from '../terminal/lines.ts';
import {
  boardAccessOf,
  BoardView,
  submitSigned,
  type AccessOptions,
  type Call,
  type DraftItem,
} from './board-access.ts';
import { confirmEndings } from './peer-ending.ts';
import { readKey } from './operator-keys.ts';
import { signerOf } from '../../live/cluster/live-board.ts';
import { explain } from '../../core/wording/reason.ts';
import { ask, confirmSelection, readApprovals, select, type Choices } from './selection.ts';
import { printJson, refuseJson, type JsonOption } from '../terminal/json.ts';
import { pendingToJson } from './board-json.ts';
import { UsageError } from '../terminal/usage.ts';
import { printSigned, signDraft } from './sign-draft.ts';
import { requireGateway, signLogItem } from './log-documents.ts';
import { completeFacts } from './draft-facts.ts';
import { printStepsAfterAdmission } from '../terminal/next-steps.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface SignOptions extends AccessOptions, Choices, JsonOption, YesOption {
  readonly export?: string;
  readonly force?: boolean;
}

export async function sign(file: string | undefined, options: SignOptions): Promise<number> {
  const ids = new LiveIds([]);
  const isApproving = readApprovals(options).size > 0;
  if (options.yes && !isApproving)
    throw new UsageError('--yes signs nothing by itself; name the items with --approve');
  if (options.export !== undefined) checkOutput(options.export, options.force);
  const isOffline = file !== undefined && options.gateway === undefined && options.folder === undefined;
  if (isApproving || options.export !== undefined || (file !== undefined && !isOffline))
    refuseJson(options, '--approve, --export or a file to deliver');
  const call = isOffline ? null : boardAccessOf(options);
  let view = file === undefined ? null : new BoardView(readJsonInput(file), ids, file);
  if (call !== null)
    view = view === null ? new BoardView(await call(''), ids, 'the node') : await deliver(call, view);
  await completeFacts(view!, options);
  const { board, agenda } = view!;
  const { cluster, threshold, operators } = board.authority;
  if (!options.json)
    printLine(
      `Cluster ${escapeControls(cluster)} (${fingerprintOf(board.genesis)}): ${threshold} of ${counted(operators.length, 'operator')} must sign.`,
    );
  const outdated = [
    ...agenda.conflicts.map(({ code, reason }) => ({ code, fault: explain(reason) })),
    ...view!.drafts,
  ];
  for (const { code, fault: error } of outdated)
    if (error !== '')
      printError(`warning: earlier signatures for ${code} no longer count, because ${escapeControls(error)}`);
  if (options.json) {
    printJson(pendingToJson(view!, options));
    return 0;
  }
  if (isOffline && [...view!.facts.values()].some(({ names }) => names.length > 0))
    printNote("members' names, balances and sizes date from the export, and no signature covers them.");
  const isAsking = isInteractive() && options.key !== undefined && options.export === undefined;
  const key = isApproving || isAsking ? operatorKey(view!, options) : null;
  const self = key && ids.peerOf(key.id);
  const { items, drafts, logItems } = await (isApproving
    ? select(view!, self!, options, call)
    : ask(view!, self, options, call));
  for (const item of logItems) requireGateway(item, options);
  if (isApproving) await confirmSelection(view!, { items, drafts }, options);
  if (items.length > 0) view = await signItems(view!, items, key!, call);
  for (const draft of inSigningOrder(drafts)) view = await signDraft(view!, draft, key!, call, options);
  // Without --approve, the operator has answered for each item already.
  for (const item of logItems)
    await signLogItem(item, { ...options, yes: options.yes === true || !isApproving });
  const target = options.export ?? (isOffline && items.length + drafts.length > 0 ? file : undefined);
  const ended = items.flatMap(({ kind, terms }) => (kind === 'ending' ? terms.revocations : []));
  const code = call === null || key === null ? 0 : await confirmEndings(view!, ended, key, options);
  if (target === undefined) return code;
  writeOutput(target, Buffer.from(`${JSON.stringify(view!.toJson(), null, 1)}\n`), true);
  printLine(`Wrote ${target}. Operators sign it with: watershed cluster sign ${target} --key FOLDER`);
  printLine(`It takes effect when it is delivered: watershed cluster sign ${target} --folder NODE_FOLDER`);
  return code;
}

export function operatorKey({ board }: Pick<BoardView, 'board'>, options: AccessOptions): Identity {
  const key = readKey(options.key);
  const { operators, cluster } = board.authority;
  if (operators.includes(board.ids.peerOf(key.id))) return key;
  throw new ClusterError(`the key in ${options.key} does not belong to a current operator of ${cluster}`);
}

/** Sends the signatures in a file to a node. */
async function deliver(call: Call, { board, drafts }: BoardView): Promise<BoardView> {
  const before = new BoardView(await call(''), board.ids, 'the node');
  if (before.board.genesis !== board.genesis)
    throw new ClusterError(`the file belongs to another cluster, which is named ${board.authority.cluster}`);
  const fresh = [...board.batches].flatMap(([hash, batch]) =>
    before.board.batches.get(hash)?.isComplete === true ? [] : [batch],
  );
  const conflicts = fresh.map(({ terms }) => before.agenda.findConflict(terms));
  const waiting = inSigningOrder(drafts).flatMap(({ hash, fault: error }) =>
    error === '' ? [board.drafts.get(hash)!] : [],
  );
  const { view, faults: errors } = await submitSigned(
    call,
    fresh.filter((_, i) => conflicts[i] === null),
    waiting,
    board.ids,
  );
  errors.push(...conflicts.flatMap((one) => one ?? []).map(explain));
  for (const error of errors) printError(`warning: a batch in the file was skipped, because ${error}`);
  printLine(
    `Delivered the signatures of ${counted(fresh.length + waiting.length - errors.length, 'batch', 'batches')}.`,
  );
  return view;
}

/** A refund follows the rebates that it may include, and a charter is checked against all ledger entries. */
function inSigningOrder(drafts: readonly DraftItem[]): DraftItem[] {
  const rankOf = ({ terms: { entry } }: DraftItem): number =>
    entry === null ? 2 : Number(entry.kind === 'refund');
  return drafts.toSorted((left, right) => rankOf(left) - rankOf(right));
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
  const { view: after, faults: errors } =
    call === null
      ? { view, faults: batches.flatMap((batch) => view.board.mergeBatch(batch) ?? []).map(explain) }
      : await submitSigned(call, batches, [], ids);
  if (errors.length > 0) throw new ClusterError(`a signature was refused, because ${errors[0]}`);
  let hasAdmitted = false;
  for (const { code, kind, terms } of items) {
    const signed = after.board.batches.get(batchHash(terms, ids))?.endorsements.length ?? 0;
    const missing = after.board.authority.threshold - signed;
    printSigned(code, missing);
    hasAdmitted ||= kind === 'admission' && missing <= 0;
  }
  if (hasAdmitted && call !== null) printStepsAfterAdmission(after.board, (node) => after.levelOf(node));
  return after;
}
