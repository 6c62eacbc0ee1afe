import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AggregateSimulation } from '../../sim/aggregate/simulation.ts';
import { zoomIn, type Zoom } from '../../sim/aggregate/zoom.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { formatScenarioYaml } from '../../sim/scenario/format-yaml.ts';
import { formatDuration, parseDuration } from '../../formats/units.ts';
import { printError, printLine, wrap } from '../terminal/lines.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';
import { advance } from './advance.ts';

const DAY_US = 86_400_000_000;

export interface ZoomCommandOptions {
  readonly month: number;
  readonly at?: string;
  readonly cluster?: readonly string[];
  readonly people?: number;
  readonly out?: string;
}

/** `watershed zoom`: simulates an aggregate run again up to a month, and writes one hour of it as a scenario. */
export async function zoomRun(run: string, options: ZoomCommandOptions): Promise<number> {
  const { month, at, cluster, people } = options;
  const isFolder = existsSync(run) && statSync(run).isDirectory();
  const scenario = loadForCli(isFolder ? join(run, 'scenario.json') : run);
  if (scenario === null) return USAGE;
  if (scenario.aggregate === undefined)
    return refuse(`${run} is at the message level already; zoom needs "fidelity: aggregate"`);
  if (month > scenario.aggregate.months)
    return refuse(`--month ${month}: expected a month from 1 to ${scenario.aggregate.months}`);
  const atUs = at === undefined ? undefined : parseDuration(at);
  if (atUs === null) return refuse(`--at ${at}: expected a time with a unit, e.g. 12d or 90h`);
  const out = options.out ?? `${scenario.name}-month-${month}.yaml`;
  if (options.out === undefined && existsSync(out))
    return refuse(`${out} exists; name it with --out to replace it, or choose another file`);
  const simulation = new AggregateSimulation(scenario);
  if (!(await advance(simulation, month, true))) return EXIT_CODES.unknown;
  if (simulation.month < month)
    return refuse(`the run ends in month ${simulation.month}: ${simulation.result().reasons[0]}`);
  let zoom: Zoom;
  try {
    zoom = zoomIn(simulation, {
      ...(atUs === undefined ? {} : { atUs }),
      ...(cluster === undefined ? {} : { clusters: cluster }),
      ...(people === undefined ? {} : { people }),
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return refuse(error.message);
  }
  const lines = [
    `The hour starts ${describeOffset(zoom.atUs)} into month ${month}.`,
    ...(zoom.answered === null
      ? []
      : [`The aggregate model answers ${(100 * zoom.answered).toFixed(1)} % of its requests.`]),
    ...zoom.notes.map((note) => `Note: ${note}.`),
  ];
  writeFileSync(out, formatScenarioYaml(zoom.scenario, lines.flatMap((line) => wrap(line, 96)).join('\n')));
  for (const line of lines) printLine(line);
  printLine(`\nReplay it with: watershed run ${out}`);
  return 0;
}

function describeOffset(us: number): string {
  const days = Math.floor(us / DAY_US);
  const restUs = us % DAY_US;
  return days === 0 ? formatDuration(us) : `${days}d and ${formatDuration(restUs)}`;
}

function refuse(message: string): number {
  printError(message);
  return USAGE;
}
