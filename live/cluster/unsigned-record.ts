/** Diagnoses a cluster record that too few of the current operators have signed, which new partners refuse. */
import { ReportWriter } from '../../core/board/report-writer.ts';
import { mergeReport, RefusedReport } from '../../core/board/reports.ts';
import { codeOf } from '../../core/wording/reason.ts';
import type { LiveNode } from '../node/live-node.ts';
import { signerOf, type LiveBoard } from './live-board.ts';

/** The latest result for each board. Metrics ask often, and the check verifies the whole decision log. */
const checked = new WeakMap<LiveBoard, Pick<LiveBoard, 'revision' | 'authority'> & { isRefused: boolean }>();

/** Returns true if new partners would refuse this cluster's record for its signatures. */
export function isRecordUnsigned(live: LiveNode, board: LiveBoard): boolean {
  const { revision, authority } = board;
  let last = checked.get(board);
  if (last?.revision !== revision || last.authority !== authority) {
    last = { revision, authority, isRefused: isRefusedByNewPartner(live, board) };
    checked.set(board, last);
  }
  return last.isRefused;
}

/** Verifies this cluster's own report as a cluster of another name would, which has no partners yet. */
function isRefusedByNewPartner(live: LiveNode, board: LiveBoard): boolean {
  // A cluster without bridges cannot peer, and adding a bridge signs a new record.
  if (board.record === null || board.record.bridges.length === 0) return false;
  const { ids, genesis, wallUs } = board;
  const report = new ReportWriter().write(board, live.driver.node, genesis, signerOf(live.identity, ids));
  const authority = { ...board.authority, cluster: '' };
  try {
    // This verifies the record before the sender, so the result also holds on a node that is not a bridge.
    mergeReport({ ids, genesis, authority, wallUs, partners: new Map() }, report);
    return false;
  } catch (error) {
    if (!(error instanceof RefusedReport)) throw error;
    return codeOf(error.reason) === 'report-record-unsigned';
  }
}
