/** Builds the data of a board's page from a scenario's text and a table of members. */
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { simulateOutlook } from '../../../sim/aggregate/tariff-outlook.ts';
import type { BoardTable } from '../../../viz/figures/board-table.ts';
import { boardOf, listBoardChoices, type Board } from '../../../viz/figures/board.ts';
import { loadCooperative } from './member-table.ts';

export function boardFor(...input: Parameters<typeof loadCooperative>): Board {
  const scenario = loadCooperative(...input);
  const run = simulateAggregate(scenario);
  return boardOf(run, '', simulateOutlook(scenario, listBoardChoices(run)));
}

/** Returns each row's second line and cells, by its name, with plain spaces. */
export function cellsOf({ rows }: BoardTable): Record<string, string[]> {
  return Object.fromEntries(
    rows.map(({ name, detail, cells }) => [
      name,
      [detail, ...cells].map((one) => one.replaceAll('\u00a0', ' ')),
    ]),
  );
}
