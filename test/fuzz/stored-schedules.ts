import type { Mark } from '../../core/kernel/marks.ts';
import type { Storm } from '../../sim/generators/fault-schedule.ts';
import type { Bug } from '../mutation/bugs.ts';
import { parseMutation } from '../mutation/patch.ts';
import { readSource } from '../support/repository.ts';

/**
 * A failure found by fuzzing. The fault schedule is stored, because a seed's schedule changes with the generator.
 * Each entry needs `bug` or `mark`, which proves that the schedule still reaches its situation.
 */
interface Regression {
  readonly about: string;
  /** Patches that restore the bug, each as the lines of a mutation's diff. The schedule must fail with them. */
  readonly bug?: readonly (readonly string[])[];
  /** The coverage mark of the bug's situation. The schedule must reach it. */
  readonly mark?: Mark;
  /** Path relative to `scenarios/`. */
  readonly file: string;
  readonly seed: number;
  readonly storm: Storm;
}

export const REGRESSIONS = JSON.parse(readSource('test/fuzz/regressions.json')) as Regression[];

/** The entries' bugs. The id of each is its entry's `about`. */
export const RESTORED_BUGS: readonly Bug[] = REGRESSIONS.flatMap(({ about, file, bug }) =>
  bug === undefined
    ? []
    : [{ id: about, name: about, scenario: file, mutations: bug.map((lines) => parseMutation(lines, 1)) }],
);
