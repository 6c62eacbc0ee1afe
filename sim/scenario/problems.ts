import { FileProblems } from '../../formats/problems.ts';
import type { ExtensionId } from '../extensions/definition.ts';
import { DataFiles } from './data/data-files.ts';

/** Collects the validation errors of a scenario, and holds the state that its resolvers share. */
export class Problems extends FileProblems {
  /** The extensions whose definitions the scenario may name. */
  extensions: readonly ExtensionId[] = [];
  /** True for a scenario with `fidelity: aggregate`, which has other limits. */
  isAggregate = false;
  /** Remarks that do not make the scenario invalid. They become the `notes` of the resolved scenario. */
  readonly notes: string[] = [];
  /** The notes which say that only a part of a trace is replayed. */
  readonly excerptNotes = new Set<string>();
  /** Ambiguous numbers that were read as decimals, e.g. `1.250ms`. */
  readonly decimals = new Set<string>();
  /** Reads the data files that the scenario names. */
  readonly data: DataFiles = new DataFiles(this);
}
