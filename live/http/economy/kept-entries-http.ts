/** `GET /v1/cluster/kept`: tells an operator's key folder how it differs from this node (R6.1-14). */
import type { Express, Request } from 'express';
import { rulingsOf } from '../../../core/board/renewal.ts';
import { ledgerDocumentShape, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { isKeptByOperators, personalNameIn } from '../../../core/economy/ledger/kept-entries.ts';
import { nameOfDocument as nameOfEntry } from '../../../core/economy/ledger/names.ts';
import { CLUSTER } from '../../../core/governance/documents/documents.ts';
import { nameOfDocument } from '../../../core/governance/log/archive.ts';
import { settlementDocumentsIn } from '../../../core/governance/log/decisions.ts';
import { READY } from '../../../core/node/node-state.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import { JsonError, toJson } from '../../base/json-shape.ts';
import {
  GROUP_COUNT,
  groupOf,
  groupSumsOf,
  SUM_DIGITS,
  sumOf,
  type KeptDifference,
  type NamedEntry,
} from '../../base/name-sums.ts';
import { isKeptBatch, nameOfTrustDocument, trustDocumentShape } from '../../../core/board/trust-documents.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { sendError } from '../base/http-replies.ts';
import { shownDocumentsOf } from './cleared-names.ts';

export function routeKeptEntries(app: Express, getLive: () => LiveNode): void {
  app.get('/v1/cluster/kept', (request, response) => {
    const live = getLive();
    // A node that is still loading would pass for one that has had no rollback.
    if (live.driver.node.phase !== READY)
      return sendError(response, 503, 'NOT_READY', 'the node is starting');
    try {
      response.json(describeDifference(live, request.query));
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      sendError(response, 400, 'BAD_REQUEST', error.message);
    }
  });
}

function describeDifference(live: LiveNode, query: Request['query']): KeptDifference {
  const { ids, driver } = live;
  const theirs = readSums(query['sums']);
  const operator = ids.find(String(query['operator']));
  if (operator === null) throw new JsonError('operator: the id of an operator is expected');
  const stored = driver.node.features.ledger?.documents;
  const kept = new Map<string, LedgerDocument>();
  const cleared: string[] = [];
  for (const [name, shown] of shownDocumentsOf(driver.node)) {
    if (personalNameIn(shown) !== personalNameIn(stored!.get(name)!)) cleared.push(name);
    else if (isKeptByOperators(shown)) kept.set(name, shown);
  }
  const groups = groupSumsOf(kept.keys()).flatMap((sum, group) => (sum === theirs[group] ? [] : [group]));
  const differing = new Set(groups);
  const differs = (name: string): boolean => differing.has(groupOf(name));
  const nameEntry = (name: string, document: LedgerDocument): NamedEntry => ({
    name,
    entry: toJson(ledgerDocumentShape, document, (peer) => ids.idOf(peer)),
  });
  const entries = [...kept].filter(([name]) => differs(name)).map(([name, one]) => nameEntry(name, one));
  const status = rollbackStatusOf(driver.node);
  const isAwaited = status?.missing.includes(operator) ?? false;
  const drafts = isAwaited
    ? [...(live.board?.drafts.values() ?? [])].flatMap(({ terms }) => terms.entry ?? [])
    : [];
  return {
    rollback: status && { wallUs: status.wallUs, state: status.state },
    isAwaited,
    logSum: sumOf(listLog(live)),
    trust: listTrust(live, query['trust']),
    groups,
    entries,
    drafts: drafts.map((one) => nameEntry(nameOfEntry(ids, one), one)),
    cleared: cleared.filter(differs),
  };
}

function listTrust({ driver, board, ids }: LiveNode, theirSum: unknown): NamedEntry[] | null {
  const documents = [
    ...[...rulingsOf(driver.node).values()].flat().map((ruling) => ({ ruling, batch: null })),
    ...(board?.complete ?? []).filter(isKeptBatch).map((batch) => ({ ruling: null, batch })),
  ];
  const names = documents.map((one) => nameOfTrustDocument(ids, one));
  if (sumOf(names) === theirSum) return null;
  return documents.map((one, i) => ({
    name: names[i],
    entry: toJson(trustDocumentShape, one, (peer) => ids.idOf(peer)),
  }));
}

function readSums(text: unknown): string[] {
  if (typeof text !== 'string' || text.length !== GROUP_COUNT * SUM_DIGITS)
    throw new JsonError(`sums: ${GROUP_COUNT} checksums of ${SUM_DIGITS} digits are expected`);
  return Array.from({ length: GROUP_COUNT }, (_, i) => text.slice(i * SUM_DIGITS, (i + 1) * SUM_DIGITS));
}

/** Returns the hashes of the charter, the chosen decisions and the settlements. */
function listLog({ driver, ids }: LiveNode): string[] {
  const archive = driver.node.features.governance?.scopes.get(CLUSTER)?.archive;
  if (archive === undefined) return [];
  return [...archive.chain.names, ...settlementDocumentsIn(archive).map((one) => nameOfDocument(ids, one))];
}
