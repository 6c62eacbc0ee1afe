/** Says why a run of either fidelity did not pass. */
import { countViolations, type CheckedRun } from '../../sim/base/violations.ts';
import type { Warning } from '../../sim/base/warnings.ts';
import type { Ranked } from './ranking.ts';

export interface JudgedRun extends CheckedRun {
  readonly verdict: string;
  readonly reasons?: readonly string[];
  readonly typedWarnings?: readonly Warning[];
}

export interface Shortfall extends Ranked {
  /** Follows a singular or plural subject, e.g. `missed an expectation`. */
  readonly predicate: string;
  readonly reason?: string | undefined;
}

const PREDICATES: Readonly<Record<string, string>> = {
  violated: 'missed an expectation',
  stalled: 'stalled',
  vacuous: 'did not exercise all that the scenario requires',
  nondeterministic: 'did not repeat with the same seed',
};

/** Returns the most important reason why a run did not pass, or undefined if it passed. */
export function findShortfall(run: JudgedRun): Shortfall | undefined {
  const { verdict, reasons = [], typedWarnings = [] } = run;
  if (verdict === 'pass') return undefined;
  const [reason] = reasons;
  const violations = countViolations(run);
  if (verdict === 'violated' && violations !== 0) {
    const predicate = violations === undefined ? 'failed a check' : 'violated an invariant';
    return { matter: 'invariant', predicate, reason };
  }
  const invalid = typedWarnings.find(({ type }) => type === 'invalid');
  if (invalid !== undefined)
    return { matter: 'invalid', predicate: 'gave invalid figures', reason: invalid.text };
  if (verdict === 'unknown' && typedWarnings.some(({ kind, text }) => kind === 'loss' && text === reason))
    return { matter: 'loss', predicate: 'got no verdict', reason };
  // Otherwise, the run was stopped early or not checked, and its figures are right.
  if (verdict === 'unknown') return { matter: 'setup', isMinor: true, predicate: 'got no verdict', reason };
  return { matter: 'expectation', predicate: PREDICATES[verdict], reason };
}

/** Returns a sentence such as `Run B missed an expectation: …`. */
export function describeShortfall(subject: string, { predicate, reason }: Shortfall): string {
  return `${subject} ${predicate}${reason === undefined ? '' : `: ${reason.replace(/\.$/, '')}`}.`;
}
