/** Verifies another cluster's report against the operators that are in office according to its decision log. */
import { MAX_PARTNERS } from '../documents/documents.ts';
import { clusterRecordHash } from '../peering/cluster-record.ts';
import { peeringHash, revocationHash } from '../peering/peering.ts';
import type { Pure } from '../kernel/peers.ts';
import { genesisShape, type Genesis, type OperatorSignature } from '../schema/admission-documents.ts';
import type { PeeringTerms } from '../schema/border-documents.ts';
import { compareVersions } from '../schema/manifest.ts';
import { findGenesisError, genesisHash, isRemoved, presentSinceWallUs } from '../trust/genesis.ts';
import { countSigners } from '../trust/signatures.ts';
import { fieldsOf, JsonError, fromJson } from '../kernel/json-shape.ts';
import {
  ClusterError,
  hashOf,
  MAX_AHEAD_US,
  MAX_PEERINGS,
  reportTermsShape,
  type Partner,
  type Report,
} from './shapes.ts';
import { readDocument, verifyLog, type VerifiedLog } from '../governance/log/exported-log.ts';
import { because, explain, type Reason } from '../wording/reason.ts';
import type { Archive } from '../governance/log/archive.ts';
import { isContinuation, mayContest } from '../governance/log/continuation.ts';

/** The cluster that receives a report. */
interface Receiver {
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
  const { authority, archive } = readLog(report, receiver) ?? refuse(because('report-log-invalid'));
  if (held !== undefined && isRewritten(archive, held.report, receiver))
    refuse(because('signers-out-of-office'));
  const sinceWallUs = presentSinceWallUs(authority);
  const recordHash = clusterRecordHash(ids, record);
  const isKnown = held !== undefined && recordHash === clusterRecordHash(ids, held.report.record);
  // The removal of the stored report's bridge wins over any date, because that bridge could keep postdating its reports.
  const isStoredVoid = isKnown && isRemoved(authority, held.report.bridge);
  // A later operator term wins over any version number, because former operators could have inflated the version.
  if (isOld && !isStoredVoid && sinceWallUs <= held.sinceWallUs) return held;
  if (sinceWallUs < (held?.sinceWallUs ?? 0)) refuse(because('report-outdated'));
  const isSigned = (hash: string, signatures: readonly OperatorSignature[]): boolean =>
    countSigners(ids, authority, hash, signatures) >= authority.threshold;
  if (!isKnown && !isSigned(recordHash, record.signatures)) refuse(because('report-record-unsigned'));
  const removed = record.bridges.map(({ peer }) => peer).filter((peer) => isRemoved(authority, peer));
  // A removed bridge could omit the decision that removed it.
  const isBanned = removed.includes(bridge) || (isKnown && held.removed.includes(bridge));
  if (!record.bridges.some(({ peer }) => peer === bridge) || isBanned)
    refuse(because('report-not-from-bridge'));

  const offers = new Map((held?.offers ?? []).map((offer) => [peeringHash(ids, offer.terms), offer]));
  for (const offer of report.offers) {
    const hash = peeringHash(ids, offer.terms);
    const isOurs =
      isParty(offer.terms, key, record.genesis) && isParty(offer.terms, receiver.genesis, receiver.authority);
    if (isOurs && !offers.has(hash) && isSigned(hash, offer.signatures)) offers.set(hash, offer);
  }
  const revocations = new Map((held?.revocations ?? []).map((one) => [one.peering, one]));
  for (const one of report.revocations)
    if (!revocations.has(one.peering) && isSigned(revocationHash(ids, one.peering), one.signatures))
      revocations.set(one.peering, one);
  const byVersion = [...offers.values()].sort((left, right) => left.terms.version - right.terms.version);
  return {
    report,
    sinceWallUs,
    removed,
    offers: byVersion.slice(-MAX_PEERINGS),
    revocations: [...revocations.values()].slice(-MAX_PEERINGS),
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

/** Returns true if former operators have continued the partner's log from one of its old entries (R8.2-12). */
function isRewritten(archive: Archive | null, held: Report, receiver: Receiver): boolean {
  if (!archive?.decisions.some(({ entry }) => isContinuation(entry))) return false;
  const known = readLog(held, receiver)?.archive?.chain;
  if (known === undefined) return false;
  const rival = archive.decisions
    .slice(0, known.height)
    .find(({ entry }) => archive.chain.names[entry.height] !== known.names[entry.height]);
  return rival !== undefined && !mayContest(known, rival.entry, receiver.wallUs);
}

function readLog({ decisions, record }: Report, { ids, wallUs }: Receiver): VerifiedLog | null {
  if (decisions === '') return { archive: null, faults: [], authority: record.genesis };
  try {
    const { format, genesis, documents } = fieldsOf(JSON.parse(decisions), 'decisions');
    const isSame =
      genesisHash(ids, fromJson(genesisShape, genesis, ids, 'genesis')) === genesisHash(ids, record.genesis);
    if (format !== 1 || !isSame || !Array.isArray(documents)) return null;
    const read = documents.map((one) => readDocument(one, ids, 'documents'));
    const log = verifyLog(ids, record.genesis, read, wallUs);
    return log.faults.length === 0 ? log : null;
  } catch (error) {
    if (error instanceof JsonError || error instanceof SyntaxError) return null;
    throw error;
  }
}
