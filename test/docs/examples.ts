/** Reads the examples in a manual: this checkout's, or that of a release. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Command } from 'commander';
import { program } from '../../cli/main.ts';

export interface Example {
  readonly page: string;
  readonly language: string;
  readonly text: string;
}

/** Returns the code blocks of the manual below `root`. */
export function readExamples(root: string): Example[] {
  const docs = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' });
  const pages = ['README.md', 'scenarios/README.md', ...docs.map((name) => `docs/${name}`)];
  return pages
    .filter((page) => page.endsWith('.md'))
    .flatMap((page) => {
      const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^ *```(\w+)\n([^]*?)^ *```$/gm);
      return [...blocks].map(([, language, text]) => ({ page, language: language!, text: text! }));
    });
}

/** Returns the name of the scenario in a YAML example, unless it is a fragment. */
export function scenarioNameIn(text: string): string | undefined {
  return /^(?:#.*\n)*scenario: (.*)/.exec(text)?.[1];
}

/** Returns the arguments of each `watershed` command, without the brackets that mark optional ones. */
export function listCommands(
  examples: readonly Example[],
  start: RegExp,
): { page: string; words: string[] }[] {
  const scripts = examples.filter(({ language }) => language === 'sh');
  const pattern = new RegExp(`${start.source}([^|;&)#<>\\n]*)`, 'gm');
  return scripts.flatMap(({ page, text }) => {
    // A page may define shell variables, such as `FLAT='…'`.
    const variables = scripts.flatMap((one) =>
      one.page === page ? [...one.text.matchAll(/^([A-Z]+)='(.*)'$/gm)] : [],
    );
    const script = variables.reduce((whole, [, name, value]) => whole.replaceAll(`$${name!}`, value!), text);
    return [...script.replaceAll('\\\n', ' ').matchAll(pattern)].map(([, line]) => ({
      page,
      words: (line!.match(/'[^']*'|"[^"]*"|\S+/g) ?? [])
        .map((word) => word.replace(/^\[|\]$|…$/g, ''))
        .filter((word) => word !== '')
        .map((word) => word.replace(/^(['"])(.*)\1$/, '$2')),
    }));
  });
}

/** Parses a command line into its command, positional arguments and options. Fails on an unknown option. */
export function readCommand(words: readonly string[]): {
  command: Command;
  given: string[];
  options: [string, string][];
} {
  const path = [program];
  const given: string[] = [];
  const options: [string, string][] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const below = given.length > 0 ? undefined : path.at(-1)!.commands.find((one) => one.name() === word);
    if (below !== undefined) path.push(below);
    else if (!word.startsWith('--')) given.push(word);
    else if (word !== '--help') {
      const option = path.flatMap((one) => one.options).find(({ long }) => long === word);
      expect(option, `${words.join(' ')}: there is no ${word}`).not.to.equal(undefined);
      options.push([word, option!.required ? words[++i]! : '']);
      while (option!.variadic && words[i + 1]?.startsWith('--') === false) i++;
    }
  }
  return { command: path.at(-1)!, given, options };
}

/** Fails unless the command exists, and takes these options and this number of arguments. */
export function expectValidCommand({ page, words }: { page: string; words: string[] }): void {
  const { command, given } = readCommand(words);
  const line = `${page}: watershed ${words.join(' ')}`;
  expect(command, `${line}: there is no such command`).not.to.equal(program);
  if (words.includes('--help')) return;
  const { registeredArguments: known } = command;
  expect(given.length, line).to.be.at.least(known.filter(({ required }) => required).length);
  if (!known.some(({ variadic }) => variadic)) expect(given.length, line).to.be.at.most(known.length);
}
