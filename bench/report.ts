import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { loadScenario } from '../sim/explore/load.ts';
import { analyse } from '../sim/study/analysis.ts';
import type { RunExecutor } from '../sim/study/batches.ts';
import { executeRun } from '../sim/study/stored-run.ts';
import { Study } from '../sim/study/study.ts';
import { writeStudyFolder } from '../sim/study/study-folder.ts';
import { writeReport } from '../viz/study/report-file.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const SCENARIO = fileURLToPath(new URL('../scenarios/small-world.yaml', import.meta.url));

/** Executes the runs in this thread, so that starting threads does not count as part of the study. */
const runHere: RunExecutor = (scenarios, onPart) => {
  for (let i = 0; i < scenarios.length; i++) onPart(i, executeRun(scenarios.at(i)!));
  return Promise.resolve();
};

/** Compares the CPU time of writing report.html with that of the study's runs and tables. */
export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: { scenario: { type: 'string', default: SCENARIO }, seeds: { type: 'string', default: '10' } },
  });
  const seeds = { from: 1, to: wholeNumber('--seeds', values.seeds, 1, 1_000_000) };
  const variants = [{ name: 'scenario', settings: {}, scenario: loadScenario(values.scenario) }];
  const folder = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000;
  try {
    const startMs = cpuMs();
    const study = new Study(folder, variants, seeds);
    await study.run(
      runHere,
      () => undefined,
      () => false,
    );
    writeStudyFolder(study, analyse(variants, study.results));
    const studyMs = cpuMs() - startMs;
    await writeReport(folder);
    const reportMs = cpuMs() - startMs - studyMs;
    return {
      studyCpuMs: Math.round(studyMs),
      reportCpuMs: Math.round(reportMs),
      addedPercent: rounded((100 * reportMs) / studyMs),
      reportKilobytes: Math.round(statSync(join(folder, 'report.html')).size / 1_000),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
