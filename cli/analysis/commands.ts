import type { TopologyOptions } from './topology.ts';
import { EXCEL_HELP, portNumber, repeatable, wholeNumber, type CliCommand } from '../terminal/command.ts';
import type { ExploreOptions } from './explore.ts';
import type { TablesOptions } from './tables.ts';
import type { ViewRunOptions } from './view.ts';

export function addAnalysisCommands(program: CliCommand): void {
  program
    .add('view', 'Open a run or a study in the dashboard')
    .argument('[run]', 'folder of a run, study, pilot or node (default: the newest in runs/)')
    .argument('[other]', 'folder of a second run, to show beside the first')
    .option('--port <n>', 'port to listen on', portNumber, 4173)
    .option('--export <file>', 'write one HTML file that works offline, and exit')
    .option(
      '--board',
      "show an aggregate run's tariffs for a board, with only totals of five or more members",
    )
    .option('--figures <dir>', 'write the charts of a study or an aggregate run as SVG and CSV, and exit')
    .option('--metrics <words>', 'with --figures: only metrics whose names contain one of these words')
    .option(
      '--label <old=new>',
      "rename a study's factor, value or file in the charts (repeatable)",
      repeatable,
    )
    .examples(
      'view',
      'view runs/quickstart-1 --port 8080',
      'view runs/quickstart-1 --export run.html',
      'view runs/metering-1 --board --export board.html',
      'view runs/quickstart-1 runs/quickstart-2',
      'view runs/my-study --figures figures --metrics answered',
    )
    .action(async (run: string | undefined, other: string | undefined, options: ViewRunOptions) => {
      process.exitCode =
        other === undefined
          ? await (await import('./view.ts')).viewRun(run, options)
          : await (await import('./view-pair.ts')).viewPair([run!, other], options);
    });

  program
    .add('explore', 'Try out a policy with sliders in the browser')
    .argument('<scenario>', 'scenario file in aggregate mode, with an "explore" section')
    .option('--port <n>', 'port to listen on', portNumber, 4175)
    .option('--export <file>', 'write one HTML file that works offline, and exit')
    .examples(
      'explore examples/clusters/levy.yaml',
      'explore examples/studies/tariffs.yaml --export tariffs.html',
    )
    .action(async (file: string, options: ExploreOptions) => {
      process.exitCode = await (await import('./explore.ts')).explore(file, options);
    });

  program
    .add('playground', 'Edit and rerun a scenario in the browser')
    .argument('[scenario]', 'scenario file, or the folder of a run (default: a list of questions)')
    .option('--port <n>', 'port to listen on', portNumber, 4174)
    .examples('playground', 'playground scenarios/canary.yaml', 'playground runs/quickstart-1')
    .action(async (path: string | undefined, options: { port: number }) => {
      const { openPlayground } = await import('./playground.ts');
      process.exitCode = await openPlayground(path, options);
    });

  program
    .add('why', 'Explain an outcome in a run')
    .argument('<run>', 'run folder')
    .argument('<subject>', 'pod, model, node, request, agent or proposal')
    .argument(
      '<name>',
      'its name in the run, e.g. france/pod-3, lifeos/sense-maker-v1, france/compute-1, r108, p12, a5 or the title of a proposal',
    )
    .option('--at <time>', 'explain the state at this time, e.g. 90s (default: the end)')
    .option('--setting <name>', "explain the value of a node's parameter, e.g. retries")
    .jsonOption()
    .examples('why runs/quickstart-1 request r108', 'why runs/quickstart-1 node france/compute-1 --at 90s')
    .action(
      async (
        run: string,
        subject: string,
        name: string,
        options: { at?: string; setting?: string; json?: boolean },
      ) => {
        const { whyRun } = await import('./why.ts');
        process.exitCode = await whyRun(run, subject, name, options);
      },
    );

  program
    .add('trace', "Show an event's causal history")
    .argument('<run>', 'folder of a run that was recorded with --trace')
    .argument('<event>', 'event number, from a violation report or trace.jsonl', wholeNumber)
    .option('--json', 'print the messages and their contents as JSON')
    .examples('run scenarios/small-world.yaml --trace --out runs/traced', 'trace runs/traced 500')
    .action(async (run: string, event: number, options: { json?: boolean }) => {
      const { traceEvent } = await import('./trace.ts');
      process.exitCode = await traceEvent(run, event, options);
    });

  program
    .add('tables', 'Export runs as CSV', 'The tables suit pandas, R, DuckDB and spreadsheets.')
    .argument('<run...>', 'run folders or scenario files')
    .option(
      '--out <dir>',
      'output folder (default: tables/ in the run folder, or runs/tables for several runs)',
    )
    .option('--excel', EXCEL_HELP)
    .examples('tables runs/quickstart-1', 'tables scenarios/small-world.yaml --excel --out sheets')
    .action(async (runs: string[], options: TablesOptions) => {
      const { writeRunTables } = await import('./tables.ts');
      process.exitCode = writeRunTables(runs, options);
    });

  program
    .add(
      'topology',
      'Find single points of failure in a network',
      'The report lists the links and sites whose loss would partition the federation.',
    )
    .argument('<file>', 'scenario with a topology, or a GraphML file')
    .option('--json', 'print the sites, links, latencies and findings as JSON')
    .option('--out <file>', 'with a scenario: also write its topology as GraphML')
    .examples('topology examples/own-data/replay.yaml', 'topology examples/own-data/network.graphml --json')
    .action(async (file: string, options: TopologyOptions) => {
      const { reportTopology } = await import('./topology.ts');
      process.exitCode = reportTopology(file, options);
    });
}
