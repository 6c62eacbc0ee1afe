/**
 * The decision log in an operator's key folder: the charter, the chosen decisions, and the settlements of forks.
 *
 * Safety: only a verified log is stored. It replaces the kept one only if it extends it, or if settlements have
 * discarded the kept branch. A node that is behind, or on another branch, therefore cannot make the folder forget.
 */
import type { Decision, GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import {
  documentOf,
  documentsIn,
  nameOfDocument,
  openDocumentsOf,
  type Archive,
} from '../../../core/governance/log/archive.ts';
import { hasDiscarded } from '../../../core/governance/log/decisions.ts';
import {
  documentJson,
  readDocument,
  readOnlyContext,
  verifyLog,
} from '../../../core/governance/log/exported-log.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { writeDurably } from '../../base/durable-file.ts';
import type { LiveIds } from '../../base/identity.ts';
import { fieldsOf, JsonError, parseJson } from '../../base/json-shape.ts';
import type { DecisionLog } from '../decision-log.ts';
import { changeKeptFile, FILE_MODE, keptFileOf, readKeptFile } from './kept-folder.ts';

const FORMAT = 1;

export function logFileOf(folder: string, genesis: string): string {
  return keptFileOf(folder, genesis, 'decisions.json');
}

/** Returns the kept documents, in an order in which a node accepts them. Throws JsonError if the file is damaged. */
export function readKeptLog(folder: string, genesis: string, ids: LiveIds): GovernanceDocument[] {
  const path = logFileOf(folder, genesis);
  const text = readKeptFile(path);
  if (text === null) return [];
  const { format, documents } = fieldsOf(parseJson(Buffer.from(text), path), path);
  if (format !== FORMAT || !Array.isArray(documents))
    throw new JsonError(`${path}: expected a decision log of format ${FORMAT}`);
  return documents.map((one, i) => readDocument(one, ids, `${path}: documents[${i}]`));
}

function readLogOf(folder: string, { ids, genesis }: DecisionLog): GovernanceDocument[] {
  return readKeptLog(folder, genesisHash(ids, genesis), ids);
}

/** Returns the kept documents that a log lacks, except the decisions of a branch that its settlements have discarded. */
export function findMissingDocuments(folder: string, log: DecisionLog): GovernanceDocument[] {
  return missingFrom(log, readLogOf(folder, log));
}

/** Returns the kept decisions that are not in force in a log, and that no settlement has discarded. */
export function findUnknownDecisions(folder: string, log: DecisionLog): Decision[] {
  return findMissingDocuments(folder, log).flatMap(({ decision }) => decision ?? []);
}

function missingFrom(log: DecisionLog, kept: readonly GovernanceDocument[]): GovernanceDocument[] {
  const known = namesOf(log.ids, chosenDocumentsOf(log.archive));
  const missing = kept.filter((one) => !known.has(nameOfDocument(log.ids, one)));
  const isDiscarded = !missing.every(isSettlement) && hasDiscardedBranch(log, kept);
  return isDiscarded ? missing.filter(isSettlement) : missing;
}

function hasDiscardedBranch(log: DecisionLog, kept: readonly GovernanceDocument[]): boolean {
  const { ids, archive, genesis, wallUs } = log;
  const own = verifyLog(ids, genesis, kept, wallUs).archive;
  if (archive === null || own === null || own.chain.id !== archive.chain.id) return false;
  const isOnOneBranch = own.chain.names.every(
    (name, height) => name === (archive.chain.names[height] ?? name),
  );
  return !isOnOneBranch && hasDiscarded(readOnlyContext(ids, archive, wallUs), own);
}

/** Adds a log to the folder. If the log lacks a kept decision, only its settlements are added. */
export function keepLog(folder: string, log: DecisionLog): void {
  if (mergeLog(log, readLogOf(folder, log)) === null) return;
  const path = logFileOf(folder, genesisHash(log.ids, log.genesis));
  changeKeptFile(path, () => {
    const documents = mergeLog(log, readLogOf(folder, log))?.map((one) => documentJson(one, log.ids));
    if (documents) writeDurably(path, `${JSON.stringify({ format: FORMAT, documents })}\n`, FILE_MODE);
  });
}

/** Returns null if the log adds nothing. */
function mergeLog(log: DecisionLog, kept: readonly GovernanceDocument[]): GovernanceDocument[] | null {
  const known = namesOf(log.ids, kept);
  const read = chosenDocumentsOf(log.archive);
  const added = read.filter((one) => !known.has(nameOfDocument(log.ids, one)));
  if (added.length === 0) return null;
  const missing = missingFrom(log, kept);
  if (missing.some(({ charter }) => charter !== null)) return null;
  if (missing.every(isSettlement)) return inLogOrder([...read, ...missing]);
  return added.some(isSettlement) ? inLogOrder([...kept, ...added.filter(isSettlement)]) : null;
}

function chosenDocumentsOf(archive: Archive | null): GovernanceDocument[] {
  if (archive === null) return [];
  const settlements = openDocumentsOf(archive, 'resolution').map((resolution) => documentOf({ resolution }));
  return [...documentsIn(archive, 0, 1 + archive.chain.height), ...settlements];
}

/** A settlement precedes the decision that it chooses, so that a node on the other branch changes over at once. */
function inLogOrder(documents: readonly GovernanceDocument[]): GovernanceDocument[] {
  const placeOf = ({ decision, resolution }: GovernanceDocument): number =>
    resolution === null ? (decision?.entry.height ?? 0) : resolution.height - 0.5;
  return documents.toSorted((left, right) => placeOf(left) - placeOf(right));
}

function isSettlement({ resolution }: GovernanceDocument): boolean {
  return resolution !== null;
}

function namesOf(ids: LiveIds, documents: readonly GovernanceDocument[]): Set<string> {
  return new Set(documents.map((one) => nameOfDocument(ids, one)));
}
