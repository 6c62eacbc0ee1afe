import { availableParallelism } from 'node:os';
import { Campaign, type SeedResult } from '../../sim/fuzz/fuzz.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { loadFederation } from '../../sim/fuzz/federations.ts';
import { runSeeds } from '../../sim/fuzz/pool.ts';
import { MIN_BASELINE_RUNS, type Baseline } from '../../sim/fuzz/baseline.ts';
import { fuzzOnWorkers } from '../../sim/queue/runs.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { cliExtensions } from '../terminal/extensions.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { parseQueueOption } from '../experiments/redis.ts';
import { parseSeeds } from '../experiments/seed-range.ts';
import { USAGE } from '../terminal/usage.ts';
import { readBaseline, campaignFingerprint, baselinePath, writeBaseline } from './baseline-file.ts';
import { withChecks, type Checks } from '../../sim/checks/suspensions.ts';
import { GENERATED, createReport, printCoverage, printReport, type FuzzReport } from './fuzz-report.ts';
import { describePlan, describeProgress } from './fuzz-progress.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';
import { withFastMode } from '../../sim/base/fast-mode.ts';
import { QueueError } from '../../sim/queue/errors.ts';

export interface FuzzOptions {
  /** A range such as `1..1000`. */
  readonly seeds?: string;
  readonly jobs?: number;
  /** URL of the job queue. Without it, the runs are local. */
  readonly redis?: string;
  readonly minutes?: number;
  readonly json?: boolean;
  readonly saveBaseline?: boolean;
  readonly checks?: Checks;
  readonly verbose?: boolean;
}

/** `watershed fuzz`. Without files, it fuzzes generated federations. Returns the exit code of the worst verdict. */
export async function fuzzScenarios(files: readonly string[], options: FuzzOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..200');
  if (seeds === null) {
    printError(`--seeds ${options.seeds}: expected a range, e.g. 1..1000`);
    return USAGE;
  }
  const exchange = parseQueueOption(options);
  const isGenerated = files.length === 0;
  if (isGenerated && options.saveBaseline === true) {
    printError(
      '--save-baseline needs a scenario file, because generated federations differ from seed to seed',
    );
    return USAGE;
  }
  const prepare = (loaded: ResolvedScenario): ResolvedScenario =>
    withChecks(withFastMode(loaded, false), options.checks ?? 'all');
  const generate = (seed: number): ResolvedScenario =>
    prepare(loadFederation(seed, { extensions: cliExtensions() }));
  // Generated federations all have the same expectations, so the first one represents them in the report.
  const scenarios = isGenerated
    ? [{ file: GENERATED, scenario: generate(seeds.from) }]
    : files.map((file) => ({ file, scenario: loadToRun(file) }));
  if (scenarios.some(({ scenario }) => scenario === null || refusesAggregate('fuzz', scenario))) return USAGE;
  const stop = new Stop(options.minutes);
  const jobs = options.jobs ?? availableParallelism();
  const total = seeds.to - seeds.from + 1;
  if (isGenerated && exchange === null && options.json !== true)
    printError(describePlan(total, jobs, options.minutes));
  let exit: number | null = null;
  const campaigns: (FuzzReport & { readonly usual: string })[] = [];
  for (const [i, { file, scenario: loaded }] of scenarios.entries()) {
    if (exit !== null) break;
    const scenario = prepare(loaded!);
    const subject = isGenerated ? generate : scenario;
    stop.share(scenarios.length - i);
    const campaign = new Campaign(file);
    const startMs = performance.now();
    const add = (result: SeedResult): void => {
      campaign.add(result);
      if (options.json !== true)
        showProgressLine(describeProgress(campaign, total, performance.now() - startMs, stop.leftMs));
    };
    const shouldStop = (): boolean => stop.isDue;
    let done: number;
    try {
      done = await (exchange === null
        ? runSeeds(subject, seeds, jobs, add, shouldStop)
        : fuzzOnWorkers(exchange, subject, seeds, add, shouldStop));
    } catch (error) {
      if (!(error instanceof QueueError)) throw error;
      // The seeds that have finished are still reported.
      exit = (await import('../terminal/failure.ts')).reportError(error);
      done = campaign.seeds;
      if (done === 0) break;
    }
    clearProgressLine();
    const completed = done === 0 ? null : `${seeds.from}..${seeds.from + done - 1}`;
    const [baseline, usual] = isGenerated
      ? [null, 'generated federations have no baseline']
      : compareWithBaseline(file, scenario, campaign, options.saveBaseline === true);
    const report = createReport(campaign, scenario, completed);
    campaigns.push({ ...report, usual });
    if (options.json === true) continue;
    if (i > 0) console.log();
    printReport(report, isGenerated ? null : loaded, performance.now() - startMs);
    if (done > 0 && options.verbose === true) printCoverage(report, scenario);
    if (baseline !== null) printLine(`\n${baseline}`);
  }
  stop.close();
  if (options.json === true) console.log(JSON.stringify({ campaigns }));
  const worst = (['violated', 'unknown', 'vacuous'] as const).find((one) =>
    campaigns.some(({ verdict }) => verdict === one),
  );
  return exit ?? EXIT_CODES[worst ?? 'pass'];
}

/** Compares a campaign with its baseline, or saves it as the baseline. Returns statuses for the report and `--json`. */
function compareWithBaseline(
  file: string,
  scenario: ResolvedScenario,
  campaign: Campaign,
  isToKeep: boolean,
): [text: string | null, json: string] {
  const print = campaignFingerprint(withChecks(scenario, 'all'));
  if (isToKeep && campaign.seeds === 0)
    return ['baseline unchanged, because nothing ran', 'nothing has run, so what is kept as usual stays'];
  if (isToKeep) {
    const path = writeBaseline(file, campaign.figures.keep(print));
    return [`baseline saved in ${path}`, `what is usual is kept in ${path}`];
  }
  let usual: Baseline | null;
  try {
    usual = readBaseline(file);
  } catch {
    const path = baselinePath(file);
    return [
      `${path} is not valid JSON; replace it with --save-baseline`,
      `${path} is no JSON: keep it anew with --keep`,
    ];
  }
  if (usual === null || usual.seeds === 0) return [null, 'nothing is kept of what is usual here: see --keep'];
  if (usual.print !== print)
    return [
      'the baseline is for a different scenario; replace it with --save-baseline',
      'what is kept as usual is of other storms: keep it anew with --keep',
    ];
  if (campaign.seeds < MIN_BASELINE_RUNS)
    return [
      `not compared with the baseline, which needs ${MIN_BASELINE_RUNS} seeds`,
      `not compared with what is usual: that takes ${MIN_BASELINE_RUNS} seeds`,
    ];
  campaign.compare(usual);
  return [
    `compared with a baseline of ${usual.seeds} runs`,
    `compared with what is usual in ${usual.seeds} runs`,
  ];
}

/** Stops a campaign early, on Ctrl-C or at the time limit. */
class Stop {
  private readonly interrupt = new Interrupt();
  private readonly endMs: number;
  private dueMs = Infinity;

  constructor(minutes = Infinity) {
    this.endMs = performance.now() + minutes * 60_000;
  }

  /** Gives the next campaign an equal share of the remaining time. */
  share(campaigns: number): void {
    this.dueMs = performance.now() + (this.endMs - performance.now()) / campaigns;
  }

  get leftMs(): number {
    return this.dueMs - performance.now();
  }

  get isDue(): boolean {
    return this.interrupt.isAsked || this.leftMs <= 0;
  }

  close(): void {
    this.interrupt.end();
  }
}
