import { positiveNumber, repeatable, type CliCommand } from '../terminal/command.ts';
import type { ZoomCommandOptions } from './zoom.ts';

export function addZoomCommand(program: CliCommand): void {
  program
    .add(
      'zoom',
      'Write an hour of an aggregate run as a scenario',
      "The scenario is at the message level, and has that month's tariff, nodes, demand, faults and vote.",
    )
    .argument('<run>', 'folder of an aggregate run, or its scenario file')
    .requiredOption('--month <n>', 'month of the run, from 1', positiveNumber)
    .option(
      '--at <time>',
      'start of the hour within the month, e.g. 12d (default: just before most requests fail)',
    )
    .option('--cluster <name>', 'include only this cluster (repeatable)', repeatable)
    .option(
      '--people <n>',
      'most people that stand in for one group of subscribers (default: 50)',
      positiveNumber,
    )
    .option('--out <file>', 'output file (default: <scenario>-month-<n>.yaml)')
    .examples('zoom runs/blocks-1 --month 26 --cluster france')
    .action(async (run: string, options: ZoomCommandOptions) => {
      const { zoomRun } = await import('./zoom.ts');
      process.exitCode = await zoomRun(run, options);
    });
}
