/** Reads how sentence-transformers would pool, normalise and limit a model's input. */
import { asConfig, type Config } from '../models/json-config.ts';
import { findCount, findPositions, readConfig, readJson } from './model-folder.ts';
import { UnsupportedModel, exportCommand, type Pooling } from './model.ts';

export interface EmbeddingConfig {
  readonly pooling: Pooling;
  readonly normalises: boolean;
  readonly contextTokens: number;
  /** The changes that sentence-transformers makes to a text before it tokenizes it. */
  readonly prepare: (text: string) => string;
  readonly notes: readonly string[];
}

const POOLING_MODES = new Map<unknown, Pooling>([
  ['mean', 'mean'],
  ['mean_tokens', 'mean'],
  ['cls', 'cls'],
  ['cls_token', 'cls'],
  ['max', 'max'],
  ['max_tokens', 'max'],
  ['lasttoken', 'lasttoken'],
]);
const ASSUMED_CONTEXT_TOKENS = 512;
/** These models number positions from 2. */
const OFFSET_POSITIONS = /roberta|camembert|mpnet/;
const POOLED_EXPORT = `export the whole pipeline with ${exportCommand('feature-extraction')}`;

/** @param isPooledByGraph whether the graph has a `sentence_embedding` output, which includes all modules */
export function readEmbeddingConfig(
  folder: string,
  config: Config,
  isPooledByGraph: boolean,
): EmbeddingConfig {
  const notes: string[] = [];
  const listed = readJson(folder, 'modules.json');
  const modules = (Array.isArray(listed) ? listed : []).map(asConfig).map(({ type, path }) => ({
    kind: String(type).split('.').at(-1),
    path: typeof path === 'string' ? path : '',
  }));
  let pooling: Pooling = 'graph';
  let normalises = modules.some(({ kind }) => kind === 'Normalize');
  if (!isPooledByGraph) {
    const other = modules.find(({ kind }) => !['Transformer', 'Pooling', 'Normalize'].includes(kind ?? ''));
    if (other !== undefined)
      throw new UnsupportedModel(
        `modules.json has a ${other.kind} module that is not in the graph; ${POOLED_EXPORT}`,
      );
    const path = `${modules.find(({ kind }) => kind === 'Pooling')?.path ?? '1_Pooling'}/config.json`;
    const pooler = readJson(folder, path);
    if (pooler === null && modules.length > 0)
      throw new UnsupportedModel(
        `the folder has modules.json but no ${path}; copy it from the model's repository`,
      );
    pooling = pooler === null ? 'mean' : readPooling(asConfig(pooler), path);
    if (modules.length === 0) {
      normalises = true;
      const assumed = pooler === null ? 'mean pooling and normalisation are' : 'normalisation is';
      notes.push(`The folder has no modules.json, so ${assumed} assumed.`);
    }
  }

  const sentenceConfig = readConfig(folder, 'sentence_bert_config.json');
  const offset = OFFSET_POSITIONS.test(String(config['model_type'])) ? 2 : 0;
  const chosen = findCount(sentenceConfig, 'max_seq_length');
  const declared = chosen ?? findCount(readConfig(folder, 'tokenizer_config.json'), 'model_max_length');
  let contextTokens = Math.min(declared ?? Infinity, (findPositions(config) ?? Infinity) - offset);
  if (chosen !== undefined && chosen > contextTokens)
    notes.push(
      `The maximum length of ${chosen} tokens is lowered to the model's ${contextTokens} positions.`,
    );
  if (contextTokens === Infinity) {
    contextTokens = ASSUMED_CONTEXT_TOKENS;
    notes.push(`The model states no maximum length, so ${contextTokens} tokens are assumed.`);
  }
  if (typeof readConfig(folder, 'config_sentence_transformers.json')['default_prompt_name'] === 'string')
    notes.push("The model's default prompt is not added to inputs; clients must add it.");
  const lowers = sentenceConfig['do_lower_case'] === true;
  const prepare = (text: string): string => (lowers ? text.trim().toLowerCase() : text.trim());
  return { pooling, normalises, contextTokens, prepare, notes };
}

function readPooling(pooler: Config, path: string): Pooling {
  const flagged = Object.keys(pooler).filter(
    (key) => key.startsWith('pooling_mode_') && pooler[key] === true,
  );
  const modes = [pooler['pooling_mode'] ?? flagged.map((key) => key.slice('pooling_mode_'.length))].flat();
  const pooling = modes.length === 1 ? POOLING_MODES.get(modes[0]) : undefined;
  if (pooling !== undefined) return pooling;
  throw new UnsupportedModel(
    `${path} asks for pooling ${JSON.stringify(modes)}, but only one of mean, cls, max and lasttoken is supported; ${POOLED_EXPORT}`,
  );
}
