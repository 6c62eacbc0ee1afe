import { PageError, parseMutation, type Mutation } from './patch.ts';

/** A realistic bug that the fuzzer should find. */
export interface Bug {
  readonly id: string;
  readonly name: string;
  /** The file to fuzz, relative to `scenarios/`, or `GENERATED`. */
  readonly scenario: string;
  /** The patches, which are applied together. */
  readonly mutations: readonly Mutation[];
}

/** Stands for the federations that `fuzz` generates without a file. */
export const GENERATED = 'generated';

const HEADING = /^### (\S+) (.+)$/;
const SCENARIO = /^Scenario: `([\w./-]+\.yaml|generated)`$/;

/** Parses a page of bugs. Each has a heading, a description, a `Scenario:` line and at least one `diff` block. */
export function parseBugs(page: string): Bug[] {
  const lines = page.split('\n');
  const starts = lines.flatMap((line, i) => (line.startsWith('### ') ? [i] : []));
  return starts.map((start, n) => parseBug(lines.slice(start, starts[n + 1]), start + 1));
}

function parseBug(lines: readonly string[], firstLine: number): Bug {
  const [, id, name] = HEADING.exec(lines[0]) ?? [];
  const scenario = lines.map((line) => SCENARIO.exec(line)?.[1]).find((file) => file !== undefined);
  const mutations = lines.flatMap((line, i) => {
    if (line !== '```diff') return [];
    const end = lines.indexOf('```', i);
    if (end < 0) throw new PageError(firstLine + i, 'a mutation ends with a line of ```');
    return [parseMutation(lines.slice(i + 1, end), firstLine + i + 1)];
  });
  if (id === undefined || scenario === undefined || mutations.length === 0)
    throw new PageError(firstLine, 'a bug needs "### ID Name", "Scenario: `name.yaml`" and a diff block');
  return { id, name, scenario, mutations };
}
