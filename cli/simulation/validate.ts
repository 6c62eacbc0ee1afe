import { allowsOutsideData } from '../terminal/outside-data.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { loadScenarioOrLibrary } from '../../sim/run/load.ts';
import { formatDuration } from '../../formats/units.ts';
import { listCalendarWarnings } from '../../sim/aggregate/calendar.ts';
import { listIgnoredInput } from '../../sim/aggregate/coverage.ts';
import { findSinglePoints } from '../../sim/base/topology.ts';
import { findOversizedPods } from '../../sim/base/pod-sizes.ts';
import { findScenarioShareWarnings } from '../../sim/scenario/governance/resolve-governance.ts';
import { describeAggregate } from '../aggregate/report.ts';
import { counted, printLine } from '../terminal/lines.ts';
import { reportProblems, USAGE } from '../terminal/load-scenario.ts';
import { findMemoryShortage } from '../terminal/memory-check.ts';
import { cliExtensions } from '../terminal/extensions.ts';

/** `watershed validate`: prints a summary or the problems of each file. Returns 0 if all are valid, and 64 otherwise. */
export function validateFiles(files: string[]): Promise<number> {
  let wrong = 0;
  for (const file of files) {
    const tables: string[] = [];
    const onColumns = (name: string, columns: readonly string[]): void =>
      void tables.push(`  ${name}:`, ...columns.map((column) => `    ${column}`));
    const scenario = reportProblems(file, () =>
      loadScenarioOrLibrary(file, {
        extensions: cliExtensions(),
        allowOutsideData: allowsOutsideData(),
        onColumns,
      }),
    );
    if (scenario === undefined) wrong++;
    else if (scenario === null) console.log(`${file}: well-formed (for scenarios to include)`);
    else if (scenario.aggregate !== undefined) {
      printLine(`${file}: well-formed (${describeAggregate(scenario)})`);
      for (const list of [listIgnoredInput, listCalendarWarnings, findScenarioShareWarnings])
        for (const warning of list(scenario)) printLine(`  warning: ${warning}`);
    } else {
      console.log(`${file}: ${describeScenario(scenario)}`);
      const want = findMemoryShortage(scenario);
      if (want !== null) console.log(`  warning: ${want}`);
      for (const point of findSinglePoints(scenario)) console.log(`  warning: ${point}`);
      for (const warning of findOversizedPods(scenario)) printLine(`  warning: ${warning}`);
      for (const warning of findScenarioShareWarnings(scenario)) console.log(`  warning: ${warning}`);
    }
    if (scenario) for (const line of tables) printLine(line);
    for (const note of scenario?.notes ?? []) printLine(`  note: ${note}`);
  }
  return Promise.resolve(wrong === 0 ? 0 : USAGE);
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
