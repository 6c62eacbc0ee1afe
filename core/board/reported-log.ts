/** Writes and verifies the decision log in a report, and compares the logs of two reports. */
import { documentOf, documentsIn, openDocumentsOf, type Archive } from '../governance/log/archive.ts';
import { mayContest } from '../governance/log/continuation.ts';
import { hasDiscarded } from '../governance/log/decisions.ts';
import {
  documentJson,
  readDocument,
  readOnlyContext,
  verifyLog,
  type VerifiedLog,
} from '../governance/log/exported-log.ts';
import { acceptDocument } from '../governance/log/intake.ts';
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
  return JSON.stringify({
    format: 1,
    genesis: jsonOf(genesisShape, founding, ids),
    names: {},
    documents: decided.map((one) => documentJson(one, ids)),
    ...(resolutions.length > 0 && { resolutions: resolutions.map((one) => documentJson(one, ids)) }),
  });
}

/** Returns null if the log is invalid or belongs to another cluster. */
export function readLog(
  { decisions, record }: Pick<Report, 'decisions' | 'record'>,
  { ids, wallUs }: Reader,
): VerifiedLog | null {
  if (decisions === '') return { archive: null, faults: [], authority: record.genesis };
  try {
    const { format, genesis, documents, resolutions = [] } = fieldsOf(JSON.parse(decisions), 'decisions');
    const isSame =
      genesisHash(ids, fromJson(genesisShape, genesis, ids, 'genesis')) === genesisHash(ids, record.genesis);
    if (format !== 1 || !isSame || !Array.isArray(documents) || !Array.isArray(resolutions)) return null;
    const read = documents.map((one) => readDocument(one, ids, 'documents'));
    const log = verifyLog(ids, record.genesis, read, wallUs);
    for (const json of resolutions) {
      const { resolution } = readDocument(json, ids, 'resolutions');
      // An invalid resolution is skipped: its signer may have been an operator only on a discarded branch.
      if (resolution !== null && log.archive !== null)
        acceptDocument(readOnlyContext(ids, log.archive, wallUs), documentOf({ resolution }));
    }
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
  if (!mayContest(known.chain, rival.entry, wallUs)) return 'rewritten';
  const isChosen = hasDiscarded(readOnlyContext(ids, archive, wallUs), known);
  const isDiscarded = hasDiscarded(readOnlyContext(ids, known, wallUs), archive);
  if (isChosen === isDiscarded) return 'unranked';
  return isChosen ? 'chosen' : 'discarded';
}
