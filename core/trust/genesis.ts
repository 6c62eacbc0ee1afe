import type { Peer, Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { genesisShape, type Genesis } from '../schema/admission-documents.ts';

/** Who admits nodes from some time on. */
export interface Term extends Pick<Genesis, 'operators' | 'threshold'> {
  readonly fromWallUs: number;
}

/** What decisions have made of a cluster since it was founded. */
interface Succession {
  readonly founding: Genesis;
  /** In order of time; the last is now. */
  readonly terms: readonly Term[];
  readonly removed: readonly Peer[];
}
const successions = new WeakMap<Genesis, Succession>();

/**
 * The record with the operators of the last term: the cluster keeps its name, and what operators signed in their time stays good, but for
 * nodes that have been removed.
 */
export function succeedGenesis(genesis: Genesis, terms: readonly Term[], removed: readonly Peer[]): Genesis {
  const { operators, threshold } = terms[terms.length - 1];
  const next = { ...genesis, operators, threshold };
  successions.set(next, { founding: successions.get(genesis)?.founding ?? genesis, terms, removed });
  return next;
}

/** Who could admit nodes at some time, and how many together. */
export function termAt(genesis: Genesis, wallUs: number): Pick<Genesis, 'operators' | 'threshold'> {
  return successions.get(genesis)?.terms.findLast(({ fromWallUs }) => wallUs >= fromWallUs) ?? genesis;
}

/** From when on those can admit nodes who can now. */
export function presentSinceWallUs(genesis: Genesis): number {
  return successions.get(genesis)?.terms.at(-1)?.fromWallUs ?? 0;
}

/** All who could, one after the other. */
export function termsOf(genesis: Genesis): readonly Pick<Genesis, 'operators' | 'threshold'>[] {
  return successions.get(genesis)?.terms ?? [genesis];
}

/** Whether operators have decided that a node is no member, whatever it has been given. */
export function isRemoved(genesis: Genesis, node: Peer): boolean {
  return successions.get(genesis)?.removed.includes(node) === true;
}

/** The name by which certificates call a cluster: another cluster of the same name has another. */
export function genesisHash(pure: Pure, genesis: Genesis): string {
  const founding = successions.get(genesis)?.founding ?? genesis;
  const known = hashes.get(founding);
  if (known?.pure === pure) return known.hash;
  const hash = hashDocument(pure, genesisShape, founding);
  hashes.set(founding, { pure, hash });
  return hash;
}

/** Bridges ask for it with each record of a cluster that they hear. */
const hashes = new WeakMap<Genesis, { readonly pure: Pure; readonly hash: string }>();

/** What is wrong with a genesis record, or null. */
export function findGenesisFault({ cluster, region, operators, threshold }: Genesis): string | null {
  if (cluster === '') return 'a cluster must have a name';
  if (region === '') return 'a cluster must lie in a region';
  if (operators.length === 0) return 'a cluster must have at least one operator';
  if (new Set(operators).size < operators.length) return 'an operator is named twice';
  if (threshold < 1 || threshold > operators.length)
    return `the threshold must be 1 … ${operators.length}, the number of operators`;
  return null;
}
