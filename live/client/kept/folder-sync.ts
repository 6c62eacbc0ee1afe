/** Compares an operator's key folder with a node, and stores what the folder lacks. */
import { renameSync } from 'node:fs';
import { entriesOf, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import type { GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import { nameOfDocument } from '../../../core/governance/log/archive.ts';
import type { Identity, LiveIds } from '../../base/identity.ts';
import { fieldsOf, JsonError } from '../../base/json-shape.ts';
import { groupOf, groupSumsOf, sumOf, type KeptDifference, type NamedEntry } from '../../base/name-sums.ts';
import { CallFailed } from '../caller.ts';
import type { DecisionLog } from '../decision-log.ts';
import { readLedgerDocument } from '../ledger-client.ts';
import { readKeptState, updateKeptState, type KeptState } from './completeness.ts';
import { findClearedMemos, keptLedgerOf, namedEntryOf } from './kept-ledger.ts';
import type { KeptLines } from './kept-lines.ts';
import { documentsOfLog, keepLog, logFileOf, readKeptLog } from './kept-log.ts';
import { findRepeats, KeptRepeats, type Repeat } from './kept-repeats.ts';
import { KeptTrust } from './kept-trust.ts';
import { describeRepeat } from './repeat-text.ts';

export interface OperatorFolder {
  readonly folder: string;
  readonly identity: Identity;
  /** Receives what the operator should know. No problem of the folder stops a command. */
  readonly warn: (text: string) => void;
  readonly note: (text: string) => void;
}

/** Reads a route of the node as JSON. */
export type ReadRoute = (path: string) => Promise<Record<string, unknown>>;

/** One comparison of a key folder with a node of one cluster. */
export class FolderSync {
  readonly ids: LiveIds;
  readonly operator: OperatorFolder;
  readonly genesis: string;
  /** The charter, decisions and settlements that the folder had at the start. */
  readonly keptLog: readonly GovernanceDocument[];
  readonly trust: KeptTrust;
  state: KeptState;
  /** True once a write has failed. */
  private hasFailed = false;
  private readonly ledger: KeptLines;
  private readonly entries: Map<string, unknown>;

  /** Throws if the folder cannot be read. */
  constructor(operator: OperatorFolder, genesis: string, ids: LiveIds) {
    this.ids = ids;
    this.state = readKeptState(operator.folder, genesis);
    this.operator = operator;
    this.genesis = genesis;
    this.ledger = keptLedgerOf(operator.folder, genesis);
    this.trust = new KeptTrust(operator.folder, genesis, ids, (act) => this.write(act));
    this.entries = this.ledger.read();
    this.keptLog = this.readLog();
  }

  /** A damaged log is moved aside, so that the folder fills again. */
  private readLog(): GovernanceDocument[] {
    const { folder, warn } = this.operator;
    try {
      return documentsOfLog(readKeptLog(folder, this.genesis, this.ids));
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      const path = logFileOf(folder, this.genesis);
      this.updateState({ completeAfterWallUs: null });
      renameSync(path, `${path}.damaged`);
      warn(`${path} is damaged, and is replaced with the cluster's decisions`);
      return [];
    }
  }

  /** Runs a write to the folder. After a failure, it warns and skips all later writes. */
  private write(act: () => void): void {
    if (this.hasFailed) return;
    try {
      act();
    } catch (error) {
      this.hasFailed = true;
      this.operator.warn(describeUnwritable(this.operator.folder, error));
    }
  }

  updateState(change: Partial<KeptState>): void {
    this.state = { ...this.state, ...change };
    this.write(() => updateKeptState(this.operator.folder, this.genesis, change));
  }

  async compare(read: ReadRoute): Promise<KeptDifference> {
    const sums = groupSumsOf(this.entries.keys()).join('');
    const query = `operator=${this.operator.identity.id}&sums=${sums}&trust=${this.trust.sum}`;
    const answer = await read(`/v1/cluster/kept?${query}`);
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
  keepEntries(difference: KeptDifference): LedgerDocument[] {
    const { rollback, entries } = difference;
    const added = entries.filter(({ name }) => !this.entries.has(name));
    const claimsRollback =
      rollback !== null && rollback.wallUs > (this.state.completeAfterWallUs ?? Infinity);
    // The folder that signed an entry alone has stored it, so this one is an older copy.
    if (claimsRollback && added.some((one) => this.isSignedAlone(one)))
      this.updateState({ completeAfterWallUs: null });
    const lacking = difference.groups.length === 0 ? [] : this.merge(difference, added);
    if (this.state.completeAfterWallUs === null && (rollback?.state ?? 'open') === 'open')
      this.updateState({ completeAfterWallUs: rollback?.wallUs ?? 0 });
    // The backup may have the draft of a lost entry itself.
    const drafts = difference.drafts.filter(({ name }) => !this.entries.has(name));
    return rollback === null ? lacking : this.holdRepeats(lacking, [...added, ...drafts]);
  }

  /** Holds back the lost entries that another operator may have entered again. Returns the others. */
  private holdRepeats(lacking: LedgerDocument[], added: readonly NamedEntry[]): LedgerDocument[] {
    const { ids, operator } = this;
    const kept = new KeptRepeats(operator.folder, this.genesis, ids);
    const lost = new Map(lacking.map((one) => [namedEntryOf(ids, one).name, one]));
    const earlier = kept.read();
    const returned = earlier.filter(({ name }) => this.entries.has(name) && !lost.has(name));
    for (const { name } of earlier) lost.delete(name);
    const newer = lost.size === 0 ? [] : this.parse(added.map(({ name, entry }) => [name, entry]));
    const found = findRepeats(ids, [...lost.values()], newer);
    for (const { name } of found) lost.delete(name);
    this.write(() => {
      kept.forget(returned);
      kept.hold(found);
    });
    this.reportRepeats([...earlier.filter((one) => !returned.includes(one)), ...found]);
    return [...lost.values()];
  }

  /** Repeats each open question until it is answered. Reversing the newer entry opens it again. */
  private reportRepeats(held: readonly Repeat[]): void {
    if (held.length === 0) return;
    const { ids, operator } = this;
    const memos = this.listMemos();
    const reversed = new Set(entriesOf(memos, 'reversal').map(({ entry }) => entry));
    for (const repeat of held) {
      const isReversed = reversed.has(namedEntryOf(ids, repeat.newer).name);
      if (repeat.answer === null || (repeat.answer === 'same' && isReversed))
        operator.warn(describeRepeat(ids, repeat, isReversed, memos));
    }
  }

  /** Memos with names do not count, because the folder drops them once they are cleared. */
  private isSignedAlone({ name, entry }: NamedEntry): boolean {
    const { kind, signatures } = this.parse([[name, entry]])[0]!;
    if (kind === 'name' || kind === 'invitation') return false;
    return signatures.every(({ operator }) => this.ids.idOf(operator) === this.operator.identity.id);
  }

  private merge(
    { groups, entries, cleared }: KeptDifference,
    added: readonly NamedEntry[],
  ): LedgerDocument[] {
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
    return findClearedMemos(this.listMemos()).map((memo) => namedEntryOf(this.ids, memo).name);
  }

  /** Returns the entries other than payments. Most entries are payments, which need not be parsed. */
  private listMemos(): LedgerDocument[] {
    return this.parse([...this.entries].filter(([, entry]) => !fieldsOf(entry, 'entry')['payment']));
  }

  private parse(entries: readonly (readonly [name: string, entry: unknown])[]): LedgerDocument[] {
    const place = `an entry in ${this.operator.folder}`;
    return entries.map(([, entry]) => readLedgerDocument(entry, this.ids, place));
  }
}

export function describeUnwritable(folder: string, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return `${folder} cannot keep what you sign, so a restore of the cluster could lose it: ${code ?? message}. Make the folder writable, and run \`watershed ledger accounts\``;
}
