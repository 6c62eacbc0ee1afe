/** Verifies another cluster's report against the operators that are in office according to its decision log. */
import { MAX_PARTNERS } from '../documents/documents.ts';
import { clusterRecordHash } from '../peering/cluster-record.ts';
import { peeringHash } from '../peering/peering.ts';
import type { Pure } from '../kernel/peers.ts';
import type { Genesis, OperatorSignature } from '../schema/admission-documents.ts';
import type { PeeringTerms } from '../schema/border-documents.ts';
import { compareVersions } from '../schema/manifest.ts';
import { findGenesisError, genesisHash, isRemoved, presentSinceWallUs } from '../trust/genesis.ts';
import { countSigners } from '../trust/signatures.ts';
import { containsLog, rankBranch, readLog } from './reported-log.ts';
import {
  ClusterError,
  hashOf,
  MAX_AHEAD_US,
  MAX_PEERINGS,
  reportTermsShape,
  type Partner,
  type Report,
} from './shapes.ts';
import { judgePartner, knownLogOf, mergeRevocations } from './standing.ts';
import { because, explain, type Reason } from '../wording/reason.ts';

/** The cluster that receives a report or a revocation list. */
export interface Receiver {
  readonly ids: Pure;
  readonly genesis: string;
  readonly authority: Genesis;
  readonly wallUs: number;
  readonly partners: ReadonlyMap<string, Partner>;
}

export class RefusedReport extends ClusterError {
  readonly reason: Reason;

  constructor(cluster: string, reason: Reason) {
    super(`the report of cluster ${cluster} is refused: ${explain(reason)}`);
    this.reason = reason;
  }
}

/** Returns the partner with the report merged, or the stored partner if the report is outdated. Throws RefusedReport. */
export function mergeReport(receiver: Receiver, report: Report): Partner {
  const { ids } = receiver;
  const { record, bridge } = report;
  const key = genesisHash(ids, record.genesis);
  const held = receiver.partners.get(key);
  const isOld = held !== undefined && !isNewer(report, held.report);
  if (isOld && report.decisions === held.report.decisions) return held;
  const refuse = (reason: Reason): never => {
    throw new RefusedReport(record.genesis.cluster, reason);
  };
  const error = findAddressingError(receiver, report, held === undefined);
  if (error !== null) refuse(error);
  if (!ids.verify(bridge, hashOf('report', reportTermsShape, report, ids), report.signature))
    refuse(because('invalid-signature'));
  const reported = readLog(report, receiver) ?? refuse(because('report-log-invalid'));
  const knownDecisions = held === undefined ? report.decisions : knownLogOf(held);
  const isSameLog = knownDecisions === report.decisions;
  const known = isSameLog ? reported : (readLog({ decisions: knownDecisions, record }, receiver) ?? reported);
  const branch = rankBranch(reported.archive, known.archive, receiver);
  if (branch === 'rewritten') refuse(because('signers-out-of-office'));
  if (branch === 'discarded') refuse(because('report-of-discarded-branch'));
  const isComplete = containsLog(reported.archive, known.archive);
  // A bridge gains nothing by omitting decisions, because the longer log applies.
  const isBehind = !isComplete && containsLog(known.archive, reported.archive);
  const log = isBehind ? known : reported;
  const { authority } = log;
  const sinceWallUs = presentSinceWallUs(reported.authority);
  const recordHash = clusterRecordHash(ids, record);
  const isKnown = held !== undefined && recordHash === clusterRecordHash(ids, held.report.record);
  // The operators and removals of a discarded branch no longer count.
  const earlier = branch === 'chosen' ? undefined : held;
  if (earlier !== undefined) {
    // The removal of the stored report's bridge wins over any date, because that bridge could keep postdating its reports.
    const isStoredVoid = isKnown && isRemoved(authority, earlier.report.bridge);
    // A later operator term wins over any version number, because former operators could have inflated the version.
    if (isOld && !isStoredVoid && sinceWallUs <= earlier.sinceWallUs) return earlier;
    if (sinceWallUs < earlier.sinceWallUs) refuse(because('report-outdated'));
  }
  const isSigned = (hash: string, signatures: readonly OperatorSignature[]): boolean =>
    countSigners(ids, authority, hash, signatures) >= authority.threshold;
  if (!isKnown && !isSigned(recordHash, record.signatures)) refuse(because('report-record-unsigned'));
  const { removed, standing } = judgePartner(receiver, record, log, {
    decisions: isBehind ? knownDecisions : '',
    record: held?.standing?.record ?? null,
    rulings: held?.standing?.rulings ?? [],
  });
  // A removed bridge could show a rival branch without the decision that removed it.
  const isRival = !isComplete && !isBehind;
  const isBanned = removed.includes(bridge) || (isRival && isKnown && earlier?.removed.includes(bridge));
  if (!record.bridges.some(({ peer }) => peer === bridge) || isBanned)
    refuse(because('report-not-from-bridge'));

  const offers = new Map((held?.offers ?? []).map((offer) => [peeringHash(ids, offer.terms), offer]));
  for (const offer of report.offers) {
    const hash = peeringHash(ids, offer.terms);
    const isOurs =
      isParty(offer.terms, key, record.genesis) && isParty(offer.terms, receiver.genesis, receiver.authority);
    if (isOurs && !offers.has(hash) && isSigned(hash, offer.signatures)) offers.set(hash, offer);
  }
  const byVersion = [...offers.values()].sort((left, right) => left.terms.version - right.terms.version);
  const side = { offers: byVersion.slice(-MAX_PEERINGS), revocations: held?.revocations ?? [] };
  return {
    report,
    sinceWallUs,
    removed,
    offers: side.offers,
    revocations: mergeRevocations(ids, authority, side, report.revocations),
    standing,
  };
}

/** Compares cluster records before dates, so that a bridge dropped from the record cannot win with a later date. */
function isNewer(report: Report, held: Report): boolean {
  const order = compareVersions(report.record.version, held.record.version);
  return (order || report.issuedWallUs - held.issuedWallUs) > 0;
}

function findAddressingError(receiver: Receiver, report: Report, isNew: boolean): Reason | null {
  const { genesis } = report.record;
  if (report.to !== receiver.genesis) return because('report-other-cluster');
  if (report.issuedWallUs > receiver.wallUs + MAX_AHEAD_US) return because('dated-in-future');
  if (!isNew) return null;
  if (receiver.partners.size >= MAX_PARTNERS) return because('partner-limit', MAX_PARTNERS);
  const others = [...receiver.partners.values()].map((one) => one.report.record.genesis);
  if ([receiver.authority, ...others].some(({ cluster }) => cluster === genesis.cluster))
    return because('cluster-name-taken');
  return findGenesisError(genesis);
}

function isParty({ left, right }: PeeringTerms, hash: string, { cluster }: Genesis): boolean {
  return [left, right].some((side) => side.genesis === hash && side.cluster === cluster);
}

/** Returns a partner's current operators, or null if the report's decision log is invalid or belongs to another cluster. */
export function authorityOf(report: Report, receiver: Receiver): Genesis | null {
  return readLog(report, receiver)?.authority ?? null;
}
