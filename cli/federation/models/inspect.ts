/** Checks of a model and its description before it is signed. A signed version cannot be changed. */
import type { ModelEntry } from '../../../core/schema/model-documents.ts';
import { coversRegion, isRegionAllowed } from '../../../core/schema/regions.ts';
import { INPUT_NAME } from '../../../live/devices/embedding-model.ts';
import { exportCommand, type ModelDescription } from '../../../live/inference/model.ts';
import { ModelError } from '../../../live/models/file-names.ts';
import type { ListedVersion } from '../../../live/http/models/listed-models.ts';
import { packModel, type ModelFiles } from '../../../live/models/model-files.ts';
import { MODEL, REGION } from '../../../formats/fields.ts';
import { printError } from '../../terminal/lines.ts';
import { MAX_TEST_LOAD_BYTES, testLoad, withLoadableModel } from './source.ts';
import { formatNumber } from '../../../formats/quantity-text.ts';

/** The signed entry has no field for a version's origin, so it is stored as the last line of the `purpose` text. */
const SOURCE_LINE = /(?:^|\n)source: (hf:\S+@[0-9a-f]{40})$/;

export function purposeWithSource(purpose: string, { origin }: ModelFiles): string {
  if (origin === undefined) return purpose;
  return `${purpose}${purpose === '' ? '' : '\n'}source: hf:${origin.repository}@${origin.commit}`;
}

export function splitPurpose(text: string): { purpose: string; source: string | undefined } {
  return { purpose: text.replace(SOURCE_LINE, ''), source: SOURCE_LINE.exec(text)?.[1] };
}

/** Throws a ModelError if compute nodes could not run the model. Unless `loads` is given, only a small model is test-loaded. */
export async function checkModelRuns(
  source: string,
  model: ModelFiles,
  loads?: boolean,
  signal?: AbortSignal,
): Promise<void> {
  if (loads === false) return checkSignature(source, model);
  if (packModel(model).sizeBytes > MAX_TEST_LOAD_BYTES && !loads) {
    checkSignature(source, model);
    printError(
      'note: the model is larger than 1 GiB, so its files were checked but it was not loaded. Add --test-load to load it before signing.',
    );
    return;
  }
  const description = await withLoadableModel(model, signal, (copy) => testLoad(source, copy));
  if (description === null) checkSignature(source, model);
  else if (model.outline.inputs.includes('input_ids')) printError(describeModel(description));
}

function describeModel({ task, contextTokens, hasChatTemplate, pooling }: ModelDescription): string {
  const kind =
    task === 'generation'
      ? `a language model ${hasChatTemplate ? 'with' : 'without'} a chat template`
      : `an embedding model with ${pooling === 'graph' ? 'built-in' : pooling} pooling`;
  return `Tested: ${kind}, for up to ${formatNumber(contextTokens)} tokens.`;
}

/** For a model that is not test-loaded, rejects common unsupported graphs by their input and output names. */
function checkSignature(source: string, { outline: { inputs, outputs } }: ModelFiles): void {
  if (inputs.includes(INPUT_NAME)) return;
  if (!inputs.includes('input_ids') || inputs.some((name) => /^(encoder|decoder|pixel)_/.test(name)))
    throw new ModelError(
      `${source}: the graph takes ${inputs.slice(0, 4).join(', ')}. Choose a sentence-embedding model or a decoder-only language model.`,
    );
  if (outputs.includes('logits') && !inputs.some((name) => name.startsWith('past_key_values.')))
    throw new ModelError(
      `${source}: the graph has no KV cache. Export it with ${exportCommand('text-generation-with-past')}`,
    );
}

/** Returns an error message if the model name or a region is malformed, or null. */
export function findNameError(name: string, regions: readonly string[]): string | null {
  if (!MODEL.test(name)) return `--name ${name}: expected a name such as lifeos/sense-maker-v1`;
  const odd = regions.find((region) => !REGION.test(region));
  return odd === undefined ? null : `${odd}: expected a region, e.g. eu or eu/fr`;
}

/** Returns warnings about release settings that are probably mistakes. `earlier` lists the other versions, newest first. */
export function findWarnings(
  { version, regions, keptIn }: Pick<ModelEntry, 'version' | 'regions' | 'keptIn'>,
  earlier: readonly ListedVersion[],
  areRegionsGiven: boolean,
): string[] {
  const where = `the model is allowed only in ${regions.join(', ')}`;
  const warnings = keptIn
    .filter((one) => !isRegionAllowed(regions, one) && !regions.some((part) => coversRegion(one, part)))
    .map((one) => `${where}, so no replica can be kept in ${one}`);
  const [newest] = earlier;
  if (!areRegionsGiven && newest?.regions.some((one) => !isRegionAllowed(regions, one)))
    warnings.push(
      `without --regions, ${where}, whereas version ${newest.version} is allowed in ${newest.regions.join(', ')}`,
    );
  if (earlier.some((one) => one.version === version))
    warnings.push(`version ${version} already exists; revoking this number will revoke both uploads`);
  return warnings;
}

/** Returns the regions that contain no known node. */
export function findEmptyRegions(regions: readonly string[], known: readonly string[]): string[] {
  return regions.filter((region) => !known.some((one) => coversRegion(region, one)));
}
