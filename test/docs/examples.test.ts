/** Checks that the scenarios, commands and programs in the documentation work. */
import { expect } from 'chai';
import type { Command } from 'commander';
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse, stringify } from 'yaml';
import { program } from '../../cli/main.ts';
import { loadScenario, loadScenarioText } from '../../sim/run/load.ts';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { itLong } from '../support/long.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PAGES = [
  'README.md',
  'scenarios/README.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).map((name) => `docs/${name}`),
];

interface Example {
  readonly page: string;
  readonly language: string;
  readonly text: string;
}

/** These pages need their own folders. See *-guide.test.ts and test/sim/extensions/policies.test.ts. */
const TESTED_APART = [
  'docs/guides/extensions.md',
  'docs/guides/aggregate.md',
  'docs/guides/clusters.md',
  'docs/guides/policies.md',
  'docs/guides/sizing.md',
  'docs/guides/tariff-vote.md',
];

const examples: Example[] = PAGES.filter(
  (page) => page.endsWith('.md') && !TESTED_APART.includes(page),
).flatMap((page) => {
  const blocks = readFileSync(join(ROOT, page), 'utf8').matchAll(/^```(\w+)\n([^]*?)^```$/gm);
  return [...blocks].map(([, language, text]) => ({ page, language: language!, text: text! }));
});
const written = (language: string): Example[] => examples.filter((one) => one.language === language);
const nameIn = (text: string): string | undefined => /^(?:#.*\n)*scenario: (.*)/.exec(text)?.[1];
const isWhole = ({ text }: Example): boolean => nameIn(text) !== undefined;
const scenarios = written('yaml').filter(isWhole);
/** Returns the first data file in this language that the guide to your own data shows. */
const ownData = (language: string): string =>
  written(language).find(({ page }) => page === 'docs/guides/own-data.md')!.text;

/** Substitutes the shell variables that the example's page defines, such as `FLAT='…'`. */
function expand({ page, text }: Example): string {
  const named = written('sh').flatMap((one) =>
    one.page === page ? [...one.text.matchAll(/^([A-Z]+)='(.*)'$/gm)] : [],
  );
  return named.reduce((whole, [, name, value]) => whole.replaceAll(`$${name!}`, value!), text);
}

/** The arguments of each `npx watershed` command, without the brackets that mark optional ones. */
const commands = written('sh').flatMap((example) =>
  [
    ...expand(example)
      .replaceAll('\\\n', ' ')
      .matchAll(/npx watershed ([^|;&)#\n]*)/g),
  ].map(([, words]) => ({
    page: example.page,
    words: (words!.match(/'[^']*'|"[^"]*"|\S+/g) ?? [])
      .map((word) => word.replace(/^\[|\]$|…$/g, '').replace(/^(['"])(.*)\1$/, '$2'))
      .filter((word) => word !== ''),
  })),
);

/** Parses a command line into its command, positional arguments and options. */
function read(words: readonly string[]): { command: Command; given: string[]; options: [string, string][] } {
  const path = [program];
  const given: string[] = [];
  const options: [string, string][] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const below =
      given.length > 0
        ? undefined
        : path.at(-1)!.commands.find((one) => [one.name(), one.alias()].includes(word));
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

describe('documentation examples', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-examples-'));

  before(() => {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(ROOT, join(folder, 'node_modules/watershed'));
    symlinkSync(join(ROOT, 'node_modules/fast-check'), join(folder, 'node_modules/fast-check'));
    for (const name of ['scenarios', 'examples']) symlinkSync(join(ROOT, name), join(folder, name));
    for (const { text } of scenarios) writeFileSync(join(folder, `${nameIn(text)}.yaml`), text);
    writeFileSync(join(folder, 'requests.csv'), ownData('csv'));
    writeFileSync(join(folder, 'network.graphml'), ownData('xml'));
    for (const { text } of written('sh'))
      for (const [, from, to] of text.matchAll(/^cp (scenarios\/\S+\.yaml) (\S+\.yaml)$/gm))
        cpSync(join(folder, from!), join(folder, to!));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const { page, text } of scenarios)
    it(`${page}: ${nameIn(text)} passes and answers requests`, () => {
      const simulation = simulate(loadScenario(join(folder, `${nameIn(text)}.yaml`)));
      expect(simulation.verdict()).to.include({ verdict: 'pass' });
      expect(simulation.world.users.requests.filter(({ answer }) => answer !== null)).not.to.deep.equal([]);
    });

  it('show fragments that are valid in the preceding scenario', () => {
    for (const [i, part] of written('yaml').entries()) {
      // A latency table cannot be combined with the topology above it. test/sim/scenario/data/tables.test.ts covers its keys.
      if (isWhole(part) || part.text.startsWith('latencies:')) continue;
      const above = written('yaml').slice(0, i).findLast(isWhole)!;
      expect(above.page, part.text).to.equal(part.page);
      const text = stringify({ ...parse(above.text), ...parse(part.text) });
      expect(
        () => loadScenarioText(text, join(folder, 'part.yaml')),
        `${part.page}: ${part.text}`,
      ).not.to.throw();
    }
  });

  it('use existing commands and options', () => {
    expect(commands.length).to.be.greaterThan(50);
    for (const { page, words } of commands) {
      const { command, given } = read(words);
      const line = `${page}: npx watershed ${words.join(' ')}`;
      expect(command, `${line}: there is no such command`).not.to.equal(program);
      if (words.includes('--help')) continue;
      const { registeredArguments: known } = command;
      expect(given.length, line).to.be.at.least(known.filter(({ required }) => required).length);
      if (!known.some(({ variadic }) => variadic)) expect(given.length, line).to.be.at.most(known.length);
    }
  });

  it('use the current names of renamed options, in commands and in the text', () => {
    const old = PAGES.filter((page) => /^docs.*\.md$/.test(page)).flatMap((page) =>
      [
        ...readFileSync(join(ROOT, page), 'utf8').matchAll(
          /(?:`|watershed )(?!npx |watershed )([a-z]+ [^`#|\n]*)/g,
        ),
      ].flatMap(([, line]) => {
        const words = line!.split(' ');
        const top = program.commands.find((one) => one.name() === words[0]);
        const command = top?.commands.find((one) => one.name() === words[1]) ?? top;
        const options = command?.options ?? [];
        return options
          .filter((one) => one.hidden && words.includes(one.long!))
          .filter((one) =>
            options.some((other) => !other.hidden && other.attributeName() === one.attributeName()),
          )
          .map(({ long }) => `${page}: ${words[0]} ${long}`);
      }),
    );
    expect(old).to.deep.equal([]);
  });

  it('use existing scenarios and valid --set paths', () => {
    let count = 0;
    for (const { words } of commands) {
      const { given, options } = read(words);
      const choices = options.flatMap(([name, value]) => (name === '--set' ? [parseChoice(value)] : []));
      for (const file of given.filter((name) => /^[a-z/-]+\.yaml$/.test(name) && !name.startsWith('runs/'))) {
        const settings = choices.map(({ path, values }) => ({ path, value: values.at(-1)!.value }));
        expect(loadScenario(join(folder, file), { settings }).nodes, words.join(' ')).not.to.deep.equal([]);
        count++;
      }
    }
    expect(count).to.be.greaterThan(5);
  });

  itLong('are programs that run', () => {
    const properties = written('js').filter(({ page }) => page === 'docs/guides/property-tests.md');
    const programs = [...written('ts'), ...properties].filter(({ text }) =>
      text.includes(" from 'watershed'"),
    );
    expect(programs).to.have.length.greaterThan(1);
    programs.forEach(({ text }, i) => {
      // Two fault schedules are enough to show that the program runs.
      writeFileSync(join(folder, `program-${i}.js`), text.replace(/(runs|numRuns): \d+/, '$1: 2'));
    });
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    expect(existsSync(join(ROOT, 'dist/index.js')), 'run `npm run build` first').to.equal(true);
    const mocha = join(ROOT, 'node_modules/mocha/bin/mocha.js');
    const words = [mocha, '--no-config', '--timeout', '30000', 'program-*.js'];
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    // The guide presents its first property as one that fails.
    expect(status, stdout + stderr).to.equal(1);
    expect(stdout, stdout + stderr).to.match(
      /total: \d+[^]*1 passing[^]*1 failing\s+1\) answers every request[^]* ended in /,
    );
  });
});
