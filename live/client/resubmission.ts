/**
 * The calls by which an operator resubmits what a cluster has lost (R6.1-14). Make them at one node, in this order:
 * `resubmitDecisions`, `resubmitTrust`, `checkResubmission`, `resubmitEntries` and, if the node awaits it, `stateResubmitted`.
 */
import { jsonOf } from '../../core/board/shapes.ts';
import { LEDGER_SUBMITTED } from '../../core/economy/ledger.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { MAX_PER_MESSAGE } from '../../core/economy/ledger/state.ts';
import type { GovernanceDocument } from '../../core/governance/documents/documents.ts';
import { documentJson } from '../../core/governance/log/exported-log.ts';
import {
  LEDGER_RESUBMIT,
  MAX_CHECKED,
  RESUBMISSION_NOTED,
  RESUBMITTED,
} from '../../core/rollback/messages.ts';
import { codeOf, type Reason } from '../../core/wording/reason.ts';
import { CallFailed, callSigned, outcomeOf, rejection, type Caller } from './caller.ts';
import type { ResubmissionCheck } from '../base/resubmission-json.ts';
import { trustDocumentShape, type TrustDocument } from '../../core/board/trust-documents.ts';

const ANSWER_MS = 30_000;
const BUSY_MS = 100;

/** Sends a charter, decisions and resolutions in order. Returns an error for each, or '' if the node now has it. */
export async function resubmitDecisions(
  caller: Caller,
  documents: readonly GovernanceDocument[],
): Promise<string[]> {
  const faults: string[] = [];
  for (const batch of batchesOf(documents, MAX_PER_MESSAGE)) {
    const body = { documents: batch.map((one) => documentJson(one, caller.ids)) };
    faults.push(...(await post<{ faults: string[] }>(caller, '/v1/decisions', body)).faults);
  }
  return faults;
}

/** Asks which of the entries with these hashes the node lacks. Rejects unless the caller is an operator in office. */
export async function checkResubmission(
  caller: Caller,
  entries: readonly string[],
): Promise<ResubmissionCheck> {
  const checks: ResubmissionCheck[] = [];
  for (const batch of entries.length === 0 ? [[]] : batchesOf(entries, MAX_CHECKED))
    checks.push(await post<ResubmissionCheck>(caller, '/v1/resubmission', { entries: batch }));
  return { ...checks[0], lacking: checks.flatMap(({ lacking }) => lacking) };
}

/** Returns an error for each entry, or '' if the node has applied it or holds it until the cluster opens. */
export async function resubmitEntries(caller: Caller, entries: readonly LedgerDocument[]): Promise<Reason[]> {
  const faults: Reason[] = [];
  for (const documents of batchesOf(entries, MAX_PER_MESSAGE))
    faults.push(...(await caller.ask(LEDGER_RESUBMIT, { documents }, LEDGER_SUBMITTED)).faults);
  return faults;
}

/** Returns the error, or '' if the node has applied the ruling or batch, or holds it until the cluster opens. */
export async function resubmitTrust(caller: Caller, document: TrustDocument): Promise<Reason> {
  const body = jsonOf(trustDocumentShape, document, caller.ids) as object;
  return (await post<{ fault: Reason }>(caller, '/v1/cluster/kept', body)).fault;
}

/** States that the caller has resubmitted everything since `check`. Rejects with CallFailed unless the node counts it. */
export async function stateResubmitted(caller: Caller, { rollback, boot }: ResubmissionCheck): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += BUSY_MS) {
    const { fault } = await caller.ask(RESUBMITTED, { wallUs: rollback!.wallUs, boot }, RESUBMISSION_NOTED);
    if (fault === '') return;
    if (codeOf(fault) !== 'disk-busy' || waitedMs >= ANSWER_MS) throw rejection(caller.card.name, fault);
    await new Promise((resolve) => setTimeout(resolve, BUSY_MS));
  }
}

function batchesOf<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) =>
    items.slice(i * size, (i + 1) * size),
  );
}

async function post<T>({ url, identity, card }: Caller, path: string, body: object): Promise<T> {
  const response = await callSigned(url, identity, path, body, ANSWER_MS);
  const answer = (await response.json()) as T & { code?: string; detail?: string };
  if (response.ok) return answer;
  const error = new CallFailed(`${card.name}: ${answer.detail}`, outcomeOf(answer.code, 'POST'));
  throw Object.assign(error, { code: answer.code ?? null });
}
