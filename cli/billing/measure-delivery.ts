/** Delivers a measure to every node that enforces it, because gossip does not tell the operator when it has arrived. */
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import type { Action, Measure } from '../../core/economy/ledger/measures.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { Caller, CallFailed, readFrom } from '../../live/client/caller.ts';
import { listMembers, type Member } from '../../live/client/members.ts';
import { Treasurer } from '../../live/client/treasurer.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError, EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { checkLength } from './bank-reference.ts';
import type { Session } from './ledger-entry.ts';
import { reversalOf } from '../../core/economy/ledger/records.ts';

export const ENFORCERS = ['gateway', 'pod-host'];

export interface SurveyedNode extends Member {
  readonly isAnswering: boolean;
}

/** For `catch`: turns a node's refusal or timeout into null. */
export function ignoreFailedCall(error: unknown): null {
  if (error instanceof CallFailed) return null;
  throw error;
}

export async function surveyNodes(
  { gatewayUrls, caller }: Session,
  roles: readonly string[],
): Promise<SurveyedNode[]> {
  const members = await listMembers(gatewayUrls, caller.identity);
  const survey = async (member: Member): Promise<SurveyedNode> => {
    const answer = await readFrom(member.url, '/v1/members', caller.identity, member.id).catch(
      ignoreFailedCall,
    );
    return { ...member, isAnswering: answer?.['members'] !== undefined };
  };
  return Promise.all(members.filter(({ types }) => roles.some((role) => types.includes(role))).map(survey));
}

export function listNames(nodes: readonly Member[]): string {
  return escapeControls(nodes.map(({ name }) => name).join(', '));
}

export function checkReason(reason: string | undefined): void {
  if (reason?.trim() === '') throw new UsageError('--reason is empty; say why in a few words');
  checkLength('--reason', reason ?? '');
}

export function draftMeasure(
  { treasurer, log }: Session,
  account: Peer,
  action: Action,
  reason = '',
): LedgerDocument {
  return treasurer.draft({ ...action, subscriber: account, wallUs: log.wallUs, reason });
}

/** Returns the reversal of each measure. Existing ones are reused, so that a repeated command only confirms them. */
export function draftLiftings(
  { ledger, treasurer, log, ids }: Session,
  measures: readonly Measure[],
  reason = '',
): LedgerDocument[] {
  return measures.map((measure) => {
    const known = ledger.records!.reversed?.get(measure.name)?.reversal;
    return treasurer.draft(known ?? reversalOf(ids, measure, log.wallUs, reason));
  });
}

/** Signs and enters documents that need one signature, prints `result`, and confirms them. Returns the exit code. */
export async function enterEverywhere(
  session: Session,
  roles: readonly string[],
  drafts: readonly LedgerDocument[],
  result: string,
): Promise<number> {
  const documents = drafts.map((one) => session.treasurer.sign(one));
  for (const document of documents) await session.treasurer.bring(document);
  printLine(result);
  return confirmEverywhere(session, roles, documents);
}

/** Stores documents on all nodes with these roles, and names those that may not enforce them. Returns the exit code. */
export async function confirmEverywhere(
  session: Session,
  roles: readonly string[],
  documents: readonly LedgerDocument[],
): Promise<number> {
  const { caller, ids, log, ledger } = session;
  const nodes = await surveyNodes(session, roles);
  const deliver = async ({ url, isAnswering }: SurveyedNode): Promise<boolean> => {
    if (!isAnswering) return false;
    const treasurer = new Treasurer(await Caller.open(url, caller.identity, ids), log, ledger.genesis);
    for (const document of documents) await treasurer.bring(document);
    return true;
  };
  const stored = await Promise.all(nodes.map((node) => deliver(node).catch(ignoreFailedCall)));
  const missing = nodes.filter((_, i) => stored[i] !== true);
  if (missing.length > 0)
    printError(
      `Not confirmed by ${listNames(missing)}. A node enforces this once it has reconnected to the cluster.`,
    );
  return missing.length > 0 ? EXIT_TEMPORARY_FAILURE : 0;
}
