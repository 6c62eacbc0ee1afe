/** Runs the scenarios, commands and programs that the latest release's manual shows, with this checkout. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { AggregateSimulation, loadExtensions, loadScenario, simulate } from '../../index.ts';
import { CURRENT, ROOT } from '../compat/release.ts';
import { LATEST } from '../compat/samples.ts';
import {
  expectValidCommand,
  listCommands,
  readExamples,
  scenarioNameIn,
  type Example,
} from '../docs/examples.ts';

/** These pages describe the project's source, which may change. */
const INTERNAL_PAGES = /^docs\/internals\/|reference\/api\.md$/;

describe(`the manual of release ${LATEST}`, function () {
  this.timeout(300_000);
  let folder: string;
  let examples: Example[];
  const filesIn = (below: string, ending: RegExp): string[] =>
    readdirSync(join(folder, below), { recursive: true, encoding: 'utf8' })
      .filter((name) => ending.test(name))
      .map((name) => join(folder, below, name));
  const programs = (): Example[] =>
    examples.filter(({ language, text }) => /^[jt]s$/.test(language) && text.includes(" from 'watershed"));

  function runNode(...words: string[]): string {
    const { stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    return stdout + stderr;
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'manual-'));
    const paths = ['README.md', 'docs', 'examples', 'scenarios'];
    const input = execFileSync('git', ['archive', LATEST, ...paths], { cwd: ROOT, maxBuffer: Infinity });
    execFileSync('tar', ['-x'], { cwd: folder, input });
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(ROOT, join(folder, 'node_modules/watershed'));
    for (const name of ['fast-check', '@types'])
      symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name));
    examples = readExamples(folder).filter(({ page }) => !INTERNAL_PAGES.test(page));
    for (const { language, text } of examples)
      if (language === 'yaml' && scenarioNameIn(text) !== undefined)
        writeFileSync(join(folder, `${scenarioNameIn(text)}.yaml`), text);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('shows commands and options that still exist', () => {
    const commands = listCommands(examples, /(?:^ *|npx |\$\()watershed /);
    expect(commands).to.have.length.above(300);
    for (const command of commands) expectValidCommand(command);
  });

  it('has example scenarios that still run with the extensions beside them', async () => {
    const files = filesIn('examples', /\.yaml$/).filter((file) =>
      /^scenario:/m.test(readFileSync(file, 'utf8')),
    );
    expect(files).to.have.length.above(15);
    for (const file of files) {
      const beside = filesIn('examples', /\.ts$|metrics\.mjs$/).filter(
        (one) => dirname(one) === dirname(file),
      );
      const scenario = loadScenario(file, { extensions: await loadExtensions(beside) });
      if (scenario.aggregate) expect(new AggregateSimulation(scenario).step(), file).not.to.have.length(0);
      else
        expect(simulate(scenario, { untilUs: 5_000_000 }).verdict().verdict, file).not.to.equal('violated');
    }
  });

  it("has a first scenario that passes, by command and by the README's program", async () => {
    expect((await CURRENT.must('run my-scenario.yaml', { cwd: folder })).output).to.contain('verdict pass');
    writeFileSync(join(folder, 'readme.js'), programs().find(({ page }) => page === 'README.md')!.text);
    expect(runNode('readme.js')).to.match(/^pass \{/);
  });

  it('shows TypeScript programs that still type-check', () => {
    const typed = programs().filter(({ language }) => language === 'ts');
    typed.forEach(({ text }, i) => writeFileSync(join(folder, `typed-${i}.ts`), text));
    const files = [...filesIn('examples', /\.ts$/), ...typed.map((_, i) => `typed-${i}.ts`)];
    expect(files).to.have.length.above(10);
    const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext', '--types', 'node'];
    const tsc = join(ROOT, 'node_modules/.bin/tsc');
    expect(spawnSync(tsc, [...options, ...files], { cwd: folder, encoding: 'utf8' })).to.include({
      stdout: '',
      status: 0,
    });
  });

  it('has a program for calculations that prints the same results', () => {
    expect(runNode('examples/extensions/calculations.mjs')).to.equal('passed\nann,bo\n750000\n');
  });

  it('has a study that still runs, and repeats one of its runs', () => {
    const { text } = programs().find(({ page }) => page === 'docs/guides/experiments.md')!;
    writeFileSync(join(folder, 'study.js'), `${text.replace('to: 10', 'to: 2')}\nconsole.log(mean > 0);`);
    expect(runNode('study.js')).to.equal('true\n');
  });

  it('has one property test that passes, and one that fails', () => {
    const properties = programs().filter(({ page }) => page === 'docs/guides/property-tests.md');
    properties.forEach(({ text }, i) =>
      writeFileSync(join(folder, `property-${i}.js`), text.replace(/(runs|numRuns): \d+/, '$1: 2')),
    );
    expect(runNode(join(ROOT, 'node_modules/mocha/bin/mocha.js'), '--no-config', 'property-*.js')).to.match(
      /1 passing[^]*1 failing\s+1\) answers every request[^]* ended in /,
    );
  });
});
