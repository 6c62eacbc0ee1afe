/** The board's table of what depends on chance: the vote, departures and cash, as ranges over the seeds. */
import { extent, groups, sum, tickStep } from 'd3-array';
import { formatFigure } from '../../formats/quantity-text.ts';
import type { MonthRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { TariffChoice, TariffVote } from '../../sim/aggregate/tariff-choices.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import type { OutlookRun, TariffOutlook } from '../../sim/aggregate/tariff-outlook.ts';
import { findShortfall } from '../words/shortfalls.ts';
import type { Selection } from './board-selection.ts';
import { explainWithheldCells, nameRow, WITHHELD, type BoardRow, type BoardTable } from './board-table.ts';
import { counted } from './chart.ts';
import { isFew, MIN_MEMBERS } from '../../sim/aggregate/bill-dependents.ts';
import { capitalize, quoteTariff } from './names.ts';
import { describeRefusals, votersOf } from './tariff-decision.ts';

type Runs = readonly OutlookRun[];

const NO_RESULT = 'no result';
/** More contests than this are left to the table. */
const MAX_CONTESTS = 6;

export function describeOutlook(
  choice: TariffChoice,
  selection: Selection,
  outlook: TariffOutlook,
): BoardTable {
  const { cluster, tariffs, opening } = choice;
  const { asWritten, imposed } = outlook;
  const { currency, months } = imposed.get(FIRST_TARIFF)![0];
  const isShown = (name: string): boolean =>
    name === FIRST_TARIFF
      ? selection.safe.length > 0
      : selection.safeWithResponse.some((one) => one.name === name);
  const rows = [FIRST_TARIFF, ...tariffs.map(({ name }) => name)].map((name): BoardRow => {
    const runs = imposed.get(name)!;
    const start = monthsOf(runs[0], cluster).find(({ tariff }) => tariff === name)?.month;
    const isLate = start === undefined && name !== opening && name !== FIRST_TARIFF && areSound(runs);
    return {
      name: nameRow(name),
      detail: isLate ? 'starts after this period' : (start ?? 1) > 1 ? `from month ${start}` : '',
      cells: [
        countChosen(asWritten, cluster, name),
        ...(isLate ? ['–', '–', '–'] : describeEndings(runs, cluster, isShown(name))),
      ],
    };
  });
  // The rows above have one tariff each, so successive or unlisted tariffs need a row of their own.
  const later = asWritten.map((run) => listLaterTariffs(run, cluster));
  const listed = later.flat().filter((name) => tariffs.some((one) => one.name === name));
  if (later.some(({ length }) => length > 1) || listed.length < later.flat().length)
    rows.push({
      name: 'All changes in turn',
      detail: '',
      cells: ['–', ...describeEndings(asWritten, cluster, [FIRST_TARIFF, ...listed].every(isShown))],
    });
  return {
    title: `After ${counted(months.at(-1)!.month, 'month')} (simulated)`,
    lead: `Each tariff was simulated ${asWritten.length} times as if it had been chosen, with the assumed response and with random departures. A range gives the lowest and the highest result, and cash is rounded, coarsely if a heavy user may leave. A deficit means that cash ends below 0.`,
    header: ['Chosen in', 'Members who left', `Cash, ${currency}`, 'Deficit in'],
    rows,
    notes: [
      ...(areSound(asWritten) ? describeDecisions(asWritten, cluster) : []),
      ...[...imposed].flatMap(([name, runs]) => describeInsolvency(runs, cluster, name)),
      ...explainWithheldCells(rows),
      ...(rows.some(({ cells }) => cells.includes(NO_RESULT))
        ? [
            `“${capitalize(NO_RESULT)}” means that some simulations stopped early, gave invalid figures or violated an invariant.`,
          ]
        : []),
    ],
  };
}

/** A run that only missed an expectation still has right figures. */
function areSound(runs: Runs): boolean {
  return runs.map(findShortfall).every((one) => one === undefined || one.matter === 'expectation');
}

function monthsOf({ months }: AggregateResult, cluster: string): MonthRecord[] {
  return months.filter((one) => one.cluster === cluster);
}

function choiceOf({ tariffChoices = [] }: AggregateResult, cluster: string): TariffChoice | undefined {
  return tariffChoices.find((one) => one.cluster === cluster);
}

/** Lists the tariffs that came into force after the first. */
function listLaterTariffs(run: AggregateResult, cluster: string): string[] {
  return [...new Set(monthsOf(run, cluster).map(({ tariff }) => tariff))].slice(1);
}

function countRuns(runs: Runs, test: (run: AggregateResult) => boolean): string {
  return `${runs.filter(test).length} of ${runs.length}`;
}

function countChosen(runs: Runs, cluster: string, name: string): string {
  if (!areSound(runs)) return NO_RESULT;
  return countRuns(runs, (run) =>
    [choiceOf(run, cluster)?.adopted?.name ?? FIRST_TARIFF, ...listLaterTariffs(run, cluster)].includes(name),
  );
}

function formatRange(values: readonly number[]): string {
  const [low, high] = extent(values).map((end) => formatFigure(end!).replace('-', '−'));
  return low === high ? low : `${low} to ${high}`;
}

function describeEndings(runs: Runs, cluster: string, isCashShown: boolean): string[] {
  if (!areSound(runs)) return [NO_RESULT, NO_RESULT, NO_RESULT];
  const lastOf = (run: AggregateResult): MonthRecord => monthsOf(run, cluster).at(-1)!;
  const endings = runs.map(lastOf);
  const byCash = runs.toSorted((a, b) => lastOf(a).cash - lastOf(b).cash);
  return [
    describeDepartures(endings.map((one) => one.people - one.subscribers + one.left - one.returned)),
    isCashShown
      ? formatRange([roundCash(byCash[0], cluster)[0], roundCash(byCash.at(-1)!, cluster)[1]])
      : WITHHELD,
    countRuns(runs, (run) => lastOf(run).cash < 0),
  ];
}

/**
 * Returns a run's closing cash as a range: rounded to two digits, or coarsely in both directions.
 *
 * Readers can calculate the cash without departures, and so the bills that were lost. That reveals one member's bill if
 * it is most of them, and too large to pass for the bills of a few average members. The range is then about half as
 * wide as that member's bills over the whole run.
 */
function roundCash(run: OutlookRun, cluster: string): [low: number, high: number] {
  const { total, largest } = run.lostBills.get(cluster)!;
  const months = monthsOf(run, cluster);
  const { cash } = months.at(-1)!;
  const meanBill = sum(months, ({ charged }) => charged) / sum(months, ({ subscribers }) => subscribers);
  const isRevealing = largest > total / 2 && largest >= MIN_MEMBERS * meanBill;
  const rounded = Math.round(Number(cash.toPrecision(2))) + 0;
  if (!isRevealing) return [rounded, rounded];
  const step = tickStep(0, (largest * months.length) / 2, 1);
  const low = Math.floor(cash / step) * step;
  return [low + 0, low + step];
}

function describeDepartures(counts: readonly number[]): string {
  const high = Math.max(...counts);
  if (high === 0) return 'nobody';
  if (isFew(high)) return `fewer than ${MIN_MEMBERS}`;
  return isFew(Math.min(...counts)) ? `up to ${formatFigure(high)}` : formatRange(counts);
}

function describeInsolvency(runs: Runs, cluster: string, name: string): string[] {
  const isInsolvent = (run: AggregateResult): boolean =>
    monthsOf(run, cluster).at(-1)?.status === 'insolvent';
  if (!areSound(runs) || !runs.some(isInsolvent)) return [];
  return [
    `Under ${quoteTariff(name)}, ${cluster} becomes insolvent in ${countRuns(runs, isInsolvent)} simulations.`,
  ];
}

function describeDecisions(runs: Runs, cluster: string): string[] {
  const choices = runs.flatMap((run) => choiceOf(run, cluster) ?? []);
  const votes = choices.flatMap((choice) => choice.votes);
  const contests = groups(votes, ({ tariff, rival }) => JSON.stringify([tariff, rival]));
  const hasTally = runs.every((run) => hasSafeTallies(run, cluster));
  const refusing = choices.find(({ tariffs }) => tariffs.some(({ brokenLimit }) => brokenLimit !== null));
  return [
    votes.length === 0
      ? '“Chosen in” counts the simulations in which a tariff applies. There is no vote.'
      : `“Chosen in” counts the simulations in which the ${votersOf(choices)} vote a tariff into force, or keep today's.`,
    ...(contests.length > MAX_CONTESTS ? [] : contests.map(([, own]) => describeContest(own, hasTally))),
    ...(refusing === undefined
      ? []
      : [`A tariff cannot start if the protocol refuses it: ${describeRefusals(refusing)}.`]),
  ];
}

/** Describes the votes on one tariff against one rival. */
function describeContest(votes: readonly TariffVote[], hasTally: boolean): string {
  const [{ tariff, rival }] = votes;
  const count = (outcome: TariffVote['outcome']): number =>
    sum(votes, (one) => Number(one.outcome === outcome));
  const result = rival === null ? 'passes in' : `beats ${quoteTariff(rival)} in`;
  const [yes, no] = (['yes', 'no'] as const).map((side) => formatRange(votes.map((one) => one[side])));
  const tally = hasTally ? `, with ${yes} for it and ${no} against` : '';
  const quorum = count('no quorum') === 0 ? '' : ` The quorum is missed in ${count('no quorum')}.`;
  return `${quoteTariff(tariff)} ${result} ${count('passed')} of ${counted(votes.length, 'simulated vote')}${tally}.${quorum}`;
}

/** Returns false if one to four members voted for, or against, some tariff. Weights would hide that in the tally. */
function hasSafeTallies({ assembly = [] }: AggregateResult, cluster: string): boolean {
  const own = assembly.filter((one) => one.cluster === cluster);
  return groups(own, ({ proposal }) => proposal).every(([, cohorts]) => {
    const [members, yes, no] = (['members', 'yes', 'no'] as const).map((field) =>
      sum(cohorts, (one) => one[field]),
    );
    return ![yes, no, members - yes - no].some(isFew);
  });
}
