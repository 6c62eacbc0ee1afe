import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { runInThreads } from '../../sim/run/part-threads.ts';
import { divideClusters } from '../../sim/world/divide-clusters.ts';
import { VERSION } from '../../core/node/version.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { USAGE } from '../terminal/load-scenario.ts';
import { printError, printLine, printNote } from '../terminal/lines.ts';
import { printRequests } from './report.ts';
import { readRun, type RunOptions } from './run.ts';
import { reportFastMode } from '../../sim/base/fast-mode.ts';
import { describePieces, reportPieces } from '../../sim/base/stream-pieces.ts';
import { listEstimateWarnings } from '../../sim/scenario/models/profile-warnings.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** `watershed run FILE --jobs 2`: splits one run across threads. No invariants are checked, so the verdict is unknown. */
export async function runOnCores(file: string, jobs: number, options: RunOptions): Promise<number> {
  if (options.out !== undefined || options.trace === true) {
    const flag = options.trace === true ? '--trace' : '--out';
    printError(`${flag}: a run on several cores writes no files; omit --jobs`);
    return USAGE;
  }
  const wanted = readRun(file, options);
  if (wanted === null || refusesAggregate('--jobs without --seeds', wanted.scenario)) return USAGE;
  const { scenario, untilUs = scenario.durationUs } = wanted;
  const partOf = divideClusters(scenario, jobs);
  const cores = Math.max(...partOf) + 1;
  if (cores > 1 && scenario.extensions !== undefined)
    printNote("each thread has its own copy of an extension's variables; if clusters share one, omit --jobs");
  for (const { type, text } of listEstimateWarnings(scenario)) printError(`${type}: ${text}`);
  const beganMs = performance.now();
  let run: Awaited<ReturnType<typeof runInThreads>>;
  try {
    run = await runInThreads(scenario, partOf, Math.min(untilUs, scenario.durationUs));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    printError(`--jobs ${jobs}: ${error.message}; omit it to run the scenario on one core`);
    return USAGE;
  }
  const wallMs = Math.round(performance.now() - beganMs);
  const { name, seed, nodes, clusters } = scenario;
  const { digest, events, requests } = run;
  const size = { nodes: nodes.length, clusters: clusters.length };
  if (options.json === true) {
    const result = { scenario: name, seed, version: VERSION, digest, verdict: 'unknown', events, wallMs };
    console.log(
      JSON.stringify({
        ...result,
        ...reportFastMode(scenario),
        ...reportPieces(scenario),
        cores,
        ...size,
        requests,
      }),
    );
  } else if (options.quiet === true) console.log(`unknown ${digest}`);
  else {
    const mode = scenario.isFast === true ? ', in fast mode' : '';
    const where = `${counted(size.nodes, 'node')} in ${counted(size.clusters, 'cluster')}`;
    console.log(`\n${name}, seed ${seed}: ${where}, on ${counted(cores, 'core')}${mode}\n`);
    console.log('verdict  unknown   (a run on several cores has no checks and writes no files)\n');
    if (requests.total > 0) printRequests({ requests }, console.log);
    for (const text of describePieces(reportPieces(scenario))) printLine(text);
    if (options.verbose === true)
      console.log(`${formatNumber(events)} events; the other counters need a run on one core\n`);
    console.log(`digest   ${digest}   (the same on one core)`);
    console.log(`time     ${(wallMs / 1_000).toFixed(1)} s`);
  }
  return EXIT_CODES.unknown;
}
