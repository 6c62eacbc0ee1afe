import { outsideDataFlag } from '../terminal/outside-data.ts';
import { availableParallelism } from 'node:os';
import { BRANCHES } from '../../sim/checks/coverage.ts';
import { Campaign, UNUSUAL, type Finding, type SeedResult } from '../../sim/explore/fuzz.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { swarmOf } from '../../sim/explore/generators/independent.ts';
import { runSeeds } from '../../sim/explore/pool.ts';
import { MIN_BASELINE_RUNS, type Baseline } from '../../sim/explore/baseline.ts';
import { fuzzOnWorkers } from '../../sim/queue/runs.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { printError, counted, printLine } from '../terminal/lines.ts';
import { parseQueueOption, reportQueueError } from '../experiments/redis.ts';
import { parseSeeds } from '../experiments/seed-range.ts';
import { USAGE } from '../terminal/usage.ts';
import { readBaseline, campaignFingerprint, baselinePath, writeBaseline } from './baseline-file.ts';
import { extensionFlags } from '../terminal/extensions.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';

export interface FuzzOptions {
  /** A range such as `1..1000`. */
  readonly seeds?: string;
  readonly jobs?: number;
  /** URL of the job queue. Without it, the runs are local. */
  readonly redis?: string;
  readonly minutes?: number;
  readonly json?: boolean;
  readonly keep?: boolean;
}

/** `watershed fuzz`. Returns 1 if a failure was found, 2 if a scenario did not run at all, and 0 otherwise. */
export async function fuzzScenarios(files: readonly string[], options: FuzzOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..200');
  if (seeds === null) {
    printError(`--seeds ${options.seeds}: expected a range, e.g. 1..1000`);
    return USAGE;
  }
  const exchange = parseQueueOption(options);
  if (typeof exchange === 'number') return exchange;
  const scenarios = files.map((file) => ({ file, scenario: loadToRun(file) }));
  if (scenarios.some(({ scenario }) => scenario === null || refusesAggregate('fuzz', scenario))) return USAGE;
  const stop = new Stop(options.minutes);
  const jobs = options.jobs ?? availableParallelism();
  let exit: number | null = null;
  const findings: Finding[] = [];
  const campaigns: object[] = [];
  let isAnyUnrun = false;
  for (const [i, { file, scenario }] of scenarios.entries()) {
    if (exit !== null) break;
    stop.share(scenarios.length - i);
    const campaign = new Campaign(file);
    const startMs = performance.now();
    const add = (result: SeedResult): void => {
      campaign.add(result);
      showProgress(campaign, seeds, options, startMs);
    };
    const shouldStop = (): boolean => stop.isDue;
    let done: number;
    try {
      done = await (exchange === null
        ? runSeeds(scenario!, seeds, jobs, add, shouldStop)
        : fuzzOnWorkers(exchange, scenario!, seeds, add, shouldStop));
    } catch (error) {
      exit = reportQueueError(error);
      done = campaign.seeds;
      if (done === 0) break;
    }
    clearProgressLine();
    const completed = done === 0 ? null : `${seeds.from}..${seeds.from + done - 1}`;
    isAnyUnrun ||= done === 0;
    const [told, usual] = compareWithBaseline(file, scenario!, campaign, options.keep === true);
    findings.push(...campaign.findings);
    campaigns.push({ ...describe(campaign, completed), usual });
    const { kinds } = swarmOf(scenario!);
    if (options.json !== true) report(campaign, kinds.length, completed, performance.now() - startMs, told);
  }
  stop.close();
  if (options.json === true) console.log(JSON.stringify({ campaigns }));
  return exit ?? (findings.length > 0 ? EXIT_CODES.violated : isAnyUnrun ? EXIT_CODES.unknown : 0);
}

/** Compares a campaign with its baseline, or saves it as the baseline. Returns statuses for the report and `--json`. */
function compareWithBaseline(
  file: string,
  scenario: ResolvedScenario,
  campaign: Campaign,
  isToKeep: boolean,
): [text: string, json: string] {
  const print = campaignFingerprint(scenario);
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
  if (usual === null || usual.seeds === 0)
    return [
      'no baseline to compare with; create one with --save-baseline',
      'nothing is kept of what is usual here: see --keep',
    ];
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

  get isDue(): boolean {
    return this.interrupt.isAsked || performance.now() >= this.dueMs;
  }

  close(): void {
    this.interrupt.end();
  }
}

function describe(campaign: Campaign, completed: string | null): object {
  const { file, seeds, events, findings, witnesses, unseen, faultKinds, faultPairs, maliciousRoles } =
    campaign;
  return {
    file,
    seeds,
    completed,
    events,
    findings,
    witnesses,
    unseen,
    faultKinds,
    faultPairs,
    maliciousRoles,
  };
}

function showProgress(
  { seeds: done, findings }: Campaign,
  { from, to }: { from: number; to: number },
  options: FuzzOptions,
  startMs: number,
): void {
  if (!process.stderr.isTTY || options.json === true) return;
  const rate = (done * 1000) / Math.max(1, performance.now() - startMs);
  const found = findings.length === 0 ? 'nothing found' : `${findings.length} found`;
  showProgressLine(`${done} of ${to - from + 1} seeds, ${rate.toFixed(0)} per second, ${found}`);
}

function report(
  campaign: Campaign,
  kinds: number,
  completed: string | null,
  wallMs: number,
  compared: string,
): void {
  const { file, seeds, findings, witnesses, faultKinds, faultPairs, maliciousRoles } = campaign;
  if (completed === null) return printLine(`${file}: not run`);
  const found = findings.length === 0 ? 'nothing found' : counted(findings.length, 'distinct failure');
  printLine(`${file}: seeds ${completed}, ${(wallMs / 1000).toFixed(1)} s, ${found}`);
  for (const finding of findings) printFinding(finding, seeds);
  if (findings.length > 0) console.log();
  console.log('Coverage:');
  printShares('faults that had an effect, by share of runs', faultKinds, seeds);
  const touched = Object.keys(faultKinds).length;
  const pairs = Object.keys(faultPairs).length;
  printLine(`  kinds: ${touched} of ${kinds}; pairs in one run: ${pairs} of ${(kinds * (kinds - 1)) / 2}`);
  printShares('adversaries that had an effect', maliciousRoles, seeds);
  printShares('events observed', witnesses, seeds);
  printUncovered(campaign.unseen);
  printLine(`  ${compared}`);
}

function printFinding({ file, failure, seed, count, reasons }: Finding, seeds: number): void {
  console.log();
  printLine(`  ${failure}`);
  printLine(`    ${count} of ${seeds} seeds; first, seed ${seed}: ${reasons[0]}`);
  const verb = failure.startsWith(UNUSUAL) ? 'run' : 'shrink';
  // Commands are not wrapped, so that they can be pasted.
  console.log(
    `    npx watershed ${verb} ${file} --seed ${seed}${verb === 'run' ? ' --random-faults' : ''}${extensionFlags()}${outsideDataFlag()}`,
  );
}

function printShares(what: string, counts: Readonly<Record<string, number>>, seeds: number): void {
  const shares = Object.entries(counts)
    .map(([name, count]) => `${name} ${Math.round((100 * count) / Math.max(1, seeds))}%`)
    .join(', ');
  printLine(`  ${what}: ${shares || 'none'}`);
}

/** Maximum number of uncovered branches to list. `--json` has all of them. */
const MOST_UNSEEN = 6;

function printUncovered(unseen: readonly string[]): void {
  const some = unseen.slice(0, MOST_UNSEEN).join('; ');
  const rest = unseen.length > MOST_UNSEEN ? `; and ${unseen.length - MOST_UNSEEN} more` : '';
  printLine(
    `  not covered, out of ${BRANCHES.length} message kinds, decisions and orders: ${some || 'none'}${rest}`,
  );
}
