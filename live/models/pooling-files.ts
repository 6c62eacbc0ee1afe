/** Writes the sentence-transformers files for the options of `model publish`, and reports settings that a model lacks. */
import { readFileSync } from 'node:fs';
import { asConfig } from './json-config.ts';
import { ModelError } from './file-names.ts';
import { exportRemedy } from './hub-layout.ts';
import type { ModelFiles, PackedFile } from './model-files.ts';

const MODES = {
  mean: 'pooling_mode_mean_tokens',
  cls: 'pooling_mode_cls_token',
  max: 'pooling_mode_max_tokens',
  last: 'pooling_mode_lasttoken',
} as const;
type Pooling = keyof typeof MODES;

export const POOLING_CONFIG = '1_Pooling/config.json';
const MODULES = 'modules.json';
const LENGTH_CONFIG = 'sentence_bert_config.json';

/** Each option replaces the model's own setting. */
export interface EmbeddingOptions {
  readonly pooling?: Pooling | undefined;
  readonly normalize?: boolean | undefined;
  readonly maxLength?: number | undefined;
}

function isEncoder({ outline: { inputs, outputs } }: ModelFiles): boolean {
  return inputs.includes('input_ids') && !outputs.some((name) => name.endsWith('logits'));
}

/** True if the graph returns one vector per token, so that an embedding depends on the pooling method. */
function needsPooling(model: ModelFiles): boolean {
  return isEncoder(model) && !model.outline.outputs.includes('sentence_embedding');
}

export function lacksPooling(model: ModelFiles): boolean {
  return needsPooling(model) && !model.files.some(({ name }) => /^\d+_Pooling\/config\.json$/.test(name));
}

/** Throws a ModelError if the pooling is unknown, because a guess gives plausible but wrong vectors. */
export function requirePooling(source: string, model: ModelFiles): void {
  if (!lacksPooling(model)) return;
  throw new ModelError(
    `${source} does not state its pooling, so its vectors could be wrong. ${exportRemedy('OWNER/NAME', true)}\n` +
      'If the model has no Dense layer, you can instead publish it with --pooling and --normalize or --no-normalize.',
  );
}

/** Returns a warning for each setting that neither the model nor the options state. */
export function listAssumptions(
  model: ModelFiles,
  { pooling, normalize, maxLength }: EmbeddingOptions = {},
): string[] {
  const lacks = (file: string): boolean => !model.files.some(({ name }) => name === file);
  const warnings: string[] = [];
  if (lacksPooling(model) && pooling === undefined)
    warnings.push(
      'the model does not state its pooling, so mean pooling is assumed. Export it as docs/guides/models.md describes.',
    );
  if (needsPooling(model) && lacks(MODULES) && normalize === undefined)
    warnings.push(
      `the model has no ${MODULES}, so its vectors are normalised. Add that file, or publish with --normalize or --no-normalize.`,
    );
  if (isEncoder(model) && lacks(LENGTH_CONFIG) && maxLength === undefined)
    warnings.push(
      `the model has no ${LENGTH_CONFIG}, so it may accept longer texts than it was trained for. Add that file, or publish with --max-length.`,
    );
  return warnings;
}

/** Throws a ModelError if an option cannot take effect. */
export function withEmbeddingOptions<T extends ModelFiles>(
  model: T,
  { pooling, normalize, maxLength }: EmbeddingOptions,
): T {
  const written: PackedFile[] = [];
  if (pooling !== undefined || normalize !== undefined) {
    const option = pooling !== undefined ? 'pooling' : normalize ? 'normalize' : 'no-normalize';
    if (!needsPooling(model))
      throw new ModelError(`--${option} does not apply: ${model.graph} does not return one vector per token`);
    written.push(jsonFile(MODULES, modulesOf(model, normalize)));
  }
  if (pooling !== undefined) {
    const modes = Object.entries(MODES).map(([name, key]) => [key, name === pooling]);
    written.push(jsonFile(POOLING_CONFIG, Object.fromEntries(modes)));
  }
  if (maxLength !== undefined) {
    if (maxLength < 1) throw new ModelError('--max-length must be at least 1');
    if (!isEncoder(model))
      throw new ModelError('--max-length applies only to an embedding model with a tokenizer');
    written.push(
      jsonFile(LENGTH_CONFIG, { ...asConfig(readFile(model, LENGTH_CONFIG)), max_seq_length: maxLength }),
    );
  }
  const kept = model.files.filter(({ name }) => !written.some((file) => file.name === name));
  return { ...model, files: [...kept, ...written] };
}

function modulesOf(model: ModelFiles, normalize: boolean | undefined): unknown[] {
  const usual = ['Transformer', 'Pooling', 'Normalize'].map((type, idx) => ({
    idx,
    name: `${idx}`,
    path: idx === 0 ? '' : `${idx}_${type}`,
    type: `sentence_transformers.models.${type}`,
  }));
  const own = readFile(model, MODULES);
  const modules: unknown[] = Array.isArray(own) && own.length > 0 ? own : usual;
  if (normalize === undefined) return modules;
  const others = modules.filter((one) => !String(asConfig(one)['type']).endsWith('Normalize'));
  return normalize ? [...others, usual[2]] : others;
}

function readFile({ files }: ModelFiles, name: string): unknown {
  const content = files.find((file) => file.name === name)?.content;
  if (content === undefined) return null;
  try {
    return JSON.parse(
      new TextDecoder().decode(typeof content === 'string' ? readFileSync(content) : content),
    );
  } catch {
    throw new ModelError(`${name} is not valid JSON; download it again`);
  }
}

function jsonFile(name: string, value: unknown): PackedFile {
  const content = Buffer.from(JSON.stringify(value));
  return { name, size: content.length, content };
}
