/** Implements `watershed view --export`. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { RUN_FILES } from '../sim/record/files.ts';
import { readBytes } from './data/line-file.ts';
import { openRun } from './data/run-folder.ts';
import { ViewError } from './data/view.ts';
import { standaloneHtml } from './standalone.ts';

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
  const sizeOf = (name: string): number => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  // Check the size before opening the run, because indexing a huge run is slow.
  const needed = RUN_FILES.filter((name) => name !== TRACE);
  const bytes = needed.reduce((sum, name) => sum + sizeOf(name), 0);
  if (bytes > MAX_BYTES)
    throw new ViewError(
      `${folder}: the run has ${megabytes(bytes)} of data, and an export holds at most ${megabytes(MAX_BYTES)}. Record a shorter run with watershed run --until, or view this one without --export`,
    );
  const hasRoom = bytes + sizeOf(TRACE) <= MAX_BYTES;
  const view = await openRun(folder);
  try {
    const files: Record<string, Uint8Array> = {};
    for (const name of [...needed, 'money.json', ...(hasRoom ? [TRACE] : [])])
      if (view.files.has(name)) files[name] = await readBytes(view.files, name);
    const html = standaloneHtml({
      page: 'export',
      title: `${view.header.name} – Watershed`,
      files,
      pageFolder,
    });
    const omitted = `${TRACE} (${megabytes(sizeOf(TRACE))}) was left out, because an export holds at most ${megabytes(MAX_BYTES)} of data`;
    return { html, warnings: hasRoom ? [] : [omitted] };
  } finally {
    await view.close();
  }
}

export function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(bytes < 10e6 ? 1 : 0)} MB`;
}
