/**
 * The data of the board's page. The file embeds nothing else, so every figure about members must pass through
 * disclosure.ts on its way here. The run's warnings are left out, because they can describe small groups.
 */
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import type { TariffOutlook } from '../../sim/aggregate/tariff-outlook.ts';
import {
  countMembers,
  everyoneOf,
  listMeanBills,
  meanBillsOf,
  roundToCents,
  type MeanBills,
  type Split,
} from './bills.ts';
import { compareAtTodaysUse, compareWithResponse } from './board-comparison.ts';
import { describeOutlook } from './board-outlook.ts';
import { selectSplits, selectTariffs } from './board-selection.ts';
import type { BoardTable } from './board-table.ts';
import { counted } from './chart.ts';
import { MIN_MEMBERS } from '../../sim/aggregate/bill-dependents.ts';
import { explainIncomes } from './incomes.ts';
import { listSplits } from './tariff-decision.ts';

export interface Board {
  readonly kind: 'board';
  readonly scenario: string;
  readonly about: string;
  readonly currency: string;
  readonly clusters: readonly BoardCluster[];
  readonly notes: readonly string[];
}

export interface BoardCluster {
  readonly name: string;
  readonly atTodaysUse: BoardTable;
  readonly withResponse: BoardTable | null;
  readonly outlook: BoardTable;
  /** One for each tariff whose bills are not withheld. */
  readonly breakdowns: readonly Breakdown[];
  /** Says which rows the breakdowns merge or withhold, and why. */
  readonly notes: readonly string[];
}

/** The mean bills under one tariff, at today's use. */
export interface Breakdown {
  readonly name: string;
  readonly everyone: MeanBills;
  readonly splits: readonly { readonly split: Split; readonly rows: readonly MeanBills[] }[];
}

/** Returns the choices of the clusters that are large enough for the page. */
export function listBoardChoices({ tariffChoices = [] }: AggregateResult): TariffChoice[] {
  return tariffChoices.filter(({ tariffs }) => countMembers(tariffs[0].cohorts) >= MIN_MEMBERS);
}

/** `run` must have been simulated by this release, and have the verdict `pass`. */
export function boardOf(run: AggregateResult, about: string, outlook: TariffOutlook): Board {
  const { scenario, currency, version, tariffChoices = [] } = run;
  const shown = listBoardChoices(run);
  const warnings = run.warnings.length;
  const notes = [
    'Users are ranked by their number of requests today.',
    withoutCounts(explainIncomes(run)),
    `How members respond to prices, leave and vote is assumed, not measured. The ranges show only the effect of chance under these assumptions (Watershed ${version}).`,
    ...(warnings === 0
      ? []
      : [
          `The simulation gave ${counted(warnings, 'warning')}. Ask the person who ran it, because this page omits warnings to protect small groups.`,
        ]),
    ...(shown.length < tariffChoices.length
      ? [`Clusters with fewer than ${MIN_MEMBERS} members are left out.`]
      : []),
    `Every amount on this page and in this file covers at least ${MIN_MEMBERS} members. If it includes charges for use, at least ${MIN_MEMBERS} members have one. Other amounts are withheld.`,
  ];
  const clusters = shown.map((choice) => describeCluster(run, choice, outlook));
  return { kind: 'board', scenario, about, currency, clusters, notes };
}

/** The number of incomes from one source can be below five. The board cannot see the table of members. */
function withoutCounts(sources: string): string {
  return sources
    .replace(/^Of \d+ /, 'Of the ')
    .replace(/\d+/g, 'some')
    .replace('the table of members', "the members' records");
}

function describeCluster(run: AggregateResult, choice: TariffChoice, outlook: TariffOutlook): BoardCluster {
  const selection = selectTariffs(choice);
  const { splits, withheld } = selectSplits(listSplits(run), selection);
  const notes = withheld.map(
    (split) =>
      `Bills by ${split} are withheld, because they could reveal those of fewer than ${MIN_MEMBERS} members.`,
  );
  if (splits.some(({ split, parts }) => split === 'group' && parts.some(({ isMerged }) => isMerged)))
    notes.push(
      'Groups that cannot be shown alone are combined as “other groups”. A few members can decide that mean, so it does not describe any one of these groups.',
    );
  const breakdowns = choice.tariffs
    .filter((tariff) => selection.safe.includes(tariff))
    .map(({ name, cohorts }) => ({
      name,
      everyone: roundToCents(meanBillsOf(cohorts, everyoneOf(cohorts))),
      splits: splits.map(({ split, parts }) => ({ split, rows: listMeanBills(cohorts, parts) })),
    }));
  return {
    name: choice.cluster,
    atTodaysUse: compareAtTodaysUse(choice, selection, run.currency),
    withResponse: compareWithResponse(choice, selection, run.currency),
    outlook: describeOutlook(choice, selection, outlook),
    breakdowns,
    notes,
  };
}
