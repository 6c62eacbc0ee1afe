/** Compares an operator's key folder with a node, and stores what the folder lacks. */
import { renameSync } from 'node:fs';
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import type { GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import { nameOfDocument } from '../../../core/governance/log/archive.ts';
import { LiveIds, type Identity } from '../../base/identity.ts';
import { fieldsOf, JsonError } from '../../base/json-shape.ts';
import { groupOf, groupSumsOf, sumOf, type KeptDifference } from '../../base/name-sums.ts';
import { CallFailed } from '../caller.ts';
import type { DecisionLog } from '../decision-log.ts';
import { readLedgerDocument } from '../ledger-client.ts';
import { KeptLedger, findClearedMemos, namedEntryOf } from './kept-ledger.ts';
import { keepLog, logFileOf, readKeptLog } from './kept-log.ts';

export interface OperatorFolder {
  readonly folder: string;
  readonly identity: Identity;
  /** Receives what the operator should know. No problem of the folder stops a command. */
  readonly warn: (text: string) => void;
}

/** Reads a route of the node as JSON. */
export type ReadRoute = (path: string) => Promise<Record<string, unknown>>;

/** One comparison of a key folder with a node of one cluster. */
export class FolderSync {
  readonly ids = new LiveIds([]);
  readonly operator: OperatorFolder;
  readonly genesis: string;
  /** The charter, decisions and settlements that the folder had at the start. */
  readonly keptLog: readonly GovernanceDocument[];
  /** True once a write has failed. */
  hasFailed = false;
  private readonly ledger: KeptLedger;
  private readonly entries: Map<string, unknown>;

  /** Throws if the folder cannot be read. */
  constructor(operator: OperatorFolder, genesis: string) {
    this.operator = operator;
    this.genesis = genesis;
    this.ledger = new KeptLedger(operator.folder, genesis);
    this.entries = this.ledger.read();
    this.keptLog = this.readLog();
  }

  /** A damaged log is moved aside, so that the folder fills again. */
  private readLog(): GovernanceDocument[] {
    const { folder, warn } = this.operator;
    try {
      return readKeptLog(folder, this.genesis, this.ids);
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      const path = logFileOf(folder, this.genesis);
      renameSync(path, `${path}.damaged`);
      warn(`${path} is damaged, and is replaced with the cluster's decisions`);
      return [];
    }
  }

  /** Runs a write to the folder. After a failure, it warns and skips all later writes. */
  write(act: () => void): void {
    if (this.hasFailed) return;
    try {
      act();
    } catch (error) {
      this.hasFailed = true;
      this.operator.warn(describeUnwritable(this.operator.folder, error));
    }
  }

  async compare(read: ReadRoute): Promise<KeptDifference> {
    const sums = groupSumsOf(this.entries.keys()).join('');
    const answer = await read(`/v1/cluster/kept?operator=${this.operator.identity.id}&sums=${sums}`);
    if (!Array.isArray(answer['entries'])) throw new CallFailed('the node did not list its entries');
    return answer as unknown as KeptDifference;
  }

  hasSameLog({ logSum }: KeptDifference): boolean {
    return logSum === sumOf(this.keptLog.map((one) => nameOfDocument(this.ids, one)));
  }

  keepLog(log: DecisionLog): void {
    this.write(() => keepLog(this.operator.folder, log));
  }

  /** Stores the node's entries and drops cleared names. Returns the kept entries that the node lacks. */
  keepEntries({ groups, entries, cleared }: KeptDifference): LedgerDocument[] {
    if (groups.length === 0) return [];
    const added = entries.filter(({ name }) => !this.entries.has(name));
    for (const { name, entry } of added) this.entries.set(name, entry);
    const dropped = new Set([...cleared.filter((name) => this.entries.has(name)), ...this.findCleared()]);
    this.write(() => {
      this.ledger.add(added.filter(({ name }) => !dropped.has(name)));
      this.ledger.drop(dropped);
    });
    const differing = new Set(groups);
    const known = new Set([...entries.map(({ name }) => name), ...dropped]);
    return this.parse([...this.entries].filter(([name]) => differing.has(groupOf(name)) && !known.has(name)));
  }

  private findCleared(): string[] {
    const memos = [...this.entries].filter(([, entry]) => ['name', 'invitation'].includes(kindOf(entry)));
    return findClearedMemos(this.parse(memos)).map((memo) => namedEntryOf(this.ids, memo).name);
  }

  private parse(entries: readonly (readonly [name: string, entry: unknown])[]): LedgerDocument[] {
    const place = `an entry in ${this.operator.folder}`;
    return entries.map(([, entry]) => readLedgerDocument(entry, this.ids, place));
  }
}

function kindOf(entry: unknown): string {
  return String(fieldsOf(entry, 'entry')['kind']);
}

export function describeUnwritable(folder: string, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return `${folder} cannot keep what you sign, so a restore of the cluster could lose it: ${code ?? message}. Make the folder writable, and run \`watershed ledger accounts\``;
}
