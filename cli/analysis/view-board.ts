/** `watershed view RUN --board`: serves or exports the page that a board reads before its vote. */
import { simulateAggregate, type AggregateResult } from '../../sim/aggregate/simulation.ts';
import { simulateOutlook } from '../../sim/aggregate/tariff-outlook.ts';
import { ViewError } from '../../viz/data/view.ts';
import { boardOf, listBoardChoices, type Board } from '../../viz/figures/board.ts';
import { MIN_MEMBERS } from '../../sim/aggregate/bill-dependents.ts';
import { serveSite, type Site } from '../../viz/server.ts';
import { readAggregateRun, readScenario } from '../../viz/study/aggregate-reader.ts';
import { resultsHtml } from '../../viz/study/report-file.ts';
import { isAggregateRun } from '../aggregate/refusal.ts';
import { printError } from '../terminal/lines.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../terminal/progress-line.ts';
import { printWarnings } from '../terminal/verdict.ts';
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

/**
 * Simulates the run's scenario again, so that the page's tables and ranges come from one release. Prints the run's
 * warnings, which the page omits. Throws ViewError.
 */
async function readBoard(folder: string, { figures }: ResultsOptions): Promise<Board> {
  if (figures !== undefined)
    throw new ViewError(
      "--figures does not protect small groups, so it cannot be combined with --board; the board's page has download buttons",
    );
  if (!isAggregateRun(folder))
    throw new ViewError(
      `--board needs the folder of one run with "fidelity: aggregate", and ${folder} is not one`,
    );
  const saved = await readAggregateRun(folder);
  requirePass(folder, saved);
  const scenario = readScenario(folder);
  const run = simulateAggregate(scenario);
  requirePass(folder, run);
  if (run.tariffChoices === undefined)
    throw new ViewError(
      `${folder} has no tariff to compare with today's; add one under economy.tariffs, and run the scenario again`,
    );
  const choices = listBoardChoices(run);
  if (choices.length === 0)
    throw new ViewError(`${folder}: the board's page needs a cluster with at least ${MIN_MEMBERS} members`);
  if (run.digest !== saved.digest)
    printError(
      `note: the page has this release's results, which differ from those saved in ${folder}; run the scenario again to update the folder`,
    );
  printWarnings(run.typedWarnings ?? [], [], (line) => console.error(line));
  const outlook = simulateOutlook(scenario, choices, (share) =>
    showProgressLine(`${formatBar(share)} simulating each tariff with several seeds`),
  );
  clearProgressLine();
  return boardOf(run, scenario.about, outlook);
}

/** A printed page outlives any warning about it, so only a run that passed gets one. */
function requirePass(folder: string, { verdict, reasons }: AggregateResult): void {
  if (verdict !== 'pass')
    throw new ViewError(
      `${folder} has the verdict ${verdict}, so it gets no board's page: ${reasons.join('; ')}. Correct that, and run the scenario again`,
    );
}
