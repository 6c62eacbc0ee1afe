/** `watershed view RUN --board`: serves or exports the page that a board reads before its vote. */
import { ViewError } from '../../viz/data/view.ts';
import { boardOf, type Board } from '../../viz/figures/board.ts';
import { MIN_MEMBERS } from '../../viz/figures/disclosure.ts';
import { serveSite, type Site } from '../../viz/server.ts';
import { readAggregateRun } from '../../viz/study/aggregate-reader.ts';
import { resultsHtml } from '../../viz/study/report-file.ts';
import { isAggregateRun } from '../aggregate/refusal.ts';
import { printError } from '../terminal/lines.ts';
import { openResultsSite } from './serve-results.ts';
import { serveUntilStopped } from './serve.ts';
import { exportView } from './view-export.ts';
import type { ResultsOptions } from './view-results.ts';

/** Returns the exit code. */
export async function viewBoard(folder: string, options: ResultsOptions): Promise<number> {
  if (options.export !== undefined)
    return await exportView(folder, options.export, async () => ({
      html: resultsHtml(await readBoard(folder, options)),
      warnings: [],
    }));
  const open = async (): Promise<Site> => await openResultsSite(await readBoard(folder, options), null);
  return await serveUntilStopped(`The board's page for ${folder}`, options, () =>
    serveSite([folder], open, { port: options.port }),
  );
}

/** Prints the run's warnings, which the page omits. Throws ViewError. */
async function readBoard(folder: string, { figures }: ResultsOptions): Promise<Board> {
  if (figures !== undefined)
    throw new ViewError(
      "--figures does not protect small groups, so it cannot be combined with --board; the board's page has download buttons",
    );
  if (!isAggregateRun(folder))
    throw new ViewError(
      `--board needs the folder of one run with "fidelity: aggregate", and ${folder} is not one`,
    );
  const run = await readAggregateRun(folder);
  if (run.tariffChoices === undefined)
    throw new ViewError(
      `${folder} has no tariff to compare with today's; add one under economy.tariffs, and run the scenario again. If the scenario has one, the run did not record the comparison, and only needs to be repeated`,
    );
  const board = boardOf(run);
  if (board === null)
    throw new ViewError(
      `${folder}: the board's page needs a cluster with at least ${MIN_MEMBERS} members in the month of its decision`,
    );
  for (const warning of [...run.reasons, ...run.warnings]) printError(`warning: ${warning}`);
  return board;
}
