/** The rulings and peering batches in an operator's key folder. Only each attestor's latest ruling on a node is kept. */
import { hashRuling, isSameSeries, outranks, type Ruling } from '../../../core/rulings/ruling.ts';
import type { LiveIds } from '../../base/identity.ts';
import { fromJson } from '../../base/json-shape.ts';
import { sumOf, type NamedEntry } from '../../base/name-sums.ts';
import { trustDocumentShape, type TrustDocument } from '../../../core/board/trust-documents.ts';
import { KeptLines } from './kept-lines.ts';

const TRUST_FILE = 'trust.jsonl';

/** Runs a write to the folder, which may fail. */
type Write = (act: () => void) => void;

export class KeptTrust {
  private readonly ids: LiveIds;
  private readonly write: Write;
  private readonly file: KeptLines;
  private readonly lines: Map<string, unknown>;

  constructor(folder: string, genesis: string, ids: LiveIds, write: Write) {
    this.ids = ids;
    this.write = write;
    this.file = new KeptLines(folder, genesis, TRUST_FILE);
    this.lines = this.file.read();
  }

  get sum(): string {
    return sumOf(this.lines.keys());
  }

  /** Stores a node's documents, and returns the kept ones that it lacks. `listed` is null if it has the same. */
  merge(listed: readonly NamedEntry[] | null): TrustDocument[] {
    if (listed === null) return [];
    const added = listed.filter(({ name, entry }) => !this.lines.has(name) && this.isGenuine(entry));
    for (const { name, entry } of added) this.lines.set(name, entry);
    const all = [...this.lines].map(([name, entry]) => ({ name, document: this.parse(entry) }));
    const rulings = all.flatMap(({ document }) => document.ruling ?? []);
    const replaced = new Set(
      all.flatMap(({ name, document: { ruling } }) => (ruling && isReplaced(ruling, rulings) ? name : [])),
    );
    this.write(() => this.file.add(added.filter(({ name }) => !replaced.has(name))));
    this.drop(replaced);
    const known = new Set([...listed.map(({ name }) => name), ...replaced]);
    return all.filter(({ name }) => !known.has(name)).map(({ document }) => document);
  }

  drop(names: ReadonlySet<string>): void {
    this.write(() => this.file.drop(names));
  }

  /** A forged ruling must not replace a real one. */
  private isGenuine(entry: unknown): boolean {
    const { ruling } = this.parse(entry);
    return ruling === null || this.ids.verify(ruling.issuer, hashRuling(this.ids, ruling), ruling.signature);
  }

  private parse(entry: unknown): TrustDocument {
    return fromJson(trustDocumentShape, entry, this.ids, TRUST_FILE);
  }
}

function isReplaced(ruling: Ruling, all: readonly Ruling[]): boolean {
  return all.some(
    (one) => one.subject === ruling.subject && isSameSeries(one, ruling) && outranks(one, ruling),
  );
}
