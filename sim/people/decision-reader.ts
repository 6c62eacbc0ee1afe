import { nameOfDocument } from '../../core/governance/documents/archive.ts';
import { beginChain, extendChain, isCounted, type Chain } from '../../core/governance/log/chain.ts';
import type { Proposal } from '../../core/governance/documents/documents.ts';
import type { Page } from '../../core/governance/governance.ts';
import type { Pure } from '../../core/kernel/peers.ts';

/** What is not decided yet, as a node has shown it. */
class Open {
  /** Names of all documents. */
  readonly names = new Set<string>();
  readonly proposals = new Map<string, Proposal>();
  /** Names of two entries that come after one: operators must choose. */
  rivals: readonly string[] = [];
}

/** What somebody has read of the decisions of a cluster, page by page: they can check them by themselves, as anybody can. */
export class DecisionsRead {
  /** Null: nobody has shown them a charter. */
  chain: Chain | null = null;
  /** As it was when they last read to the end. */
  open = new Open();
  /** By the title of a proposal, the entry that has counted it last. */
  readonly entries = new Map<string, string>();
  private readonly pure: Pure;
  /** Of the genesis record of the cluster. */
  private readonly threshold: number;
  private reading = new Open();

  constructor(pure: Pure, threshold: number) {
    this.pure = pure;
    this.threshold = threshold;
  }

  /** From which place on they ask: the last entry that they know, to see whether it still stands. */
  begin(): number {
    this.reading = new Open();
    return this.chain?.height ?? 0;
  }

  /** Returns from which place on they go on, or null: that was all. */
  take(from: number, { documents, next }: Page): number | null {
    const { pure, reading } = this;
    const isFirst = this.chain !== null && from === this.chain.height;
    if (isFirst && (documents.length === 0 || nameOfDocument(pure, documents[0]) !== this.chain!.head)) {
      // Another entry has taken its place, or this node knows less than the last one.
      this.chain = null;
      return this.begin();
    }
    for (const document of documents) {
      const { charter, decision, proposal } = document;
      const name = nameOfDocument(pure, document);
      if (name === this.chain?.head) continue;
      if (charter !== null) this.chain = beginChain(pure, { threshold: this.threshold }, charter);
      else if (decision !== null && decision.entry.before === this.chain?.head) {
        this.chain = extendChain(pure, this.chain, decision);
        this.entries.set(decision.entry.proposal?.title ?? '', name);
      } else {
        reading.names.add(name);
        if (proposal !== null) reading.proposals.set(name, proposal);
        if (decision?.entry.height === this.chain?.height) reading.rivals = [this.chain!.head, name];
      }
    }
    if (next !== null) return next;
    this.open = reading;
    return null;
  }

  isDecided(proposal: string): boolean {
    return this.chain !== null && isCounted(this.chain, proposal);
  }
}
