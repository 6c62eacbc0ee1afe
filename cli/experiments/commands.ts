import { Option } from 'commander';
import {
  EXCEL_HELP,
  JOBS_HELP,
  REDIS_HELP,
  checksOption,
  fastOption,
  positiveNumber,
  repeatable,
  type CliCommand,
} from '../terminal/command.ts';
import type { StudyOptions } from './study.ts';
import { addStatisticsOptions, parseGoal } from './study-options.ts';
import type { WorkerOptions } from './worker.ts';

export function addExperimentCommands(program: CliCommand): void {
  const compare = program
    .add(
      'compare',
      'Compare scenarios across seeds',
      'Every scenario runs with the same seeds. The report shows means and differences with 95 % confidence intervals.',
    )
    .argument('<file...>', 'scenarios in YAML')
    .option(
      '--set <path=value>',
      'override a value in every scenario, e.g. parameters.retries=2 (repeatable)',
      repeatable,
    )
    .examples('compare scenarios/small-world.yaml scenarios/quickstart.yaml');
  const sweep = program
    .add(
      'sweep',
      'Compare parameter values across seeds',
      'Every combination of the values, or every row of a design, runs with the same seeds.',
    )
    .argument('<file>', 'scenario in YAML')
    .option(
      '--set <path=values>',
      'values to try, e.g. clusters.leeds.nodes.gateway=1,2,3, or a range such as 1..5 or 0%..20%:5% (repeatable)',
      repeatable,
    )
    .option('--design <file>', 'CSV file with a column for each --set path and a row for each variant')
    .option(
      '--goal <percent>',
      'if you vary a number of compute nodes: the share of requests for which a fleet must meet the objective (default: 99%)',
      parseGoal,
    )
    .examples(
      'sweep scenarios/small-world.yaml --set parameters.retries=0,1,2',
      'sweep my.yaml --set clusters.site.nodes.gpu=1..4 --goal 95%',
      'sweep my-scenario.yaml --design rows.csv --seeds 1..5',
      'sweep my-scenario.yaml --design rows.csv --until-width answered=5',
    );
  for (const command of [compare, sweep]) {
    command
      .option('--seeds <range>', 'seeds to run, e.g. 1..20', '1..10')
      .option('--jobs <n>', JOBS_HELP, positiveNumber)
      .addOption(
        new Option(
          '--metrics <words>',
          'print and test only metrics whose names contain one of these words, e.g. served,pay',
        ),
      )
      .addOption(checksOption('guarantees'))
      .addOption(fastOption())
      .option('--redis <url>', REDIS_HELP)
      .option('--out <dir>', 'output folder (default: runs/study-<scenario>-<hash>)')
      .option('--excel', EXCEL_HELP)
      .option('--json', 'print all means, confidence intervals and differences as JSON')
      .action(async (files: string | string[], given: StudyOptions) => {
        const options: StudyOptions = { ...given, defaultChecks: 'guarantees' };
        const { compareScenarios, sweepScenario } = await import('./study.ts');
        process.exitCode = await (typeof files === 'string'
          ? sweepScenario(files, options)
          : compareScenarios(files, options));
      });
    addStatisticsOptions(command);
  }

  program
    .add(
      'worker',
      'Run jobs from a Redis queue',
      'The jobs come from `run`, `compare`, `sweep` and `fuzz` with --redis. The worker runs until you stop it.',
    )
    .requiredOption('--redis <url>', 'Redis server: redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS')
    .option('--jobs <n>', JOBS_HELP, positiveNumber)
    .examples('worker --redis redis://127.0.0.1:6379 --jobs 4')
    .action(async (options: WorkerOptions) => {
      const { runWorker } = await import('./worker.ts');
      process.exitCode = await runWorker(options);
    });
}
