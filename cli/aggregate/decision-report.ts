/** The opening of an aggregate run's summary: its decision, and the members' bills compared with today's. */
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import { labelOpening, summarizeResults } from '../../viz/figures/aggregate-summary.ts';
import { describeBasis } from '../../viz/figures/bill-basis.ts';
import {
  BILLS_HEADER,
  countMembers,
  describePrices,
  explainBills,
  findFeatured,
  listBillRows,
} from '../../viz/figures/bills.ts';
import { explainIncomes, hasIncomes } from '../../viz/figures/incomes.ts';
import { listSplits } from '../../viz/figures/tariff-decision.ts';
import { COLUMNS, printLine, wrap } from '../terminal/lines.ts';
import { printParagraph, printTable } from './table.ts';

const LABEL_WIDTH = 15;
const MOST_CLUSTERS = 3;

/** Prints the opening of the run's page, without its verdict and the findings that the tables below repeat. */
export function printDecisions(result: AggregateResult): void {
  const { what, why, also } = summarizeResults(result);
  const decisions = also.filter(({ matter }) => matter === 'decision');
  for (const [label, sentences] of labelOpening({ what, why, also: decisions, checks: [] }))
    wrap(sentences.map(({ text }) => text).join(' '), COLUMNS - LABEL_WIDTH).forEach((line, i) =>
      printLine((i === 0 ? label : '').padEnd(LABEL_WIDTH) + line),
    );
  printLine();
}

export function printBills(result: AggregateResult): void {
  const { tariffChoices = [], currency } = result;
  const choices = tariffChoices.filter((choice) => countMembers(findFeatured(choice).cohorts) > 0);
  if (choices.length === 0) return;
  choices.sort((a, b) => Number(a.adopted === null) - Number(b.adopted === null));
  for (const choice of choices.slice(0, MOST_CLUSTERS)) {
    const tariff = findFeatured(choice);
    const status = choice.adopted === null ? ' (not adopted)' : '';
    printTable(
      `Bills in ${choice.cluster}: ${tariff.name}${status} compared with today's tariff, at today's use`,
      [BILLS_HEADER, ...listBillRows(tariff, listSplits(result))],
    );
    printLine(`  today: ${describePrices(choice.today, currency)}`);
    printLine(`  ${tariff.name}: ${describePrices(tariff, currency)}\n`);
    // With one cluster, the opening has said this.
    if (tariffChoices.length > 1) printParagraph(describeBasis([tariff], currency));
  }
  if (choices.length > MOST_CLUSTERS)
    printLine(`and ${choices.length - MOST_CLUSTERS} more, in watershed view\n`);
  printParagraph(explainBills(currency) + (hasIncomes(result) ? ` ${explainIncomes(result)}` : ''));
}
