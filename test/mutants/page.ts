import type { Finding } from './hunt.ts';
import type { Mutant } from './mutants.ts';

/** What fuzzing a mutant came to. */
export interface Result {
  readonly mutant: Mutant;
  readonly seeds: number;
  readonly finding: Finding | null;
}

/** Who noticed: an invariant or a goal, by the first words of a failure. */
export function noticedBy(failure: string): string {
  const [, verdict, rest] = /^(\w+): (.*)$/s.exec(failure) ?? [null, 'other', failure];
  if (verdict === 'violated') return /^([\w-]+):/.exec(rest!)?.[1] ?? 'expectations';
  if (verdict === 'assertion') return 'assertions of the core';
  return /^after the storm: ([\w-]+):/.exec(rest!)?.[1] ?? 'the calm after the storm';
}

/** The page of docs/: each bug with who noticed it, then each judge with the bugs that it noticed. */
export function describeHunts(results: readonly Result[]): string {
  const judges = new Map<string, string[]>();
  const rows = results.map(({ mutant, seeds, finding }) => {
    const names = [...new Set(finding?.noticed.map(noticedBy))];
    for (const name of names) judges.set(name, [...(judges.get(name) ?? []), mutant.id]);
    const found = finding === null ? '**not found**' : `seed ${finding.seed}`;
    return `| ${mutant.id} | ${mutant.name} | ${mutant.scenario} | ${found} | ${seeds} | ${names.join(', ')} |`;
  });
  const byCount = [...judges].sort(
    ([left, bugs], [right, others]) => others.length - bugs.length || (left < right ? -1 : 1),
  );
  const found = results.filter(({ finding }) => finding !== null).length;
  return [
    '# Bugs that fuzzing finds',
    '',
    `\`npm run test:mutants\` puts the bugs of \`test/mutants/bugs/blind.md\` into the core, one at a time, and runs`,
    `seeds of a scenario until one is found, 300 of them or for 90 s. It found ${found} of ${results.length}. \`-- --write docs/internals/mutation-testing.md\` writes this page;`,
    '[Fuzzing](fuzzing.md#how-much-it-finds) says how the bugs were written, and why some stay unfound.',
    '',
    '## Each bug',
    '',
    '| bug | what is wrong | scenario | found with | seeds run | noticed by |',
    '| --- | --- | --- | --- | --- | --- |',
    ...rows,
    '',
    '## Each judge',
    '',
    '| invariant or goal | bugs |',
    '| --- | --- |',
    ...byCount.map(([name, bugs]) => `| ${name} | ${bugs.join(', ')} |`),
    '',
  ].join('\n');
}
