import { InvalidArgumentError, Option } from 'commander';
import {
  JOBS_HELP,
  REDIS_HELP,
  SEED_HELP,
  checksOption,
  positiveNumber,
  wholeNumber,
  type CliCommand,
} from '../terminal/command.ts';
import type { ConformOptions } from './conform.ts';

export function addTestingCommands(program: CliCommand): void {
  program
    .add(
      'fuzz',
      'Run scenarios with random faults',
      'Each seed generates a different fault schedule. Without a file, it also generates a small federation. Each distinct failure is reported once.',
    )
    .argument('[file...]', 'scenarios in YAML (default: a generated federation for each seed)')
    .option('--seeds <range>', 'seeds to run, e.g. 1..10000', '1..200')
    .option('--jobs <n>', JOBS_HELP, positiveNumber)
    .option('--redis <url>', REDIS_HELP)
    .option('--minutes <n>', 'time limit, shared among the scenarios', parseMinutes)
    .addOption(checksOption())
    .option('--verbose', 'also list the internal checks, faults, adversaries and events')
    .option('--json', 'print failures and coverage as JSON')
    .addOption(
      new Option(
        '--save-baseline',
        "save these runs' metrics as the baseline that later runs are compared with",
      ),
    )
    .examples(
      'fuzz --seeds 1..100',
      'fuzz scenarios/small-world.yaml --seeds 1..100',
      'fuzz scenarios/small-world.yaml --seeds 1..100000 --minutes 10',
    )
    .action(async (files: string[], options: object) => {
      const { fuzzScenarios } = await import('./fuzz.ts');
      process.exitCode = await fuzzScenarios(files, options);
    });

  program
    .add(
      'shrink',
      'Minimise a failing scenario',
      'The result is the smallest scenario found that fails in the same way. Each improvement is saved at once, so Ctrl-C loses nothing.',
    )
    .argument('[file]', 'scenario in YAML (default: the federation that `fuzz` generates for --seed)')
    .option(
      '--seed <n>',
      "failing seed that `fuzz` reported; without it, the scenario's own faults are used",
      wholeNumber,
    )
    .option('--no-random-faults', "with --seed: use the scenario's own faults, as `run` does")
    .addOption(checksOption())
    .option('--keep-federation', 'keep all clusters, nodes and links; shrink the faults, load and duration')
    .option('--minutes <n>', 'time limit, after which no further run starts', parseMinutes)
    .option('--out <file>', 'output file (default: runs/found-<scenario>-<seed>.yaml and .json)')
    .examples('shrink scenarios/small-world.yaml --seed 17', 'shrink --seed 17 --minutes 5')
    .action(async (file: string | undefined, options: object) => {
      const { shrinkFinding, shrinkFederation } = await import('./shrink.ts');
      process.exitCode = await (file === undefined
        ? shrinkFederation(options)
        : shrinkFinding(file, options));
    });

  program
    .add(
      'check',
      'Check that a run is deterministic',
      'The scenario runs twice, and the first event that differs is reported.',
    )
    .argument('<file>', 'scenario in YAML')
    .option('--seed <n>', SEED_HELP, wholeNumber)
    .option('--json', 'print the result as JSON')
    .examples('check scenarios/small-world.yaml --seed 7')
    .action(async (file: string, options: object) => {
      const { checkScenario } = await import('./check.ts');
      process.exitCode = await checkScenario(file, options);
    });

  program
    .add('conform', "Test a node's protocol conformance", 'The result is a signed report.')
    .argument(
      '[subject]',
      'scenario in YAML, line from `cluster invite --tester` (- for stdin), or address of a live node',
    )
    .option('--node <name>', 'scenario node to test (default: the one with the most roles)')
    .option(
      '--operator <dir...>',
      "live node: an operator's key folder, for model orders and metrics; it also replaces an invitation",
    )
    .option('--publisher <dir>', 'live node: key folder of a model publisher that it trusts')
    .option(
      '--host <address>',
      'live node: address at which it should connect back to this machine (default: none)',
    )
    .option('--key <dir>', 'folder of the key that signs the report; created if missing', 'runs/tester')
    .option('--out <file>', 'also write the signed report to this file')
    .option('--json', 'print only the signed report, as JSON')
    .option('--verify <file>', "verify a report's signature instead of testing")
    .examples(
      'conform scenarios/small-world.yaml --out report.json',
      'conform "$LINE" --operator ./my-key --publisher ./my-key',
      'conform --verify report.json',
    )
    .action(async (subject: string | undefined, options: ConformOptions) => {
      const { conform } = await import('./conform.ts');
      process.exitCode = await conform(subject, options);
    });

  program
    .add(
      'replay',
      "Replay and verify a node's journal",
      'The recorded inputs are fed to the core again, and its outputs are compared with the recorded ones.',
    )
    .argument('<journal>', 'journal file of a live node')
    .jsonOption()
    .examples('replay runs/live-pods-at-home/nodes/europe.lyon/journal-1.jsonl')
    .action(async (journal: string, { json }: { json?: boolean }) => {
      const { replayJournalFile } = await import('./replay.ts');
      process.exitCode = await replayJournalFile(journal, json);
    });
}

function parseMinutes(text: string): number {
  if (!/^\d*\.?\d+$/.test(text) || Number(text) === 0)
    throw new InvalidArgumentError('Expected a positive number of minutes, e.g. 10 or 0.5.');
  return Number(text);
}
