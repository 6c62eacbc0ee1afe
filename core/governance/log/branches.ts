/** The branches of a forked log, and the operators who vote at each of their entries (R8.2-5). */
import type { Peer, Pure } from '../../kernel/peers.ts';
import { findEquivocations } from '../consensus/vote-groups.ts';
import type { Decision } from '../documents/documents.ts';
import { nameOf } from '../documents/hashes.ts';
import { extendChain, type Chain } from './chain.ts';
import { isContinuation } from './continuation.ts';
import { isValidDecision } from './entries.ts';

export interface Branch {
  /** The hash of its first entry. */
  readonly first: string;
  readonly isContinuation: boolean;
  /** The hashes of its last entries. There are several if the branch has forked again. */
  readonly heads: readonly string[];
}

export interface Fork {
  /** The log's id, the height of the conflicting entries, and the hash of their parent. */
  readonly chain: string;
  readonly height: number;
  readonly before: string;
  /** The operators whose signatures count at that parent. */
  readonly votersBefore: readonly Peer[];
  readonly branches: readonly Branch[];
  /** For each entry of each branch: the branch's first entry, and the operators whose signatures count there. */
  readonly entries: ReadonlyMap<string, { readonly first: string; readonly voters: readonly Peer[] }>;
}

/** An entry, with the state of the log after it. */
interface Link {
  readonly decision: Decision;
  readonly chain: Chain;
}

/** Returns `first` and its valid descendants among `candidates`, each after its parent. */
export function followBranch(
  pure: Pure,
  before: Chain,
  first: Decision,
  candidates: readonly Decision[],
): Link[] {
  const links = new Map<string, Link>();
  const add = (parent: Chain, decision: Decision): void => {
    const chain = extendChain(pure, parent, decision);
    links.set(chain.head, { decision, chain });
  };
  add(before, first);
  // The iteration also visits the links that it adds.
  for (const { chain } of links.values())
    for (const one of candidates) {
      const isNew = one.entry.before === chain.head && !links.has(nameOf(pure, 'entry', one.entry));
      if (isNew && isValidDecision(pure, chain, one)) add(chain, one);
    }
  return [...links.values()];
}

/** Describes the fork of the valid entries `rivals`, which follow `before`. `later` may hold their descendants. */
export function forkOf(
  pure: Pure,
  before: Chain,
  rivals: readonly Decision[],
  later: readonly Decision[],
): Fork {
  const entries = new Map<string, { first: string; voters: Peer[] }>();
  const branches = rivals.map((rival): Branch => {
    const first = nameOf(pure, 'entry', rival.entry);
    const links = followBranch(pure, before, rival, later);
    for (const { chain } of links) entries.set(chain.head, { first, voters: votersAt(chain, rivals) });
    const parents = new Set(links.map(({ decision }) => decision.entry.before));
    const heads = links.map(({ chain }) => chain.head).filter((head) => !parents.has(head));
    return { first, isContinuation: isContinuation(rival.entry), heads };
  });
  const votersBefore = votersAt(before, rivals);
  return {
    chain: before.id,
    height: before.height + 1,
    before: before.head,
    votersBefore,
    branches,
    entries,
  };
}

/**
 * Returns the voters of a log without those who provably signed two of the rivals. If all did, e.g. a sole operator that
 * restored a backup, none is left out.
 */
function votersAt({ electorate }: Chain, rivals: readonly Decision[]): Peer[] {
  // An operator whose continuation contradicts its lost validator has not signed twice, and keeps its say.
  const byOperators = rivals.filter(({ entry }) => isContinuation(entry)).flatMap(({ votes }) => votes);
  const byValidators = rivals.filter(({ entry }) => !isContinuation(entry)).flatMap(({ votes }) => votes);
  const equivocators = new Set(
    [byOperators, byValidators].flatMap(findEquivocations).map(([{ operator }]) => operator),
  );
  const others = electorate.filter(({ operator }) => !equivocators.has(operator));
  return (others.length > 0 ? others : electorate).map(({ operator }) => operator);
}
