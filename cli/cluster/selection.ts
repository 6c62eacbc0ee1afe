/** Finds the items that `cluster sign` should sign, from --approve or by asking on the terminal. */
import type { AdmissionChoices, AgendaItem } from '../../core/board/agenda.ts';
import { countNeeded, signersOf } from '../../core/board/drafts.ts';
import { ClusterError, fingerprintOf, type Card } from '../../core/board/shapes.ts';
import { nodeNamesOf } from '../../core/board/supply.ts';
import { maySign } from '../../core/board/waiting.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { PEER, TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { confirm, type YesOption } from '../terminal/confirm.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { commandToSetLevel } from '../terminal/next-steps.ts';
import { UsageError } from '../terminal/usage.ts';
import type { BoardView, Call, DraftItem } from './board-access.ts';
import { chooseCharter, listCandidates } from './charter.ts';
import { printDeadlines, printDraft, printItem } from './item-text.ts';
import { listLogItems, printLogItem, type LogItem } from './log-documents.ts';
import { draftCouncil, type CouncilChoices } from './council.ts';
import { findBatchWarnings } from './batch-warnings.ts';
import { isMeasure } from '../../core/economy/ledger/measures.ts';

export interface Choices extends CouncilChoices {
  readonly approve?: readonly string[];
  readonly trust?: string | undefined;
  readonly runBy?: string;
}

export interface Selection {
  readonly items: AgendaItem[];
  readonly drafts: DraftItem[];
  readonly logItems: LogItem[];
}

const LEVELS: readonly string[] = ['experimental', 'peer', 'community', 'verified'];

export function admissionChoicesOf({ trust, runBy = '' }: Choices, usual: number): AdmissionChoices {
  if (Buffer.byteLength(runBy) > 128) throw new UsageError('--run-by: the name is longer than 128 bytes');
  return { trust: trust === undefined ? usual : TRUST_LEVELS.findIndex((one) => one === trust), runBy };
}

function plain(code: string): string {
  return code.toLowerCase().replace(/[\s\p{Pd}]/gu, '');
}

/** Parses the values of --approve: comma-separated codes, each with an optional trust level, e.g. `CODE=peer`. */
export function readApprovals(choices: Choices): Map<string, { typed: string; trust: string | undefined }> {
  const { approve = [], ballot, rule, validator } = choices;
  const approvals = new Map(
    approve
      .flatMap((list) => list.split(','))
      .map((word) => {
        const [typed = '', trust] = word.trim().split(/=(.*)/s);
        if (typed === '')
          throw new UsageError('--approve: a code is empty; check for an unset variable or a stray comma');
        if (trust !== undefined && !LEVELS.includes(trust))
          throw new UsageError(`--approve ${word}: the trust level must be one of ${LEVELS.join(', ')}`);
        return [plain(typed), { typed, trust }];
      }),
  );
  if (!approvals.has('charter') && [ballot, rule, validator].some((one) => one !== undefined))
    throw new UsageError('--ballot, --rule and --validator describe a charter; add --approve charter');
  const { scope, name, seat, reviewers, implementations } = choices;
  const isCouncil = approvals.has('charter') && scope === 'council';
  if (!isCouncil && [name, seat, reviewers, implementations].some((one) => one !== undefined))
    throw new UsageError(
      '--name, --seat, --reviewers and --implementations describe a council; add --approve charter --scope council',
    );
  return approvals;
}

/** Returns the items that --approve names, and prints them. */
export async function select(
  view: BoardView,
  self: Peer,
  choices: Choices,
  call: Call | null,
): Promise<Selection> {
  const { board, agenda } = view;
  const approvals = readApprovals(choices);
  const listed = agenda.list(admissionChoicesOf(choices, PEER), approvals.has('renewal'));
  const { items, drafts, logItems }: Selection = { items: [], drafts: [], logItems: [] };
  for (const [code, { typed, trust }] of approvals) {
    const isNamed = (one: { readonly code: string }): boolean => plain(one.code) === code;
    const item = listed.find(isNamed);
    const draft = view.drafts.find(isNamed);
    const member = [...board.grants.values()].find(({ subject }) =>
      isNamed({ code: fingerprintOf(board.ids.idOf(subject)) }),
    );
    const logItem = trust === undefined ? listLogItems(view.log).find(isNamed) : undefined;
    if (logItem !== undefined) logItems.push(logItem);
    else if (item?.kind === 'admission')
      items.push(withChoices(view, listed, item, { ...choices, trust: trust ?? choices.trust }));
    else if (member !== undefined) {
      printLine(describeAdmitted(view, member.subject, trust ?? choices.trust));
      // All operators can run one command, although the last of them is needed only for the charter.
      if (approvals.size === 1) throw new ClusterError('nothing was signed');
    } else if (item === undefined && draft === undefined && code !== 'charter')
      throw new ClusterError(
        `no pending item has the code ${typed}; run the command without --approve to list the items`,
      );
    else if (trust !== undefined)
      throw new UsageError(`--approve ${typed}: only an admission has a trust level`);
    else if (item !== undefined) items.push(item);
    else if (draft?.fault === '') drafts.push(draft);
    else if (draft !== undefined) throw new ClusterError(`${typed} is out of date, so nothing was signed`);
  }
  if (approvals.has('renewal'))
    items.push(...listed.filter((one) => agenda.isPeeringRenewal(one) && !items.includes(one)));
  if (approvals.has('charter') && choices.scope === 'council')
    drafts.push(await draftCouncil(view, self, choices, call));
  else if (approvals.has('charter'))
    drafts.push(await chooseCharter(view, candidatesOf(view, listed, items, self), choices, call));
  const foreign = drafts.find(({ terms }) => !signersOf(terms, board.authority).includes(self));
  if (foreign !== undefined)
    throw new ClusterError(
      `only the seat holders sign ${foreign.code}; the other operators vote on joining the council`,
    );
  const combined = agenda.combine(items, self);
  for (const item of combined) printItem(view, item);
  for (const draft of drafts) printDraft(view, draft);
  return { items: combined, drafts, logItems };
}

/** Explains why a node that was admitted earlier needs no signature, and how to give it the `wanted` level. */
function describeAdmitted(view: BoardView, node: Peer, wanted: string | undefined): string {
  const { board } = view;
  const name = nodeNamesOf(board).get(node)!;
  if (board.cards.get(node)?.hasLeft === true || isRemoved(board.authority, node))
    return `${escapeControls(name)} has left or was removed, and this command cannot admit it again.`;
  const level = TRUST_LEVELS[view.levelOf(node)];
  const state = `${escapeControls(name)} is already admitted, with the trust level ${level}.`;
  if (wanted === level) return state;
  return `${state} To change the level:\n  ${commandToSetLevel(name, wanted ?? 'LEVEL')}`;
}

function candidatesOf(
  view: BoardView,
  listed: readonly AgendaItem[],
  chosen: readonly AgendaItem[],
  self: Peer,
): Card[] {
  return listCandidates(view, [...listed.filter(({ signers }) => signers.includes(self)), ...chosen]);
}

/** An operator who chooses a different trust level from the first signer starts a separate batch. */
function withChoices(
  { board, agenda }: BoardView,
  listed: readonly AgendaItem[],
  item: AgendaItem,
  choices: Choices,
): AgendaItem {
  const first = item.terms.admissions[0]!;
  const wanted = admissionChoicesOf({ runBy: first.runBy, ...choices }, first.trust);
  const same = [item, ...listed].find(
    ({ kind, terms }) =>
      kind === 'admission' &&
      terms.admissions.every(
        ({ subject, trust, runBy }) =>
          subject === first.subject && trust === wanted.trust && runBy === wanted.runBy,
      ),
  );
  if (same !== undefined) return same;
  const card = board.cards.get(first.subject);
  if (card === undefined) throw new ClusterError(`${first.name} has not applied, so it cannot be admitted`);
  return agenda.itemOf(agenda.draftAdmission(card, wanted), []);
}

/** Lists the items. Given an operator, it asks about each one that needs that operator. */
export async function ask(
  view: BoardView,
  self: Peer | null,
  choices: Choices,
  call: Call | null,
): Promise<Selection> {
  const { board, agenda, log } = view;
  const listed = agenda.list(admissionChoicesOf(choices, PEER));
  const waiting = view.drafts.filter(({ fault: error }) => error === '');
  const { items, drafts, logItems }: Selection = { items: [], drafts: [], logItems: [] };
  const ofLog = listLogItems(log);
  const [first] = [...listed, ...waiting, ...ofLog];
  if (first === undefined) {
    printLine('Nothing needs to be signed.');
    printDeadlines(view);
    return { items, drafts, logItems };
  }
  if (listed.every(({ kind }) => kind !== 'renewal')) printDeadlines(view);
  for (const item of listed) {
    printLine();
    printItem(view, item);
    const question = item.kind === 'admission' ? 'Does the applicant see this fingerprint? Sign' : 'Sign';
    if (self !== null && !item.signers.includes(self) && (await askToSign(question))) items.push(item);
  }
  if (self !== null && items.some(({ kind }) => kind === 'admission')) {
    const candidates = candidatesOf(view, listed, items, self);
    const { length } = board.authority.operators;
    const hasCharter = log.archive !== null || waiting.some(({ terms }) => terms.charter?.council === null);
    // A charter that cannot be drafted must not cost the operator the admissions.
    if (!hasCharter && length > 1 && candidates.length === length)
      await chooseCharter(view, candidates, {}, call).then(
        (charter) => waiting.push(charter),
        ({ message }: Error) => printLine(`No charter is offered: ${message}`),
      );
  }
  for (const draft of waiting) {
    printLine();
    printDraft(view, draft);
    if (self === null || !signersOf(draft.terms, board.authority).includes(self)) continue;
    const isComplete =
      !draft.terms.charter?.council && draft.signers.length >= countNeeded(draft.terms, board.authority);
    if ((isComplete || !draft.signers.includes(self)) && (await askToSign('Sign'))) drafts.push(draft);
  }
  for (const item of ofLog) {
    printLine();
    printLogItem(log, item);
    const isAwaited = self !== null && maySign(item, self) && !item.signers.includes(self);
    if (isAwaited && (await askToSign('Sign'))) logItems.push(item);
  }
  printLine();
  if (self !== null) return { items: agenda.combine(items, self), drafts, logItems };
  printLine('Compare each fingerprint with the one that the other side sees.');
  printLine(`To sign, repeat this command with:\n  --key FOLDER --approve ${first.code}`);
  return { items, drafts, logItems };
}

/** Asks if an item that --approve names has a warning or is hard to undo. The operator may have seen only its code. */
export async function confirmSelection(
  { agenda }: BoardView,
  { items, drafts }: Pick<Selection, 'items' | 'drafts'>,
  { yes }: YesOption,
): Promise<void> {
  const isHarmful = items.some(({ terms }) => findBatchWarnings(agenda, terms).length > 0);
  const isHardToUndo =
    items.some(({ kind }) => kind === 'ending') ||
    drafts.some(({ terms }) => terms.entry !== null && isMeasure(terms.entry));
  if ((isHarmful || isHardToUndo) && !(await confirm({ question: isHarmful ? 'Sign anyway' : 'Sign', yes })))
    throw new ClusterError('nothing was signed');
}

/** Ctrl-D also discards the earlier answers. */
async function askToSign(question: string): Promise<boolean> {
  const isAgreed = await confirm({ question, needsYes: true });
  if (process.stdin.readableEnded) throw new UsageError('interrupted; nothing was signed');
  return isAgreed;
}
