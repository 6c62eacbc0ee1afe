import { inlineData } from '../../sim/scenario/inline-data.ts';
import { outsideDataFlag } from '../terminal/outside-data.ts';
import { dirname, join } from 'node:path';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { withChecks, type Checks } from '../../sim/checks/suspensions.ts';
import { listUnchecked } from '../../sim/run/expectations.ts';
import { expectationsUnderFaults } from '../../sim/generators/base/expectations.ts';
import { noteUnchecked } from '../terminal/unchecked.ts';
import { federationFileOf, writeFederation } from '../../sim/fuzz/federations.ts';
import { findFailure } from '../../sim/fuzz/first-failure.ts';
import { shrinkScenario, type SmallestScenario } from '../../sim/fuzz/shrinking/shrink-scenario.ts';
import { writeFaultSections, writeUnderSchedule } from '../../sim/fuzz/shrinking/write-schedule.ts';
import { extensionInvariantOf, writeFound, writeResolved } from '../../sim/fuzz/shrinking/write-found.ts';
import { drawFaultSchedule, underSchedule } from '../../sim/generators/fault-schedule.ts';
import { runSeeds } from '../../sim/fuzz/pool.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { readRawScenario, type RawScenario } from '../../sim/scenario/raw-scenario.ts';
import { shrinkSchedule, shrinkWhile } from '../../sim/fuzz/shrinking/shrink-schedule.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { counted, printError, printLine, quoteForShell } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { cliExtensions, extensionFlags } from '../terminal/extensions.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';
import { withFastMode } from '../../sim/base/fast-mode.ts';

export interface ShrinkFindingOptions {
  /** Use the random faults that `fuzz` generates for this seed. Without it, the scenario's own faults are used. */
  readonly seed?: number;
  readonly out?: string;
  /** If false, use the scenario's own faults even with a seed. */
  readonly storm?: boolean;
  readonly keepFederation?: boolean;
  readonly checks?: Checks;
}

/** `watershed shrink` without a file: saves the seed's generated federation beside the output, and shrinks that file. */
export async function shrinkFederation(options: ShrinkFindingOptions): Promise<number> {
  const { seed, out } = options;
  if (seed === undefined) {
    printError(
      'nothing to shrink: name a scenario file, or pass the --seed that `fuzz` reported for a generated federation',
    );
    return USAGE;
  }
  const file = join(out === undefined ? 'runs' : dirname(out), federationFileOf(seed));
  const faults = options.storm === false ? '' : ' --random-faults';
  const command = `npx watershed run ${quoteForShell(file)} --seed ${seed}${faults}${flagsOf(options)}`;
  writeFederation(seed, file, command);
  printLine(`saved the federation of seed ${seed}; to run it at its full size:`);
  console.log(`  ${command}`);
  return shrinkFinding(file, options);
}

/** Returns the flags that a printed command needs to check a run as this command does. */
function flagsOf({ checks = 'all' }: ShrinkFindingOptions): string {
  return `${checks === 'all' ? '' : ` --checks ${checks}`}${extensionFlags()}`;
}

/** `watershed shrink`: finds the smallest scenario with the same failure, and writes it to a file for `run`. */
export async function shrinkFinding(file: string, options: ShrinkFindingOptions): Promise<number> {
  const { seed, storm = true, keepFederation = false, checks = 'all' } = options;
  const flags = flagsOf(options);
  const isFaulty = seed !== undefined && storm;
  const scenario = loadToRun(file, isFaulty ? undefined : seed);
  if (scenario === null || refusesAggregate('shrink', scenario)) return USAGE;
  const seeded = { ...withChecks(withFastMode(scenario, false), checks), seed: seed ?? scenario.seed };
  const what = `${isFaulty || seed !== undefined ? `seed ${seeded.seed} of ` : ''}${file}`;
  if (isFaulty && (await isStopped(scenario, seed))) {
    printLine(`${what} exceeds the time or memory limit, so it cannot be shrunk. To see how it starts:`);
    console.log(
      `  npx watershed run ${file} --seed ${seed} --random-faults --until 10s${extensionFlags()}${outsideDataFlag()}`,
    );
    return EXIT_CODES.violated;
  }
  const usual = join('runs', `found-${scenario.name}-${seeded.seed}`);
  const written = readRawScenario(file);
  if (written !== null) {
    const base = isFaulty
      ? writeUnderSchedule(written, seeded, drawFaultSchedule(scenario, seed))
      : withOwnFaults(inlineData(written, seeded), seeded);
    const smallest = shrinkScenario(base, file, {
      onRun: showProgress,
      keepFederation,
      checks,
      load: { extensions: cliExtensions() },
    });
    clearProgressLine();
    if (smallest !== null) {
      // Scripts written for the first release read the resolved JSON at the default path.
      if (options.out === undefined) writeResolved(smallest.scenario, `${usual}.json`);
      reportYaml(smallest, file, options.out ?? `${usual}.yaml`, flags);
      if (!keepFederation) hintAtFederation(base, smallest);
      return EXIT_CODES.violated;
    }
  }
  // If the failure cannot be expressed in YAML, shrink the resolved scenario instead.
  const found = isFaulty ? shrinkRandomFaults(seeded) : shrinkOwnFaults(seeded);
  if (found === null) {
    if (isFaulty)
      noteUnchecked(
        'under random faults',
        listUnchecked(seeded.expectations, {
          ...seeded,
          expectations: expectationsUnderFaults(seeded.expectations),
        }),
      );
    printLine(
      `${what} does not fail${isFaulty ? ' with the random faults from `fuzz`. To try its own faults:' : ''}`,
    );
    if (isFaulty)
      console.log(
        `  npx watershed shrink ${file} --seed ${seed} --no-random-faults${flags}${outsideDataFlag()}`,
      );
    return 0;
  }
  return reportResolved(found, options.out ?? `${usual}.json`, flags);
}

/** Returns the scenario with its own faults. Faults generated by a `swarm` section are written out explicitly. */
function withOwnFaults({ swarm, ...written }: RawScenario, scenario: ResolvedScenario): RawScenario {
  const drawn = swarm === undefined ? {} : writeFaultSections(scenario);
  return { ...written, ...drawn, seed: scenario.seed };
}

interface Found {
  readonly scenario: ResolvedScenario;
  readonly failure: string;
  readonly reasons: readonly string[];
}

function shrinkRandomFaults(scenario: ResolvedScenario): Found | null {
  const shrunk = shrinkSchedule(scenario, scenario.seed);
  if (shrunk === null) return null;
  const { storm, result } = shrunk;
  return { scenario: underSchedule(scenario, storm), failure: result.failure!, reasons: result.reasons };
}

/** Shrinks only the faults, adversaries and orders of a resolved scenario. Users and nodes stay unchanged. */
function shrinkOwnFaults(scenario: ResolvedScenario): Found | null {
  const found = findFailure(scenario);
  if (found === null) return null;
  let smallest = { scenario, ...found };
  const { faults, malice = [], orders = [] } = scenario;
  shrinkWhile({ faults, malice, orders }, (schedule) => {
    const smaller = {
      ...scenario,
      faults: schedule.faults,
      malice: schedule.malice,
      orders: schedule.orders ?? [],
    };
    const failure = findFailure(smaller);
    if (failure?.failure !== found.failure) return false;
    smallest = { scenario: smaller, ...failure };
    return true;
  });
  return smallest;
}

function reportYaml(
  { written, scenario, failure, runs }: SmallestScenario,
  file: string,
  out: string,
  flags: string,
): void {
  const { nodes, clusters, faults, malice = [], orders = [] } = scenario;
  const { reasons } = failure;
  const people = [...scenario.workloads.map(({ users }) => users)]
    .concat([...(scenario.agents ?? []), ...(scenario.pods ?? [])].map(({ people }) => people))
    .reduce((sum, count) => sum + count, 0);
  const path = writeFound({ written, scenario, reason: reasons[0], file }, out, flags);
  printLine(failure.failure);
  printLine(
    `smallest scenario after ${counted(runs, 'run')}: ${counted(clusters.length, 'cluster')}, ${counted(nodes.length, 'node')}, ` +
      `${people === 1 ? '1 user' : `${people} users`}, ${scenario.durationUs / 1_000_000} s, ` +
      `${counted(faults.length, 'fault')}, ${counted(malice.length, 'adversary', 'adversaries')}, ${counted(orders.length, 'order')}`,
  );
  printNextSteps(reasons, path, flags);
}

/** Warns if an extension's invariant is now violated without faults, which a federation that lacks nodes does trivially. */
function hintAtFederation(original: RawScenario, { scenario, failure }: SmallestScenario): void {
  const hadFaults = ['faults', 'malice'].some(
    (section) => (original[section] as unknown[] | undefined)?.length,
  );
  const hasFaults = scenario.faults.length + (scenario.malice?.length ?? 0) > 0;
  if (!hadFaults || hasFaults || extensionInvariantOf(scenario, failure.reasons[0]) === undefined) return;
  printLine(
    'hint: none of the original faults is left, so the removal of nodes may be what violates your invariant. ' +
      'To shrink only faults, load and duration, add --keep-federation.',
  );
}

function reportResolved({ scenario, failure, reasons }: Found, path: string, flags: string): number {
  const { faults, malice = [], orders = [] } = scenario;
  writeResolved(scenario, path);
  printLine(failure);
  const counts = [
    counted(faults.length, 'fault'),
    counted(malice.length, 'adversary', 'adversaries'),
    counted(orders.length, 'order'),
  ];
  printLine(`smallest fault schedule found: ${counts.join(', ')}`);
  for (const fault of [...faults, ...malice, ...orders]) printLine(`  ${JSON.stringify(fault)}`);
  printNextSteps(reasons, path, flags);
  return EXIT_CODES.violated;
}

function printNextSteps(reasons: readonly string[], path: string, flags: string): void {
  for (const reason of reasons.slice(0, 3)) printLine(`  → ${reason}`);
  // Commands are not wrapped, so that they can be pasted.
  console.log(`written ${path}`);
  console.log(`run it  npx watershed run ${path} --trace${flags}`);
}

function showProgress({ runs, scenario }: SmallestScenario): void {
  if (!process.stderr.isTTY) return;
  const { nodes, durationUs, faults } = scenario;
  const size = `${counted(nodes.length, 'node')}, ${durationUs / 1_000_000} s, ${counted(faults.length, 'fault')}`;
  showProgressLine(`${counted(runs, 'run')}; the smallest so far: ${size}`);
}

/** Returns true if a seed exceeds the time or memory limit. It runs in a worker thread, because it may never finish. */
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
