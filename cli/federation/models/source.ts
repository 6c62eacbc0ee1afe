/** Turns a folder, an ONNX file or an `hf:` source into a checked model, for `model publish` and `live`. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Accelerator, AcceleratorError, type ModelDescription } from '../../../live/devices/accelerator.ts';
import type { ModelLocation } from '../../../live/models/archive.ts';
import { ModelError } from '../../../live/models/file-names.ts';
import { downloadHubModel, type DownloadPlan, type HubOptions } from '../../../live/models/hub-model.ts';
import { isHubSource, isRepositoryId } from '../../../live/models/hub-settings.ts';
import { openLocalModel } from '../../../live/models/local-model.ts';
import { locateModel, type ModelFiles } from '../../../live/models/model-files.ts';
import {
  listAssumptions,
  requirePooling,
  withEmbeddingOptions,
  type EmbeddingOptions,
} from '../../../live/models/pooling-files.ts';
import { printError } from '../../terminal/lines.ts';
import { ProgressBar } from './progress.ts';
import { formatBytes } from '../../../formats/quantity-text.ts';

/** Larger models are not test-loaded, because loading takes memory in proportion to the model's size. */
export const MAX_TEST_LOAD_BYTES = 2 ** 30;

type SourceOptions = Pick<HubOptions, 'file' | 'signal' | 'confirm'> & EmbeddingOptions;
type SourceModel = ModelFiles & { readonly copies?: string };

/** Throws a ModelError or a HubError. A model from the hub also has `copies`, a folder in the cache for `locateModel`. */
export async function openSource(source: string, options: SourceOptions): Promise<SourceModel> {
  const found = await findSource(source, options);
  const model = withEmbeddingOptions(found, options);
  requirePooling(source, model);
  for (const warning of listAssumptions(found, options)) printError(`warning: ${warning}`);
  return model;
}

async function findSource(source: string, options: SourceOptions): Promise<SourceModel> {
  if (!isHubSource(source)) {
    const repository = source.replace(/^https:\/\/(huggingface|hf)\.co\/([^/]+\/[^/?#]+).*$/, '$2');
    if (!existsSync(source) && isRepositoryId(repository) && !/\.onnx$/i.test(source))
      throw new ModelError(`there is no file ${source}. For a model on the hub, write hf:${repository}`);
    return openLocalModel(source, options.file);
  }
  const bar = new ProgressBar('downloading');
  try {
    return await downloadHubModel(source, {
      ...options,
      onProgress: bar.show,
      confirm: (plan) => {
        bar.clear();
        return options.confirm?.(plan);
      },
      onNote: (note) => {
        bar.clear();
        printError(`note: ${note}`);
      },
    });
  } finally {
    bar.clear();
  }
}

export function describeDownload({ repository, commit, graph, licence, bytes, cache }: DownloadPlan): string {
  return [
    `  Model     ${repository} (commit ${commit.slice(0, 7)})`,
    `  Graph     ${graph}`,
    `  Licence   ${licence ?? 'not stated'}`,
    `  Download  ${formatBytes(bytes)}, into ${cache}`,
  ].join('\n');
}

/** Calls `act` with a location that the runtime can load. If that needs a copy, the copy is temporary. */
export async function withLoadableModel<T>(
  model: ModelFiles,
  signal: AbortSignal | undefined,
  act: (location: ModelLocation) => Promise<T>,
): Promise<T> {
  const copies = mkdtempSync(join(tmpdir(), 'watershed-model-'));
  try {
    return await act(await locateModel(model, copies, signal));
  } finally {
    rmSync(copies, { recursive: true, force: true });
  }
}

/** Loads the model and runs it once. Returns null if that needs a GPU or the missing runtime. `shown` names it in errors. */
export async function testLoad(shown: string, location: ModelLocation): Promise<ModelDescription | null> {
  const name = 'tried';
  try {
    const accelerator = await Accelerator.create({
      models: [{ name, ...location }],
      provider: 'cpu',
      onLoading: (_name, seconds) => printError(`still loading ${shown} after ${seconds} s`),
    });
    const description = accelerator.describe(name);
    await accelerator.close();
    for (const note of description.notes) printError(`note: ${note}`);
    return description;
  } catch (error) {
    if (!(error instanceof AcceleratorError)) throw error;
    // A machine that only publishes does not need the runtime.
    if (error.code === 'RUNTIME_MISSING') {
      printError(`warning: ${shown} was not test-loaded, because onnxruntime-node is not installed`);
      return null;
    }
    if (error.code === 'MODEL_PROVIDER') {
      printError(
        `warning: ${shown} was not tested, because it is exported for a GPU and the CPU cannot run it. Test it on a GPU with \`watershed model diagnose\`.`,
      );
      return null;
    }
    throw new ModelError(
      error.message
        .replace(`model ${name} (${location.path})`, () => location.path)
        .replace(`model ${name}`, () => location.path)
        .replaceAll(location.path, () => shown),
    );
  }
}
