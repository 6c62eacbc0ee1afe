import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import type { SettlementRecord } from '../../../core/economy/settlement/state.ts';
import type { Proposal } from '../../../core/governance/documents/documents.ts';
import type { RulingsRecord } from '../../../core/rulings/state.ts';
import type { AffiliationRecord } from '../../../core/schema/disk-records.ts';
import type { DecisionLog } from '../../people/governance/expected-settings.ts';
import type { Scope } from '../../people/governance/scopes.ts';
import type { Machine } from '../../world/machine.ts';

/** The records that a node has loaded from its disk or sent to it since its boot, in its own peer numbers. */
export interface WrittenRecords {
  readonly startCount: number;
  /** By document name, and by the key of the scope. */
  readonly ledger: Map<string, LedgerDocument>;
  readonly logs: Map<string, DecisionLog>;
  /** By disk key. */
  readonly rulings: Map<string, RulingsRecord>;
  readonly settlement: Map<string, SettlementRecord>;
  /** The undecided proposals of appointed councils. */
  readonly proposals: Map<string, Proposal>;
  /** The number of settlement records written or deleted so far. */
  settlementWrites: number;
  affiliation: AffiliationRecord | null;
}

/** Filled by `sim/checks/disk-traffic.ts`. */
export const writtenRecords = new WeakMap<Machine, WrittenRecords>();

export function writtenBy(machine: Machine): WrittenRecords | undefined {
  const written = writtenRecords.get(machine);
  return machine.isUp && written?.startCount === machine.startCount ? written : undefined;
}

export function writtenLogOf(machine: Machine, { key, cluster }: Scope): DecisionLog | undefined {
  return cluster === null || cluster === machine.spec.cluster ? writtenBy(machine)?.logs.get(key) : undefined;
}
