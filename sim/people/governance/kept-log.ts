/** The decision log in a simulated operator's key folder (R6.1-14). */
import type { GovernanceDocument, Resolution } from '../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { documentOf, nameOfDocument, type Archive } from '../../../core/governance/log/archive.ts';
import { hasDiscarded, settlementDocumentsIn } from '../../../core/governance/log/decisions.ts';
import { addResolution, readOnlyContext } from '../../../core/governance/log/exported-log.ts';
import type { Pure } from '../../../core/kernel/peers.ts';
import type { SignedDocument } from './signed-governance.ts';

export class KeptLog {
  /** All resolutions that the operator has signed or read, by hash. */
  readonly resolutions = new Map<string, Resolution>();
  private readonly pure: Pure;
  private archive: Archive | null = null;

  constructor(pure: Pure) {
    this.pure = pure;
  }

  addResolution(resolution: Resolution): void {
    this.resolutions.set(nameOf(this.pure, 'resolution', resolution), resolution);
  }

  /** Replaces the kept log with one that extends it. */
  extend(read: Archive): void {
    if (this.isIn(read)) this.archive = read;
  }

  /** Replaces the kept log with one whose settlements have discarded it. */
  followSettlements(read: Archive, wallUs: number): void {
    if (!this.isIn(read) && this.isDiscardedBy(read, this.archive!, wallUs)) this.archive = read;
  }

  /** Returns true if all kept decisions are in force in a log. */
  isIn({ chain }: Archive): boolean {
    return this.archive === null || chain.names[this.archive.chain.height] === this.archive.chain.head;
  }

  private isDiscardedBy(read: Archive, kept: Archive, wallUs: number): boolean {
    if (this.resolutions.size === 0) return false;
    // Operators share the logs that they have verified, so change a copy.
    const keeper = readOnlyContext(this.pure, { ...read, open: new Map(read.open) }, wallUs);
    for (const resolution of this.resolutions.values()) addResolution(keeper, documentOf({ resolution }));
    return hasDiscarded(keeper, kept);
  }

  /** Returns the kept documents that a node lacks, given its log and the hashes of its other documents. */
  findMissing(read: Archive, open: ReadonlySet<string>): SignedDocument[] {
    if (this.archive === null) return [];
    const decisions = this.isIn(read)
      ? []
      : [
          ...this.archive.decisions.map((decision) => documentOf({ decision })),
          ...settlementDocumentsIn(this.archive),
        ];
    const resolutions = [...this.resolutions.values()].map((resolution) => documentOf({ resolution }));
    const isNeeded = ({ resolution }: GovernanceDocument): boolean =>
      resolution === null || resolution.height === read.chain.height + 1 || !this.isIn(read);
    return [...decisions, ...resolutions]
      .filter(isNeeded)
      .map((document) => ({ name: nameOfDocument(this.pure, document), document }))
      .filter(({ name }) => !open.has(name) && !read.open.has(name) && !read.chain.names.includes(name));
  }
}
