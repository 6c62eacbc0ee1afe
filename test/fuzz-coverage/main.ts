/**
 * `npm run fuzz:coverage [-- SCENARIO… --seeds A..B --only FOLDER --source]` runs a fixed fuzz campaign
 * under V8 block coverage, and lists the branches of `core/` that no run takes. See docs/guides/fuzzing.md.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { basename, join, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Command } from 'commander';
import '../../cli/engine-flags.ts';
import { parseSeeds } from '../../cli/experiments/seed-range.ts';
import type * as Fuzz from '../../sim/fuzz/fuzz.ts';
import type * as Load from '../../sim/run/load.ts';
import type { CoveredBranch } from './branches.ts';

interface Options {
  readonly seeds: string;
  readonly only?: readonly string[];
  readonly source?: true;
}

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const WIDTH = 80;
/** The default campaign has scenarios for every feature of the core, and takes a few minutes on one core. */
const CAMPAIGN = [
  'pilot-three-clusters',
  'streaming',
  'sovereign-pod',
  'consent-revoked',
  'agents-at-work',
  'model-rollout',
  'small-world',
  'seat-recalled',
  'protocol-change-waits',
  'neighbour-owes',
  'pods-paid',
  'overpaid-supplier',
].map((name) => join(ROOT, 'scenarios', `${name}.yaml`));

const command = new Command('npm run fuzz:coverage --')
  .description('List the branches of core/ that a fuzz campaign never takes.')
  .argument('[scenarios...]', 'scenario files (default: 12 shipped scenarios)')
  .option('--seeds <range>', 'seeds to run in each scenario', '1..5')
  .option('--only <folders...>', 'report only these folders of core/, e.g. governance')
  .option('--source', 'print the source line of each untaken branch')
  .parse();
const options = command.opts<Options>();
const seeds = parseSeeds(options.seeds) ?? command.error('--seeds takes a number or a range, e.g. 1..20');
const sources = readdirSync(join(ROOT, 'core'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .sort();
const layerOf = (file: string): string => file.split(sep)[0];
const folders = options.only?.map((folder) => basename(folder)) ?? [...new Set(sources.map(layerOf))];
for (const folder of folders)
  if (!sources.some((file) => layerOf(file) === folder)) command.error(`core/ has no folder ${folder}`);

// V8 counts blocks only in code that it compiles after this call, so the simulator is imported later.
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
const failures = await runCampaign(command.args.length > 0 ? command.args : CAMPAIGN).catch((error: Error) =>
  command.error(error.message),
);
const { result: scripts } = await session.post('Profiler.takePreciseCoverage');
session.disconnect();

const { coverBranches } = await import('./branches.ts');
const covered = folders.map((folder) => ({
  folder,
  branches: sources.filter((file) => layerOf(file) === folder).flatMap(reportFile),
}));
console.log(`\n${'folder'.padEnd(12)}  branches   untaken     taken`);
for (const { folder, branches } of covered) if (branches.length > 0) printTotal(folder, branches);
printTotal(
  'total',
  covered.flatMap(({ branches }) => branches),
);
for (const failure of failures) console.log(failure);
process.exitCode = failures.length > 0 ? 1 : 0;

function builtUrl(file: string): URL {
  return pathToFileURL(join(ROOT, 'dist', file.replace(/\.ts$/, '.js')));
}

/** Runs every seed in every scenario, and returns a line for each run that failed. */
async function runCampaign(files: readonly string[]): Promise<string[]> {
  const { runSeed } = (await import(builtUrl('sim/fuzz/fuzz.ts').href)) as typeof Fuzz;
  const { loadScenarioOrLibrary } = (await import(builtUrl('sim/run/load.ts').href)) as typeof Load;
  const failed: string[] = [];
  for (const [i, file] of files.entries()) {
    const scenario = loadScenarioOrLibrary(file);
    // A library of regions, machines or models is not a scenario.
    if (scenario === null) continue;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const { failure, reasons } = runSeed(scenario, seed);
      if (failure !== null) failed.push(`FAILED ${basename(file)} --seed ${seed}: ${reasons[0]}`);
    }
    const { user, system } = process.cpuUsage();
    const seconds = Math.round((user + system) / 1_000_000);
    console.error(
      `[${i + 1}/${files.length}] ${basename(file)}: ${seconds} CPU s and ${failed.length} failures so far`,
    );
  }
  return failed;
}

/** Prints the untaken branches of a file in core/, and returns all its branches. */
function reportFile(file: string): CoveredBranch[] {
  const url = builtUrl(join('core', file));
  const source = readFileSync(join(ROOT, 'core', file), 'utf8');
  const functions = scripts.find((script) => script.url === url.href)?.functions ?? [];
  const branches = coverBranches(source, readFileSync(url, 'utf8'), functions);
  const untaken = branches.filter(({ isTaken }) => !isTaken).sort((left, right) => left.line - right.line);
  if (untaken.length === 0) return branches;
  console.log(`core/${file}: ${untaken.length} of ${branches.length} untaken`);
  const numbers = [...new Set(untaken.map(({ line }) => line))];
  if (options.source) {
    const lines = source.split('\n');
    for (const number of numbers) {
      const kinds = untaken.filter(({ line }) => line === number).map(({ kind }) => kind);
      console.log(`  ${number} [${kinds.join(' ')}] ${lines[number - 1].trim()}`);
    }
  } else
    for (const row of numbers.join(' ').match(new RegExp(`\\S.{0,${WIDTH - 3}}(?= |$)`, 'g')) ?? [])
      console.log(`  ${row}`);
  return branches;
}

function printTotal(name: string, branches: readonly CoveredBranch[]): void {
  const untaken = branches.filter(({ isTaken }) => !isTaken).length;
  const share = `${(100 - (100 * untaken) / branches.length).toFixed(1)}%`;
  console.log(
    name.padEnd(12) + [branches.length, untaken, share].map((one) => `${one}`.padStart(10)).join(''),
  );
}
