/** Finds or downloads the files of one model in node.yaml, and records the commits of hub models. */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { writeDurably } from '../base/durable-file.ts';
import { hashFnv1a32, writeEmbeddingModel } from '../devices/embedding-model.ts';
import { BUILT_IN } from '../folder/settings-schema.ts';
import { pathIn } from '../folder/settings.ts';
import type { ModelLocation } from '../models/archive.ts';
import { COMMIT } from '../models/hub-client.ts';
import type { Commits, HubOptions } from '../models/hub-model.ts';
import { isHubSource } from '../models/hub-settings.ts';
import { openLocalModel } from '../models/local-model.ts';
import { locateModel, type ModelFiles } from '../models/model-files.ts';
import { listAssumptions } from '../models/pooling-files.ts';

/** The subfolder for generated models and for copies. The node can rebuild its contents. */
const MODELS_FOLDER = 'models';
const PINS_FILE = 'model-pins.json';

const pinsSchema = z.record(
  z.string(),
  z.object({ source: z.string(), commits: z.record(z.string(), z.string().regex(COMMIT)) }),
);

export interface ListedModel {
  readonly name: string;
  readonly source: string;
  readonly file?: string | undefined;
}

export interface FoundModel {
  readonly location: ModelLocation;
  /** Warnings about settings that the model does not state. It is served anyway, so that an upgrade keeps its vectors. */
  readonly assumptions?: readonly string[];
  /** Only a hub model has these. `commit` is that of its own repository. */
  readonly commit?: string;
  readonly commits?: Commits;
}

/** A hub model is taken at its pinned commits, unless `options.resolve` is `newest`. */
export async function findModel(
  folder: string,
  { name, source, file }: ListedModel,
  options: HubOptions,
): Promise<FoundModel> {
  const { signal } = options;
  const locate = async (model: ModelFiles, copies: string): Promise<FoundModel> => ({
    location: await locateModel(model, copies, signal),
    assumptions: listAssumptions(model),
  });
  if (isHubSource(source)) {
    const { downloadHubModel } = await import('../models/hub-model.ts');
    const pin = readPins(folder)[name];
    const commits = pin?.source === source && options.resolve !== 'newest' ? pin.commits : undefined;
    const model = await downloadHubModel(source, { ...options, file, commits });
    return { ...(await locate(model, model.copies)), commit: model.origin!.commit, commits: model.commits };
  }
  await mkdir(join(folder, MODELS_FOLDER), { recursive: true });
  const own = resolve(folder, MODELS_FOLDER, `${name.replaceAll('/', '_')}.${hashFnv1a32(name)}`);
  if (source !== BUILT_IN) return locate(await openLocalModel(pathIn(folder, source), file), own);
  await writeEmbeddingModel(`${own}.onnx`, hashFnv1a32(name));
  return { location: { path: `${own}.onnx` } };
}

export function pinModel(folder: string, { name, source }: ListedModel, commits: Commits): void {
  const pins = readPins(folder);
  if (isDeepStrictEqual(pins[name], { source, commits })) return;
  writeDurably(
    join(folder, PINS_FILE),
    `${JSON.stringify({ ...pins, [name]: { source, commits } }, null, 2)}\n`,
  );
}

function readPins(folder: string): z.output<typeof pinsSchema> {
  const path = join(folder, PINS_FILE);
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '{}';
  try {
    return pinsSchema.parse(JSON.parse(text));
  } catch {
    throw new Error(`${path} is damaged; restore it from a backup, or delete it to pin the models anew`);
  }
}
