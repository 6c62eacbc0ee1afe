/** Writes and verifies the decision log in a report, and compares the logs of two reports. */
import type { GovernanceDocument } from '../governance/documents/documents.ts';
import { documentOf, documentsIn, openDocumentsOf, type Archive } from '../governance/log/archive.ts';
import { mayContest } from '../governance/log/continuation.ts';
import { hasDiscarded, laterEntriesOf } from '../governance/log/decisions.ts';
import {
  addResolution,
  documentJson,
  readDocument,
  readOnlyContext,
  verifyLog,
  type VerifiedLog,
} from '../governance/log/exported-log.ts';
import { fieldsOf, fromJson, JsonError } from '../kernel/json-shape.ts';
import type { Pure } from '../kernel/peers.ts';
import { genesisShape, type Genesis } from '../schema/admission-documents.ts';
import { genesisHash } from '../trust/genesis.ts';
import { jsonOf, type Report } from './shapes.ts';

export interface Reader {
  readonly ids: Pure;
  readonly wallUs: number;
}

export function writeLog(ids: Pure, founding: Genesis, archive: Archive): string {
  const decided = documentsIn(archive, 0, 1 + archive.decisions.length);
  // Resolutions have their own field, because an invalid one is skipped, while an invalid document voids the whole log.
  const resolutions = openDocumentsOf(archive, 'resolution').map((resolution) => documentOf({ resolution }));
  const discarded = laterEntriesOf(archive).map((decision) => documentOf({ decision }));
  return JSON.stringify({
    format: 1,
    genesis: jsonOf(genesisShape, founding, ids),
    names: {},
    documents: decided.map((one) => documentJson(one, ids)),
    ...(resolutions.length > 0 && { resolutions: resolutions.map((one) => documentJson(one, ids)) }),
    ...(discarded.length > 0 && { discarded: discarded.map((one) => documentJson(one, ids)) }),
  });
}

/** Returns null if the log is invalid or belongs to another cluster. */
export function readLog(
  { decisions, record }: Pick<Report, 'decisions' | 'record'>,
  { ids, wallUs }: Reader,
): VerifiedLog | null {
  if (decisions === '') return { archive: null, faults: [], authority: record.genesis };
  try {
    const { format, genesis, ...lists } = fieldsOf(JSON.parse(decisions), 'decisions');
    const isSame =
      genesisHash(ids, fromJson(genesisShape, genesis, ids, 'genesis')) === genesisHash(ids, record.genesis);
    if (format !== 1 || !isSame) return null;
    const { documents, resolutions = [], discarded = [] } = lists;
    const later = readDocuments(discarded, ids).flatMap(({ decision }) => decision ?? []);
    const log = verifyLog(ids, record.genesis, readDocuments(documents, ids), wallUs, false, later);
    for (const resolution of readDocuments(resolutions, ids))
      if (log.archive !== null) addResolution(readOnlyContext(ids, log.archive, wallUs), resolution);
    return log.faults.length === 0 ? log : null;
  } catch (error) {
    if (error instanceof JsonError || error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns true if a log has every entry of another. */
export function containsLog(archive: Archive | null, other: Archive | null): boolean {
  return other === null || archive?.chain.names[other.chain.height] === other.chain.head;
}

function readDocuments(json: unknown, ids: Pure): GovernanceDocument[] {
  if (!Array.isArray(json)) throw new JsonError('decisions: expected a list of documents');
  return json.map((one) => readDocument(one, ids, 'decisions'));
}

/**
 * How a report's log relates to the stored one. After a settled fork, it is the `chosen` or the `discarded` branch.
 * It is `rewritten` if former operators have continued it from an old entry (R8.2-12).
 */
export type Branch = 'chosen' | 'discarded' | 'rewritten' | 'unranked';

export function rankBranch(archive: Archive | null, known: Archive | null, { ids, wallUs }: Reader): Branch {
  if (archive === null || known === null) return 'unranked';
  const rival = archive.decisions
    .slice(0, known.chain.height)
    .find(({ entry }) => archive.chain.names[entry.height] !== known.chain.names[entry.height]);
  if (rival === undefined) return 'unranked';
  const isChosen = hasDiscarded(readOnlyContext(ids, archive, wallUs), known);
  if (!isChosen && !mayContest(known.chain, rival.entry, wallUs)) return 'rewritten';
  const isDiscarded = hasDiscarded(readOnlyContext(ids, known, wallUs), archive);
  if (isChosen === isDiscarded) return 'unranked';
  return isChosen ? 'chosen' : 'discarded';
}
