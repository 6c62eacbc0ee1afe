import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RunFolder } from '../../sim/record/files.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { applyMode, type ModeOptions } from '../terminal/fast-mode.ts';
import { drawFaultSchedule, underSchedule } from '../../sim/generators/fault-schedule.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { parseDuration } from '../../formats/units.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import { summarize } from '../../sim/record/summary.ts';
import { Histories } from '../../viz/data/histories.ts';
import { viewStatus } from '../../viz/data/status-view.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { runAggregate } from '../aggregate/run.ts';
import { loadToRun, USAGE } from '../terminal/load-scenario.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { printError } from '../terminal/lines.ts';
import { printSummary, type SavedSummary } from './report.ts';
import { RunDestination } from '../terminal/run-folder.ts';
import { finalStateOf } from './outcomes.ts';
import { settingsOf } from '../terminal/overrides.ts';
import { isSystemError } from '../terminal/usage.ts';
import { isExtensionError } from '../../sim/extensions/extension-error.ts';
import { listUnchecked } from '../../sim/run/expectations.ts';
import { noteUnchecked } from '../terminal/unchecked.ts';
import { clearProgressLine, showRunProgress } from '../terminal/progress-line.ts';

export interface RunOptions extends ModeOptions {
  readonly seed?: number;
  readonly until?: string;
  readonly out?: string;
  readonly randomFaults?: boolean;
  readonly trace?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly verbose?: boolean;
  readonly set?: readonly string[];
}

/** Loads the scenario and parses `--until`. If either is invalid, prints the problem and returns null. */
export function readRun(
  file: string,
  { set, seed, until, randomFaults, ...mode }: RunOptions,
): { readonly scenario: ResolvedScenario; readonly untilUs: number | undefined } | null {
  const settings = settingsOf(set);
  const seeded = settings === null ? null : loadToRun(file, seed, settings);
  if (seeded === null) return null;
  if (randomFaults === true && refusesAggregate('--random-faults', seeded)) return null;
  const untilUs = until === undefined ? undefined : parseDuration(until);
  if (untilUs === null) {
    printError(`--until ${until}: expected a time with a unit, e.g. 90s or 5min`);
    return null;
  }
  const scenario = applyMode(
    randomFaults === true ? underSchedule(seeded, drawFaultSchedule(seeded, seeded.seed)) : seeded,
    mode,
  );
  if (scenario === null) return null;
  noteUnchecked(
    randomFaults === true ? 'under random faults' : 'in this run',
    listUnchecked(seeded.expectations, scenario),
  );
  return { scenario, untilUs };
}

/** `watershed run`. Returns the exit code of the verdict. */
export async function runScenario(file: string, options: RunOptions): Promise<number> {
  const wantedRun = readRun(file, options);
  if (wantedRun === null) return USAGE;
  const { scenario, untilUs } = wantedRun;
  const wanted = options.out ?? join('runs', nameRun(scenario, options));
  if (scenario.aggregate !== undefined) return runAggregate(scenario, untilUs, wanted, options);
  const opened = openFolder(wanted, scenario, options);
  if (opened === null) return USAGE;
  const { place, folder } = opened;
  const interrupt = new Interrupt();
  try {
    const summary = await record(scenario, folder, interrupt, options, untilUs);
    const before = place.settle();
    report(summary, scenario, place.path, options);
    if (before !== null && (before.isLost || options.quiet !== true)) printError(before.notice);
    return EXIT_CODES[summary.verdict];
  } catch (error) {
    const before = place.giveUp();
    if (!isSystemError(error) && !isExtensionError(error)) throw error;
    printError(`${error.message}: the results in ${place.path} are incomplete${before}`);
    return USAGE;
  } finally {
    interrupt.end();
  }
}

async function record(
  scenario: ResolvedScenario,
  folder: RunFolder,
  interrupt: Interrupt,
  options: RunOptions,
  untilUs: number | undefined,
): Promise<SavedSummary> {
  const histories = new Histories();
  const simulation = new Simulation(scenario, {
    reel: {
      frame: (frame) => folder.frame(frame),
      story: (trace) => folder.story(trace),
      podStory: (trace) => folder.podStory(trace),
      decisions: (decisions) => folder.decisions(decisions),
      fact: (fact) => {
        histories.take(fact);
        folder.fact(fact);
      },
    },
    keepsRequests: false,
    watchers: folder.trace === null ? [] : [folder.trace],
    ...(untilUs === undefined ? {} : { untilUs }),
  });
  const wallMs = await runToEnd(simulation, interrupt, options.json !== true && options.quiet !== true);
  simulation.close();
  const { verdict, reasons } = simulation.verdict();
  const summary: SavedSummary = {
    ...summarize(simulation.world, verdict, reasons, wallMs, simulation.checker),
    standing: finalStateOf(viewStatus(histories, headerOf(scenario))),
    written: folder.written,
  };
  folder.close(summary);
  return summary;
}

/** A run with --until, random faults or fewer checks gets its own folder, so that it does not displace the plain run. */
function nameRun(
  { name, seed, isFast }: ResolvedScenario,
  { randomFaults, until, checks }: RunOptions,
): string {
  const special = [
    randomFaults === true ? '-storm' : '',
    until === undefined ? '' : `-until-${until}`,
    checks === 'guarantees' ? '-guarantees' : '',
    isFast === true ? '-fast' : '',
  ];
  return `${name}-${seed}${special.join('')}`;
}

/** Opens the output folder. If that fails, prints the reason and returns null. */
function openFolder(
  wanted: string,
  scenario: ResolvedScenario,
  options: RunOptions,
): { readonly place: RunDestination; readonly folder: RunFolder } | null {
  let place: RunDestination | null = null;
  try {
    place = new RunDestination(wanted, options.out !== undefined);
    const folder = new RunFolder(place.path, scenario, headerOf(scenario), options.trace === true);
    return { place, folder };
  } catch (error) {
    const before = place?.giveUp() ?? '';
    const why = (error as Error).message;
    printError(`the run cannot be written to ${wanted}: ${why}; choose another folder with --out${before}`);
    return null;
  }
}

function report(summary: SavedSummary, scenario: ResolvedScenario, path: string, options: RunOptions): void {
  if (options.json === true) console.log(JSON.stringify(summary));
  else if (options.quiet === true) console.log(`${summary.verdict} ${summary.digest}`);
  else printSummary(summary, scenario, path, options);
}

/** How often the simulation yields to update the progress line and handle Ctrl-C. */
const TURN_MS = 50;
const TURN_EVENTS = 2_000;
/** Simulates until the end or Ctrl-C, showing progress on a terminal. Returns the elapsed wall time in ms. */
async function runToEnd(
  simulation: Simulation,
  interrupt: Interrupt,
  withProgress: boolean,
): Promise<number> {
  const startMs = performance.now();
  let turnMs = startMs;
  const showsProgress = withProgress && process.stderr.isTTY;
  while (!simulation.isDone && !interrupt.isAsked) {
    simulation.advance(TURN_EVENTS);
    if (performance.now() - turnMs < TURN_MS) continue;
    if (showsProgress) showRunProgress(simulation.world, performance.now() - startMs);
    await nextTurn();
    turnMs = performance.now();
  }
  if (showsProgress) clearProgressLine();
  if (!simulation.isDone) console.error('stopped; the results so far are saved');
  return performance.now() - startMs;
}
