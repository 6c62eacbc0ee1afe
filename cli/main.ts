import { Command, InvalidArgumentError } from 'commander';
import { addModelCommands } from './federation/models/commands.ts';
import { addMoneyCommands } from './billing/commands.ts';
import { addOperatorCommands } from './governance/commands.ts';
import { addPodCommands } from './federation/pods/commands.ts';
import { VERSION } from '../core/node/version.ts';
import type { ConformOptions } from './testing/conform.ts';
import type { StudyOptions } from './experiments/study.ts';
import type { TablesOptions } from './analysis/tables.ts';
import type { WorkerOptions } from './experiments/worker.ts';
import { complain, fit } from './terminal/lines.ts';
import { USAGE } from './terminal/usage.ts';

const EXCEL = 'write CSV with a byte order mark, semicolons and decimal commas';

/** All commands, with what each takes. */
export const program = new Command('watershed')
  .description('A deterministic simulator of federations of regional clusters, and the same core live.')
  .version(VERSION)
  // Some verbs have a --version of their own: after the name of a command its options are meant.
  .enablePositionalOptions()
  .configureOutput({ outputError: (text, write) => write(fit(text).join('\n')) })
  .showHelpAfterError('(watershed --help lists the commands)')
  .exitOverride();

program
  .command('run')
  .description('run a scenario, print what came of it, and write the run to a folder')
  .argument('<file>', 'scenario, YAML; or JSON: the scenario.json of a run, or what `resolve` printed')
  .option('--seed <n>', 'instead of the seed in the file', wholeNumber)
  .option('--until <time>', 'stop there, as 90s or 5min; the verdict is then at best unknown')
  .option('--out <dir>', 'instead of runs/<scenario>-<seed>, and what is special about the run')
  .option('--storm', 'under the storm that `fuzz` draws for the seed')
  .option('--trace', 'write every envelope to trace.jsonl')
  .option('--json', 'print the summary as one JSON object, and nothing else')
  .option('--quiet', 'print the verdict only')
  .option('--set <path=value>', 'a value instead of the one in the file, as parameters.retries=2', together)
  .option('--seeds <range>', 'run it with each of these seeds, as 1..20; print means and intervals')
  .option(
    '--jobs <n>',
    'runs at once with --seeds; else cores of the one run, which is then only counted',
    oneOrMore,
  )
  .option('--show <words>', 'with --seeds: only figures with one of these in their name, as served,pay')
  .option('--redis <url>', 'with --seeds: have `watershed worker` run them, wherever it was started')
  .option('--excel', `with --seeds: ${EXCEL}`)
  .action(async (file: string, options: StudyOptions) => {
    if (options.seeds !== undefined) {
      const single = ['seed', 'until', 'storm', 'trace', 'quiet'].find((name) => name in options);
      if (single !== undefined) {
        const hint = single === 'storm' ? ': fuzz runs many seeds under storms' : '';
        complain(`--${single} is for one run, and does not go with --seeds${hint}`);
        process.exitCode = USAGE;
        return;
      }
      const { studySeeds } = await import('./experiments/study.ts');
      process.exitCode = await studySeeds(file, options);
      return;
    }
    const studyOnly = ['redis', 'excel'].find((name) => name in options);
    if (studyOnly !== undefined) {
      const hint =
        studyOnly === 'excel'
          ? 'for a single run, use `watershed tables RUN --excel`'
          : 'a single run is always local';
      complain(`--${studyOnly} requires --seeds; ${hint}`);
      process.exitCode = USAGE;
      return;
    }
    if ((options.jobs ?? 1) > 1) {
      const { runOnCores } = await import('./simulation/run-threads.ts');
      process.exitCode = await runOnCores(file, options.jobs!, options);
      return;
    }
    const { runScenario } = await import('./simulation/run.ts');
    process.exitCode = await runScenario(file, options);
  });

const studies = [
  program
    .command('compare')
    .description('run scenarios with the same seeds, and tell by how much they differ')
    .argument('<file...>', 'scenarios, YAML'),
  program
    .command('sweep')
    .description('run a scenario with each of some values, and tell by how much that differs')
    .argument('<file>', 'scenario, YAML'),
];
for (const command of studies)
  command
    .option('--set <path=value>', 'values by their place, as clusters.leeds.nodes.gateway=1,2,3', together)
    .option('--seeds <range>', 'as 1..20', '1..10')
    .option('--jobs <n>', 'runs at once; one for each core by default', oneOrMore)
    .option('--show <words>', 'only figures with one of these in their name, as served,pay')
    .option('--redis <url>', 'have `watershed worker` run them, wherever it was started')
    .option('--out <dir>', 'instead of runs/study-<scenario>-<hash>')
    .option('--excel', EXCEL)
    .option('--json', 'print all means, intervals and differences as one JSON object')
    .action(async (files: string | string[], options: StudyOptions) => {
      const { compareScenarios, sweepScenario } = await import('./experiments/study.ts');
      process.exitCode = await (typeof files === 'string'
        ? sweepScenario(files, options)
        : compareScenarios(files, options));
    });

program
  .command('tables')
  .description('write runs as CSV tables for pandas, R, DuckDB and spreadsheets')
  .argument('<run...>', 'folders of runs, or scenarios')
  .option('--out <dir>', 'instead of the folder of the run, or runs/tables for several')
  .option('--excel', EXCEL)
  .action(async (runs: string[], options: TablesOptions) => {
    const { writeRunTables } = await import('./analysis/tables.ts');
    process.exitCode = writeRunTables(runs, options);
  });

program
  .command('check')
  .description('run a scenario twice and compare; name the first event at which the runs part')
  .argument('<file>', 'scenario, YAML')
  .option('--seed <n>', 'instead of the seed in the file', wholeNumber)
  .option('--json', 'print the finding as one JSON object')
  .action(async (file: string, options: object) => {
    const { checkScenario } = await import('./testing/check.ts');
    process.exitCode = await checkScenario(file, options);
  });

program
  .command('fuzz')
  .description('run scenarios under storms, a seed each; tell each distinct failure once')
  .argument('<file...>', 'scenarios, YAML')
  .option('--seeds <range>', 'as 1..10000', '1..200')
  .option('--jobs <n>', 'worker threads; one for each core by default', oneOrMore)
  .option('--redis <url>', 'have `watershed worker` run them, wherever it was started')
  .option('--minutes <n>', 'stop after so long; several scenarios share the time', oneOrMore)
  .option('--json', 'print findings and coverage as one JSON object')
  .option('--keep', 'keep how the runs went as what is usual, for later campaigns to be compared with')
  .action(async (files: string[], options: object) => {
    const { fuzzScenarios } = await import('./testing/fuzz.ts');
    process.exitCode = await fuzzScenarios(files, options);
  });

program
  .command('worker')
  .description('do runs for studies and for `fuzz` on other machines, until it is stopped')
  .requiredOption('--redis <url>', 'where they are handed out: redis://USER:PASSWORD@HOST:PORT, or rediss://')
  .option('--jobs <n>', 'runs at once; one for each core by default', oneOrMore)
  .action(async (options: WorkerOptions) => {
    const { work } = await import('./experiments/worker.ts');
    process.exitCode = await work(options);
  });

program
  .command('shrink')
  .description('find the smallest story that fails alike, and write it as a scenario')
  .argument('<file>', 'scenario, YAML')
  .option('--seed <n>', 'the seed that fails under the storm that `fuzz` draws for it', wholeNumber)
  .option('--no-storm', 'the story with its own faults, as `run` has it; so without --seed, too')
  .option('--out <file>', 'instead of runs/found-<scenario>-<seed>.yaml and .json')
  .action(async (file: string, options: object) => {
    const { shrinkFinding } = await import('./testing/shrink.ts');
    process.exitCode = await shrinkFinding(file, options);
  });

program
  .command('validate')
  .description('say whether scenarios are well-formed, and where not')
  .argument('<file...>', 'scenarios, YAML, or JSON as `resolve` prints it')
  .action(async (files: string[]) => {
    const { validateFiles } = await import('./simulation/validate.ts');
    process.exitCode = await validateFiles(files);
  });

program
  .command('resolve')
  .description('print a scenario with nothing left to guess, and its hash')
  .argument('<file>', 'scenario, YAML')
  .action(async (file: string) => {
    const { resolveFile } = await import('./simulation/resolve.ts');
    process.exitCode = await resolveFile(file);
  });

program
  .command('schema')
  .description('print the JSON Schema of scenarios')
  .action(async () => {
    const { printSchema } = await import('./simulation/schema.ts');
    process.exitCode = await printSchema();
  });

program
  .command('view')
  .description('show a run in the browser; the newest in runs/ if none is named')
  .argument('[run]', 'folder of a run')
  .option('--port <n>', 'port to listen on', portNumber, 4173)
  .action(async (run: string | undefined, options: { port: number }) => {
    const { viewRun } = await import('./analysis/view.ts');
    process.exitCode = await viewRun(run, options);
  });

program
  .command('why')
  .description('say why a pod, a model, a node, a request or an agent of a run is as it is')
  .argument('<run>', 'folder of a run')
  .argument('<subject>', 'pod, model, node, request or agent')
  .argument(
    '<name>',
    'as it stands in the run: france/pod-3, lifeos/sense-maker-v1, france/compute-1, r108, p12, a5',
  )
  .option('--at <time>', 'as things stood then, as 90s or 5min; at the end by default')
  .option('--setting <name>', 'of a node: why it goes by this number, as retries')
  .action(async (run: string, subject: string, name: string, options: { at?: string; setting?: string }) => {
    const { whyRun } = await import('./analysis/why.ts');
    process.exitCode = await whyRun(run, subject, name, options);
  });

program
  .command('trace')
  .description('tell what led to an event of a run, from its beginning on')
  .argument('<run>', 'folder of a run that was made with --trace')
  .argument('<event>', 'its number, as verdicts and trace.jsonl have it', wholeNumber)
  .option('--json', 'print the envelopes as JSON, with what is in them')
  .action(async (run: string, event: number, options: { json?: boolean }) => {
    const { traceEvent } = await import('./analysis/trace.ts');
    process.exitCode = await traceEvent(run, event, options);
  });

program
  .command('conform')
  .description('test by the protocol whether a node does what a federation asks of it; sign what was found')
  .argument('[subject]', 'scenario, YAML; or where a live node listens: host:port or a URL')
  .option('--node <name>', 'which node of the scenario; the one of the most types by default')
  .option(
    '--operator <dir...>',
    'live: folders with keys of operators of its cluster, who admit the test node',
  )
  .option('--publisher <dir>', 'live: a folder with the key of a publisher whom the node knows')
  .option('--host <address>', 'live: where the node can call this machine back', '127.0.0.1')
  .option('--key <dir>', 'where the key of the tester lies, or is made', 'runs/tester')
  .option('--out <file>', 'write the signed report there, too')
  .option('--json', 'print the signed report as JSON, and nothing else')
  .option('--verify <file>', 'say whether a report is as its tester has signed it, and test nothing')
  .action(async (subject: string | undefined, options: ConformOptions) => {
    const { conform } = await import('./testing/conform.ts');
    process.exitCode = await conform(subject, options);
  });

program
  .command('live')
  .description("start a scenario's nodes as processes on this machine")
  .argument('<file>', 'scenario, YAML')
  .option('--port <n>', 'port of the page (default: 4173, or a free one)', portNumber)
  .option('--provider <name>', 'what runs the models: cpu, webgpu or cuda', 'cpu')
  .option('--dir <dir>', 'instead of runs/live-<scenario>')
  .option('--threads <n>', 'CPU threads for models on each compute node (default: 1)', oneOrMore)
  .option(
    '--model <name=source...>',
    "replace a scenario's model with a folder, an .onnx file or hf:OWNER/NAME",
  )
  .option('--upstreams <file>', 'serve models from OpenAI-compatible servers listed in this file')
  .option('-y, --yes', 'download models without asking')
  .option('--restart', 'start a node again whose process has ended')
  .option('--journals <MB>', 'what the journals of each node may take; 0: it keeps none', wholeNumber, 64)
  .action(async (file: string, options: object) => {
    const { runLive } = await import('./federation/live.ts');
    process.exitCode = await runLive(file, options);
  });

addModelCommands(program);
addPodCommands(program);
addOperatorCommands(program);
addMoneyCommands(program);

program
  .command('replay')
  .description("run a live node's journal through the core again and compare what it sent")
  .argument('<journal>', 'journal of one node')
  .action(async (journal: string) => {
    const { replayJournalFile } = await import('./testing/replay.ts');
    process.exitCode = await replayJournalFile(journal);
  });

function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text))
    throw new InvalidArgumentError('a whole number is expected, of at most 15 digits');
  return Number(text);
}

/** An option that may be given several times. */
function together(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

function oneOrMore(text: string): number {
  if (!/^0*[1-9]\d{0,5}$/.test(text))
    throw new InvalidArgumentError('a whole number is expected, 1 to 999999');
  return Number(text);
}

function portNumber(text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Infinity;
  if (port > 65_535)
    throw new InvalidArgumentError('a port is expected, 0 to 65535; 0 takes any that is free');
  return port;
}
