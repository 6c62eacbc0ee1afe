import { Option } from 'commander';
import { addZoomCommand } from '../aggregate/commands.ts';
import { WEIGHT_BYTES } from '../../sim/scenario/estimate/precision.ts';
import type { StudyOptions } from '../experiments/study.ts';
import { addStatisticsOptions } from '../experiments/study-options.ts';
import {
  EXCEL_HELP,
  FORCE_HELP,
  REDIS_HELP,
  SEED_HELP,
  checksOption,
  fastOption,
  positiveNumber,
  positiveNumbers,
  repeatable,
  wholeNumber,
  type CliCommand,
} from '../terminal/command.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import type { ProfileOptions } from './profile.ts';

export function addSimulationCommands(program: CliCommand): void {
  const runCommand = program
    .add('run', 'Run a scenario and save the results')
    .argument('<file>', "scenario in YAML, or in JSON (a run's scenario.json, or the output of `resolve`)")
    .option('--seed <n>', SEED_HELP, wholeNumber)
    .option(
      '--until <time>',
      'stop early, e.g. 90s or 5min; the verdict is then "unknown" unless a check has failed',
    )
    .option('--out <dir>', 'output folder (default: runs/<scenario>-<seed>)')
    .option('--random-faults', 'inject the random faults that `fuzz` generates for this seed')
    .addOption(checksOption())
    .addOption(fastOption())
    .option('--trace', 'write every message to trace.jsonl')
    .option('--json', 'print only the summary, as JSON')
    .option('--quiet', 'print only the verdict and the digest')
    .addOption(
      new Option(
        '--verbose',
        'also print protocol counters: failure detection, discovery, messages and events',
      ).conflicts(['json', 'quiet']),
    )
    .option(
      '--set <path=value>',
      'override a scenario value, e.g. parameters.retries=2 (repeatable)',
      repeatable,
    )
    .option('--seeds <range>', 'run once per seed, e.g. 1..20, and print means with confidence intervals')
    .option(
      '--jobs <n>',
      'with --seeds: number of parallel runs; otherwise: split one run across n cores, without checks or output files',
      positiveNumber,
    )
    .addOption(
      new Option(
        '--metrics <words>',
        'with --seeds: print only metrics whose names contain one of these words, e.g. served,pay',
      ),
    )
    .option('--redis <url>', `with --seeds: ${REDIS_HELP}`)
    .option('--excel', `with --seeds: ${EXCEL_HELP}`)
    .examples(
      'run scenarios/quickstart.yaml',
      'run scenarios/quickstart.yaml --seed 7 --set parameters.retries=1',
      'run scenarios/small-world.yaml --seeds 1..20',
    )
    .action(async (file: string, options: StudyOptions) => {
      process.exitCode = await run(file, options);
    });
  addStatisticsOptions(runCommand, 'with --seeds: ');

  addZoomCommand(program);

  program
    .add('validate', 'Check scenario files for errors')
    .argument('<file...>', 'scenarios in YAML, or in the JSON that `resolve` prints')
    .jsonOption()
    .examples('validate scenarios/quickstart.yaml')
    .action(async (files: string[], { json }: { json?: boolean }) => {
      const { validateFiles } = await import('./validate.ts');
      process.exitCode = await validateFiles(files, json);
    });

  program
    .add(
      'resolve',
      'Print a scenario with defaults applied',
      "The output is JSON, and includes the scenario's hash.",
    )
    .argument('<file>', 'scenario in YAML')
    .examples('resolve scenarios/quickstart.yaml > resolved.json')
    .action(async (file: string) => {
      const { resolveFile } = await import('./resolve.ts');
      process.exitCode = await resolveFile(file);
    });

  program
    .add('schema', 'Print the scenario JSON Schema')
    .examples('schema > scenario.schema.json')
    .action(async () => {
      const { printSchema } = await import('./schema.ts');
      process.exitCode = await printSchema();
    });

  program
    .add(
      'profile',
      'Estimate or measure the speed of a model on a GPU',
      'Prints an accelerator profile for scenarios to include, and its accuracy on standard error. With a URL, it first sends synthetic requests to that server and times them.',
    )
    .argument(
      '<source>',
      "a model's config.json, its folder or hf:OWNER/NAME; a CSV file with the columns batch_size, prompt_size, prompt_time and token_time (in ms); or the URL of an OpenAI-compatible server",
    )
    .option(
      '--model <name>',
      'model to select from the table or server, or the name to give an estimated one',
    )
    .option('--name <name>', 'name of the profile (default: from the model)')
    .option('--out <file>', 'write the include file instead of printing it')
    .option('--force', FORCE_HELP)
    .optionsGroup('Estimating from a model:')
    .option('--gpu <name>', "a GPU such as rtx4090, l40s, a100 or h100, or a YAML file with a GPU's figures")
    .option('--gpus <n>', 'GPUs that share the model (default: 1)', positiveNumber)
    .addOption(
      new Option('--precision <format>', "format of the weights, if not the model's own").choices(
        Object.keys(WEIGHT_BYTES),
      ),
    )
    .addOption(new Option('--kv-bits <n>', 'precision of the KV cache, by default 16').choices(['8', '16']))
    .option('--memory-share <share>', "vLLM's --gpu-memory-utilization (default: 0.9)")
    .option('--omit-model', 'do not define the model, because another file does')
    .optionsGroup('Calibrating an estimate with a benchmark result (repeat for a second one):')
    .option('--latency <time>', 'mean time of a whole answer, e.g. 5.2s', repeatable)
    .option('--concurrency <n>', 'requests that were open at once', positiveNumbers)
    .option('--prompt-tokens <n>', 'mean length of a prompt', positiveNumbers)
    .option('--output-tokens <n>', 'mean length of an answer', positiveNumbers)
    .optionsGroup('Fitting a table:')
    .option('--hardware <name>', 'use only the rows of this hardware')
    .option('--tensor-parallel <n>', 'use only the rows with this number of GPUs', positiveNumber)
    .addOption(
      new Option('--decimal <mark>', 'decimal mark of ambiguous numbers').choices(['point', 'comma']),
    )
    .optionsGroup('Measuring a server:')
    .option('--api-key-env <name>', "environment variable that holds the server's API key")
    .option('--max-batch <n>', 'most requests to send at once (default: 32)', positiveNumber)
    .option('--max-prompt <tokens>', 'longest prompt to send (default: 2048)', positiveNumber)
    .option('--rounds <n>', 'measurements of each batch and prompt size (default: 3)', positiveNumber)
    .option('--minutes <n>', 'time limit for measuring (default: 10)', positiveNumber)
    .examples(
      'profile hf:Qwen/Qwen3-32B --gpu h100 --gpus 2 --out my-gpu.yaml',
      'profile config.json --gpu rtx4090 --precision int4',
      'profile timings.csv --name my-gpu --out my-gpu.yaml',
      'profile timings.csv --model llama2-70b --hardware a100-80gb',
      'profile http://127.0.0.1:8080/v1 --max-batch 8 --out my-gpu.yaml',
    )
    .action(async (file: string, options: ProfileOptions) => {
      const { createProfile } = await import('./profile.ts');
      process.exitCode = await createProfile(file, options);
    });
}

async function run(file: string, options: StudyOptions): Promise<number> {
  const conflict = findConflict(options);
  if (conflict !== null) {
    printError(conflict);
    return USAGE;
  }
  if (options.seeds !== undefined) return (await import('../experiments/study.ts')).studySeeds(file, options);
  if ((options.jobs ?? 1) > 1)
    return (await import('./run-threads.ts')).runOnCores(file, options.jobs!, options);
  return (await import('./run.ts')).runScenario(file, options);
}

/** Returns an error message if options for a single run are mixed with options for many seeds. */
function findConflict(options: StudyOptions): string | null {
  if (options.seeds === undefined) {
    if ('checks' in options && (options.jobs ?? 1) > 1)
      return '--checks cannot be combined with --jobs, because a run that is split across cores checks no invariants';
    if (['untilWidth', 'maxSeeds', 'intervals'].some((name) => name in options))
      return '--until-width, --max-seeds and --intervals require --seeds, e.g. --seeds 1..10';
    if ('redis' in options) return '--redis requires --seeds; a single run is always local';
    return 'excel' in options
      ? '--excel requires --seeds; for a single run, use `watershed tables RUN --excel`'
      : null;
  }
  if ('randomFaults' in options)
    return '--random-faults cannot be combined with --seeds; use `watershed fuzz` instead';
  const single = ['seed', 'until', 'trace', 'quiet', 'verbose'].find((name) => name in options);
  return single === undefined
    ? null
    : `--${single} applies to a single run and cannot be combined with --seeds`;
}
