import type { Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { findGenesisFault } from '../trust/genesis.ts';
import { isSignedByOperators } from '../trust/signatures.ts';
import { clusterTermsShape, type ClusterRecord, type ClusterTerms } from '../schema/border-documents.ts';

/** The hash that operators sign. */
export function clusterRecordHash(pure: Pure, terms: ClusterTerms): string {
  return hashDocument(pure, clusterTermsShape, terms);
}

/** Returns the reason why a record is invalid, or null. A valid record does not make its cluster trustworthy. */
export function findRecordFault(pure: Pure, record: ClusterRecord): string | null {
  const { genesis, bridges, region, signatures } = record;
  const fault = findGenesisFault(genesis);
  if (fault !== null) return fault;
  if (region === '') return 'a cluster must lie in a region';
  if (new Set(bridges.map(({ peer }) => peer)).size < bridges.length) return 'a bridge is named twice';
  const isSigned = isSignedByOperators(pure, genesis, clusterRecordHash(pure, record), signatures);
  return isSigned ? null : 'it is not signed by the operators of its genesis record';
}
