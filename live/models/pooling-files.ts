/** Writes the sentence-transformers files for a pooling method that the user states with `--pooling`. */
import { ModelFault } from './file-names.ts';
import type { ModelFiles, PackedFile } from './model-files.ts';

const MODES = {
  mean: 'pooling_mode_mean_tokens',
  cls: 'pooling_mode_cls_token',
  max: 'pooling_mode_max_tokens',
  last: 'pooling_mode_lasttoken',
} as const;
export type Pooling = keyof typeof MODES;

export const POOLING_CONFIG = '1_Pooling/config.json';
const MODULES = 'modules.json';

/** True if the graph returns one vector per token, so that an embedding depends on the pooling method. */
export function needsPooling({ outline: { inputs, outputs } }: ModelFiles): boolean {
  return (
    inputs.includes('input_ids') && !outputs.includes('logits') && !outputs.includes('sentence_embedding')
  );
}

/** Replaces the model's pooling method. A model without modules.json also gets normalised vectors. */
export function withPooling(model: ModelFiles, pooling: Pooling): ModelFiles {
  if (!needsPooling(model))
    throw new ModelFault(`--pooling does not apply: ${model.graph} does not return one vector per token`);
  const modes = Object.fromEntries(Object.entries(MODES).map(([name, key]) => [key, name === pooling]));
  const files = [
    ...model.files.filter(({ name }) => name !== POOLING_CONFIG),
    jsonFile(POOLING_CONFIG, modes),
  ];
  if (!files.some(({ name }) => name === MODULES)) {
    const modules = ['Transformer', 'Pooling', 'Normalize'].map((type, idx) => ({
      idx,
      name: `${idx}`,
      path: idx === 0 ? '' : `${idx}_${type}`,
      type: `sentence_transformers.models.${type}`,
    }));
    files.push(jsonFile(MODULES, modules));
  }
  return { ...model, files };
}

function jsonFile(name: string, value: unknown): PackedFile {
  const content = Buffer.from(JSON.stringify(value));
  return { name, size: content.length, content };
}
