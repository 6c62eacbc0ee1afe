/** Writes `report.html`, the page of a study as one file that works offline. */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StudyError } from '../../sim/study/variant.ts';
import type { AggregatePair } from '../figures/aggregate-pair.ts';
import type { AggregateRun } from '../figures/aggregate-charts.ts';
import type { Board } from '../figures/board.ts';
import { nameOf, type StudyData } from '../figures/study-data.ts';
import { standaloneHtml } from '../standalone.ts';
import { openStudy, readStudyData, type Limits } from './study-reader.ts';

const REPORT = 'report.html';
const DATA = 'results.json';
const REPORT_LIMITS: Limits = { runs: 2_000, variants: 1_000 };

/** The page of a run embeds its cohorts, and that of a study its groups. Either can have a single member. */
export function holdsPersonalData(data: StudyData | AggregateRun | AggregatePair | Board): boolean {
  if (data.kind === 'pair') return data.runs.some(holdsPersonalData);
  return data.kind !== 'board' && data.isPersonal === true;
}

export function resultsHtml(data: StudyData | AggregateRun | AggregatePair | Board): string {
  const title =
    data.kind === 'study'
      ? `Study: ${nameOf(data)}`
      : data.kind === 'pair'
        ? data.labels.join(' and ')
        : data.scenario + (data.kind === 'board' ? '' : `, seed ${data.seed}`);
  return standaloneHtml({
    page: 'study',
    title,
    isPersonal: holdsPersonalData(data),
    files: { [DATA]: JSON.stringify(data) },
  });
}

/** Throws StudyError if the folder has a report.html that Watershed did not write. */
export function checkReport(folder: string): void {
  const path = join(folder, REPORT);
  if (existsSync(path) && !readFileSync(path, 'utf8').includes(`data-file="${DATA}"`))
    throw new StudyError(
      `${path}: the study's report would replace this file; name another folder with --out`,
    );
}

/**
 * Writes the report from the tables in a study's folder.
 * @throws ViewError if the tables are unreadable or the page is not built
 */
export async function writeReport(folder: string): Promise<void> {
  const path = join(folder, REPORT);
  checkReport(folder);
  // An earlier report must not outlive its tables.
  rmSync(path, { force: true });
  const html = resultsHtml(await readStudyData(folder, openStudy(folder), REPORT_LIMITS));
  writeFileSync(`${path}.partial`, html);
  renameSync(`${path}.partial`, path);
}
