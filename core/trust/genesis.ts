import type { Peer, Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { genesisShape, type Certificate, type Genesis } from '../schema/admission-documents.ts';
import { because, type Reason } from '../wording/reason.ts';

/** The operators that may admit nodes from a given time. */
export interface Term extends Pick<Genesis, 'operators' | 'threshold'> {
  readonly fromWallUs: number;
}

/** The changes that governance has made since the cluster was founded. */
interface Succession {
  readonly founding: Genesis;
  /** In time order. The last term is current. */
  readonly terms: readonly Term[];
  readonly removed: readonly Peer[];
  /** If present, a certificate signed by former operators is valid only for these nodes, and only until these dates. */
  readonly recorded?: readonly RecordedAdmission[];
}
type RecordedAdmission = Pick<Certificate, 'subject' | 'untilWallUs'>;
const successions = new WeakMap<Genesis, Succession>();

/**
 * Returns the genesis record with the current operators and an unchanged hash. Earlier operators' signatures stay
 * valid, except on the certificates of removed nodes.
 */
export function withOperatorTerms(
  genesis: Genesis,
  terms: readonly Term[],
  removed: readonly Peer[],
): Genesis {
  const { operators, threshold } = terms[terms.length - 1];
  const next = { ...genesis, operators, threshold };
  successions.set(next, { founding: successions.get(genesis)?.founding ?? genesis, terms, removed });
  return next;
}

/** Returns a genesis record under which removed operators cannot admit a node by backdating its certificate. */
export function withRecordedAdmissions(genesis: Genesis, recorded: readonly RecordedAdmission[]): Genesis {
  const succession = successions.get(genesis);
  if (succession === undefined) return genesis;
  const next = { ...genesis };
  successions.set(next, { ...succession, recorded });
  return next;
}

/** Returns true if a certificate is dated in an earlier operator term, but was not recorded during that term. */
export function isBackdated(genesis: Genesis, { subject, fromWallUs, untilWallUs }: Certificate): boolean {
  const recorded = successions.get(genesis)?.recorded;
  if (recorded === undefined || fromWallUs >= presentSinceWallUs(genesis)) return false;
  return !recorded.some((one) => one.subject === subject && one.untilWallUs >= untilWallUs);
}

/**
 * Returns true if only a certificate that may be backdated admits its subject. While a recorded admission lasts, such a
 * certificate grants nothing new, and is probably a renewal that this node has missed.
 */
export function dependsOnBackdating(genesis: Genesis, certificate: Certificate, wallUs: number): boolean {
  return (
    isBackdated(genesis, certificate) && isBackdated(genesis, { ...certificate, untilWallUs: wallUs + 1 })
  );
}

/** Returns the operators and the admission threshold at a given time. */
export function termAt(genesis: Genesis, wallUs: number): Pick<Genesis, 'operators' | 'threshold'> {
  return successions.get(genesis)?.terms.findLast(({ fromWallUs }) => wallUs >= fromWallUs) ?? genesis;
}

export function presentSinceWallUs(genesis: Genesis): number {
  return successions.get(genesis)?.terms.at(-1)?.fromWallUs ?? 0;
}

export function termsOf(genesis: Genesis): readonly Pick<Genesis, 'operators' | 'threshold'>[] {
  return successions.get(genesis)?.terms ?? [genesis];
}

/** Returns true if the operators have banned a node, which overrides its certificate. */
export function isRemoved(genesis: Genesis, node: Peer): boolean {
  return successions.get(genesis)?.removed.includes(node) === true;
}

/** Returns the hash that identifies a cluster in certificates. Clusters with the same name have different hashes. */
export function genesisHash(pure: Pure, genesis: Genesis): string {
  const founding = successions.get(genesis)?.founding ?? genesis;
  const known = hashes.get(founding);
  if (known?.pure === pure) return known.hash;
  const hash = hashDocument(pure, genesisShape, founding);
  hashes.set(founding, { pure, hash });
  return hash;
}

/** A cache, because bridges need the hash for every cluster record that they receive. */
const hashes = new WeakMap<Genesis, { readonly pure: Pure; readonly hash: string }>();

export function findGenesisError({ cluster, region, operators, threshold }: Genesis): Reason | null {
  if (cluster === '') return because('cluster-unnamed');
  if (region === '') return because('cluster-without-region');
  if (operators.length === 0) return because('no-operators');
  if (new Set(operators).size < operators.length) return because('duplicate-operator');
  if (threshold < 1 || threshold > operators.length) return because('threshold-range', operators.length);
  return null;
}
