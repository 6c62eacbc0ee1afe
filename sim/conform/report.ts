/** The result of a check or suite. Reports are plain JSON, and a report's signature covers all its other fields. */
export type Outcome = 'passed' | 'failed' | 'not tested' | 'not applicable';

export interface CheckReport {
  readonly what: string;
  /** The id of the rule in test/spec/RULES.md. */
  readonly rule: string;
  readonly outcome: Outcome;
  /** What was observed, or why the check was skipped. */
  readonly detail: string;
  /** The error code, if the check failed because the node refused. */
  readonly refusal?: string;
}

export interface SuiteReport {
  readonly suite: string;
  readonly requirement: string;
  readonly outcome: Outcome;
  readonly checks: readonly CheckReport[];
}

export interface ConformanceReport {
  readonly format: 1;
  readonly version: string;
  readonly driver: 'simulated' | 'live';
  readonly node: {
    readonly name: string;
    readonly id: string;
    readonly cluster: string;
    readonly region: string;
    readonly types: readonly string[];
  };
  /** The tester's wall-clock time at the start and the end. */
  readonly beganWallUs: number;
  readonly endedWallUs: number;
  readonly verdict: 'conforms' | 'does not conform' | 'not fully tested';
  readonly suites: readonly SuiteReport[];
  /** Descriptions of the data that the test left on the node. */
  readonly left: readonly string[];
}

/** A suite fails if any check fails. It passes if its core checks pass: all or any of them, according to `core.of`. */
export function outcomeOf(
  checks: readonly CheckReport[],
  core: { readonly of: 'all' | 'any'; readonly checks: readonly { readonly what: string }[] },
): Outcome {
  if (checks.some(({ outcome }) => outcome === 'failed')) return 'failed';
  const hasPassed = ({ what }: { readonly what: string }): boolean =>
    checks.some((check) => check.what === what && check.outcome === 'passed');
  const isTested = core.of === 'all' ? core.checks.every(hasPassed) : core.checks.some(hasPassed);
  if (isTested) return 'passed';
  const isPlayed = core.checks.some(({ what }) =>
    checks.some((check) => check.what === what && check.outcome !== 'not applicable'),
  );
  return isPlayed ? 'not tested' : 'not applicable';
}

/** An untested suite rules out the verdict `conforms`. Suites that do not apply to the node's roles are ignored. */
export function verdictOf(suites: readonly SuiteReport[]): ConformanceReport['verdict'] {
  if (suites.some(({ outcome }) => outcome === 'failed')) return 'does not conform';
  return suites.some(({ outcome }) => outcome === 'not tested') ? 'not fully tested' : 'conforms';
}

const MARKS: Readonly<Record<Outcome, string>> = {
  passed: '✓',
  failed: '✗',
  'not tested': '–',
  'not applicable': '·',
};

export function formatReport({ node, suites, verdict, left, driver }: ConformanceReport): string[] {
  const lines = [
    `${node.name}, ${driver}: ${node.types.length === 0 ? 'types unknown' : node.types.join(', ')} of ${node.cluster === '' ? 'an unknown cluster' : node.cluster}${node.region === '' ? '' : ` in ${node.region}`}`,
    `  id ${node.id}`,
  ];
  for (const { requirement, outcome, checks } of suites) {
    lines.push('', `${MARKS[outcome]} ${requirement}: ${outcome}`);
    for (const { what, outcome: found, detail, rule } of checks) {
      const isOpen = found === 'not tested' || found === 'not applicable';
      const why = isOpen ? `${found}, because ${detail}` : detail;
      lines.push(`    ${MARKS[found]} ${what} (${rule})${why === '' ? '' : `: ${why}`}`);
    }
  }
  lines.push('', verdict === 'not fully tested' ? 'not fully tested: nothing failed' : verdict);
  lines.push(...left.map((one) => `left on the node: ${one}`));
  return lines;
}
