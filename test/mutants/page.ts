import type { Finding } from './hunt.ts';
import type { Mutant } from './mutants.ts';

/** The result of fuzzing one mutant. */
export interface Result {
  readonly mutant: Mutant;
  readonly seeds: number;
  readonly finding: Finding | null;
}

/** Extracts the name of the failed invariant or goal from a failure message. */
function noticedBy(failure: string): string {
  const [, verdict, rest] = /^(\w+): (.*)$/s.exec(failure) ?? [null, 'other', failure];
  if (verdict === 'violated') return /^([\w-]+):/.exec(rest!)?.[1] ?? 'expectations';
  if (verdict === 'assertion') return 'core assertions';
  return /^did not recover: ([\w-]+):/.exec(rest!)?.[1] ?? 'recovery phase';
}

/** Returns the text of docs/internals/mutation-testing.md. */
export function describeHunts(results: readonly Result[]): string {
  const rows = results.map(({ mutant, seeds, finding }) => {
    const names = [...new Set(finding?.noticed.map(noticedBy))];
    const found = finding === null ? '**not found**' : finding.seed;
    return `| ${mutant.id} | ${mutant.name} | ${mutant.scenario} | ${found} | ${seeds} | ${names.join(', ')} |`;
  });
  return [
    '# Mutation testing results',
    '',
    '`npm run test:mutants` applies each bug in `test/mutants/bugs/blind.md` to a copy of the core, and fuzzes it',
    'for up to 300 seeds or 90 s. That file has the patches. To run only some bugs, name them:',
    '`npm run test:mutants -- H01 P02`. Add `--write docs/internals/mutation-testing.md` to regenerate this page.',
    '',
    'The [fuzzing guide](../guides/fuzzing.md#how-much-it-finds) summarises the results and explains the misses.',
    '',
    '| Bug | Description | Scenario | Failing seed | Seeds run | Detected by |',
    '| --- | --- | --- | --- | --- | --- |',
    ...rows,
    '',
  ].join('\n');
}
