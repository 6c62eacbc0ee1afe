import { renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { ViewError } from '../../viz/data/view.ts';
import { exportRun, type ExportedRun } from '../../viz/export.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { formatBytes } from '../../formats/quantity-text.ts';

/** A larger file is too big for most mail servers, and takes several seconds to open. */
const LARGE_BYTES = 20e6;

/** `watershed view RUN --export FILE`. `create` replaces the export of the single run. Returns the exit code. */
export async function exportView(
  folder: string,
  path: string,
  create: () => Promise<ExportedRun> = () => exportRun(folder),
): Promise<number> {
  try {
    if (!/\.html?$/i.test(path))
      throw new ViewError(`--export ${path}: expected a file name that ends in .html`);
    if (statSync(dirname(path), { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new ViewError(`--export ${path}: the folder ${dirname(path)} does not exist`);
    const { html, warnings } = await create();
    writeWhole(path, html);
    const bytes = Buffer.byteLength(html);
    for (const warning of warnings) printError(`warning: ${warning}`);
    if (bytes > LARGE_BYTES) printError('warning: the file is large, so a browser may be slow to open it');
    console.log(`Exported ${folder} to ${path} (${formatBytes(bytes)}).`);
    return 0;
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    printError(error.message);
    return USAGE;
  }
}

/** Replaces the file only once the new one is complete. */
function writeWhole(path: string, text: string): void {
  const partial = `${path}.${process.pid}.partial`;
  try {
    writeFileSync(partial, text);
    renameSync(partial, path);
  } catch (error) {
    rmSync(partial, { force: true });
    throw new ViewError(`cannot write ${path}: ${(error as Error).message.split(',')[0]}`);
  }
}
