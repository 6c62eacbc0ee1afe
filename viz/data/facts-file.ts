import type { Fact } from '../../sim/record/frame.ts';
import { parseLine, readLines } from './line-file.ts';
import type { RunView } from './run-view.ts';
import { upgradeFact } from '../../migrations/results/runs.ts';

export async function readFacts({ files }: RunView): Promise<Fact[]> {
  const facts: Fact[] = [];
  if (!files.has('facts.jsonl')) return facts;
  for await (const line of readLines(files, 'facts.jsonl')) {
    const fact = parseLine('facts.jsonl', line) as Fact | null;
    if (fact !== null) facts.push(upgradeFact(fact));
  }
  return facts;
}
