/**
 * The decision log in an operator's key folder: the charter, the chosen decisions, and the settlements of forks.
 *
 * Safety: only a verified log is stored. It replaces the kept one only if it extends it, or if settlements have
 * discarded the kept branch. A node that is behind, or on another branch, therefore cannot make the folder forget.
 */
import type { Decision, GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import { documentsIn, nameOfDocument } from '../../../core/governance/log/archive.ts';
import { hasDiscarded, settlementDocumentsIn } from '../../../core/governance/log/decisions.ts';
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

export interface KeptLog {
  /** The charter, and the decisions by height. */
  readonly chosen: readonly GovernanceDocument[];
  /** The operators' choices in forks, and the entries of other branches that are needed to verify them. */
  readonly settlements: readonly GovernanceDocument[];
}

const EMPTY: KeptLog = { chosen: [], settlements: [] };

/** Returns the documents in an order in which a node accepts them. */
export function documentsOfLog({ chosen, settlements }: KeptLog): GovernanceDocument[] {
  const placeOf = ({ decision }: GovernanceDocument): number => decision?.entry.height ?? Number.MAX_VALUE;
  return [...chosen, ...settlements.toSorted((left, right) => placeOf(left) - placeOf(right))];
}

export function logFileOf(folder: string, genesis: string): string {
  return keptFileOf(folder, genesis, 'decisions.json');
}

/** Throws JsonError if the file is damaged. */
export function readKeptLog(folder: string, genesis: string, ids: LiveIds): KeptLog {
  const path = logFileOf(folder, genesis);
  const text = readKeptFile(path);
  if (text === null) return EMPTY;
  const { format, chosen, settlements } = fieldsOf(parseJson(Buffer.from(text), path), path);
  if (format !== FORMAT || !Array.isArray(chosen) || !Array.isArray(settlements))
    throw new JsonError(`${path}: expected a decision log of format ${FORMAT}`);
  const read = (json: unknown): GovernanceDocument => readDocument(json, ids, path);
  return { chosen: chosen.map(read), settlements: settlements.map(read) };
}

function readLogOf(folder: string, { ids, genesis }: DecisionLog): KeptLog {
  return readKeptLog(folder, genesisHash(ids, genesis), ids);
}

/** Returns the kept documents that a log lacks, except the decisions of a branch that its settlements have discarded. */
export function findMissing(folder: string, log: DecisionLog): KeptLog {
  return missingFrom(log, readLogOf(folder, log));
}

/** Returns the kept decisions that are not in force in a log, and that no settlement has discarded. */
export function findUnknownDecisions(folder: string, log: DecisionLog): Decision[] {
  return findMissing(folder, log).chosen.flatMap(({ decision }) => decision ?? []);
}

function missingFrom(log: DecisionLog, kept: KeptLog): KeptLog {
  const read = partsOf(log);
  const chosen = without(log.ids, kept.chosen, read.chosen);
  return {
    chosen: chosen.length > 0 && hasDiscardedBranch(log, kept) ? [] : chosen,
    settlements: without(log.ids, kept.settlements, documentsOfLog(read)),
  };
}

function hasDiscardedBranch({ ids, archive, genesis, wallUs }: DecisionLog, { chosen }: KeptLog): boolean {
  const own = verifyLog(ids, genesis, chosen, wallUs).archive;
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
    const merged = mergeLog(log, readLogOf(folder, log));
    if (merged === null) return;
    const toJson = (document: GovernanceDocument): object => documentJson(document, log.ids);
    const json = {
      format: FORMAT,
      chosen: merged.chosen.map(toJson),
      settlements: merged.settlements.map(toJson),
    };
    writeDurably(path, `${JSON.stringify(json)}\n`, FILE_MODE);
  });
}

/** Returns null if the log adds nothing, or has another charter. */
function mergeLog(log: DecisionLog, kept: KeptLog): KeptLog | null {
  const { ids } = log;
  const read = partsOf(log);
  const missing = missingFrom(log, kept);
  if (missing.chosen.some(({ charter }) => charter !== null)) return null;
  const chosen = missing.chosen.length === 0 ? read.chosen : kept.chosen;
  const settlements = without(ids, [...read.settlements, ...missing.settlements], chosen);
  const added = [...without(ids, chosen, kept.chosen), ...without(ids, settlements, kept.settlements)];
  return added.length === 0 ? null : { chosen, settlements };
}

function partsOf({ archive }: DecisionLog): KeptLog {
  if (archive === null) return EMPTY;
  return {
    chosen: documentsIn(archive, 0, 1 + archive.chain.height),
    settlements: settlementDocumentsIn(archive),
  };
}

function without(
  ids: LiveIds,
  documents: readonly GovernanceDocument[],
  others: readonly GovernanceDocument[],
): GovernanceDocument[] {
  const names = new Set(others.map((one) => nameOfDocument(ids, one)));
  return documents.filter((one) => !names.has(nameOfDocument(ids, one)));
}
