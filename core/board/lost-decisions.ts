/**
 * Returns decisions to a cluster that has lost them with its validators (R8.2-12). A partner that has seen a later change of
 * the operators refuses the cluster's reports, and sends its own copy of the log with the refusal. The cluster then catches
 * up, or sees a fork and settles it. Either way the partner accepts its reports again.
 *
 * Safety: the cluster's nodes verify each entry as if a member had sent it, so a partner can only reveal decisions that the
 * cluster has made. The log goes only to a bridge that the partner knows, or that a current operator has signed for.
 */
import type { GovernanceDocument } from '../governance/documents/documents.ts';
import { MAX_PER_MESSAGE } from '../governance/gossip.ts';
import { documentsIn, type Archive } from '../governance/log/archive.ts';
import { settlementDocumentsIn } from '../governance/log/decisions.ts';
import { clusterRecordHash } from '../peering/cluster-record.ts';
import { compareVersions } from '../schema/manifest.ts';
import { genesisHash, isRemoved } from '../trust/genesis.ts';
import { countSigners } from '../trust/signatures.ts';
import { codeOf } from '../wording/reason.ts';
import { readLog, type Reader } from './reported-log.ts';
import { mergeReport, RefusedReport, type Receiver } from './reports.ts';
import type { Partner, Report } from './shapes.ts';
import { contactsOf, knownLogOf } from './standing.ts';

/** Returns the log to send to the bridge of an accepted report that lacks decisions, e.g. ones that are not in force yet. */
export function findLongerLog({ standing }: Partner): string | undefined {
  return standing?.decisions || undefined;
}

/** Returns the log to send to the bridge of a refused report, or null if the refusal has another cause. */
export function findLostLog(receiver: Receiver, report: Report): string | null {
  const { ids, partners } = receiver;
  const { record, bridge } = report;
  const held = partners.get(genesisHash(ids, record.genesis));
  if (held === undefined || !lacksDecisions(receiver, report)) return null;
  const decisions = knownLogOf(held);
  if (contactsOf(held).some(({ peer }) => peer === bridge)) return decisions;
  // The known bridges may have been lost with the validators.
  const { authority } = readLog({ decisions, record }, receiver)!;
  const isSuccessor =
    record.bridges.some(({ peer }) => peer === bridge) &&
    !isRemoved(authority, bridge) &&
    compareVersions(record.version, held.report.record.version) >= 0 &&
    countSigners(ids, authority, clusterRecordHash(ids, record), record.signatures) > 0;
  return isSuccessor ? decisions : null;
}

/** Both refusals come after the check of the bridge's signature. */
function lacksDecisions(receiver: Receiver, report: Report): boolean {
  try {
    mergeReport(receiver, report);
    return false;
  } catch (error) {
    if (!(error instanceof RefusedReport)) throw error;
    return ['report-outdated', 'signers-out-of-office'].includes(codeOf(error.reason) ?? '');
  }
}

/** Returns the documents of a returned log for the bridge's own node, in batches. It omits the entries that the node applies. */
export function readLostLog(
  returned: Pick<Report, 'decisions' | 'record'>,
  own: Archive | null,
  reader: Reader,
): GovernanceDocument[][] {
  const archive = readLog(returned, reader)?.archive;
  if (!archive) return [];
  const { names } = archive.chain;
  const common = names.findLastIndex((name, height) => name === own?.chain.names[height]);
  const documents = [
    ...documentsIn(archive, common + 1, names.length - common - 1),
    ...settlementDocumentsIn(archive),
  ];
  return Array.from({ length: Math.ceil(documents.length / MAX_PER_MESSAGE) }, (_, i) =>
    documents.slice(i * MAX_PER_MESSAGE, (i + 1) * MAX_PER_MESSAGE),
  );
}
