/** Finds or downloads the files of the models that node.yaml pins to this node. */
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Logger } from 'pino';
import type { ModelFile } from '../devices/accelerator.ts';
import { hashFnv1a32, writeEmbeddingModel } from '../devices/embedding-model.ts';
import type { ModelLocation } from '../models/archive.ts';
import { ModelFault } from '../models/file-names.ts';
import { isHubSource } from '../models/hub-settings.ts';
import { openLocalModel } from '../models/local-model.ts';
import { locateModel } from '../models/model-files.ts';
import { BUILT_IN, PUBLISHED, REMOTE } from '../folder/settings-schema.ts';
import { pathIn, SETTINGS_FILE, SettingsError, type NodeSettings } from '../folder/settings.ts';

/** The subfolder for generated models and for copies. The node can rebuild its contents. */
const MODELS_FOLDER = 'models';

/** Throws SettingsError if a model's files are unusable, and HubFault if a download fails. */
export async function locatePinnedModels(
  folder: string,
  { models }: NodeSettings,
  log: Logger,
  signal: AbortSignal,
): Promise<ModelFile[]> {
  const locate = async (name: string, source: string, file?: string): Promise<ModelLocation> => {
    if (isHubSource(source)) {
      const { fetchHubModel } = await import('../models/hub-model.ts');
      return fetchHubModel(source, {
        file,
        signal,
        confirm: ({ bytes, licence }) => log.info({ model: name, source, bytes, licence }, 'downloading'),
        onNote: (note) => log.info({ model: name }, note),
      });
    }
    mkdirSync(join(folder, MODELS_FOLDER), { recursive: true });
    const own = resolve(folder, MODELS_FOLDER, `${name.replaceAll('/', '_')}.${hashFnv1a32(name)}`);
    if (source !== BUILT_IN)
      return locateModel(await openLocalModel(pathIn(folder, source), file), own, signal);
    await writeEmbeddingModel(`${own}.onnx`, hashFnv1a32(name));
    return { path: `${own}.onnx` };
  };
  const found: ModelFile[] = [];
  for (const [name, { source, file }] of Object.entries(models)) {
    if (source === PUBLISHED || source === REMOTE) continue;
    try {
      found.push({ name, ...(await locate(name, source, file)) });
    } catch (error) {
      if (!(error instanceof ModelFault)) throw error;
      const problem = error.message.replace('with --file', 'with `file:`');
      throw new SettingsError(`${join(folder, SETTINGS_FILE)}: model ${name}: ${problem}`);
    }
  }
  return found;
}
