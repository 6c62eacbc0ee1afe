import { ledgerDocumentShape, type LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { settlementRecordShape } from '../../core/economy/settlement/state.ts';
import { nameOfDocument } from '../../core/governance/log/archive.ts';
import { governanceRecordShape } from '../../core/governance/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import { rulingsRecordShape } from '../../core/rulings/state.ts';
import type { Store } from '../../core/schema/kinds.ts';
import { writtenBy, writtenRecords, type WrittenRecords } from '../invariants/support/written-records.ts';
import type { Machine } from '../world/machine.ts';

const KEY =
  /^ledger\/(.+)|^governance\/([^/]+)\/(?:charter$|decision\/(\d+)|(open)\/)|^(rulings|settlement)\//;

function recordsOf(machine: Machine): WrittenRecords {
  const written = writtenBy(machine) ?? {
    startCount: machine.startCount,
    ledger: new Map(),
    logs: new Map(),
    rulings: new Map(),
    settlement: new Map(),
    proposals: new Map(),
    settlementWrites: 0,
    affiliation: null,
  };
  writtenRecords.set(machine, written);
  return written;
}

function put<T>(table: Map<string, T>, key: string, value: T | null | undefined): void {
  if (value) table.set(key, value);
  else table.delete(key);
}

/** Decodes the ledger documents, decisions and other records that pass between nodes and their disks. */
export class DiskTraffic {
  /** By encoding. Nodes with the same peer numbers share the decoded documents. */
  private readonly decoded = new Map<string, LedgerDocument>();

  note(machine: Machine, records: Store['writes']): void {
    const { pure } = machine.node;
    for (const { key, record } of records) {
      if (record?.affiliation) recordsOf(machine).affiliation = record.affiliation;
      const match = record?.feature === null ? null : KEY.exec(key);
      if (match === null) continue;
      const [, name, scope, height, open, feature] = match;
      const written = recordsOf(machine);
      const text = record?.feature?.document ?? '';
      if (feature === 'rulings')
        put(written.rulings, key, record && readDocument(pure, rulingsRecordShape, text));
      if (feature === 'settlement') {
        put(written.settlement, key, record && readDocument(pure, settlementRecordShape, text));
        written.settlementWrites++;
      }
      if (open !== undefined && written.logs.get(scope)?.charter.council)
        put(
          written.proposals,
          key,
          record && readDocument(pure, governanceRecordShape, text)?.document?.proposal,
        );
      if (feature !== undefined || open !== undefined) continue;
      if (name !== undefined) {
        const document = this.decoded.get(text) ?? readDocument(pure, ledgerDocumentShape, text);
        if (document !== null && machine.wire === null) this.decoded.set(text, document);
        if (document !== null) written.ledger.set(name, document);
        continue;
      }
      const document = readDocument(pure, governanceRecordShape, text)?.document;
      const id = document ? nameOfDocument(pure, document) : '';
      const log = written.logs.get(scope);
      if (log === undefined) {
        if (document?.charter)
          written.logs.set(scope, { charter: document.charter, decisions: [], chain: { names: [id] } });
        continue;
      }
      // A failed write is repeated later.
      if (log.chain.names.includes(id)) continue;
      const names = log.chain.names.slice(0, +height);
      const decisions = log.decisions.slice(0, +height - 1);
      if (document?.decision && document.decision.entry.before === names.at(-1)) {
        names.push(id);
        decisions.push(document.decision);
      }
      written.logs.set(scope, { ...log, decisions, chain: { names } });
    }
  }
}
