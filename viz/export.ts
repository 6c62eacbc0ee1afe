/** Implements `watershed view --export`. */
import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { RUN_FILES } from '../sim/record/files.ts';
import { holdsPersonalRows } from '../sim/scenario/personal-rows.ts';
import { readResolved } from '../sim/scenario/resolved-file.ts';
import { ScenarioError } from '../sim/scenario/scenario-error.ts';
import { readBytes } from './data/line-file.ts';
import { checkFolder, openRun } from './data/run-folder.ts';
import { ViewError } from './data/view.ts';
import type { Comparison } from './data/comparison.ts';
import { standaloneHtml } from './standalone.ts';
import { PERSONAL_DATA } from './words/personal-data.ts';
import { formatBytes } from '../formats/quantity-text.ts';

/** The browser holds all files of an export in memory. */
const MAX_BYTES = 200e6;
const TRACE = 'trace.jsonl';

export interface ExportedRun {
  readonly html: string;
  readonly warnings: readonly string[];
}

/**
 * Returns one HTML document with the dashboard of a run or of a live recording.
 * @throws ViewError if the run is unreadable or too large, or the dashboard is not built
 */
export async function exportRun(folder: string, pageFolder?: string): Promise<ExportedRun> {
  const { name, files, warnings, isPersonal } = await readForExport(folder, MAX_BYTES);
  return {
    html: standaloneHtml({ page: 'export', title: `${name} – Watershed`, files, pageFolder, isPersonal }),
    warnings,
  };
}

/** Like `exportRun`, for two runs side by side. Each run may use half of the size limit. */
export async function exportPair(
  folders: readonly [string, string],
  compare: () => Promise<Comparison>,
  pageFolder?: string,
): Promise<ExportedRun> {
  const runs = [
    await readForExport(folders[0], MAX_BYTES / 2),
    await readForExport(folders[1], MAX_BYTES / 2),
  ];
  // The file is meant for sharing, so it does not reveal where the folders are.
  const labels = folders.map((folder) => basename(resolve(folder)));
  const files: Record<string, Uint8Array | string> = {
    'comparison.json': JSON.stringify({ ...(await compare()), labels }),
  };
  for (const [i, run] of runs.entries())
    for (const [name, content] of Object.entries(run.files)) files[`${'ab'[i]}/${name}`] = content;
  const html = standaloneHtml({
    page: 'compare',
    title: `${labels.join(' and ')} – Watershed`,
    files,
    pageFolder,
    isPersonal: runs.some(({ isPersonal }) => isPersonal),
  });
  return {
    html,
    warnings: runs.flatMap(({ warnings }, i) => warnings.map((text) => `${folders[i]}: ${text}`)),
  };
}

async function readForExport(
  folder: string,
  maxBytes: number,
): Promise<{ name: string; files: Record<string, Uint8Array>; warnings: string[]; isPersonal: boolean }> {
  checkFolder(folder);
  const sizeOf = (name: string): number => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  // Check the size before opening the run, because indexing a huge run is slow.
  const needed = RUN_FILES.filter((name) => name !== TRACE);
  const bytes = needed.reduce((sum, name) => sum + sizeOf(name), 0);
  if (bytes > maxBytes)
    throw new ViewError(
      `${folder}: the run has ${formatBytes(bytes)} of data, and an export holds at most ${formatBytes(maxBytes)}. Record a shorter run with watershed run --until, or view this one without --export`,
    );
  const hasRoom = bytes + sizeOf(TRACE) <= maxBytes;
  const view = await openRun(folder);
  try {
    const files: Record<string, Uint8Array> = {};
    for (const name of [...needed, 'money.json', ...(hasRoom ? [TRACE] : [])])
      if (view.files.has(name)) files[name] = await readBytes(view.files, name);
    const omitted = `${TRACE} (${formatBytes(sizeOf(TRACE))}) was left out, because an export holds at most ${formatBytes(maxBytes)} of data`;
    const isPersonal = hasUserRows(files['scenario.json']);
    const warnings = [...(hasRoom ? [] : [omitted]), ...(isPersonal ? [PERSONAL_DATA] : [])];
    return { name: view.header.name, files, warnings, isPersonal };
  } finally {
    await view.close();
  }
}

/** Returns true if a run's resolved scenario replays a log that tells its users apart. A live recording has none. */
function hasUserRows(file: Uint8Array | undefined): boolean {
  if (file === undefined) return false;
  try {
    const scenario = readResolved(new TextDecoder().decode(file), 'scenario.json');
    return scenario !== null && holdsPersonalRows(scenario);
  } catch (error) {
    // The dashboard can show a run whose scenario was edited.
    if (error instanceof ScenarioError) return false;
    throw error;
  }
}
