/** What is looked into before a model is signed: nobody takes a signature back. */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { ModelEntry } from '../core/schema/model-documents.ts';
import { coversRegion, isRegionAllowed } from '../core/schema/regions.ts';
import { Accelerator, AcceleratorError } from '../live/devices/accelerator.ts';
import { ModelFault, writeWhole } from '../live/devices/whole-model.ts';
import type { ListedVersion } from '../live/http/models-http.ts';
import { complain } from './lines.ts';
import { MODEL, REGION } from '../sim/scenario/fields.ts';

/** A Git LFS pointer file is smaller than this. */
const LFS_POINTER_BYTES = 1_024;

/** What is wrong with how a model is to be called, or where it may be; or null. */
export function findNameFault(name: string, regions: readonly string[]): string | null {
  if (!MODEL.test(name)) return `--name ${name}: a name as lifeos/sense-maker-v1 is expected`;
  const odd = regions.find((region) => !REGION.test(region));
  return odd === undefined ? null : `${odd}: a region is expected, as eu or eu/fr`;
}

/** Settings of a release that are allowed, but likely mistakes. `earlier`: the other versions of its model, the newest first. */
export function findWarnings(
  { version, regions, keptIn }: Pick<ModelEntry, 'version' | 'regions' | 'keptIn'>,
  earlier: readonly ListedVersion[],
  areRegionsSaid: boolean,
): string[] {
  const where = `it may be in ${regions.join(', ')} only`;
  const warnings = keptIn
    .filter((one) => !isRegionAllowed(regions, one) && !regions.some((part) => coversRegion(one, part)))
    .map((one) => `${where}, so no copy can be kept in ${one}`);
  const [newest] = earlier;
  if (!areRegionsSaid && newest?.regions.some((one) => !isRegionAllowed(regions, one)))
    warnings.push(
      `without --regions ${where}, and version ${newest.version} in ${newest.regions.join(', ')}`,
    );
  if (earlier.some((one) => one.version === version))
    warnings.push(`there is another version ${version}: revoke withdraws both`);
  return warnings;
}

/** Regions in which no node is that is known. */
export function findEmptyRegions(regions: readonly string[], known: readonly string[]): string[] {
  return regions.filter((region) => !known.some((one) => coversRegion(region, one)));
}

/**
 * Hands over the one file that travels: the model itself, or, if its weights lie in files beside it, all of it in a file that is erased
 * afterwards. Returns what is wrong with the model, or null.
 */
export async function withWholeFile(
  path: string,
  act: (whole: string) => Promise<void>,
): Promise<string | null> {
  const stats = statSync(path);
  if (!stats.isFile()) return `${path}: no file`;
  if (stats.size === 0) return `${path} is empty`;
  if (stats.size < LFS_POINTER_BYTES && readFileSync(path, 'utf8').startsWith('version https://git-lfs.'))
    return `${path} only points at a model that Git LFS keeps: git lfs pull fetches it`;
  const folder = mkdtempSync(join(tmpdir(), 'watershed-model-'));
  try {
    const made = join(folder, basename(path));
    const whole = writeWhole(path, made) ? made : path;
    const fault = await findFileFault(path, whole);
    if (fault === null) await act(whole);
    return fault;
  } catch (error) {
    if (error instanceof ModelFault) return error.message;
    throw error;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Why compute nodes could not run the file, or null: it is loaded, and run once, as they do that. */
export async function findFileFault(shown: string, path: string): Promise<string | null> {
  try {
    const accelerator = await Accelerator.create({ models: [{ name: 'tried', path }], provider: 'cpu' });
    await accelerator.close();
    return null;
  } catch (error) {
    if (!(error instanceof AcceleratorError)) throw error;
    // Whoever only publishes need not be able to run models.
    if (error.code === 'RUNTIME_MISSING') {
      complain(`warning: ${shown} is not looked into, for onnxruntime-node is not installed here`);
      return null;
    }
    return error.message
      .replace(`model tried (${path})`, shown)
      .replace('model tried', shown)
      .replaceAll(path, shown);
  }
}
