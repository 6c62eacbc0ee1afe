/** `watershed view` for a study or an aggregate run, which have tables instead of frames. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pair } from '../../sim/run/divergence.ts';
import { STATE_TODAY } from '../../sim/scenario/aggregate/todays-prices.ts';
import { matchesWord } from '../../sim/study/analysis.ts';
import { labelOf } from '../../sim/study/metric.ts';
import { hasOtherToday } from '../../sim/study/same-today.ts';
import type { StudyFile } from '../../sim/study/study-folder.ts';
import { ViewError } from '../../viz/data/view.ts';
import type { AggregatePair } from '../../viz/figures/aggregate-pair.ts';
import type { AggregateRun } from '../../viz/figures/aggregate-charts.ts';
import type { StudyData } from '../../viz/figures/study-data.ts';
import type { Site } from '../../viz/server.ts';
import { readAggregatePair, readAggregateRun, readScenario } from '../../viz/study/aggregate-reader.ts';
import { writeFigures } from '../../viz/study/figure-files.ts';
import { holdsPersonalData, resultsHtml } from '../../viz/study/report-file.ts';
import { openStudy, readStudyData, VIEW_LIMITS } from '../../viz/study/study-reader.ts';
import { PERSONAL_DATA } from '../../viz/words/personal-data.ts';
import { parseMetricFilter } from '../experiments/study-options.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { isSystemError, USAGE } from '../terminal/usage.ts';
import { findObstacle, openResultsSite } from './serve-results.ts';
import { readEarlierStudy } from '../../migrations/studies/first-study.ts';
import { findNeededRelease } from '../../sim/record/release.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface ResultsOptions {
  readonly port: number;
  /** The HTML file to write instead of starting a server. */
  readonly export?: string;
  /** The folder for SVG and CSV files. */
  readonly figures?: string;
  /** Comma-separated words that select the metrics for `figures`. */
  readonly metrics?: string;
  /** Replacements, each written `OLD=NEW`. */
  readonly label?: readonly string[];
}

/** Returns true if the folder holds a study, even one from a release without study.json, or an aggregate run. */
export function hasResults(folder: string): boolean {
  const has = (...names: string[]): boolean => names.every((name) => existsSync(join(folder, name)));
  return has('study.json') || has('parts', 'runs.csv') || has('scenario.json', 'months.csv');
}

/** Returns the problem if an option does not apply, or else null. */
export function findMisusedOption(
  folder: string,
  { figures, metrics, label }: ResultsOptions,
): string | null {
  if (figures !== undefined && !hasResults(folder))
    return `--figures needs the folder of a study or an aggregate run, and ${folder} is neither. The charts of other runs have download buttons in the dashboard`;
  if ((metrics ?? label) !== undefined && (!hasResults(folder) || existsSync(join(folder, 'scenario.json'))))
    return `--metrics and --label need the folder of a study, but ${folder} has no study.json`;
  return metrics !== undefined && figures === undefined
    ? '--metrics selects figures, so it needs --figures DIR'
    : null;
}

async function readResults(
  folder: string | Pair<string>,
  pairs: readonly string[] = [],
): Promise<[StudyData | AggregateRun | AggregatePair, StudyFile | null]> {
  if (typeof folder !== 'string') return [await readPair(folder), null];
  if (existsSync(join(folder, 'scenario.json'))) return [await readAggregateRun(folder), null];
  const study = existsSync(join(folder, 'study.json')) ? openStudy(folder) : null;
  const renames = new Map(pairs.map(parseLabel));
  const data =
    study === null
      ? await readEarlierStudy(folder, VIEW_LIMITS, renames)
      : await readStudyData(folder, study, VIEW_LIMITS, renames);
  const labels = [...data.variants, ...data.factors, ...data.factors.flatMap(({ levels }) => levels)];
  for (const [old, label] of renames)
    if (labels.every((one) => one.label !== label))
      throw new ViewError(
        `--label: no factor, value or file of this study is called "${old}"; the page shows their names`,
      );
  return [data, study];
}

/** A run fits its members to its own today's prices, so a change of those prices would seem to cost them nothing. */
async function readPair(folders: Pair<string>): Promise<AggregatePair> {
  const pair = await readAggregatePair(folders);
  const [first, second] = folders;
  if (hasOtherToday(readScenario(first), readScenario(second)))
    throw new ViewError(
      `${first} and ${second} assume that their members pay different prices today, so the pair would not show the effect of the change. ` +
        `Add "${STATE_TODAY}" to the scenario of ${second}, with the prices that its members pay today, and run it again`,
    );
  return pair;
}

function parseLabel(pair: string): [string, string] {
  const at = pair.indexOf('=');
  if (at < 1 || at === pair.length - 1)
    throw new ViewError(`--label ${pair}: expected OLD=NEW, e.g. leaveAfter=threshold`);
  return [pair.slice(0, at), pair.slice(at + 1)];
}

/** @throws ViewError */
export async function openResultsIn(folder: string | Pair<string>, { label }: ResultsOptions): Promise<Site> {
  const [data, study] = await readResults(folder, label);
  const obstacle = study && findObstacle(study);
  if (obstacle !== null) printError(obstacle);
  const needed = study && findNeededRelease('a run of this study', study.version);
  const shown = needed === null || data.kind !== 'study' ? data : { ...data, notes: [...data.notes, needed] };
  return await openResultsSite(shown, study);
}

/** Handles `--figures` and `--export`. Returns the exit code. */
export async function writeResults(folder: string | Pair<string>, options: ResultsOptions): Promise<number> {
  try {
    const [data] = await readResults(folder, options.label);
    if (options.figures !== undefined) {
      const metrics = data.kind === 'study' ? selectMetrics(data, parseMetricFilter(options.metrics)) : [];
      const names = writeFigures(options.figures, data, metrics);
      printLine(`${counted(names.length, 'figure')} written to ${options.figures} as SVG and CSV`);
    }
    if (options.export !== undefined) {
      if (!/\.html?$/i.test(options.export))
        throw new ViewError(`--export ${options.export}: the file name must end in .html`);
      writeFileSync(options.export, resultsHtml(data));
      printLine(`written  ${options.export}`);
    }
    if (holdsPersonalData(data)) printError(`warning: ${PERSONAL_DATA} For a board, use --board.`);
    return 0;
  } catch (error) {
    if (!(error instanceof ViewError) && !isSystemError(error)) throw error;
    printError((error as Error).message);
    return USAGE;
  }
}

/** Without words, returns the metrics that the study tested. */
function selectMetrics({ metrics, comparisons }: StudyData, words: readonly string[]): number[] {
  const unknown = words.find((word) => !metrics.some((metric) => matchesWord(metric, word)));
  if (unknown !== undefined)
    throw new ViewError(
      `no metric matches "${unknown}"; the metrics are: ${metrics.map(labelOf).join('; ')}`,
    );
  return [...metrics.keys()].filter((i) =>
    words.length === 0
      ? comparisons.metrics.includes(metrics[i].name)
      : words.some((word) => matchesWord(metrics[i], word)),
  );
}
