import { allowsOutsideData } from '../terminal/outside-data.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { loadScenarioOrLibrary } from '../../sim/run/load.ts';
import { formatDuration } from '../../formats/units.ts';
import { listInputWarnings } from '../../sim/aggregate/input-warnings.ts';
import { AggregateSimulation } from '../../sim/aggregate/simulation.ts';
import { findSinglePoints } from '../../sim/base/topology.ts';
import { findOversizedPods } from '../../sim/base/pod-sizes.ts';
import { findScenarioShareWarnings } from '../../sim/scenario/governance/resolve-governance.ts';
import { describeAggregate } from '../aggregate/report.ts';
import { printLine } from '../terminal/lines.ts';
import { reportProblems, USAGE } from '../terminal/load-scenario.ts';
import { findMemoryShortage } from '../terminal/memory-check.ts';
import { cliExtensions } from '../terminal/extensions.ts';
import { printJson } from '../terminal/json.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { counted } from '../../formats/quantity-text.ts';

/** `watershed validate`: prints a summary or the problems of each file. Returns 0 if all are valid, and 64 otherwise. */
export function validateFiles(files: string[], json = false): Promise<number> {
  if (json) {
    const reports = files.map(checkFile);
    printJson({ files: reports });
    return Promise.resolve(reports.every(({ isValid }) => isValid) ? 0 : USAGE);
  }
  let wrong = 0;
  for (const file of files) {
    const tables: string[] = [];
    const onColumns = (name: string, columns: readonly string[]): void =>
      void tables.push(`  ${name}:`, ...columns.map((column) => `    ${column}`));
    const scenario = reportProblems(file, () => load(file, onColumns));
    if (scenario === undefined) wrong++;
    else if (scenario === null) console.log(`${file}: well-formed (for scenarios to include)`);
    else if (scenario.aggregate !== undefined) {
      printLine(`${file}: well-formed (${describeAggregate(scenario)})`);
      for (const warning of listWarnings(scenario)) printLine(`  warning: ${warning}`);
    } else {
      console.log(`${file}: ${describeScenario(scenario)}`);
      for (const warning of listWarnings(scenario))
        (process.stdout.isTTY ? printLine : console.log)(`  warning: ${warning}`);
    }
    if (scenario) for (const line of tables) printLine(line);
    for (const note of scenario?.notes ?? []) printLine(`  note: ${note}`);
  }
  return Promise.resolve(wrong === 0 ? 0 : USAGE);
}

function load(
  file: string,
  onColumns: (table: string, columns: readonly string[]) => void,
): ResolvedScenario | null {
  return loadScenarioOrLibrary(file, {
    extensions: cliExtensions(),
    allowOutsideData: allowsOutsideData(),
    onColumns,
  });
}

function checkFile(file: string) {
  const tables: object[] = [];
  try {
    const scenario = load(file, (name, columns) => void tables.push({ name, columns }));
    const warnings = scenario === null ? [] : listWarnings(scenario);
    return { file, isValid: true, problems: [], warnings, notes: scenario?.notes ?? [], tables };
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return { file, isValid: false, problems: error.problems, warnings: [], notes: [], tables };
  }
}

function listWarnings(scenario: ResolvedScenario): string[] {
  const finders =
    scenario.aggregate === undefined
      ? [findMemoryShortage, findSinglePoints, findOversizedPods, findScenarioShareWarnings]
      : [listAggregateWarnings, findScenarioShareWarnings];
  return finders.flatMap((find) => find(scenario) ?? []);
}

/** If a table gives incomes, this includes the warnings with which a run starts. Only today's bills show that one is too low. */
function listAggregateWarnings(scenario: ResolvedScenario): string[] {
  const hasIncomes = scenario.workloads.some(({ members }) => members?.incomeMicros !== undefined);
  const atStart = hasIncomes ? new AggregateSimulation(scenario).context.warnings.values() : [];
  return [...listInputWarnings(scenario), ...atStart].map(({ text }) => text);
}

function describeScenario({ clusters, nodes, durationUs, workloads, faults }: ResolvedScenario): string {
  const asked = workloads.reduce(
    (sum, { fromUs, untilUs, meanGapUs }) => sum + (untilUs - fromUs) / meanGapUs,
    0,
  );
  const parts = [
    counted(clusters.length, 'cluster'),
    counted(nodes.length, 'node'),
    `${workloads.some(({ thinkUs }) => thinkUs !== undefined) ? 'up to ' : ''}about ${counted(Math.round(asked), 'request')}`,
    counted(faults.length, 'fault'),
    formatDuration(durationUs),
  ];
  return `well-formed (${parts.join(', ')})`;
}
