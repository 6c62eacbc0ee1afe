import { inlineData } from '../../sim/scenario/inline-data.ts';
import { outsideDataFlag } from '../terminal/outside-data.ts';
import { dirname, join } from 'node:path';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { withChecks, type Checks } from '../../sim/checks/suspensions.ts';
import { listUnchecked } from '../../sim/run/expectations.ts';
import { expectationsUnderFaults } from '../../sim/generators/base/expectations.ts';
import { noteUnchecked } from '../terminal/unchecked.ts';
import { startTimeLimit } from '../../sim/fuzz/time-limit.ts';
import { checkFlags, saveFederation } from './reproduction.ts';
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
import { printError, printLine, quoteForShell } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { cliExtensions, extensionFlags } from '../terminal/extensions.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';
import { withFastMode } from '../../sim/base/fast-mode.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface ShrinkFindingOptions {
  /** Use the random faults that `fuzz` generates for this seed. Without it, the scenario's own faults are used. */
  readonly seed?: number;
  readonly out?: string;
  /** If false, use the scenario's own faults even with a seed. */
  readonly randomFaults?: boolean;
  readonly keepFederation?: boolean;
  readonly checks?: Checks;
  readonly minutes?: number;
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
  const faults = options.randomFaults === false ? '' : ' --random-faults';
  const folder = out === undefined ? 'runs' : dirname(out);
  const { file, command } = saveFederation(seed, folder, `${faults}${checkFlags(options.checks)}`);
  printLine(`saved the federation of seed ${seed}; to run it at its full size:`);
  console.log(`  ${command}`);
  return shrinkFinding(file, options);
}

/** `watershed shrink`: finds the smallest scenario with the same failure, and writes it to a file for `run`. */
export async function shrinkFinding(file: string, options: ShrinkFindingOptions): Promise<number> {
  const { seed, randomFaults = true, keepFederation = false, checks = 'all' } = options;
  const flags = checkFlags(checks);
  const session = new Session(options);
  const isFaulty = seed !== undefined && randomFaults;
  const scenario = loadToRun(file, isFaulty ? undefined : seed);
  if (scenario === null || refusesAggregate('shrink', scenario)) return USAGE;
  const seeded = { ...withChecks(withFastMode(scenario, false), checks), seed: seed ?? scenario.seed };
  const what = `${isFaulty || seed !== undefined ? `seed ${seeded.seed} of ` : ''}${file}`;
  if (isFaulty && (await isStopped(scenario, seed))) {
    printLine(`${what} exceeds the time or memory limit, so it cannot be shrunk. To see how it starts:`);
    console.log(
      `  npx watershed run ${quoteForShell(file)} --seed ${seed} --random-faults --until 10s${extensionFlags()}${outsideDataFlag()}`,
    );
    return EXIT_CODES.violated;
  }
  const usual = join('runs', `found-${scenario.name}-${seeded.seed}`);
  const written = readRawScenario(file);
  if (written !== null) {
    const base = isFaulty
      ? writeUnderSchedule(written, seeded, drawFaultSchedule(scenario, seed))
      : withOwnFaults(inlineData(written, seeded), seeded);
    const saveYaml = (smallest: SmallestScenario): void => {
      // Scripts written for the first release read the resolved JSON at the default path.
      if (options.out === undefined) writeResolved(smallest.scenario, `${usual}.json`);
      const found = { ...smallest, reason: smallest.failure.reasons[0], file };
      session.noteSaved(writeFound(found, options.out ?? `${usual}.yaml`, flags));
    };
    const smallest = shrinkScenario(base, file, {
      onImproved: saveYaml,
      shouldStop: session.shouldStop,
      onRun: showProgress,
      keepFederation,
      checks,
      load: { extensions: cliExtensions() },
    });
    clearProgressLine();
    if (smallest !== null) {
      saveYaml(smallest);
      reportYaml(smallest);
      session.printNextSteps(smallest.failure.reasons);
      if (!keepFederation) hintAtFederation(base, smallest);
      return EXIT_CODES.violated;
    }
  }
  // If the failure cannot be expressed in YAML, shrink the resolved scenario instead.
  const saveJson = (smallest: ResolvedScenario): void => {
    const path = options.out ?? `${usual}.json`;
    writeResolved(smallest, path);
    session.noteSaved(path);
  };
  const found = (isFaulty ? shrinkRandomFaults : shrinkOwnFaults)(seeded, saveJson, session.shouldStop);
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
        `  npx watershed shrink ${quoteForShell(file)} --seed ${seed} --no-random-faults${flags}${outsideDataFlag()}`,
      );
    return 0;
  }
  reportResolved(found);
  session.printNextSteps(found.reasons);
  return EXIT_CODES.violated;
}

/**
 * Tracks the time limit and the saved file. It does not handle Ctrl-C: the best result is always on disk, and the default
 * action also ends a candidate that hangs.
 */
class Session {
  private readonly options: ShrinkFindingOptions;
  private readonly isOverdue: () => boolean;
  private isCutShort = false;
  private path = '';
  readonly shouldStop = (): boolean => (this.isCutShort ||= this.isOverdue());

  constructor(options: ShrinkFindingOptions) {
    this.options = options;
    this.isOverdue = startTimeLimit(options.minutes);
  }

  noteSaved(path: string): void {
    if (path === this.path) return;
    this.path = path;
    clearProgressLine();
    printError(`saving each improvement to ${path}; Ctrl-C keeps the smallest so far`);
  }

  printNextSteps(reasons: readonly string[]): void {
    const { checks, keepFederation } = this.options;
    const path = quoteForShell(this.path);
    for (const reason of reasons.slice(0, 3)) printLine(`  → ${reason}`);
    // Commands are not wrapped, so that they can be pasted.
    console.log(`written ${this.path}`);
    console.log(`run it  npx watershed run ${path} --trace${checkFlags(checks)}`);
    if (!this.isCutShort) return;
    const keep = keepFederation === true ? ' --keep-federation' : '';
    printLine('stopped at the time limit; to shrink it further:');
    console.log(`  npx watershed shrink ${path} --out ${path}${keep}${checkFlags(checks)}`);
  }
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

function shrinkRandomFaults(
  scenario: ResolvedScenario,
  save: (smallest: ResolvedScenario) => void,
  shouldStop: () => boolean,
): Found | null {
  const shrunk = shrinkSchedule(scenario, scenario.seed, {
    onImproved: ({ storm }) => save(underSchedule(scenario, storm)),
    shouldStop,
  });
  if (shrunk === null) return null;
  const { storm, result } = shrunk;
  return { scenario: underSchedule(scenario, storm), failure: result.failure!, reasons: result.reasons };
}

/** Shrinks only the faults, adversaries and orders of a resolved scenario. Users and nodes stay unchanged. */
function shrinkOwnFaults(
  scenario: ResolvedScenario,
  save: (smallest: ResolvedScenario) => void,
  shouldStop: () => boolean,
): Found | null {
  const found = findFailure(scenario);
  if (found === null) return null;
  let smallest = { scenario, ...found };
  save(scenario);
  const { faults, malice: adversaries = [], orders = [] } = scenario;
  shrinkWhile({ faults, malice: adversaries, orders }, (schedule) => {
    if (shouldStop()) return false;
    const smaller = {
      ...scenario,
      faults: schedule.faults,
      malice: schedule.malice,
      orders: schedule.orders ?? [],
    };
    const failure = findFailure(smaller);
    if (failure?.failure !== found.failure) return false;
    smallest = { scenario: smaller, ...failure };
    save(smaller);
    return true;
  });
  return smallest;
}

function reportYaml({ scenario, failure, runs }: SmallestScenario): void {
  const { nodes, clusters, faults, malice: adversaries = [], orders = [] } = scenario;
  const people = [...scenario.workloads.map(({ users }) => users)]
    .concat([...(scenario.agents ?? []), ...(scenario.pods ?? [])].map(({ people }) => people))
    .reduce((sum, count) => sum + count, 0);
  printLine(failure.failure);
  printLine(
    `smallest scenario after ${counted(runs, 'run')}: ${counted(clusters.length, 'cluster')}, ${counted(nodes.length, 'node')}, ` +
      `${people === 1 ? '1 user' : `${people} users`}, ${scenario.durationUs / 1_000_000} s, ` +
      `${counted(faults.length, 'fault')}, ${counted(adversaries.length, 'adversary', 'adversaries')}, ${counted(orders.length, 'order')}`,
  );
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

function reportResolved({ scenario, failure }: Found): void {
  const { faults, malice: adversaries = [], orders = [] } = scenario;
  printLine(failure);
  const counts = [
    counted(faults.length, 'fault'),
    counted(adversaries.length, 'adversary', 'adversaries'),
    counted(orders.length, 'order'),
  ];
  printLine(`smallest fault schedule found: ${counts.join(', ')}`);
  for (const fault of [...faults, ...adversaries, ...orders]) printLine(`  ${JSON.stringify(fault)}`);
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
