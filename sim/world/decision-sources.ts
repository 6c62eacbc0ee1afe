/** The two sources of the nodes' decision logs. They are classes because a checkpoint cannot copy a function. */
import { writtenLogOf } from '../invariants/support/written-records.ts';
import { DecidedSettings, type DecisionLog } from '../people/governance/expected-settings.ts';
import type { Scope } from '../people/governance/scopes.ts';
import type { Machine } from './machine.ts';

/** Derives the settings in force from the decision logs on disk, for guarantees that may not read a node's memory. */
export class WrittenDecisions extends DecidedSettings {
  protected override logOf(machine: Machine, scope: Scope): DecisionLog | undefined {
    return writtenLogOf(machine, scope);
  }
}

export class DecisionsInMemory extends DecidedSettings {
  protected override logOf({ node }: Machine, { key }: Scope): DecisionLog | undefined {
    return node.features.governance?.scopes.get(key)?.archive;
  }
}
