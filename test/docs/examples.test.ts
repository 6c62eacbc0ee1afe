/** Checks that the scenarios, commands and programs in the documentation work. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse, stringify } from 'yaml';
import { loadScenario, loadScenarioText } from '../../sim/run/load.ts';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { itLong } from '../support/long.ts';
import {
  expectValidCommand,
  listCommands,
  readCommand,
  readExamples,
  scenarioNameIn,
  type Example,
} from './examples.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** These pages need their own folders. See *-guide.test.ts and test/sim/extensions/policies.test.ts. */
const TESTED_APART = [
  'docs/guides/extensions.md',
  'docs/guides/aggregate.md',
  'docs/guides/policies.md',
  'docs/guides/sizing.md',
  'docs/guides/tariff-vote.md',
];

const examples = readExamples(ROOT).filter(({ page }) => !TESTED_APART.includes(page));
const written = (language: string): Example[] => examples.filter((one) => one.language === language);
const isWhole = ({ text }: Example): boolean => scenarioNameIn(text) !== undefined;
const scenarios = written('yaml').filter(isWhole);
/** Returns the first data file in this language that the guide to your own data shows. */
const ownData = (language: string): string =>
  written(language).find(({ page }) => page === 'docs/guides/own-data.md')!.text;

const commands = listCommands(examples, /npx watershed /);

describe('documentation examples', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-examples-'));

  before(() => {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(ROOT, join(folder, 'node_modules/watershed'));
    symlinkSync(join(ROOT, 'node_modules/fast-check'), join(folder, 'node_modules/fast-check'));
    for (const name of ['scenarios', 'examples']) symlinkSync(join(ROOT, name), join(folder, name));
    for (const { text } of scenarios) writeFileSync(join(folder, `${scenarioNameIn(text)}.yaml`), text);
    writeFileSync(join(folder, 'requests.csv'), ownData('csv'));
    writeFileSync(join(folder, 'network.graphml'), ownData('xml'));
    for (const { text } of written('sh'))
      for (const [, from, to] of text.matchAll(/^cp (scenarios\/\S+\.yaml) (\S+\.yaml)$/gm))
        cpSync(join(folder, from!), join(folder, to!));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const { page, text } of scenarios)
    it(`${page}: ${scenarioNameIn(text)} passes and answers requests`, () => {
      const simulation = simulate(loadScenario(join(folder, `${scenarioNameIn(text)}.yaml`)));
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
    for (const command of commands) expectValidCommand(command);
  });

  it('use existing scenarios and valid --set paths', () => {
    let count = 0;
    for (const { words } of commands) {
      const { given, options } = readCommand(words);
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
