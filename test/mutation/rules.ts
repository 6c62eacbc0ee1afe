/** Reads test/spec/RULES.md: the rules, their tests, and the mutations that those tests must detect. */
import { PageError, parseMutation, type Mutation } from './patch.ts';

/** A test file and a title in it. `…` stands for a computed part of the title. */
interface NamedTest {
  readonly file: string;
  readonly title: string;
}

export interface Rule {
  readonly id: string;
  readonly name: string;
  readonly isHeld: boolean;
  readonly statement: string;
  readonly tests: readonly NamedTest[];
  readonly mutations: readonly Mutation[];
  readonly line: number;
}

const RULE_ID = /R\d+(?:\.\d+)?-\d+/;
const HEADING = new RegExp(`^### (${RULE_ID.source}) (.+)$`);
const TEST = /^- `([^`]+)`: (.+)$/;

/** Returns a pattern that matches the whole id, so that R4-4 does not match R4-44. */
export function patternOfId(id: string): string {
  return `\\b${id.replaceAll('.', '\\.')}(?!\\d)`;
}

export function idsIn(text: string): string[] {
  return text.match(new RegExp(`\\b${RULE_ID.source}`, 'g')) ?? [];
}

export function parseRules(page: string): Rule[] {
  const lines = page.split('\n');
  const starts = lines.flatMap((line, i) => (line.startsWith('### ') ? [i] : []));
  const rules = starts.map((start) => {
    let end = start + 1;
    while (end < lines.length && !/^#{2,3} /.test(lines[end])) end++;
    return parseRule(lines, start, end);
  });
  const lineOf = new Map<string, number>();
  for (const { id, line } of rules) {
    const first = lineOf.get(id);
    if (first !== undefined) throw new PageError(line, `${id} is already defined in line ${first}`);
    lineOf.set(id, line);
  }
  return rules;
}

function parseRule(lines: readonly string[], start: number, end: number): Rule {
  const heading = HEADING.exec(lines[start]);
  if (heading === null)
    throw new PageError(start + 1, 'a rule starts with `### `, its id and its name, e.g. `### R4-4 Trust`');
  const [, id, name] = heading;
  let isHeld: boolean | null = null;
  const prose: string[] = [];
  const tests: NamedTest[] = [];
  const mutations: Mutation[] = [];
  for (let i = start + 1; i < end; i++) {
    const line = lines[i];
    const test = TEST.exec(line);
    if (line.startsWith('Status:')) {
      isHeld = parseStatus(line, i + 1);
    } else if (test !== null) {
      const [, file, title] = test;
      if (!new RegExp(patternOfId(id)).test(title))
        throw new PageError(i + 1, `the title of a test of ${id} must contain ${id}`);
      tests.push({ file, title });
    } else if (line === '```diff') {
      const close = lines.indexOf('```', i);
      if (close < 0 || close >= end) throw new PageError(i + 1, 'a mutation ends with a line of ```');
      mutations.push(parseMutation(lines.slice(i + 1, close), i + 2));
      i = close;
    } else if (isHeld === null) {
      prose.push(line);
    }
  }
  const statement = prose.join('\n').trim();
  const line = start + 1;
  if (statement === '') throw new PageError(line, `${id} needs a statement`);
  if (isHeld === null) throw new PageError(line, `${id} needs a line of \`Status: held\` or \`waiting\``);
  if (isHeld && tests.length === 0)
    throw new PageError(line, `${id} is held, so it needs a test: - \`file\`: title`);
  if (isHeld && mutations.length === 0)
    throw new PageError(line, `${id} is held, so it needs a mutation: a block of \`\`\`diff`);
  if (!isHeld && mutations.length > 0)
    throw new PageError(line, `${id} is waiting, so it cannot have a mutation`);
  return { id, name, isHeld, statement, tests, mutations, line };
}

function parseStatus(line: string, at: number): boolean {
  const [, status] = /^Status: (\w+)/.exec(line) ?? [];
  if (status !== 'held' && status !== 'waiting')
    throw new PageError(at, 'the status of a rule is `held` or `waiting`');
  return status === 'held';
}
