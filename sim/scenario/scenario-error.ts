import { type Problem, formatProblems } from '../../formats/problem-report.ts';

/** Thrown for an invalid scenario. The message lists its problems. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
  readonly problems: readonly Problem[];

  constructor(problems: readonly Problem[]) {
    super(formatProblems(problems));
    this.problems = problems;
  }
}
