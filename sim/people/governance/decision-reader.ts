import { nameOfDocument, type Archive } from '../../../core/governance/log/archive.ts';
import { isCounted, type Chain } from '../../../core/governance/log/chain.ts';
import type { Fork } from '../../../core/governance/log/branches.ts';
import { openForkOf } from '../../../core/governance/log/decisions.ts';
import { verifyLog } from '../../../core/governance/log/exported-log.ts';
import type {
  Endorsement,
  GovernanceDocument,
  Proposal,
  Resolution,
} from '../../../core/governance/documents/documents.ts';
import type { Page } from '../../../core/governance/catch-up.ts';
import { isOfCluster } from '../../../core/governance/rules/scopes.ts';
import type { Pure } from '../../../core/kernel/peers.ts';
import type { Genesis } from '../../../core/schema/admission-documents.ts';

/** Verified logs, by the hashes of their documents. Operators share them, because most reads return the same log. */
export type VerifiedLogs = Map<string, Archive | null>;

class PendingDocuments {
  /** Hashes of all the documents. */
  readonly names = new Set<string>();
  readonly proposals = new Map<string, Proposal>();
  readonly endorsements: Endorsement[] = [];
  readonly resolutions: Resolution[] = [];
  /** The conflicting branches, between which operators must choose. */
  fork: Fork | null = null;
}

/** An operator's copy of a decision log, which is read whole and verified, as by `watershed decisions`. */
export class DecisionReader {
  /** Null until a node has returned the charter. */
  chain: Chain | null = null;
  /** The decisions of the last complete read. Operators share it, so it must not be changed. */
  archive: Archive | null = null;
  /** The undecided documents as of the last complete read. */
  open = new PendingDocuments();
  /** The hash of the latest entry for each proposal title. */
  readonly entries = new Map<string, string>();
  private readonly pure: Pure;
  private readonly genesis: Genesis;
  private readonly verified: VerifiedLogs;
  private received: GovernanceDocument[] = [];

  constructor(pure: Pure, genesis: Genesis, verified: VerifiedLogs) {
    this.pure = pure;
    this.genesis = genesis;
    this.verified = verified;
  }

  begin(): void {
    this.received = [];
  }

  /** Adds a page. The last page completes the read. */
  take({ documents, next }: Page, wallUs: number): void {
    this.received.push(...documents);
    if (next !== null) return;
    const { pure } = this;
    const decided = new Map<string, GovernanceDocument>();
    this.open = new PendingDocuments();
    for (const document of this.received) {
      const name = nameOfDocument(pure, document);
      if (document.charter !== null || document.decision !== null) decided.set(name, document);
      else this.open.names.add(name);
      if (document.proposal !== null) this.open.proposals.set(name, document.proposal);
      if (document.endorsement !== null) this.open.endorsements.push(document.endorsement);
      if (document.resolution !== null) this.open.resolutions.push(document.resolution);
    }
    const archive = this.verify(decided, wallUs);
    this.archive = archive;
    this.chain = archive?.chain ?? null;
    if (archive === null) return;
    const { chain, decisions } = archive;
    for (const { entry } of decisions)
      this.entries.set(entry.proposal?.title ?? '', chain.names[entry.height]);
    this.open.fork = openForkOf(pure, archive);
  }

  private verify(decided: ReadonlyMap<string, GovernanceDocument>, wallUs: number): Archive | null {
    const { pure, genesis, verified } = this;
    const key = [genesis.threshold, ...decided.keys()].join();
    if (!verified.has(key)) {
      const documents = endAtFork([...decided.values()]);
      const isCouncil = documents.some(({ charter }) => charter !== null && !isOfCluster(charter));
      const later = [...decided.values()].flatMap(({ decision }) => decision ?? []);
      verified.set(key, verifyLog(pure, genesis, documents, wallUs, isCouncil, later).archive);
    }
    return verified.get(key)!;
  }

  isDecided(proposal: string): boolean {
    return this.chain !== null && isCounted(this.chain, proposal);
  }
}

/** Reduces a forked log to its common entries and the contested ones, as a node's export does. */
function endAtFork(documents: readonly GovernanceDocument[]): readonly GovernanceDocument[] {
  const entries = documents.flatMap(({ decision }) => decision?.entry ?? []);
  const [contested] = entries
    .filter((entry) => entries.some((other) => other !== entry && other.before === entry.before))
    .sort((left, right) => left.height - right.height);
  if (contested === undefined) return documents;
  return [
    ...documents.filter(({ decision }) => (decision?.entry.height ?? 0) < contested.height),
    ...documents.filter(({ decision }) => decision?.entry.before === contested.before),
  ];
}
