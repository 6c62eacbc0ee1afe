import type { Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { findGenesisError } from '../trust/genesis.ts';
import { isSignedByOperators } from '../trust/signatures.ts';
import { clusterTermsShape, type ClusterRecord, type ClusterTerms } from '../schema/border-documents.ts';
import { because, type Reason } from '../wording/reason.ts';

/** The hash that operators sign. */
export function clusterRecordHash(pure: Pure, terms: ClusterTerms): string {
  return hashDocument(pure, clusterTermsShape, terms);
}

/** Returns the reason why a record is invalid, or null. A valid record does not make its cluster trustworthy. */
export function findRecordError(pure: Pure, record: ClusterRecord): Reason | null {
  const { genesis, bridges, region, signatures } = record;
  const error = findGenesisError(genesis);
  if (error !== null) return error;
  if (region === '') return because('cluster-without-region');
  if (new Set(bridges.map(({ peer }) => peer)).size < bridges.length) return because('duplicate-bridge');
  const isSigned = isSignedByOperators(pure, genesis, clusterRecordHash(pure, record), signatures);
  return isSigned ? null : because('cluster-record-unsigned');
}
