import { writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { findFailure } from '../../sim/explore/first-failure.ts';
import { shrinkStory, type SmallestStory } from '../../sim/explore/shrinking/shrink-scenario.ts';
import { writeHarm, writeUnderStorm } from '../../sim/explore/shrinking/write-storm.ts';
import { makeFolder } from '../../sim/record/files.ts';
import { drawStorm, underStorm } from '../../sim/explore/generators/storm.ts';
import { runSeeds } from '../../sim/explore/pool.ts';
import { formatWritten, moveWritten } from '../../sim/scenario/format-yaml.ts';
import { wrapResolved } from '../../sim/scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { readWritten, type Written } from '../../sim/scenario/raw-scenario.ts';
import { shrinkStorm, shrinkWhile } from '../../sim/explore/shrinking/shrink-storm.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { counted, say } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';

export interface ShrinkFindingOptions {
  /** Under the storm that `fuzz` draws for it; absent: the story as it stands. */
  readonly seed?: number;
  readonly out?: string;
  /** False: the story as it stands, under the seed. */
  readonly storm?: boolean;
}

/** `watershed shrink`: the smallest story that fails alike, written as a file that `run` takes. */
export async function shrinkFinding(file: string, options: ShrinkFindingOptions): Promise<number> {
  const { seed, storm = true } = options;
  const isStormy = seed !== undefined && storm;
  const scenario = loadToRun(file, isStormy ? undefined : seed);
  if (scenario === null) return USAGE;
  const seeded = { ...scenario, seed: seed ?? scenario.seed };
  const what = `${isStormy || seed !== undefined ? `seed ${seeded.seed} of ` : ''}${file}`;
  if (isStormy && (await isStopped(scenario, seed))) {
    say(`${what} has to be stopped, so it cannot be made smaller; to see how it begins:`);
    console.log(`  npx watershed run ${file} --seed ${seed} --storm --until 10s`);
    return EXIT_CODES.violated;
  }
  const usual = join('runs', `found-${scenario.name}-${seeded.seed}`);
  const written = readWritten(file);
  if (written !== null) {
    const story = isStormy
      ? writeUnderStorm(written, seeded, drawStorm(scenario, seed))
      : asItStands(written, seeded);
    const smallest = shrinkStory(story, file, { onRun: showProgress });
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
    if (smallest !== null) {
      // Scripts written for the first release read the resolved JSON at the default path.
      if (options.out === undefined) writeResolved(smallest.scenario, `${usual}.json`);
      return tellStory(smallest, file, options.out ?? `${usual}.yaml`);
    }
  }
  // What cannot be written as a person would is told as it is resolved.
  const found = isStormy ? shrinkUnderStorm(seeded) : shrinkHarm(seeded);
  if (found === null) {
    say(
      `${what} does not fail${isStormy ? ' under the storm that `fuzz` draws for it; with its own faults:' : ''}`,
    );
    if (isStormy) console.log(`  npx watershed shrink ${file} --seed ${seed} --no-storm`);
    return 0;
  }
  return tellResolved(found, options.out ?? `${usual}.json`);
}

/** A story with its own harm. What its swarm has drawn is written out. */
function asItStands({ swarm, ...written }: Written, scenario: ResolvedScenario): Written {
  const { suspends } = scenario.expectations;
  const drawn =
    swarm === undefined
      ? {}
      : {
          ...writeHarm(scenario),
          expect: { ...(written['expect'] as object), ...(suspends === undefined ? {} : { suspends }) },
        };
  return { ...written, ...drawn, seed: scenario.seed };
}

interface Found {
  readonly scenario: ResolvedScenario;
  readonly failure: string;
  readonly reasons: readonly string[];
}

function shrinkUnderStorm(scenario: ResolvedScenario): Found | null {
  const shrunk = shrinkStorm(scenario, scenario.seed);
  if (shrunk === null) return null;
  const { storm, result } = shrunk;
  return { scenario: underStorm(scenario, storm), failure: result.failure!, reasons: result.reasons };
}

/** A resolved story keeps its people and nodes; its harm and orders get fewer. */
function shrinkHarm(scenario: ResolvedScenario): Found | null {
  const found = findFailure(scenario);
  if (found === null) return null;
  let smallest = { scenario, ...found };
  const { faults, malice = [], orders = [] } = scenario;
  shrinkWhile({ faults, malice, orders }, (harm) => {
    const smaller = { ...scenario, faults: harm.faults, malice: harm.malice, orders: harm.orders ?? [] };
    const failure = findFailure(smaller);
    if (failure?.failure !== found.failure) return false;
    smallest = { scenario: smaller, ...failure };
    return true;
  });
  return smallest;
}

function tellStory({ written, scenario, failure, runs }: SmallestStory, file: string, path: string): number {
  const { nodes, clusters, faults, malice = [], orders = [] } = scenario;
  const { reasons } = failure;
  const people = [...scenario.workloads.map(({ users }) => users)]
    .concat([...(scenario.agents ?? []), ...(scenario.pods ?? [])].map(({ people }) => people))
    .reduce((sum, count) => sum + count, 0);
  const story = {
    ...moveWritten(written, file, path),
    scenario: `found-${scenario.name}`.slice(0, 64),
    about: `${reasons[0]}. Found in ${basename(file)}.`,
  };
  const text = formatWritten(story, `npx watershed run ${path} --trace`);
  makeFolder(dirname(path));
  if (path.endsWith('.json')) writeResolved(scenario, path);
  else writeFileSync(path, text);
  say(failure.failure);
  say(
    `the smallest story in ${counted(runs, 'run')}: ${counted(clusters.length, 'cluster')}, ${counted(nodes.length, 'node')}, ` +
      `${people === 1 ? '1 person' : `${people} people`}, ${scenario.durationUs / 1_000_000} s, ` +
      `${counted(faults.length, 'fault')}, ${counted(malice.length, 'adversary', 'adversaries')}, ${counted(orders.length, 'order')}`,
  );
  tellEnd(reasons, path);
  return EXIT_CODES.violated;
}

function tellResolved({ scenario, failure, reasons }: Found, path: string): number {
  const { faults, malice = [], orders = [] } = scenario;
  writeResolved(scenario, path);
  say(failure);
  const counts = [
    counted(faults.length, 'fault'),
    counted(malice.length, 'adversary', 'adversaries'),
    counted(orders.length, 'order'),
  ];
  say(`the smallest storm found: ${counts.join(', ')}`);
  for (const harm of [...faults, ...malice, ...orders]) say(`  ${JSON.stringify(harm)}`);
  tellEnd(reasons, path);
  return EXIT_CODES.violated;
}

function writeResolved(scenario: ResolvedScenario, path: string): void {
  makeFolder(dirname(path));
  writeFileSync(path, `${JSON.stringify(wrapResolved(scenario), null, 1)}\n`);
}

function tellEnd(reasons: readonly string[], path: string): void {
  for (const reason of reasons.slice(0, 3)) say(`  → ${reason}`);
  // A line to paste is never broken.
  console.log(`written ${path}`);
  console.log(`see it  npx watershed run ${path} --trace`);
}

function showProgress({ runs, scenario }: SmallestStory): void {
  if (!process.stderr.isTTY) return;
  const { nodes, durationUs, faults } = scenario;
  const size = `${counted(nodes.length, 'node')}, ${durationUs / 1_000_000} s, ${counted(faults.length, 'fault')}`;
  process.stderr.write(`\r${counted(runs, 'run')}; the smallest so far: ${size}\x1b[K`);
}

/** Whether a seed takes more time or memory than a run may: looked at from outside, since such a run may never return. */
async function isStopped(scenario: ResolvedScenario, seed: number): Promise<boolean> {
  let isStopped = false;
  await runSeeds(
    scenario,
    { from: seed, to: seed },
    1,
    (result) => (isStopped = result.isStopped === true),
    () => false,
  );
  return isStopped;
}
