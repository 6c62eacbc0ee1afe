/** The messages between the playground's page and its workers. */
import type { SettingDifference } from '../../../sim/scenario/differences.ts';
import type { Problem } from '../../../formats/problem-report.ts';
import type { Divergence } from '../../data/comparison.ts';

/** A scenario, and the include files and data files that it may name. */
export interface Draft {
  /** The scenario's file name. */
  readonly name: string;
  readonly text: string;
  readonly files: Readonly<Record<string, string | Uint8Array>>;
}

export interface CheckResult {
  readonly problems: readonly Problem[];
  /** Remarks that do not make the scenario invalid. */
  readonly notes: readonly string[];
  readonly isAggregate?: boolean;
}

export interface FinishedRun {
  /** The contents of the run's files, by name. */
  readonly files: Readonly<Record<string, Uint8Array>>;
  /** The differences from the original, if the job named one. */
  readonly settings: readonly SettingDifference[];
}

/** The input and the result of each kind of job. */
export interface Jobs {
  check: { input: Draft; result: CheckResult };
  run: { input: { draft: Draft; original: Draft | null }; result: FinishedRun };
  diverge: { input: { a: Draft; b: Draft; untilUs: number }; result: Divergence };
}

export type Request = {
  [K in keyof Jobs]: { readonly kind: K; readonly input: Jobs[K]['input'] };
}[keyof Jobs];

/** A worker answers each request with any number of `progress` replies, and then one other reply. */
export type Reply =
  | { readonly kind: 'progress'; readonly nowUs: number; readonly untilUs: number }
  | { readonly kind: 'done'; readonly result: unknown }
  | { readonly kind: 'failed'; readonly message: string };
