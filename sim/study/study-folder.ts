/** Writes a study's tables and `study.json`, and reads that file again. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { holdsPersonalRows, PERSONAL_ROWS } from '../scenario/personal-rows.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Analysis } from './analysis.ts';
import { reportStudy, type StudyReport, type VariantReport } from './report.ts';
import { estimateTables, measuresTable, warningsTable } from './result-tables.ts';
import type { Study } from './study.ts';
import { MANIFEST, writeTables, type LabelledTables, type TableOptions } from './table-writer.ts';
import { StudyError } from './variant.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';
import { upgradeStudyWarnings } from '../../migrations/results/warnings.ts';

/** The top-level fields in which one resolved scenario differs from another. */
interface ScenarioChanges {
  readonly set: Partial<ResolvedScenario>;
  readonly removed: readonly string[];
}

interface StoredVariant extends VariantReport {
  /** The differences from the study's `scenario`. */
  readonly changes: ScenarioChanges;
  /** A run has `changes` from its variant if the scenario has random faults, which depend on the seed. */
  readonly runs: readonly (VariantReport['runs'][number] & { readonly changes?: ScenarioChanges })[];
}

/** The contents of `study.json`. */
export interface StudyFile extends StudyReport {
  readonly format: 1;
  /** The arguments of `watershed`, without those that only choose where the runs take place. Null for `runStudy`. */
  readonly command: readonly string[] | null;
  /** The caveats that the command printed below its tables. */
  readonly notes?: readonly string[];
  /** Present if the scenario holds personal data. */
  readonly notice?: string;
  /** The resolved scenario of the first variant. */
  readonly scenario: ResolvedScenario;
  readonly variants: readonly StoredVariant[];
}

export interface FolderOptions extends TableOptions {
  readonly command?: readonly string[];
  readonly notes?: readonly string[];
  /** Called with the number of runs whose tables have been written. */
  readonly onWritten?: (count: number) => void;
}

export function writeStudyFolder(study: Study, analysis: Analysis, options: FolderOptions = {}): void {
  const { folder, variants, results } = study;
  function* runs(): Generator<LabelledTables> {
    let count = 0;
    for (const run of study.readTables()) {
      yield run;
      options.onWritten?.(++count);
    }
  }
  const summaries = () => [
    measuresTable(variants, results),
    ...estimateTables(variants, results, analysis),
    warningsTable(variants, results),
  ];
  const manifest = manifestOf(study, analysis, options);
  writeTables(folder, { labels: variants, runs: runs(), summaries, manifest }, options);
}

/** Yields the JSON text with one variant per line, so that a large study needs no single large string. */
function* manifestOf(study: Study, analysis: Analysis, options: FolderOptions): Generator<string> {
  const { command = null, notes = [] } = options;
  const { variants, ...report } = reportStudy(study, analysis);
  const { scenario } = study.variants[0];
  const notice = holdsPersonalRows(scenario) ? { notice: PERSONAL_ROWS } : {};
  const head: Omit<StudyFile, 'variants'> = { format: 1, command, ...report, notes, ...notice, scenario };
  yield `${JSON.stringify(head).slice(0, -1)},"variants":[\n`;
  for (const [i, variant] of variants.entries()) {
    const { scenario: own, under } = study.variants[i];
    const runs = variant.runs.map((run) =>
      under === undefined ? run : { ...run, changes: changesOf(own, under(run.seed)) },
    );
    const stored: StoredVariant = { ...variant, runs, changes: changesOf(scenario, own) };
    yield `${JSON.stringify(stored)}${i + 1 < variants.length ? ',' : ']}'}\n`;
  }
}

function changesOf(before: ResolvedScenario, after: ResolvedScenario): ScenarioChanges {
  const old = new Map<string, unknown>(Object.entries(before).filter(([, value]) => value !== undefined));
  const fields = new Map<string, unknown>(Object.entries(after));
  return {
    set: Object.fromEntries(
      [...fields].filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(old.get(key))),
    ),
    removed: [...old.keys()].filter((key) => fields.get(key) === undefined),
  };
}

/** Reads `study.json` from a study's folder. */
export function readStudy(folder: string): StudyFile {
  const path = join(folder, MANIFEST);
  const study = JSON.parse(readFileSync(path, 'utf8')) as StudyFile | null;
  if (study?.format !== 1) throw new StudyError(`${path} is not a study that this version can read`);
  return upgradeStudyWarnings(study);
}

/** Returns the resolved scenario of one run of a study. `run` is its id, as in the column `run` of the tables. */
export function scenarioOfRun(study: StudyFile, run: string): ResolvedScenario {
  for (const variant of study.variants) {
    const found = variant.runs.find((one) => one.run === run);
    if (found === undefined) continue;
    const scenario: Record<string, unknown> = { ...study.scenario };
    for (const { set, removed } of [
      variant.changes,
      ...(found.changes === undefined ? [] : [found.changes]),
    ]) {
      Object.assign(scenario, set);
      for (const key of removed) delete scenario[key];
    }
    return upgradeScenario({ ...(scenario as unknown as ResolvedScenario), seed: found.seed });
  }
  throw new StudyError(`this study has no run "${run}"; runs.csv lists its runs`);
}
