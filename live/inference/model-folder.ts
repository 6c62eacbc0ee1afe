/** Reads the configuration files of a model folder in the Hugging Face hub's layout. All of them are untrusted input. */
import { readFileSync, statSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { UnsupportedModel, describeError, exportCommand } from './model.ts';
import { BUILDER_CONFIG, asConfig, type Config } from '../models/json-config.ts';

const MAX_CONFIG_MIB = 16;
const DEFAULT_GRAPHS = ['onnx/model.onnx', 'model.onnx'];

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Joins a path that the model supplied to the model's folder, and refuses one that leaves the folder. */
function resolveInside(folder: string, name: string): string {
  const path = join(folder, name);
  if (isAbsolute(name) || relative(folder, path).split(sep)[0] === '..')
    throw new UnsupportedModel(`${name} is outside the model's folder; use a relative path inside it`);
  return path;
}

export function findGraph(folder: string, graph: string | undefined): string {
  const names = graph === undefined ? DEFAULT_GRAPHS : [graph];
  const found = names.map((name) => resolveInside(folder, name)).find(isFile);
  if (found !== undefined) return found;
  throw new UnsupportedModel(
    `the folder has no ${names.join(' or ')}; name another .onnx file in it, or export the model with ` +
      exportCommand('text-generation-with-past'),
    'MODEL_MISSING',
  );
}

/** Returns null if the file is absent. */
export function readText(folder: string, name: string, maxMib = MAX_CONFIG_MIB): string | null {
  const path = resolveInside(folder, name);
  if (!isFile(path)) return null;
  if (statSync(path).size > maxMib * 2 ** 20)
    throw new UnsupportedModel(`${name} is larger than ${maxMib} MiB; use the model's original file`);
  return readFileSync(path, 'utf8').replace(/^\uFEFF/, '');
}

/** Returns null if the file is absent. */
export function readJson(folder: string, name: string, maxMib = MAX_CONFIG_MIB): unknown {
  const text = readText(folder, name, maxMib);
  try {
    // Python writes NaN and Infinity, which are not JSON. They occur only in settings that we do not read.
    return text === null ? null : parseLeniently(text);
  } catch (error) {
    throw new UnsupportedModel(`${name} is not valid JSON (${describeError(error)}); download it again`);
  }
}

function parseLeniently(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return JSON.parse(text.replace(/(?<=[\s:,[])(?:NaN|-?Infinity)(?=[\s,\]}])/g, 'null'));
  }
}

/** Returns an empty object if the file is absent. */
export function readConfig(folder: string, name: string): Config {
  return asConfig(readJson(folder, name));
}

/** Reads genai_config.json, and translates it into the keys of config.json and generation_config.json. */
export function readBuilderConfig(folder: string): {
  model: Config;
  generation: Config;
  provider: string | undefined;
} {
  const file = readConfig(folder, BUILDER_CONFIG);
  const { decoder, context_length, eos_token_id } = asConfig(file['model']);
  const { head_size, num_key_value_heads, session_options } = asConfig(decoder);
  const [providers] = [asConfig(session_options)['provider_options']].flat();
  const [provider, options] = Object.entries(asConfig(providers)).at(0) ?? [];
  // A WebGPU export with LongRoPE states where its frequencies change.
  const positions = Number(asConfig(options)['multiRotaryCacheConcatOffset']) || context_length;
  const search = asConfig(file['search']);
  // Until July 2025, the builder's default was 1, with which no temperature has any effect.
  const top_k = search['top_k'] === 1 ? undefined : search['top_k'];
  return {
    model: { head_dim: head_size, num_key_value_heads, max_position_embeddings: positions },
    generation: { ...search, top_k, eos_token_id },
    provider: provider?.toLowerCase(),
  };
}

/** Reads config.json and genai_config.json. A multimodal model keeps its language model's settings in `text_config`. */
export function readModelConfig(folder: string): Config {
  if (!['config.json', BUILDER_CONFIG].some((name) => isFile(join(folder, name))))
    throw new UnsupportedModel("the folder has no config.json; copy it from the model's repository");
  const config = readConfig(folder, 'config.json');
  const built = Object.entries(readBuilderConfig(folder).model).filter(([, value]) => value !== undefined);
  return { ...asConfig(config['text_config']), ...config, ...Object.fromEntries(built) };
}

/** Returns the first of these settings that is a positive integer. */
export function findCount(config: Config, ...keys: string[]): number | undefined {
  return keys.map((key) => config[key]).find((value) => Number.isSafeInteger(value) && Number(value) > 0) as
    | number
    | undefined;
}

/**
 * The number of positions that the graph computes correctly. LongRoPE switches to other frequencies beyond the original
 * context, but an export contains only those with which it was traced.
 */
export function findPositions(config: Config): number | undefined {
  const rope = asConfig(config['rope_scaling'] ?? config['rope_parameters']);
  const original =
    'long_factor' in rope ? findCount({ ...rope, ...config }, 'original_max_position_embeddings') : undefined;
  return (
    original ??
    findCount(config, 'max_position_embeddings', 'n_positions', 'n_ctx', 'max_seq_len', 'seq_length')
  );
}
