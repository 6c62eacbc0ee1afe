import { availableParallelism } from 'node:os';
import { BRANCHES } from '../../sim/checks/coverage.ts';
import { Campaign, UNUSUAL, type Finding, type SeedResult } from '../../sim/explore/fuzz.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { swarmOf } from '../../sim/explore/generators/storm.ts';
import { runSeeds } from '../../sim/explore/pool.ts';
import { LEAST_RUNS, type Usual } from '../../sim/explore/baseline.ts';
import { seedsByWorkers } from '../../sim/queue/runs.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { loadToRun } from '../terminal/load-scenario.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { complain, counted, say } from '../terminal/lines.ts';
import { exchangeOf, tellFault } from '../experiments/redis.ts';
import { parseSeeds } from '../experiments/seed-range.ts';
import { USAGE } from '../terminal/usage.ts';
import { readUsual, stormFingerprint, usualPath, writeUsual } from './baseline-file.ts';

export interface FuzzOptions {
  /** `1..1000`. */
  readonly seeds?: string;
  readonly jobs?: number;
  /** Where workers are found; runs are done here otherwise. */
  readonly redis?: string;
  readonly minutes?: number;
  readonly json?: boolean;
  readonly keep?: boolean;
}

/** `watershed fuzz`: storms over scenarios, a seed each. Exit 1 if something was found; else 0, or 2 if one has not run at all. */
export async function fuzzScenarios(files: readonly string[], options: FuzzOptions): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..200');
  if (seeds === null) {
    complain(`--seeds ${options.seeds}: a range as 1..1000 is expected`);
    return USAGE;
  }
  const exchange = exchangeOf(options);
  if (typeof exchange === 'number') return exchange;
  const scenarios = files.map((file) => ({ file, scenario: loadToRun(file) }));
  if (scenarios.some(({ scenario }) => scenario === null)) return USAGE;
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
        : seedsByWorkers(exchange, scenario!, seeds, add, shouldStop));
    } catch (error) {
      exit = tellFault(error);
      done = campaign.seeds;
      if (done === 0) break;
    }
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
    const completed = done === 0 ? null : `${seeds.from}..${seeds.from + done - 1}`;
    isAnyUnrun ||= done === 0;
    const told = compareWithUsual(file, scenario!, campaign, options.keep === true);
    findings.push(...campaign.findings);
    campaigns.push({ ...describe(campaign, completed), usual: told });
    const { kinds } = swarmOf(scenario!);
    if (options.json !== true) report(campaign, kinds.length, completed, performance.now() - startMs, told);
  }
  stop.close();
  if (options.json === true) console.log(JSON.stringify({ campaigns }));
  return exit ?? (findings.length > 0 ? EXIT_CODES.violated : isAnyUnrun ? EXIT_CODES.unknown : 0);
}

/** Compares a campaign with what is kept beside the scenario, or keeps it there. Returns what is to be said of that. */
function compareWithUsual(
  file: string,
  scenario: ResolvedScenario,
  campaign: Campaign,
  isToKeep: boolean,
): string {
  const print = stormFingerprint(scenario);
  if (isToKeep && campaign.seeds === 0) return 'nothing has run, so what is kept as usual stays';
  if (isToKeep) return `what is usual is kept in ${writeUsual(file, campaign.figures.keep(print))}`;
  let usual: Usual | null;
  try {
    usual = readUsual(file);
  } catch {
    return `${usualPath(file)} is no JSON: keep it anew with --keep`;
  }
  if (usual === null || usual.seeds === 0) return 'nothing is kept of what is usual here: see --keep';
  if (usual.print !== print) return 'what is kept as usual is of other storms: keep it anew with --keep';
  if (campaign.seeds < LEAST_RUNS) return `not compared with what is usual: that takes ${LEAST_RUNS} seeds`;
  campaign.compare(usual);
  return `compared with what is usual in ${usual.seeds} runs`;
}

/** When to stop before the end of the range: at Ctrl-C, or after so many minutes. */
class Stop {
  private readonly interrupt = new Interrupt();
  private readonly endMs: number;
  private dueMs = Infinity;

  constructor(minutes = Infinity) {
    this.endMs = performance.now() + minutes * 60_000;
  }

  /** The next campaign gets its share of the time that is left. */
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
  process.stderr.write(`\r${done} of ${to - from + 1} seeds, ${rate.toFixed(0)} a second, ${found}\x1b[K`);
}

/** For people, in 80 columns: what was found, then what was covered. */
function report(
  campaign: Campaign,
  kinds: number,
  completed: string | null,
  wallMs: number,
  compared: string,
): void {
  const { file, seeds, findings, witnesses, faultKinds, faultPairs, maliciousRoles } = campaign;
  if (completed === null) return say(`${file}: not run`);
  const found = findings.length === 0 ? 'nothing found' : counted(findings.length, 'distinct failure');
  say(`${file}: seeds ${completed}, ${(wallMs / 1000).toFixed(1)} s, ${found}`);
  for (const finding of findings) tellFinding(finding, seeds);
  if (findings.length > 0) console.log();
  console.log('covered:');
  tell('faults that touched something, in so many of the runs', faultKinds, seeds);
  const touched = Object.keys(faultKinds).length;
  const pairs = Object.keys(faultPairs).length;
  say(`  kinds: ${touched} of ${kinds}; pairs in one run: ${pairs} of ${(kinds * (kinds - 1)) / 2}`);
  tell('adversaries that touched something', maliciousRoles, seeds);
  tell('seen', witnesses, seeds);
  tellUnseen(campaign.unseen);
  say(`  ${compared}`);
}

function tellFinding({ file, failure, seed, count, reasons }: Finding, seeds: number): void {
  console.log();
  say(`  ${failure}`);
  say(`    ${count} of ${seeds} seeds; first, seed ${seed}: ${reasons[0]}`);
  const verb = failure.startsWith(UNUSUAL) ? 'run' : 'shrink';
  // A line to paste is never broken.
  console.log(`    npx watershed ${verb} ${file} --seed ${seed}${verb === 'run' ? ' --storm' : ''}`);
}

function tell(what: string, counts: Readonly<Record<string, number>>, seeds: number): void {
  const shares = Object.entries(counts)
    .map(([name, count]) => `${name} ${Math.round((100 * count) / Math.max(1, seeds))}%`)
    .join(', ');
  say(`  ${what}: ${shares || 'none'}`);
}

/** So many are named; the rest stands in `--json`. */
const MOST_UNSEEN = 6;

function tellUnseen(unseen: readonly string[]): void {
  const some = unseen.slice(0, MOST_UNSEEN).join('; ');
  const rest = unseen.length > MOST_UNSEEN ? `; and ${unseen.length - MOST_UNSEEN} more` : '';
  say(`  never seen, of ${BRANCHES.length} messages, decisions and orders: ${some || 'none'}${rest}`);
}
