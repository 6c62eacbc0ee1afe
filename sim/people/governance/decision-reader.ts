import { nameOfDocument } from '../../../core/governance/log/archive.ts';
import { beginChain, extendChain, isCounted, type Chain } from '../../../core/governance/log/chain.ts';
import type { Entry, Proposal } from '../../../core/governance/documents/documents.ts';
import type { Page } from '../../../core/governance/governance.ts';
import type { Pure } from '../../../core/kernel/peers.ts';

class PendingDocuments {
  /** Hashes of all the documents. */
  readonly names = new Set<string>();
  readonly proposals = new Map<string, Proposal>();
  /** The hashes of two conflicting log entries, between which operators must choose. */
  fork: { readonly height: number; readonly rivals: readonly string[] } | null = null;
}

/** An operator's copy of a decision log, read from nodes page by page. */
export class DecisionReader {
  /** Null until a node has returned the charter. */
  chain: Chain | null = null;
  /** The undecided documents as of the last complete read. */
  open = new PendingDocuments();
  /** The hash of the latest entry for each proposal title. */
  readonly entries = new Map<string, string>();
  /** True if each read starts at the charter. A resumed read can skip one of a fork's two entries. */
  expectsFork = false;
  private readonly pure: Pure;
  /** The threshold in the cluster's genesis record. */
  private readonly threshold: number;
  private reading = new PendingDocuments();

  constructor(pure: Pure, threshold: number) {
    this.pure = pure;
    this.threshold = threshold;
  }

  /** Starts a read and returns its offset. It rereads the last known entry, to detect that it was replaced. */
  begin(): number {
    this.reading = new PendingDocuments();
    if (this.expectsFork) this.chain = null;
    return this.chain?.height ?? 0;
  }

  /** Processes a page. Returns the next offset, or null at the end. */
  take(from: number, { documents, next }: Page): number | null {
    const { pure, reading } = this;
    const isFirst = this.chain !== null && from === this.chain.height;
    if (isFirst && (documents.length === 0 || nameOfDocument(pure, documents[0]) !== this.chain!.head)) {
      // The last entry was replaced or this node is behind, so start again.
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
        if (decision !== null) this.noteFork(name, decision.entry);
      }
    }
    if (next !== null) return next;
    this.open = reading;
    return null;
  }

  /** Open decisions arrive in hash order, so the reader may have followed one branch beyond the fork already. */
  private noteFork(name: string, { height, before }: Entry): void {
    const names = this.chain?.names ?? [];
    if (height < names.length && names[height - 1] === before && names[height] !== name)
      this.reading.fork = { height, rivals: [names[height], name] };
  }

  isDecided(proposal: string): boolean {
    return this.chain !== null && isCounted(this.chain, proposal);
  }
}
